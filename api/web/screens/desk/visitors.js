// The front desk's list of a day's visitors: the guests of its meetings, with their time, room and host.

import { el } from "../../lib/dom.js";
import { translate } from "../../lib/i18n.js";
import { byName } from "../../lib/names.js";
import { searchKey, searchWords } from "../../lib/search.js";
import { isLive, labelOf } from "../../lib/spaces.js";
import { hoursName } from "../../lib/time.js";
import { nameOf } from "./actions.js";

/** Build the section that lists the visitors whose name, host or room matches the search text. Return [] if none match. */
export function visitorsSection(items, text) {
  const words = searchWords(text);
  const visits = items
    .filter((item) => isLive(item) || item.status === "completed")
    .flatMap((item) =>
      (item.visitors ?? []).map(({ name }) => ({ name, item, room: labelOf(item.space_id, item.seat_id) })),
    )
    .filter(({ name, item, room }) =>
      words.every((word) => searchKey(`${name} ${nameOf(item)} ${room}`).includes(word)),
    )
    .sort(
      (one, other) =>
        Date.parse(one.item.starts_at) - Date.parse(other.item.starts_at) || byName(one.name, other.name),
    );
  if (!visits.length) return [];
  const row = ({ name, item, room }) =>
    el(
      "li",
      { data: { visitor: name } },
      el("strong", { text: name }),
      ` · ${hoursName(item.starts_at, item.ends_at)} · ${room} · ${translate("rooms.organiser", { name: nameOf(item) })}`,
    );
  return [
    el(
      "section",
      { class: "card desk-visitors", "aria-labelledby": "desk-visitors" },
      el("h2", { id: "desk-visitors", text: translate("desk.visitors", { count: visits.length }) }),
      // The list scrolls in a low window, so the keyboard must reach it.
      el("ul", { class: "plain", tabindex: "0", "aria-labelledby": "desk-visitors" }, visits.map(row)),
    ),
  ];
}
