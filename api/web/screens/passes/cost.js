// What other screens show of passes: the cost of a place before it is confirmed, and the way to the balance.

import { ask } from "../../lib/api.js";
import { el } from "../../lib/dom.js";
import { say } from "../../lib/i18n.js";
import { hash } from "../../lib/route.js";
import { user } from "../../lib/session.js";
import { policyOf, spaceOf, spaces } from "../../lib/spaces.js";
import { amountText } from "./parts.js";

const requiresPasses = (space) =>
  [
    policyOf(space, user()),
    space.policy,
    ...space.zone_rules,
    ...space.group_policies.map((each) => each.policy),
  ].some((each) => each?.passes_required);

function costText({ unit, amount, balance, affordable }, repeats) {
  if (!unit) return say("passes.cost.free");
  const values = { amount: amountText(amount, unit), balance: amountText(balance, unit) };
  if (!affordable) return say("passes.cost.short", values);
  if (amount < 0) return say("passes.cost.refund", values);
  if (repeats) return say(unit === "day" ? "passes.cost.eachDay" : "passes.cost.each", values);
  return say(amount ? "passes.cost.paid" : "passes.cost.covered", values);
}

/**
 * A line for the cost in a space, or null where no pass is needed. `ask({seat_id, starts_at, slots, user_id,
 * booking_id}, repeats)` fills it. It never blocks a booking: the cluster decides that.
 */
export function costLine(spaceId) {
  const space = spaceOf(spaceId);
  if (!user() || !space || !requiresPasses(space)) return null;
  const node = el("p", { class: "book-note", data: { cost: "passes" }, role: "status", text: "\u00a0" });
  let latest = 0;
  async function update(place, repeats = false) {
    latest += 1;
    const mine = latest;
    const query = new URLSearchParams(Object.entries(place).filter(([, value]) => value));
    const path = `/api/v1/spaces/${encodeURIComponent(spaceId)}/cost?${query}`;
    const cost = place.seat_id && (await ask("GET", path).catch(() => null))?.body;
    if (mine !== latest) return;
    node.textContent = cost ? costText(cost, repeats) : "\u00a0";
    node.classList.toggle("warn", Boolean(cost) && !cost.affordable);
  }
  return { node, ask: update };
}

/** A link to the user's passes, shown where some space requires them. */
export function passesLink() {
  const link = el("a", {
    class: "button quiet",
    href: hash("mine/passes"),
    text: say("passes.mine"),
    hidden: true,
  });
  spaces().then(
    (all) => {
      link.hidden = !all.some(requiresPasses);
    },
    () => {}, // the screen says it when nothing can be read
  );
  return link;
}
