// Mouse and touch gestures in the plan editor. A gesture is a function `(event, done)` that is called on every pointer
// move, and a last time with `done` true when the pointer is released.

import { boundsOf, centreOf } from "../../../lib/plan/geometry.js";
import {
  areaFor,
  between,
  block,
  centredOn,
  frameOf,
  moved,
  overlap,
  resized,
  snap,
  turned,
} from "./shapes.js";

const SLACK_PIXELS = 4; // a pointer movement up to this still counts as a click
const SNAP_PIXELS = 5;
const LEAST_PIXELS = 6; // minimum side length of a desk that is being drawn or resized
const SNAP_DEGREES = 15;

/**
 * Track the pointer that started with the event `down`. Calls `drag(event, done)` once the pointer has moved, `click()`
 * if it is released without moving, or `cancel()` if the gesture is interrupted.
 */
function follow(down, { drag, click, cancel }) {
  const stop = new AbortController();
  let dragging = false;
  const listen = (type, act) =>
    addEventListener(type, (event) => event.pointerId === down.pointerId && act(event), {
      signal: stop.signal,
    });
  const abort = () => {
    stop.abort();
    cancel();
  };
  listen("pointermove", (event) => {
    dragging ||= Math.hypot(event.clientX - down.clientX, event.clientY - down.clientY) > SLACK_PIXELS;
    if (dragging) drag?.(event, false);
  });
  listen("pointerup", (event) => {
    stop.abort();
    if (dragging) drag?.(event, true);
    else click?.();
  });
  listen("pointercancel", abort);
  // A second finger starts a pinch zoom, so cancel this gesture.
  addEventListener("pointerdown", (event) => event !== down && abort(), { signal: stop.signal });
}

export class Gestures {
  /**
   * `tools` holds the active `tool` ("select" or "draw"), the `columns` and `rows` of a block of desks, and `adding`,
   * which is true in multi-select mode.
   */
  constructor(draft, canvas, tools) {
    this.draft = draft;
    this.canvas = canvas;
    this.tools = tools;
    this.holding = false; // true if the current touch is an editing gesture, which must not scroll
    const { drawing } = canvas.view;
    drawing.addEventListener(
      "pointerdown",
      (event) => event.isPrimary && event.button === 0 && this.press(event),
    );
    drawing.addEventListener(
      "touchmove",
      (event) => this.holding && event.cancelable && event.preventDefault(),
      {
        passive: false,
      },
    );
  }

  press(down) {
    const { draft, canvas, tools } = this;
    const from = canvas.pointOf(down);
    const { handle } = down.target.dataset;
    const id = down.target.closest("[data-seat]")?.dataset.seat;
    const adding = down.shiftKey || down.ctrlKey || down.metaKey || tools.adding;
    const drawing = tools.tool === "draw";
    const cancel = () => {
      canvas.sketch();
      draft.changed(true);
    };
    down.preventDefault();
    canvas.focus(id ?? [...draft.selected][0]);
    this.holding = Boolean(handle || id || drawing || adding);
    if (handle) follow(down, { drag: this.reshaping(handle, from), click: null, cancel });
    else if (id) {
      const wasSelected = draft.selected.has(id);
      if (!wasSelected) draft.select(adding ? [...draft.selected, id] : [id]);
      const click = () => wasSelected && (adding ? draft.toggle(id) : draft.select([id]));
      follow(down, { drag: this.moving(from), click, cancel });
    } else if (drawing && !adding)
      follow(down, { drag: this.drawing(from), click: () => this.stamp(from), cancel });
    else {
      const drag = this.holding || down.pointerType !== "touch" ? this.selecting(from, adding) : null;
      follow(down, { drag, click: () => adding || draft.select([]), cancel });
    }
  }

  /** Return a gesture that replaces the selected boxes with `shape(boxes, point, event)`, as one undo step. */
  changing(shape) {
    const { draft, canvas } = this;
    const [ids, boxes, before] = [[...draft.selected], draft.boxes(), draft.now];
    return (event, done) => {
      if (draft.now === before) draft.remember();
      draft.put(ids, shape(boxes, canvas.pointOf(event), event), done);
      if (done) canvas.sketch();
    };
  }

