// The floor plan editor. Edits stay in a draft until Save, which stores all desks with one command.
//
// plan/draft.js holds the state, plan/canvas.js renders it, and plan/gestures.js and plan/controls.js modify it.

import { ValidationError } from "../../lib/components.js";
import { el, fill, setOptions, setText } from "../../lib/dom.js";
import { field, form, t } from "../../lib/forms.js";
import { translate } from "../../lib/i18n.js";
import { boundsOf } from "../../lib/plan/geometry.js";
import { busy, button, toast, toastRefusal } from "../../lib/ui.js";
import { guard } from "../../lib/unsaved.js";
import { change, readSpace } from "./common.js";
import { PICTURE_TYPES, readPicture, savePicture } from "./picture.js";
import { Canvas, describe } from "./plan/canvas.js";
import { commandsOf, onKey, selectionFields, toolbar, tray } from "./plan/controls.js";
import { Draft } from "./plan/draft.js";
import { Gestures } from "./plan/gestures.js";

const MAX_UNITS = 1_000_000;

/**
 * Return the width in plan units for a new background image: about one unit per desk width, and enough to cover the
 * placed desks. A replacement image keeps the previous width.
 */
function unitsFor(draft, { width, height }) {
  const known = draft.now.pictures.get(draft.floor);
  if (known) return known.units;
  const used = boundsOf([{ x: 0, y: 0, width: 0, height: 0 }, ...draft.boxes(draft.here())]);
  const desks = draft.here().length + draft.unplaced().length;
  const wanted = Math.max(16, 4 * Math.sqrt(desks), used.width / 100, (used.height * width) / height / 100);
  return Math.min(MAX_UNITS, Math.ceil(wanted));
}

/** Build the floor selector and the buttons that upload or remove the floor's background image. */
function floorControls(draft, report, addresses) {
  const chooser = el("select", {
    "aria-label": translate("book.floor"),
    on: { change: () => draft.showFloor(chooser.value) },
  });
  const addFloor = async () => {
    const input = el("input", { name: "floor", required: true, maxlength: 100, autofocus: true });
    const name = await form({
      title: t("plan.addFloor"),
      send: t("add"),
      content: field(t("plan.floorName"), input, t("plan.floorHint")),
      work: async () => input.value.trim(),
    });
    if (name) draft.showFloor(name);
  };
  const file = el("input", { type: "file", name: "picture", accept: PICTURE_TYPES, hidden: true });
  const upload = button("", () => file.click());
  /** @type {Promise<unknown> | null} */
  let reading = null; // set while an image file is being read into the draft
  const read = (chosen) =>
    busy(upload, async () => {
      report(t("plan.reading"));
      try {
        const picture = await readPicture(chosen);
        addresses.push(URL.createObjectURL(picture.blob));
        draft.setPicture({ ...picture, address: addresses.at(-1), units: unitsFor(draft, picture) });
      } catch (error) {
        if (!(error instanceof ValidationError)) throw error;
        toastRefusal(upload, error.message);
      } finally {
        file.value = "";
        report("");
      }
    });
  const take = (chosen) => {
    reading ??= read(chosen).finally(() => {
      reading = null;
    });
  };
  file.addEventListener("change", () => file.files?.length && take(file.files[0]));
  const remove = button(
    t("plan.removeImage"),
    () => {
      draft.setPicture(null);
      upload.focus();
    },
    "quiet",
  );
  const update = () => {
    const floors = draft.floors();
    setOptions(
      chooser,
      floors.map((value) => [value, value || translate("book.main-floor")]),
      draft.floor,
    );
    chooser.hidden = floors.length < 2 && !draft.floor;
    remove.hidden = !draft.now.pictures.has(draft.floor);
    upload.textContent = t(remove.hidden ? "plan.uploadImage" : "plan.replaceImage");
  };
  const nodes = [chooser, upload, file, remove, button(t("plan.addFloor"), addFloor, "quiet")];
  return { nodes, update, take, reading: () => reading };
}

/** Build the switch between the select and draw tools, with a usage hint for each tool. */
function toolSwitch(draft) {
  // The two hints overlap in one grid cell, so that the plan does not shift when the tool changes.
  const hints = ["select", "draw"].map((tool) => el("span", { text: t(`plan.${tool}Hint`), data: { tool } }));
  const hint = el("div", { class: "note plan-hint" }, hints);
  const tools = {
    tool: draft.here().length ? "select" : "draw",
    columns: 1,
    rows: 1,
    adding: false,
    choose(tool) {
      tools.tool = tool;
      draft.changed(true);
    },
  };
  const buttons = ["select", "draw"].map((tool) =>
    button(t(`plan.${tool}`), () => tools.choose(tool), "", { data: { tool } }),
  );
  // A multi-select toggle for touch screens, which have no Shift key.
  const several = el("button", { type: "button", class: "plan-several", text: t("plan.several") });
  several.addEventListener("click", () => {
    tools.adding = !tools.adding;
    tools.choose("select");
  });
  const update = () => {
    buttons[1].disabled = !draft.unplaced().length;
    if (buttons[1].disabled) tools.tool = "select";
    tools.adding &&= tools.tool === "select";
    for (const each of buttons) each.setAttribute("aria-pressed", String(each.dataset.tool === tools.tool));
    several.setAttribute("aria-pressed", String(tools.adding));
    for (const each of hints) each.classList.toggle("shown", each.dataset.tool === tools.tool);
  };
  return { tools, hint, update, node: el("div", { class: "plan-switch" }, buttons, several) };
}

