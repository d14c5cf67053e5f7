// The desks of a space: a list to search and select from. Its dialogs are in seat_forms.js.

import { el, icon } from "../../lib/dom.js";
import { busy, empty } from "../../lib/ui.js";
import { attributesText, button, fill, folded, moment, save, seatsText, t } from "./common.js";
import { seatFields } from "./fields.js";
import { add, edit, outages, pathOf, remove } from "./seat_forms.js";
import { nameKey } from "./seat_list.js";

const SEARCH_FROM = 12; // desks

/** A phone shows only the icon. */
const action = (drawing, text, seat, work) =>
  el(
    "button",
    {
      type: "button",
      class: "quiet",
      "aria-label": `${text}: ${seat.label}`,
      on: { click: (event) => busy(event.currentTarget, work) },
    },
    icon(drawing),
    el("span", { text }),
  );

function row(held, seat, redraw) {
  const tick = el("input", { type: "checkbox", "aria-label": t("desks.select", { seat: seat.label }) });
  const removal = t(held.deletable_seats?.includes(seat.id) ? "desks.delete" : "takeOut");
  const features = attributesText(held.space, seat);
  const node = el(
    "tr",
    { data: { seat: seat.id } },
    el("td", {}, el("label", {}, tick)),
    el("th", { scope: "row", text: seat.label, title: `ID: ${seat.id}` }),
    el("td", { text: seat.zone || "" }),
    el(
      "td",
      {},
      features && el("span", { text: features }),
      seat.outages.map((each) =>
        el("span", { class: "chip warn", text: `⚠ ${moment(each.starts_at)}–${moment(each.ends_at)}` }),
      ),
    ),
    el(
      "td",
      {},
      action("edit", t("edit"), seat, () => edit(held, [seat], redraw)),
      action("clock", t("outages"), seat, () => outages(held, seat, redraw)),
      action("trash", removal, seat, () => remove(held, [seat], redraw)),
    ),
  );
  return { seat, tick, node, words: nameKey(`${seat.label} ${seat.id} ${seat.zone ?? ""} ${features}`) };
}

/** The table with its search field, and the bar that acts on the selection. Hidden desks are not selected. */
function list(held, redraw) {
  const rows = held.space.seats.map((seat) => row(held, seat, redraw));
  const shown = () => rows.filter((each) => !each.node.hidden);
  const selected = () => rows.filter((each) => each.tick.checked).map((each) => each.seat);
  const all = el("input", { type: "checkbox", "aria-label": t("desks.selectAll") });
  const count = el("p", { role: "status" });
  const removal = button("", () => remove(held, selected(), redraw), "danger");
  const bar = el(
    "div",
    { class: "card bar seat-bar", hidden: true },
    count,
    el(
      "div",
      { class: "row" },
      button(t("edit"), () => edit(held, selected(), redraw), "main"),
      removal,
    ),
  );
  const nothing = el("p", { class: "empty", text: t("desks.noMatch"), hidden: true });
  const update = () => {
    const seats = selected();
    const deletable = seats.filter((seat) => held.deletable_seats?.includes(seat.id)).length;
    all.checked = seats.length > 0 && seats.length === shown().length;
    all.indeterminate = seats.length > 0 && !all.checked;
    bar.hidden = !seats.length;
    nothing.hidden = shown().length > 0;
    count.textContent = t("desks.selected", { count: seats.length });
    removal.textContent = t(deletable ? "desks.delete" : "takeOut");
  };
  all.addEventListener("change", () => {
    for (const each of shown()) each.tick.checked = all.checked;
    update();
  });
  let last = null;
  for (const each of rows)
    each.tick.addEventListener("click", ({ shiftKey }) => {
      const [from, to] = [last, each].map((one) => shown().indexOf(one)).sort((a, b) => a - b);
      if (shiftKey && from >= 0)
        for (const one of shown().slice(from, to + 1)) one.tick.checked = each.tick.checked;
      last = each;
      update();
    });
  const search = el("input", {
    type: "search",
    placeholder: t("desks.search"),
    "aria-label": t("desks.search"),
  });
  search.addEventListener("input", () => {
    for (const each of rows) {
      each.node.hidden = !each.words.includes(nameKey(search.value));
      each.tick.checked &&= !each.node.hidden;
    }
    update();
  });
  const head = el(
    "tr",
    {},
    el("td", {}, el("label", {}, all)),
    ["seat", "zone", "attributes"].map((each) => el("th", { scope: "col", text: t(each) })),
    el("th", { scope: "col" }, el("span", { class: "unseen", text: t("acts") })),
  );
  const table = el(
    "table",
    { class: "seat-table" },
    el("thead", {}, head),
    el(
      "tbody",
      {},
      rows.map((each) => each.node),
    ),
  );
  return {
    search: rows.length >= SEARCH_FROM && search,
    node: el("div", {}, el("div", { class: "card seat-card" }, table, nothing), bar),
  };
}

function retiredList(held, redraw) {
  const restore = (seat) =>
    save(held, { path: pathOf(seat), body: { retired: false }, title: t("restore") }, redraw);
  const rows = held.retired_seats.map((seat) =>
    el(
      "li",
      {},
      el("b", { text: seat.label }),
      action("refresh", t("restore"), seat, () => restore(seat)),
      held.deletable_seats?.includes(seat.id) &&
        action("trash", t("desks.delete"), seat, () => remove(held, [seat], redraw)),
    ),
  );
  return folded(
    `${t("retiredSeats")} (${rows.length})`,
    el("ul", { class: "admin-list card seat-retired" }, rows),
  );
}

export default function seats(body, held, redraw) {
  const count = held.space.seats.length;
  const { search, node } = list(held, redraw);
  fill(
    body,
    el(
      "div",
      { class: "row seat-tools" },
      button(t("addSeats"), () => add(held, redraw), "main"),
      el("span", { class: "note", text: seatsText(held.space.seats) }),
      search,
    ),
    count ? node : empty(t("desks.none")),
    held.retired_seats.length > 0 && retiredList(held, redraw),
    seatFields(held, redraw),
  );
}
