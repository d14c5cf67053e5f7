// Balances and the ledger of passes, as members and staff see them.

import { apiRequest } from "../../lib/api.js";
import { el } from "../../lib/dom.js";
import { knows, translate } from "../../lib/i18n.js";
import { nameOf } from "../../lib/session.js";
import { spaceOf } from "../../lib/spaces.js";
import { dayName, durationName, localMoment } from "../../lib/time.js";
import { busy } from "../../lib/ui.js";

/** "3 desk days", "1 h 30 min of room time" */
export const amountText = (amount, unit) =>
  unit === "day"
    ? translate("passes.days", { count: Math.abs(amount) })
    : translate("passes.roomTime", { time: durationName(Math.round(Math.abs(amount) * 60)) });

export const holderText = ({ user, group }) =>
  group ? translate("passes.ofGroup", { name: group.name }) : user ? nameOf(user) : "";

function expiryText({ lots, unit }) {
  const dated = lots.filter((lot) => lot.expires_on);
  if (!dated.length) return lots.length ? translate("passes.noExpiry") : "";
  const until = (lot) => dayName(lot.expires_on);
  if (lots.length === 1) return translate("passes.useBy", { date: until(lots[0]) });
  return dated
    .map((lot) => translate("passes.partBy", { amount: amountText(lot.amount, unit), date: until(lot) }))
    .join(" · ");
}

const item = (data, title, details, beside) =>
  el(
    "li",
    { data },
    el(
      "div",
      {},
      el("strong", { text: title }),
      el("span", { class: "quiet", text: details.filter(Boolean).join(" · ") }),
    ),
    beside,
  );

/** `named`: say whose it is, also when it is no group's. */
export const balanceRow = (balance, named, ...beside) =>
  item(
    { balance: balance.unit },
    amountText(balance.balance, balance.unit),
    [(named || balance.group) && holderText(balance), expiryText(balance)],
    beside,
  );

export function lineRow(line, named) {
  const kind = `passes.kind.${line.kind}`;
  const space = line.space_id && (spaceOf(line.space_id)?.name ?? line.space_id);
  return item(
    { line: line.kind },
    [
      knows(kind) ? translate(kind) : line.kind,
      line.reason || [space, line.date && dayName(line.date)].filter(Boolean).join(", "),
    ]
      .filter(Boolean)
      .join(": "),
    [
      localMoment(line.at),
      named && line.user && nameOf(line.user),
      line.group && holderText(line),
      line.by && translate("passes.by", { name: nameOf(line.by) }),
    ],
    el(
      "div",
      { class: "passes-amount" },
      el("strong", { text: `${line.amount < 0 ? "−" : "+"}${amountText(line.amount, line.unit)}` }),
      el("span", {
        class: "quiet",
        text: translate("passes.left", { amount: amountText(line.balance, line.unit) }),
      }),
    ),
  );
}

/** A card with the first `page` of `path`, and a button for the next. `rowsOf` draws a page. */
export function pagedCard(title, path, page, rowsOf) {
  const list = el("ul", { class: "passes-list", tabindex: -1 }, rowsOf(page));
  let { next } = page;
  const more = el("button", { type: "button", class: "quiet", text: translate("admin.more"), hidden: !next });
  more.addEventListener("click", () =>
    busy(more, async () => {
      const { body } = await apiRequest("GET", `${path}${path.includes("?") ? "&" : "?"}cursor=${next}`);
      list.append(...rowsOf(body));
      ({ next } = body);
      more.hidden = !next;
      if (!next) list.focus({ preventScroll: true });
    }),
  );
  return el("section", { class: "card" }, el("h2", { text: title }), list, more);
}
