// The plan editor's SVG canvas. It renders a draft and updates only the desks that changed.

import { clear, fill, svg } from "../../../lib/dom.js";
import { t } from "../../../lib/forms.js";
import { translate } from "../../../lib/i18n.js";
import { drawDesk, hasChair, transformOf } from "../../../lib/plan/desk.js";
import { boundsOf, centreOf, pictureBox, usualSide } from "../../../lib/plan/geometry.js";
import { Viewport } from "../../../lib/plan/viewport.js";
import { frameOf, rectOf } from "./shapes.js";

const EMPTY = [22, 12]; // width and height of an empty plan, measured in typical desks
const SPARE = 2; // free space beyond the last desk, in typical desks, if there is no background image
const CORNERS = ["-1 -1", "1 -1", "1 1", "-1 1"];

/** Describe a desk's position for screen readers: "A1: x 2.5, y 4, 1.2 by 0.72, rotated 90°". */
export function describe(draft, id) {
  const { x, y, width, height, turn } = draft.now.places.get(id);
  const lengths = { x: x / 100, y: y / 100, width: width / 100, height: height / 100 };
  return t("plan.placeOf", { seat: draft.label(id), ...lengths, degrees: turn });
}

export class Canvas {
  constructor(draft) {
    this.draft = draft;
    this.view = new Viewport(translate("plan.title"), (event) => event.button === 1);
    /** @type {Map<string, any>} */
    this.desks = new Map(); // each desk's SVG node and last rendered state, by seat ID
    this.usual = 1;
    this.bounds = { x: 0, y: 0, width: 1, height: 1 };
    this.image = svg("image");
    this.layer = svg("g");
    this.handles = svg("g", { class: "plan-handles", "aria-hidden": "true" });
    this.sketches = svg("g", { class: "plan-sketches", "aria-hidden": "true" });
    this.view.drawing.classList.add("admin-paper");
    this.view.drawing.append(this.image, this.layer, this.handles, this.sketches);
  }

  /** Convert a pointer event's position to plan coordinates. */
  pointOf({ clientX, clientY }) {
    const { x, y } = new DOMPoint(clientX, clientY).matrixTransform(
      this.view.drawing.getScreenCTM()?.inverse(),
    );
    return { x, y };
  }

  /** Return the length of one screen pixel in plan coordinates. */
  pixel = () => this.bounds.width / this.view.drawing.getBoundingClientRect().width;

  /** Focus the desk with this ID, or the plan itself if there is no such desk. */
  focus(id) {
    const node = this.desks.get(id)?.node;
    (node ?? this.view.node).focus({ preventScroll: true });
    if (node) this.view.reveal(() => node.getBoundingClientRect());
  }

  /**
   * Render the draft. During a drag (`settled` is false) the view's bounds stay fixed, so that nothing shifts under the
   * pointer.
   */
  draw(settled) {
    const { draft } = this;
    const ids = draft.here();
    const boxes = draft.boxes(ids);
    if (settled) this.frame(boxes);
    const hadFocus = this.layer.contains(document.activeElement);
    for (const [id, { node }] of this.desks)
      if (draft.now.places.get(id)?.floor !== draft.floor) {
        node.remove();
        this.desks.delete(id);
      }
    if (hadFocus && !this.layer.contains(document.activeElement)) this.focus(null);
    const turned = boxes.some((box) => box.turn);
    const covered = settled ? coveredOf(boxes) : null;
    for (const [at, id] of ids.entries()) {
      const box = boxes[at];
      const desk = this.desks.get(id) ?? this.add(id);
      const withChair = hasChair(box, turned, draft.now.pictures.has(draft.floor));
      const shape = `${box.width} ${box.height} ${box.turn} ${this.usual} ${withChair}`;
      if (shape !== desk.shape) drawDesk(desk.node, box, draft.label(id), this.usual, withChair);
      else if (box !== desk.box) desk.node.setAttribute("transform", transformOf(box));
      const selected = draft.selected.has(id);
      if (selected !== desk.selected) desk.node.setAttribute("aria-pressed", String(selected));
      Object.assign(desk, { box, shape, selected });
      if (!covered || (box === desk.described && covered.has(at) === desk.covered)) continue;
      Object.assign(desk, { described: box, covered: covered.has(at) });
      desk.node.classList.toggle("clash", desk.covered);
      desk.node.setAttribute(
        "aria-label",
        describe(draft, id) + (desk.covered ? `. ${t("plan.overlaps")}` : ""),
      );
    }
    this.drawHandles();
  }

