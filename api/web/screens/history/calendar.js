// The card that creates, copies and revokes calendar feed URLs for the user's own bookings, for a space or for one
// seat.

import { origin } from "../../lib/api.js";
import { loadingCard, riskyButton } from "../../lib/components.js";
import { confirmDialog, submitting } from "../../lib/dialog.js";
import { choice, controlRow, el, find, optionsByName, quietLine, setOptions } from "../../lib/dom.js";
import { check, copyField, field, whenChanged } from "../../lib/forms.js";
import { translate } from "../../lib/i18n.js";
import { nameOptions } from "../../lib/names.js";
import { api } from "../../lib/requests.js";
import { isStaff } from "../../lib/session.js";
import { labelOf, spaceName, spaceOf, spaces } from "../../lib/spaces.js";
import { localMoment } from "../../lib/time.js";
import { toast } from "../../lib/ui.js";

const PATH = "/api/v1/me/calendars";

/** Build the calendar feeds card, which loads its content asynchronously. */
export const calendarCard = () =>
  loadingCard("calendar", async (reload) => {
    const [{ items }, all] = await Promise.all([api.get(PATH), spaces()]);
    return [
      quietLine(translate("calendar.often")),
      items.map((each) => row(each, reload)),
      maker(all, items, reload),
    ];
  });

/** Return a label for the bookings that a calendar feed contains. */
function nameOf({ space_id: space, seat_id: seat, names }) {
  if (!space) return translate("mine.title");
  const place = [seat && labelOf(space, seat), spaceName(space)].filter(Boolean).join(", ");
  return names ? `${place} (${translate("calendar.withNames")})` : place;
}

function row(calendar, reload) {
  const name = nameOf(calendar);
  const revoke = riskyButton(translate("calendar.end"), name, translate("calendar.endSure"), async () => {
    await api.delete(`${PATH}/${encodeURIComponent(calendar.id)}`);
    toast(translate("calendar.ended"));
    await reload();
    find(document, ".calendar button")?.focus();
  });
  return el(
    "div",
    { data: { calendar: calendar.id } },
    el("b", { text: name }),
    calendar.path
      ? copyField(name, origin() + calendar.path, revoke)
      : controlRow(translate("calendar.hidden"), revoke),
    quietLine(translate("calendar.since", { when: localMoment(calendar.created_at) })),
  );
}

/** Build the form that creates a calendar feed. A new feed replaces any existing feed for the same space and seat. */
function maker(all, items, reload) {
  const seat = el("select", { name: "seat" });
  const names = el("input", { type: "checkbox", name: "names" });
  const where = field(translate("book.seat"), seat);
  const whose = check(translate("calendar.names"), names);
  const what = choice([["", translate("mine.title")], ...nameOptions(optionsByName(all))], "", {
    name: "space",
  });
  const fit = () => {
    const space = spaceOf(what.value);
    where.hidden = !space;
    whose.hidden = !space || !isStaff(space.id);
    names.checked = false;
    const seats = (space?.seats || []).map((each) => [each.id, each.label]);
    setOptions(seat, [["", translate("door.allSeats")], ...seats]);
  };
  whenChanged([what], fit);
  const make = el("button", {
    type: "submit",
    class: items.length ? "" : "main",
    text: translate("calendar.make"),
  });
  const send = async () => {
    const wanted = { space_id: what.value || null, seat_id: seat.value || null };
    const there = items.some((each) => each.space_id === wanted.space_id && each.seat_id === wanted.seat_id);
    if (
      there &&
      !(await confirmDialog(translate("calendar.another"), { confirm: translate("calendar.make") }))
    )
      return;
    const { id } = await api.post(PATH, { ...wanted, names: names.checked });
    await reload();
    find(document, `[data-calendar="${CSS.escape(id)}"] input`)?.focus();
  };
  return el(
    "form",
    { class: "row", on: { submit: submitting(send) } },
    field(translate("calendar.what"), what),
    where,
    whose,
    make,
  );
}
