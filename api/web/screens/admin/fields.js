// Custom seat fields: the editor for a space's field definitions, and the inputs for one seat's values.

import { rowButton } from "../../lib/components.js";
import { choiceOf, el, find, findAll, noteLine, stack } from "../../lib/dom.js";
import { mergedBy } from "../../lib/edits.js";
import { check, field, form, t, whenChanged } from "../../lib/forms.js";
import { numberInput, parseNumber } from "../../lib/number_input.js";
import { fieldsOf } from "../../lib/spaces.js";
import { button } from "../../lib/ui.js";
import { save, section } from "./common.js";
import { FIELD_KINDS } from "./facts.js";

/** Return the first unused field ID of the form `f<number>`. Users never see these IDs. */
function freeId(taken) {
  let number = 1;
  while (taken.includes(`f${number}`)) number += 1;
  return `f${number}`;
}

/** Build the card that lists a space's custom seat fields, with a button to edit them. */
export function seatFields(held, redraw) {
  const names = fieldsOf(held.space).map((each) => each.name);
  return section(
    t("seatFields"),
    "admin-form",
    noteLine(t("seatFieldsHint")),
    names.length > 0 && el("p", { text: names.join(" · ") }),
    el(
      "div",
      {},
      button(t("editFields"), () => editFields(held, redraw)),
    ),
  );
}

function editFields(held, redraw) {
  const list = stack();
  const row = ({ id, name, kind, unit, options }) => {
    const title = el("input", { type: "text", name: "field", required: true, maxlength: 100, value: name });
    const kinds = choiceOf(FIELD_KINDS, (each) => t(`kind.${each}`), kind, { name: "kind" });
    const more = el("input", {
      type: "text",
      name: "more",
      maxlength: 1000,
      value: kind === "choice" ? options.join(", ") : unit || "",
    });
    const label = el("span", {});
    const asked = el("label", { class: "field" }, label, more);
    const look = () => {
      asked.hidden = kinds.value === "flag";
      more.required = kinds.value === "choice";
      label.textContent = t(kinds.value === "choice" ? "fieldOptions" : "fieldUnit");
    };
    whenChanged([kinds], look);
    const line = el(
      "div",
      { class: "row admin-line", data: { field: id } },
      field(t("name"), title),
      field(t("fieldKind"), kinds),
      asked,
      rowButton(t("remove"), name, () => line.remove(), "quiet"),
    );
    return line;
  };
  const lines = () => findAll(list, "[data-field]");
  const read = () =>
    lines().map((line) => {
      const value = (name) => find(line, `[name=${name}]`).value.trim();
      const [kind, more] = [value("kind"), value("more")];
      const options = more
        .split(",")
        .map((each) => each.trim())
        .filter(Boolean);
      return {
        id: line.dataset.field,
        name: value("field"),
        kind,
        ...(kind === "number" && more ? { unit: more } : {}),
        ...(kind === "choice" ? { options: [...new Set(options)] } : {}),
      };
    });
  list.append(...fieldsOf(held.space).map(row));
  const loaded = read();
  const stored = () =>
    fieldsOf(held.space).map(({ unit, options, ...rest }) => ({
      ...rest,
      ...(unit && { unit }),
      ...(options.length > 0 && { options }),
    }));
  const body = () => ({ seat_fields: mergedBy("id", loaded, read(), stored()) });
  const add = () => {
    const taken = [
      ...lines().map((each) => each.dataset.field),
      ...fieldsOf(held.space).map((each) => each.id),
    ]; // never reuse the ID of a field that was removed in this dialog
    const line = row({ id: freeId(taken), name: "", kind: "flag", unit: "", options: [] });
    list.append(line);
    find(line, "input").focus();
  };
  return form({
    title: t("seatFields"),
    send: t("save"),
    content: [noteLine(t("removeFieldHint")), list, el("div", {}, button(t("addField"), add))],
    work: () => save(held, { body, title: t("seatFields") }, redraw),
  });
}

/** Build the inputs for a seat's custom fields. Returns `nodes` to display, and `read()`, which returns the changed values. */
export function valuesOf(space, seat = { fields: {} }) {
  const before = seat.fields ?? {};
  const inputs = fieldsOf(space).map((each) => {
    const had = before[each.id];
    if (each.kind === "flag") {
      const input = el("input", { type: "checkbox", name: `field-${each.id}`, checked: had === true });
      return { id: each.id, node: check(each.name, input), value: () => input.checked || null };
    }
    if (each.kind === "choice") {
      const input = choiceOf(["", ...each.options], (option) => option || "—", had ?? "", {
        name: `field-${each.id}`,
      });
      return { id: each.id, node: field(each.name, input), value: () => input.value || null };
    }
    const input = numberInput({
      name: `field-${each.id}`,
      min: -1_000_000,
      max: 1_000_000,
      value: had ?? null,
    });
    const title = each.unit ? `${each.name}, ${each.unit}` : each.name;
    const value = () => (input.value === "" ? null : parseNumber(input.value));
    return { id: each.id, node: field(title, input), value };
  });
  return {
    nodes: inputs.map((each) => each.node),
    read: () =>
      Object.fromEntries(
        inputs
          .map((each) => [each.id, each.value()])
          .filter(([id, value]) => value !== (before[String(id)] ?? null)),
      ),
  };
}