  add(id) {
    const node = svg("g", {
      class: "admin-seat",
      tabindex: 0,
      role: "button",
      "aria-roledescription": t("plan.movable"),
      data: { seat: id },
    });
    this.layer.append(node);
    this.desks.set(id, { node });
    return this.desks.get(id);
  }

  frame(boxes) {
    const picture = this.draft.now.pictures.get(this.draft.floor);
    const usual = usualSide(boxes.length ? boxes : [this.draft.nextDesk()]);
    const paper = picture
      ? pictureBox(picture)
      : { x: 0, y: 0, width: EMPTY[0] * usual, height: EMPTY[1] * usual };
    const spare = picture ? 0 : SPARE * usual;
    const used = boxes.length ? boundsOf(boxes) : { ...paper, width: 0, height: 0 };
    const all = boundsOf([paper, { ...used, width: used.width + spare, height: used.height + spare }]);
    const edge = all.width / 50; // margin that keeps the handles of desks at the edge visible
    this.usual = usual;
    this.bounds = {
      x: all.x - edge,
      y: all.y - edge,
      width: all.width + 2 * edge,
      height: all.height + 2 * edge,
    };
    this.view.frame(this.bounds, usual, 1000);
    this.view.node.classList.toggle("blank", !picture);
    if (this.image.getAttribute("href") === (picture?.address ?? null) && picture?.units === this.units)
      return;
    this.units = picture?.units;
    const image = svg("image", picture ? { href: picture.address, ...paper } : {});
    this.image.replaceWith(image);
    this.image = image;
  }

  drawHandles() {
    const boxes = this.draft.boxes();
    if (!boxes.length) return clear(this.handles);
    const frame = frameOf(boxes);
    const { transform, ...rect } = rectOf(frame);
    const { x, y } = centreOf(frame);
    const top = frame.y - Math.max(this.usual / 2, this.bounds.width / 50 / this.view.zoom);
    // A zero-length stroke with round caps renders as a dot that keeps its size at any zoom.
    const dot = (across, down, handle) => svg("path", { d: `M${across} ${down}h0`, data: { handle } });
    this.handles.setAttribute("transform", transform);
    return fill(
      this.handles,
      svg("rect", rect),
      svg("line", { x1: x, x2: x, y1: frame.y, y2: top }),
      dot(x, top, "turn"),
      CORNERS.map((corner) => {
        const [across, down] = corner.split(" ").map(Number);
        return dot(x + (across * frame.width) / 2, y + (down * frame.height) / 2, corner);
      }),
    );
  }

  /** Draw the preview outlines of a drag, and the snap guide lines, each given as `{x}` or `{y}`. */
  sketch(boxes = [], lines = []) {
    const { x, y, width, height } = this.bounds;
    fill(
      this.sketches,
      boxes.map((box) => svg("rect", rectOf(box))),
      lines.map((at) =>
        svg("line", { x1: at.x ?? x, x2: at.x ?? x + width, y1: at.y ?? y, y2: at.y ?? y + height }),
      ),
    );
  }
}

/** Return the indexes of the boxes that overlap another box substantially, judged by the distance between their centres. */
function coveredOf(boxes) {
  const all = boxes
    .map((box, at) => ({ at, ...centreOf(box), reach: Math.min(box.width, box.height) / 2 }))
    .sort((a, b) => a.x - b.x);
  const found = new Set();
  for (const [first, one] of all.entries())
    for (let next = first + 1; next < all.length && all[next].x - one.x < one.reach; next += 1) {
      const other = all[next];
      if (Math.hypot(other.x - one.x, other.y - one.y) < Math.min(one.reach, other.reach))
        found.add(one.at).add(other.at);
    }
  return found;
}
