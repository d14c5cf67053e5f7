// The timeline of one booking (who changed it, how, when and why) and its receipt.
//
// A receipt consists of a change's log index and the state digest at that index. Each node computes the digest
// independently, so a node that lost or altered data would report a different one. The page queries all nodes and
// compares their digests.

import { origins, Problem } from "../../lib/api.js";
import { chip, loadInto, placeholder } from "../../lib/components.js";
import { el, fill, quietLine, withTimes } from "../../lib/dom.js";
import { translate } from "../../lib/i18n.js";
import { api, bookingPath } from "../../lib/requests.js";
import { nameOf, seesCluster, user } from "../../lib/session.js";
import { seatName } from "../../lib/spaces.js";
import { dayName, hoursName, momentName } from "../../lib/time.js";
import { button } from "../../lib/ui.js";

/** Fetch a booking's history and render it into `box` as a timeline. */
export function showTimeline(booking, box) {
  loadInto(fill(box, placeholder(2)), async () => {
    const [body, people] = await Promise.all([
      api.get(bookingPath(booking.id, "history")),
      api.get("/api/v1/me/deputies"),
    ]);
    const names = new Map(people.deputies.map((each) => [each.id, nameOf(each)]));
    return [
      el(
        "ol",
        { class: "steps" },
        body.items.map((step, at) => line(step, body.items[at - 1], names)),
      ),
      seesCluster() && receipt(booking, body.items),
    ];
  });
}

/** Build one timeline entry. `names` maps the ids of the user's deputies to their names. */
function line(step, before, names) {
  const isZoneMove = step.kind === "moved" && !step.by_user_id;
  const kind = isZoneMove ? "clocks-changed" : step.kind === "confirmed" && before ? "approved" : step.kind;
  const placed = ["requested", "confirmed", "promoted", "moved", "ended", "change-declined"].includes(kind);
  const place = ({ seat_id: seat, space_id: space, starts_at: from, ends_at: to }) =>
    `${seatName(space, seat)}, ${dayName(from)}, ${hoursName(from, to)}`;
  const where = !placed
    ? ""
    : step.kind === "moved" && before
      ? `${place(before)} → ${place(step)}`
      : place(step);
  return el(
    "li",
    {},
    el("strong", { text: translate(`history.did.${kind}`) }),
    el("span", { class: "quiet", text: `${momentName(step.at)} · ${author(step, names)}` }),
    where && el("span", {}, withTimes(where)),
    step.reason && el("span", { text: translate("history.because", { reason: step.reason }) }),
  );
}

function author({ by_user_id: by }, names) {
  if (!by) return translate("history.byTime");
  return by === user()?.id ? translate("history.byYou") : names.get(by) || translate("history.byAdmin");
}

/** Build the folded receipt for the booking's latest change that has a known log position. */
function receipt(booking, steps) {
  const place = steps.findLast((each) => each.revision)?.revision || booking.revision;
  const index = Number(place.split(".")[0]);
  const found = el("div", { role: "status" });
  const check = button(translate("history.check"), async () => fill(found, await verdict(index)), "no-print");
  return el(
    "details",
    { class: "receipt" },
    el("summary", { text: translate("history.receipt") }),
    quietLine(translate("history.receiptHint")),
    el(
      "p",
      {},
      `${translate("history.entry")} `,
      el("code", { text: place }),
      " · ",
      `${translate("history.number")} `,
      el("code", { text: booking.id }),
    ),
    check,
    found,
  );
}

/** Fetch the state digest at a log index from every node, and render whether the digests match. */
async function verdict(index) {
  const all = origins();
  const fromNode = (base) =>
    api
      .get(`/api/v1/cluster/receipts/${index}`, {}, { members: () => [base], signed: false })
      .catch((problem) => {
        if (!(problem instanceof Problem)) throw problem;
        return { problem };
      });
  const entries = await Promise.all(all.map(fromNode));
  const digests = entries.filter((each) => each.digest);
  if (!digests.length)
    return el("p", {
      class: "problem",
      text: translate(
        entries.some((each) => each.problem?.status === 410) ? "history.forgotten" : "history.nobodyTells",
      ),
    });
  const same = new Set(digests.map((each) => each.digest)).size === 1;
  return el(
    "div",
    {},
    el(
      "p",
      {},
      chip(
        same ? "good" : "bad",
        same ? "✓" : "!",
        translate(same ? "history.same" : "history.differs", { count: digests.length, all: all.length }),
      ),
    ),
    el(
      "ul",
      { class: "digests plain" },
      digests.map((each) =>
        el("li", {}, el("span", { text: each.node_id }), el("code", { text: each.digest })),
      ),
    ),
  );
}
