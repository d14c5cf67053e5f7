// The plan editor's buttons, fields and keyboard shortcuts. They offer an alternative to every pointer gesture.

import { el, fill, iconOf } from "../../../lib/dom.js";
import { field, t } from "../../../lib/forms.js";
import { ICONS } from "../../../lib/icons.js";
import { numberInput, parseNumber } from "../../../lib/number_input.js";
import { boundsOf, centreOf } from "../../../lib/plan/geometry.js";
import { button } from "../../../lib/ui.js";
import { ARROWS } from "../../rooms/timeline.js";
import { aligned, centredOn, distributed, freePlaces, moved, turned } from "./shapes.js";

const TURN = 45; // degrees per press of the rotate key or button
const MAX_BLOCK = 30; // maximum rows or columns in a block of desks placed at once

const COMMAND_ICONS = {
  undo: "M9 5L4 10l5 5M4 10h10a5 5 0 0 1 0 10h-3",
  redo: "M15 5l5 5-5 5M20 10H10a5 5 0 0 0 0 10h3",
  duplicate: "M9 9h11v11H9zM5 15H4V4h11v1",
  rotate: ICONS.refresh,
  takeOff: ICONS.trash,
  alignLeft: "M4 3v18M8 6h12v4H8zM8 14h7v4H8z",
  alignCentre: "M12 3v3M12 10v4M12 18v3M5 6h14v4H5zM8 14h8v4H8z",
  alignRight: "M20 3v18M4 6h12v4H4zM9 14h7v4H9z",
  alignTop: "M3 4h18M6 8h4v12H6zM14 8h4v7h-4z",
  alignMiddle: "M3 12h3M10 12h4M18 12h3M6 5h4v14H6zM14 8h4v8h-4z",
  alignBottom: "M3 20h18M6 4h4v12H6zM14 9h4v7h-4z",
  spreadAcross: "M4 4v16M20 4v16M10 7h4v10h-4z",
  spreadDown: "M4 4h16M4 20h16M7 10h10v4H7z",
};

/** Return the editor's commands by name, each as a pair of functions `[act, isPossible]`. */
export function commandsOf(draft, canvas) {
  const atLeast = (count) => () => draft.selected.size >= count;
  const shaping = (count, shape) => [() => draft.reshape(shape), atLeast(count)];
  /** @type {any} */
  let last = null; // the last duplication: the IDs of the copies and the bounds of the originals
  // Place copies to the right of their originals. Duplicating those copies again repeats their offset from the
  // originals.
  const duplicate = () => {
    const [boxes, ids] = [draft.boxes(), [...draft.selected].join()];
    const bounds = boundsOf(boxes);
    const step =
      last?.ids === ids
        ? [bounds.x - last.from.x, bounds.y - last.from.y]
        : [bounds.width + canvas.usual / 16, 0];
    draft.duplicate(moved(boxes, step[0], step[1]));
    last = { ids: [...draft.selected].join(), from: bounds };
  };
  return {
    undo: [draft.undo, () => draft.past.length > 0],
    redo: [draft.redo, () => draft.future.length > 0],
    duplicate: [duplicate, atLeast(1)],
    rotate: shaping(1, (boxes) => turned(boxes, TURN)),
    takeOff: [() => draft.takeOff(), atLeast(1)],
    alignLeft: shaping(2, (boxes) => aligned(boxes, "x", 0)),
    alignCentre: shaping(2, (boxes) => aligned(boxes, "x", 0.5)),
    alignRight: shaping(2, (boxes) => aligned(boxes, "x", 1)),
    alignTop: shaping(2, (boxes) => aligned(boxes, "y", 0)),
    alignMiddle: shaping(2, (boxes) => aligned(boxes, "y", 0.5)),
    alignBottom: shaping(2, (boxes) => aligned(boxes, "y", 1)),
    spreadAcross: shaping(3, (boxes) => distributed(boxes, "x")),
    spreadDown: shaping(3, (boxes) => distributed(boxes, "y")),
  };
}

/** Build a button for each command. Unavailable commands use aria-disabled instead of disabled, so that they keep the focus. */
export function toolbar(commands) {
  const buttons = Object.entries(commands).map(([name, [act, isPossible]]) =>
    button(iconOf(COMMAND_ICONS[name]), () => isPossible() && act(), "quiet only", {
      title: t(`plan.${name}`),
      "aria-label": t(`plan.${name}`),
      data: { command: name },
    }),
  );
  const update = () => {
    for (const each of buttons)
      each.setAttribute("aria-disabled", String(!commands[String(each.dataset.command)][1]()));
  };
  return { buttons, update };
}

/**
 * Build the position, size and rotation inputs for the selected desks. With several desks, x and y move the selection
 * as a whole, while size and rotation are set on each desk.
 */
