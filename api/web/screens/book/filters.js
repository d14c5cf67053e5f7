// The desk filters: by name, zone, attributes and the space's custom fields.

import { choice, el, fill, icon } from "../../lib/dom.js";
import { ATTRIBUTES } from "../../lib/facts.js";
import { translate } from "../../lib/i18n.js";
import { searchKey } from "../../lib/search.js";
import { conditionText, fieldsOf, fits } from "../../lib/spaces.js";
import { button } from "../../lib/ui.js";
import { checkChip } from "./labels.js";

const SEARCH_FROM = 20; // The search field is shown only if there are more desks than this.

export class Filters {
  /** The active filters: attribute names, zones as "zone:…", and custom field conditions as "has:…". */
  wanted = new Set();

  constructor(onChange) {
    this.onChange = onChange;
    this.node = el("div", {
      class: "book-filters",
      hidden: true,
      role: "group",
      "aria-label": translate("book.filter"),
      on: { change: ({ target }) => this.toggle(target) },
    });
    const click = () => {
      this.node.hidden = !this.node.hidden;
      this.drawButton();
    };
    this.count = el("b");
    this.button = button(
      [icon("filter"), el("span", { text: translate("book.filters") }), this.count],
      click,
      "book-fold",
    );
    this.search = el("input", {
      type: "search",
      class: "book-search",
      "aria-label": translate("book.search"),
      placeholder: translate("book.search"),
      on: {
        input: () => {
          this.drawButton();
          onChange();
        },
      },
    });
  }

  toggle(input) {
    for (const { value } of input.options ?? [input]) this.wanted.delete(value);
    if (input.options ? input.value : input.checked) this.wanted.add(input.value);
    this.drawButton();
    this.onChange();
  }

  showAll(space, seatCount) {
    this.search.value = "";
    this.wanted.clear();
    this.draw(space, seatCount);
    this.onChange();
  }

  /** Update the Filters button. It shows the number of active filters, because they still apply while the panel is collapsed. */
  drawButton() {
    const size = this.wanted.size + Number(Boolean(this.search.value));
    this.count.textContent = size ? ` ${size}` : "";
    this.button.ariaExpanded = String(!this.node.hidden);
  }

  /**
   * Return a predicate that accepts a seat if it matches the search text, all attributes and conditions, and any of the
   * selected zones.
   */
  test() {
    const [zones, { attributes, fields }] = [this.named("zone:"), this.having()];
    const name = searchKey(this.search.value.trim());
    return (seat) =>
      searchKey(seat.label).includes(name) &&
      (!zones.length || zones.includes(seat.zone)) &&
      attributes.every((each) => seat.attributes.includes(each)) &&
      fields.every((each) => fits(seat, each));
  }

  named(prefix) {
    return [...this.wanted].flatMap((each) => (each.startsWith(prefix) ? [each.slice(prefix.length)] : []));
  }

  /** Return the required attributes and custom field conditions, in the form that API requests use. */
  having() {
    return {
      attributes: [...this.wanted].filter((each) => !each.includes(":")),
      fields: this.named("has:"),
    };
  }

  /** Render the filter controls that apply to this space's seats. */
  draw(space, seatCount) {
    this.search.hidden = seatCount <= SEARCH_FROM;
    const has = new Set(space.seats.flatMap((seat) => seat.attributes));
    const offered = ATTRIBUTES.filter((each) => has.has(each)).map((each) => [
      each,
      translate(`book.has.${each}`),
    ]);
    if (space.zones.length > 1) offered.push(...space.zones.map((zone) => [`zone:${zone}`, zone]));
    const asked = conditionsOf(space);
    offered.push(...asked.filter((each) => each.length === 1).flat());
    const lists = asked.filter((each) => each.length > 1);
    const known = [...offered, ...lists.flat()].map(([value]) => value);
    const obsolete = [...this.wanted].filter((value) => !known.includes(value));
    for (const value of obsolete) this.wanted.delete(value);
    fill(
      this.node,
      offered.map(([value, text]) => checkChip(text, { value, checked: this.wanted.has(value) })),
      lists.map(([[, name], ...options]) =>
        choice(
          [["", translate("book.has-any", { name })], ...options],
          options.find(([value]) => this.wanted.has(value))?.[0],
          { "aria-label": name },
        ),
      ),
    );
    // On a phone the button also folds the search field.
    this.button.classList.toggle("book-phone", !known.length);
    this.button.hidden = !known.length && this.search.hidden;
    this.node.hidden ||= this.button.hidden;
    this.drawButton();
    if (obsolete.length) this.onChange();
  }
}

/**
 * Return a list of [condition, label] pairs for each custom field that the space's seats use. A flag field has a single
 * pair; any other field has ["", field name] followed by one pair per value.
 */
function conditionsOf(space) {
  const pair = (condition) => [`has:${condition}`, conditionText(space, condition)];
  return fieldsOf(space).flatMap(({ id, name, kind, options }) => {
    const had = new Set(space.seats.map((seat) => seat.fields?.[id]).filter((value) => value !== undefined));
    if (!had.size) return [];
    if (kind === "flag") return [[pair(id)]];
    const values =
      kind === "number" ? [...had].sort((a, b) => a - b) : options.filter((option) => had.has(option));
    return [[["", name], ...values.map((value) => pair(`${id}${kind === "number" ? ">=" : "="}${value}`))]];
  });
}

/** Return required attributes and custom field conditions as text. */
export const havingText = (space, { attributes, fields }) =>
  [
    ...attributes.map((each) => translate(`book.has.${each}`)),
    ...(fields ?? []).map((each) => conditionText(space, each)),
  ].join(", ");
