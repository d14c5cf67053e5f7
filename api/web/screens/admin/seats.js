// A space's desks tab: a searchable list with multi-select. Its dialogs are in seat_forms.js.

import { chip } from "../../lib/components.js";
import { controlRow, el, fill, icon } from "../../lib/dom.js";
import { folded, t } from "../../lib/forms.js";
import { translate } from "../../lib/i18n.js";
import { api } from "../../lib/requests.js";
import { rowActions } from "../../lib/row_actions.js";
import { searchKey } from "../../lib/search.js";
import { nameOf } from "../../lib/session.js";
import { dataTable, tableRow } from "../../lib/table.js";
import { momentName } from "../../lib/time.js";
import { button, empty, openButton } from "../../lib/ui.js";
import { pathOf as assignmentsPath, termsText } from "../mine/assignments.js";
import { attributesText, href, importLink, seatsText } from "./common.js";
import { seatFields } from "./fields.js";
import { add, edit, outages, remove, restore } from "./seat_forms.js";

const SEARCH_FROM = 12; // show the search field if there are at least this many desks

const action = (drawing, text, seat, work) =>
  button([icon(drawing), text], work, "quiet", { "aria-label": `${text}: ${seat.label}` });

function row(held, seat, assignments, redraw) {
  const tick = el("input", { type: "checkbox", "aria-label": t("desks.select", { seat: seat.label }) });
  const removal = t(held.deletable_seats?.includes(seat.id) ? "desks.delete" : "takeOut");
  const features = attributesText(held.space, seat);
  const holders = assignments.filter((assignment) => assignment.seat_id === seat.id && assignment.user);
  const holder = (assignment) =>
    el("a", {
      href: href("people", { id: assignment.user.id }),
      text: nameOf(assignment.user),
      title: termsText(assignment),
    });
  const node = tableRow(
    [
      tick,
      el("span", { text: seat.label, title: `ID: ${seat.id}` }),
      /^-?\d+$/.test(seat.floor) ? t("desks.floor", { floor: seat.floor }) : seat.floor,
      seat.zone,
      [
        features && el("span", { text: features }),
        seat.outages.map((each) =>
          chip("warn", "⚠", `${momentName(each.starts_at)}–${momentName(each.ends_at)}`),
        ),
      ],
      holders.flatMap((assignment, number) => [number > 0 && ", ", holder(assignment)]),
      rowActions(seat.label, [
        {
          name: "edit",
          text: t("edit"),
          act: () => edit(held, [seat], redraw),
          kind: "quiet",
          primary: true,
        },
        { name: "outages", text: t("outages"), act: () => outages(held, seat, redraw) },
        { name: "remove", text: removal, act: () => remove(held, [seat], redraw), kind: "danger" },
      ]),
    ],
    { data: { seat: seat.id } },
  );
  const searched = [
    seat.label,
    seat.id,
    seat.floor,
    seat.zone,
    features,
    ...holders.map(({ user }) => nameOf(user)),
  ];
  return { seat, tick, node, words: searchKey(searched.join(" ")) };
}

/** Build the desk table, its search field and the bulk action bar. Desks hidden by the search are deselected. */
function list(held, assignments, redraw) {
  const rows = held.space.seats.map((seat) => row(held, seat, assignments, redraw));
  const shown = () => rows.filter((each) => !each.node.hidden);
  const selected = () => rows.filter((each) => each.tick.checked).map((each) => each.seat);
  const all = el("input", { type: "checkbox", "aria-label": t("desks.selectAll") });
  const count = el("p", { role: "status" });
  const removal = button("", () => remove(held, selected(), redraw), "danger");
  const bar = el(
    "div",
    { class: "card bar seat-bar", hidden: true },
    count,
    controlRow(
      openButton(t("edit"), () => edit(held, selected(), redraw)),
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
      each.node.hidden = !each.words.includes(searchKey(search.value.trim()));
      each.tick.checked &&= !each.node.hidden;
    }
    update();
  });
  const headings = [
    translate("book.seat"),
    translate("book.floor"),
    t("zone"),
    t("attributes"),
    t("desks.holder"),
  ];
  const table = dataTable(
    translate("book.seats"),
    [all, ...headings, ""],
    rows.map((each) => each.node),
  );
  return {
    search: rows.length >= SEARCH_FROM && search,
    node: el("div", {}, table, nothing, bar),
  };
}

function retiredList(held, redraw) {
  const rows = held.retired_seats.map((seat) =>
    el(
      "li",
      {},
      el("b", { text: seat.label }),
      action("refresh", t("restore"), seat, () => restore(held, seat, redraw)),
      held.deletable_seats?.includes(seat.id) &&
        action("trash", t("desks.delete"), seat, () => remove(held, [seat], redraw)),
    ),
  );
  return folded(
    `${t("retiredSeats")} (${rows.length})`,
    el("ul", { class: "admin-list card seat-retired" }, rows),
  );
}

export default async function seats(body, held, redraw) {
  const assignments = held.retired ? [] : (await api.get(assignmentsPath({ space_id: held.id }))).items;
  const count = held.space.seats.length;
  const { search, node } = list(held, assignments, redraw);
  fill(
    body,
    el(
      "div",
      { class: "row seat-tools" },
      openButton(t("addSeats"), () => add(held, redraw)),
      importLink("seats", held.id),
      importLink("assignments", held.id, t("desks.importFixed")),
      el("span", { class: "note", text: seatsText(held.space.seats) }),
      search,
    ),
    count ? node : empty(t("desks.none")),
    held.retired_seats.length > 0 && retiredList(held, redraw),
    seatFields(held, redraw),
  );
}