export function selectionFields(draft) {
  const inputs = ["x", "y", "width", "height", "turn"].map((name) => {
    const scale = name === "turn" ? 1 : 100;
    const isPlace = name === "x" || name === "y";
    const input = numberInput({
      name,
      isDecimal: true,
      min: isPlace || name === "turn" ? 0 : 0.01,
    });
    const shown = (boxes) => {
      const values = new Set(boxes.map((box) => box[name]));
      return values.size === 1 || (isPlace && values.size) ? Math.min(...values) : null;
    };
    input.addEventListener("change", () => {
      const value = parseNumber(input.value) * scale;
      if (!input.reportValidity() || Number.isNaN(value)) return;
      draft.reshape((boxes) => {
        const by = isPlace ? value - Number(shown(boxes)) : 0;
        return boxes.map((box) =>
          isPlace ? { ...box, [name]: box[name] + by } : centredOn({ ...box, [name]: value }, centreOf(box)),
        );
      });
    });
    const update = (boxes) => {
      const value = shown(boxes);
      input.value = value === null ? "" : String(value / scale);
      input.setCustomValidity("");
      input.disabled = !boxes.length;
    };
    return { input, update, node: field(t(`plan.${name}`), input) };
  });
  const heading = el("h2");
  const update = () => {
    const [first, ...more] = draft.selected;
    if (more.length) heading.textContent = t("plan.selected", { count: more.length + 1 });
    else heading.textContent = first ? draft.label(first) : t("plan.noneSelected");
    for (const each of inputs) each.update(draft.boxes());
  };
  const fields = el(
    "div",
    { class: "plan-fields" },
    inputs.map((each) => each.node),
  );
  return {
    node: el("div", { class: "plan-selection framed" }, heading, fields),
    update,
    first: inputs[0].input,
  };
}

/** Build the tray of unplaced desks, with inputs for how many rows and columns one click or drag places. */
export function tray(draft, canvas, gestures, tools) {
  const [heading, list] = [el("h2"), el("div", { class: "plan-chips" })];
  const arrange = (ids) => {
    const width = canvas.bounds.width - 3 * canvas.usual;
    draft.place(freePlaces(draft.nextDesk(), ids.length, draft.boxes(draft.here()), width), ids);
    canvas.focus(ids[0]);
  };
  const chips = new Map();
  const chip = (id) => {
    let dragged = false;
    const pointerdown = (event) => {
      dragged = false;
      if (event.button === 0)
        gestures.fetch(event, id, () => {
          dragged = true;
        });
    };
    const click = (event) => (dragged && event.detail) || arrange([id]);
    return el("button", {
      type: "button",
      text: draft.label(id),
      data: { unplaced: id },
      on: { pointerdown, click },
    });
  };
  const count = (name) => {
    const input = el("input", { type: "number", name, min: 1, max: MAX_BLOCK, value: 1 });
    input.addEventListener("input", () => {
      tools[name] = Math.max(1, Math.min(MAX_BLOCK, Math.floor(input.valueAsNumber) || 1));
      tools.choose("draw");
    });
    return field(t(`plan.${name}`), input);
  };
  const node = el(
    "div",
    { class: "plan-tray framed" },
    heading,
    el("div", { class: "plan-fields" }, count("columns"), count("rows")),
    list,
    button(t("plan.arrange"), () => arrange(draft.unplaced())),
  );
  let listed = "";
  const update = () => {
    const ids = draft.unplaced();
    node.classList.toggle("placed", !ids.length);
    heading.textContent = ids.length ? t("plan.unplaced", { count: ids.length }) : t("plan.allPlaced");
    if (ids.join() === listed) return;
    listed = ids.join();
    for (const id of ids) if (!chips.has(id)) chips.set(id, chip(id));
    fill(
      list,
      ids.map((id) => chips.get(id)),
    );
  };
  return { node, update };
}

/** Handle a keyboard shortcut on the plan. Letters are matched by physical key (`event.code`), so any layout works. */
export function onKey(event, draft, canvas, commands, fields) {
  const id = event.target.dataset.seat;
  const control = event.ctrlKey || event.metaKey;
  const onSelection = (act) => () => {
    if (id && !draft.selected.has(id)) draft.select([id]);
    if (!draft.selected.size) return;
    act();
    if (!draft.selected.has(id) || draft.selected.size === 1) canvas.focus([...draft.selected][0]);
  };
  const step = Math.max(1, Math.round(canvas.usual / (event.shiftKey ? 1 : 10)));
  const nudge = () =>
    draft.reshape((boxes) => moved(boxes, ARROWS[event.key][1] * step, ARROWS[event.key][0] * step));
  const plain = {
    Space: id && (() => draft.toggle(id)),
    Enter: onSelection(() => setTimeout(() => fields.first.focus())),
    Escape: draft.selected.size > 0 && (() => draft.select([])),
    Delete: onSelection(commands.takeOff[0]),
    Backspace: onSelection(commands.takeOff[0]),
    KeyR: onSelection(() => draft.reshape((boxes) => turned(boxes, event.shiftKey ? -TURN : TURN))),
  };
  const withControl = {
    KeyA: () => draft.select(draft.here()),
    KeyD: onSelection(commands.duplicate[0]),
    KeyY: draft.redo,
    KeyZ: event.shiftKey ? draft.redo : draft.undo,
  };
  const isNudge = event.key in ARROWS && !control && (id || draft.selected.size);
  const act = isNudge ? onSelection(nudge) : (control ? withControl : plain)[event.code];
  if (!act || event.altKey) return;
  event.preventDefault();
  act();
}
