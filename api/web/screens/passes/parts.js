// Tables of pass balances and ledger entries, shared by the member and staff screens.

import { el } from "../../lib/dom.js";
import { knows, translate } from "../../lib/i18n.js";
import { amountText, dayText, renewalDay } from "../../lib/pass_amounts.js";
import { api } from "../../lib/requests.js";
import { nameOf } from "../../lib/session.js";
import { labelOf, spaceName } from "../../lib/spaces.js";
import { dataTable, tableRow } from "../../lib/table.js";
import { dayName, localMoment } from "../../lib/time.js";
import { button, toast } from "../../lib/ui.js";

const MAX_NAMED = 5; // Holders that one warning names.

/** Build the cell of an amount. A phone has no room for the headings, and shows the `label` instead. */
const amountCell = (text, label) => el("td", { class: "passes-amount", text, "data-label": label });

/** Return the field that names a balance's holder in a request. */
export const holderOf = ({ user, group }) => (group ? { group_id: group.id } : { user_id: user.id });

export const holderText = ({ user, group }) =>
  group ? translate("passes.ofGroup", { name: group.name }) : user ? nameOf(user) : "";

/**
 * Format the expiry terms of passes. `valid_until` is the last date they can pay for; `expires_on` is the last day on
 * which a booking can be made with them.
 */
export const termsText = ({ valid_until: validUntil, expires_on: expiresOn }) =>
  [
    validUntil && translate("passes.validUntil", { date: dayName(validUntil) }),
    expiresOn && translate("passes.bookBy", { date: dayName(expiresOn) }),
  ]
    .filter(Boolean)
    .join(", ");

export function planText(plan, unit) {
  const amount = amountText(plan.amount, unit);
  if (plan.ends) return translate("passes.planEnds", { amount });
  if (plan.paused) return translate("passes.planPaused", { amount });
  if (plan.starts_on) return translate("passes.planStarts", { amount, date: dayText(plan.starts_on) });
  return translate("passes.planRenews", { amount, date: renewalDay(plan.renews_on) });
}

/** Format the terms of each part of a balance, and its monthly plan. */
export function lotsText({ lots, unit, plan, drawn_ahead: drawn, not_covered: notCovered, unpaid }) {
  const terms = (lot) => termsText(lot) || translate("passes.noExpiry");
  const texts = lots.map((lot) =>
    lots.length > 1 ? `${amountText(lot.amount, unit)}: ${terms(lot)}` : terms(lot),
  );
  if (plan) texts.push(planText(plan, unit));
  if (drawn) texts.push(translate("passes.drawnAhead", { amount: amountText(drawn, unit) }));
  if (notCovered) texts.push(translate("passes.notCovered", { amount: amountText(notCovered, unit) }));
  if (unpaid) texts.push(translate("passes.unpaid", { amount: amountText(unpaid, unit) }));
  return texts.join(" · ");
}

/**
 * Build a row for `balanceTable`. With `named`, the holder gets a column; otherwise the holder is shown only for a
 * group's balance.
 */
export function balanceRow(balance, named, ...actions) {
  const amount = amountText(balance.balance, balance.unit);
  const cells = named
    ? [holderText(balance), amountCell(amount), lotsText(balance)]
    : [amount, [holderText({ ...balance, user: null }), lotsText(balance)].filter(Boolean).join(" · ")];
  return tableRow([...cells, ...actions], { data: { balance: balance.unit } });
}

/** Build the table of balances. With `named`, it has columns for the holder and for the actions. */
export function balanceTable(rows, named = false) {
  const headings = [translate("passes.balance"), translate("passes.terms")];
  return dataTable(
    translate("passes.balances"),
    named ? [translate("passes.for"), ...headings, ""] : headings,
    rows,
  );
}