  /** Return the axis-aligned bounding boxes of the unselected desks. */
  others() {
    const { draft } = this;
    return draft.boxes(draft.here().filter((id) => !draft.selected.has(id))).map((box) => boundsOf([box]));
  }

  /** Snap the boxes into line with nearby desks, and return [boxes, guide lines]. Holding Alt disables snapping. */
  snapped(boxes, others, event) {
    const [bounds, reach] = [boundsOf(boxes), event.altKey ? 0 : SNAP_PIXELS * this.canvas.pixel()];
    const [x, y] = ["x", "y"].map((axis) => snap(bounds, others, axis, reach));
    return [moved(boxes, x?.by ?? 0, y?.by ?? 0), [x && { x: x.line }, y && { y: y.line }].filter(Boolean)];
  }

  moving(from) {
    const others = this.others();
    return this.changing((boxes, to, event) => {
      const [found, lines] = this.snapped(moved(boxes, to.x - from.x, to.y - from.y), others, event);
      this.canvas.sketch([], lines);
      return found;
    });
  }

  reshaping(handle, from) {
    const least = LEAST_PIXELS * this.canvas.pixel();
    if (handle !== "turn")
      return this.changing((boxes, to) => resized(boxes, handle.split(" ").map(Number), to, least));
    return this.changing((boxes, to, event) => {
      const frame = frameOf(boxes);
      const { x, y } = centreOf(frame);
      const degrees = ((Math.atan2(to.y - y, to.x - x) - Math.atan2(from.y - y, from.x - x)) * 180) / Math.PI;
      const step = event.altKey ? 1 : SNAP_DEGREES;
      return turned(boxes, Math.round((frame.turn + degrees) / step) * step - frame.turn);
    });
  }

  selecting(from, adding) {
    const { draft, canvas } = this;
    const kept = adding ? [...draft.selected] : [];
    const all = draft.here().map((id) => [id, boundsOf(draft.boxes([id]))]);
    return (event, done) => {
      const area = between(from, canvas.pointOf(event));
      canvas.sketch(done ? [] : [area]);
      draft.select([...kept, ...all.filter(([, bounds]) => overlap(area, bounds)).map(([id]) => id)], done);
    };
  }

  drawing(from) {
    const { draft, canvas, tools } = this;
    return (event, done) => {
      const area = between(from, canvas.pointOf(event));
      const left = draft.drawable().length;
      const boxes = left === 1 ? block(area, 1, 1) : block(area, tools.columns, tools.rows).slice(0, left);
      canvas.sketch(done ? [] : boxes);
      if (!done) return;
      if (Math.min(area.width, area.height) < LEAST_PIXELS * canvas.pixel()) this.stamp(from);
      else draft.place(boxes);
    };
  }

  /** Place the next block of desks centred on `point`, with the size and rotation of the last placed or selected desk. */
  stamp(point) {
    const { columns, rows } = this.tools;
    const desk = this.draft.nextDesk();
    this.draft.place(block(centredOn(areaFor(desk, columns, rows), point), columns, rows, desk.turn));
  }

  /**
   * Drag a desk from the tray of unplaced desks onto the plan. `dragged()` is called once the pointer has moved too far
   * for a click.
   */
  fetch(down, id, dragged) {
    const { draft, canvas } = this;
    const others = draft.boxes(draft.here()).map((box) => boundsOf([box]));
    const drag = (event, done) => {
      dragged();
      const isOver = canvas.view.node.contains(document.elementFromPoint(event.clientX, event.clientY));
      const [boxes, lines] = this.snapped(
        [centredOn(draft.nextDesk(), canvas.pointOf(event))],
        others,
        event,
      );
      if (isOver && !done) canvas.sketch(boxes, lines);
      else canvas.sketch();
      if (!isOver || !done) return;
      draft.place(boxes, [id]);
      canvas.focus(id);
    };
    follow(down, { drag, click: null, cancel: () => canvas.sketch() });
  }
}
