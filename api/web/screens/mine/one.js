// The screen at a booking's own address, #/booking?id=…, to which emails and notifications lead.

import { itemList, linkButton, pageHead, placeholder } from "../../lib/components.js";
import { el, refill } from "../../lib/dom.js";
import { followOwn } from "../../lib/event_stream.js";
import { translate } from "../../lib/i18n.js";
import { LiveData } from "../../lib/live.js";
import { api, bookingPath } from "../../lib/requests.js";
import { hash } from "../../lib/route.js";
import { keepingFocus } from "../../lib/row_actions.js";
import { empty } from "../../lib/ui.js";
import { loadMine, OWN_EVENTS } from "./data.js";
import { dayTitle } from "./labels.js";
import { bookingRow } from "./rows.js";

/** Fetch the booking, or undefined if the user may not see it, with the list that its actions need. */
async function read(id) {
  const data = await loadMine();
  const listed = data.bookings.find((booking) => booking.id === id);
  if (listed || !id) return { data, booking: listed };
  try {
    return { data, booking: await api.get(bookingPath(id)) };
  } catch (problem) {
    if (problem.status === 404) return { data };
    throw problem;
  }
}

async function show(container, { id }) {
  const body = el("div", { class: "mine" }, placeholder(1));
  const all = linkButton(translate("mine.all"), hash("mine"), "quiet");
  container.append(pageHead(translate("mine.one"), all), body);
  const content = ({ data, booking }) =>
    booking
      ? el(
          "section",
          {},
          el("h2", {}, dayTitle(booking)),
          itemList(bookingRow({ data, reload: live.load }, booking)),
        )
      : empty(translate("mine.notFound"));
  const live = new LiveData(body, {
    read: () => read(id),
    draw: (found) => keepingFocus(body, () => refill(body, found, content(found))),
    everyMinute: "draw",
  });
  live.until(followOwn(OWN_EVENTS, live.soon));
  await live.load();
  return live.stop;
}

export default { path: "booking", title: "mine.one", needs: "user", hidden: true, show };