/** Return a ledger entry's title, such as "Refunded (closed or out of service): Headquarters, 1 December". */
function lineTitle(line) {
  if (line.kind === "advanced") {
    const title = translate(line.amount > 0 ? "passes.kind.advanced" : "passes.advanceSettled");
    return line.date ? `${title}: ${dayName(line.date)}` : title;
  }
  if (line.kind === "plan-changed" && line.valid_from) {
    const title = translate("passes.kind.plan-scheduled", { date: dayText(line.valid_from) });
    return line.reason ? `${title}: ${line.reason}` : title;
  }
  const isMove = line.cause === "moved";
  const [kind, cause] = [`passes.${isMove ? "moved" : "kind"}.${line.kind}`, `passes.cause.${line.cause}`];
  const space = line.space_id && spaceName(line.space_id);
  const subject = [space, line.date && dayName(line.date), line.reason].filter(Boolean).join(", ");
  const title = (knows(kind) ? translate(kind) : line.kind) + (knows(cause) ? ` (${translate(cause)})` : "");
  return subject ? `${title}: ${subject}` : title;
}

function lineRow(line, named) {
  const details = [
    named && line.user && nameOf(line.user),
    line.group && holderText(line),
    line.by && translate("passes.by", { name: nameOf(line.by) }),
    line.monthly_amount &&
      translate("passes.perMonth", { amount: amountText(line.monthly_amount, line.unit) }),
    line.kind === "granted" && termsText(line),
  ];
  return tableRow(
    [
      lineTitle(line),
      amountCell(line.amount ? `${line.amount < 0 ? "−" : "+"}${amountText(line.amount, line.unit)}` : ""),
      amountCell(amountText(line.balance, line.unit), translate("passes.balance")),
      [localMoment(line.at), ...details].filter(Boolean).join(" · "),
    ],
    { data: { line: line.kind } },
  );
}

/**
 * Build the paged ledger table from the first `page` of the endpoint `path`. `key` is the response field that holds the
 * entries.
 */
export function ledgerSection(path, page, key, named) {
  const rowsOf = (body) => body[key].map((line) => lineRow(line, named));
  const headings = ["entry", "change", "balance", "details"].map((name) => translate(`passes.${name}`));
  const title = translate("passes.ledger");
  return pagedSection(title, dataTable(title, headings, rowsOf(page)), path, page.next, rowsOf);
}

/**
 * Build a titled table with a button that appends further pages from `path`, starting at the cursor `firstNext`.
 * `rowsOf` converts a page to table rows.
 */
export function pagedSection(title, table, path, firstNext, rowsOf) {
  let next = firstNext;
  const showMore = async () => {
    const body = await api.get(`${path}${path.includes("?") ? "&" : "?"}cursor=${next}`);
    table.querySelector("tbody").append(...rowsOf(body));
    ({ next } = body);
    more.hidden = !next;
    if (!next) section.focus({ preventScroll: true });
  };
  const more = button(translate("admin.more"), showMore, "quiet", { hidden: !next });
  const section = el("section", { tabindex: -1 }, el("h2", { text: title }), table, more);
  return section;
}

/** Return the comma-separated names of the users, groups, zones or seats that API warnings name as exempt from passes. */
function exemptNames(warnings) {
  const subject = (warning) =>
    holderText(warning) ||
    warning.zone ||
    (warning.seat_id ? labelOf(warning.space_id, warning.seat_id) : translate("passes.allMembers"));
  return [...new Set(warnings.map(subject))].join(", ");
}

/** Show a toast if the response to a change warns about its effect on passes. */
export function showWarnings(response) {
  const withCode = (code) => (response.warnings ?? []).filter((warning) => warning.code === code);
  const names = exemptNames(withCode("books-without-passes"));
  if (names) toast(translate("passes.exempt", { names }), { kind: "warn" });
  if (withCode("not-covered").length && response.kind === "granted")
    toast(translate("passes.stillNotCovered"), { kind: "warn" });
  const toPay = withCode("bookings-to-pay");
  const amounts = toPay.map(({ amount, unit }) => amountText(amount, unit)).join(", ");
  if (amounts) toast(translate("passes.leftToPay", { amount: amounts }), { kind: "warn" });
  for (const [unit, warnings] of Map.groupBy(withCode("unusable-passes"), (warning) => warning.unit)) {
    const more = warnings.length > MAX_NAMED ? "…" : "";
    const holders = warnings.slice(0, MAX_NAMED).map(holderText).join(", ") + more;
    const text = unit === "room_hour" ? "passes.unusableRooms" : "passes.unusable";
    toast(translate(text, { unit: translate(`passes.unit.${unit}`), names: holders }), {
      kind: "bad",
    });
  }
}