/** Save a draft: first the background images, then all desks in one request. Resolves with false if the administrator cancels. */
async function store(held, draft, report) {
  for (const floor of draft.changedPictures()) {
    const picture = draft.now.pictures.get(floor);
    await savePicture(held.id, floor, picture, (part) =>
      report(t("plan.uploading", { percent: Math.round(100 * part) })),
    );
    draft.pictureSaved(floor);
  }
  const { added, changed } = draft.seatChanges();
  const wish = {
    method: "POST",
    path: "/seat-changes",
    body: { add: added, change: changed },
    title: t("tab.plan"),
  };
  if (added.length + changed.length && !(await change(held, wish))) return false;
  Object.assign(held, await readSpace(held.id));
  draft.load(held.space);
  return true;
}

/**
 * Build the floor plan editor for the space `held` (from `readSpace`). If `ownSave` is false, the editor has no Save
 * button and the caller uses `save()`, which resolves with whether everything was stored.
 */
export function planEditor(held, { ownSave = true } = {}) {
  const status = el("p", { class: "unseen", role: "status" });
  const progress = el("span", { class: "note", role: "status" });
  const report = (text) => setText(progress, text);
  /** @type {string[]} */
  const addresses = []; // object URLs of the images read from files, revoked on close
  const draft = new Draft(held.space, (settled) => update(settled));
  const canvas = new Canvas(draft);
  const switcher = toolSwitch(draft);
  const commands = commandsOf(draft, canvas);
  const [bar, fields] = [toolbar(commands), selectionFields(draft)];
  const floors = floorControls(draft, report, addresses);
  const waiting = tray(draft, canvas, new Gestures(draft, canvas, switcher.tools), switcher.tools);
  const stage = el(
    "div",
    { class: "plan-stage single-column" },
    el(
      "div",
      { class: "plan-board framed" },
      el("div", { class: "plan-tools" }, switcher.node, bar.buttons, canvas.view.buttons),
      switcher.hint,
      canvas.view.node,
    ),
    el("div", { class: "plan-side single-column" }, waiting.node, fields.node),
  );

  async function save() {
    stage.inert = true; // block edits, which would be lost when the saved plan is reloaded
    try {
      await floors.reading();
      return await store(held, draft, report);
    } finally {
      stage.inert = false;
      report("");
      update(true);
    }
  }

  const saveButton = button(t("save"), async () => (await save()) && toast(t("saved")), "main");
  const keys = el(
    "details",
    {},
    el("summary", { text: t("plan.keys") }),
    el("p", { text: t("plan.keysHint") }),
  );
  const top = el("div", { class: "plan-top" }, floors.nodes, progress, ownSave && saveButton);
  const node = el("div", { class: "plan-editor single-column" }, top, stage, keys, status);

  function update(settled) {
    canvas.draw(settled);
    if (!settled) return;
    for (const part of [switcher, bar, fields, floors, waiting]) part.update();
    canvas.view.node.dataset.tool = switcher.tools.tool;
    saveButton.setAttribute("aria-disabled", String(!draft.isDirty()));
    const { size } = draft.selected;
    if (size === 1) status.textContent = describe(draft, [...draft.selected][0]);
    else status.textContent = size ? t("plan.selected", { count: size }) : t("plan.noneSelected");
  }

  canvas.view.node.addEventListener("keydown", (event) => onKey(event, draft, canvas, commands, fields));
  node.addEventListener("dragover", (event) => event.preventDefault());
  node.addEventListener("drop", (event) => {
    event.preventDefault();
    if (event.dataTransfer?.files.length) floors.take(event.dataTransfer.files[0]);
  });
  const isDirty = () => draft.isDirty() || floors.reading() !== null;
  guard(node, isDirty);
  update(true);
  const close = () => {
    for (const address of addresses) URL.revokeObjectURL(address);
  };
  return { node, save, close, isDirty };
}

/** Render the floor plan tab of a space. Returns a cleanup function. */
export default function plan(body, held) {
  const editor = planEditor(held);
  fill(body, editor.node);
  return editor.close;
}
