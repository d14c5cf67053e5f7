// The staff screen for passes: all balances, the ledger, grants, corrections and exports.

import { linkButton, pageHead } from "../../lib/components.js";
import { stillWanted } from "../../lib/dialog.js";
import { choice, controlRow, el, fill } from "../../lib/dom.js";
import { saveExport } from "../../lib/download.js";
import { field, form } from "../../lib/forms.js";
import { translate } from "../../lib/i18n.js";
import { LiveData } from "../../lib/live.js";
import { amountText, dayText, deskUnit, renewalDay } from "../../lib/pass_amounts.js";
import { api } from "../../lib/requests.js";
import { hash } from "../../lib/route.js";
import { keepingFocus, rowActions } from "../../lib/row_actions.js";
import { isAdmin } from "../../lib/session.js";
import { currentSpace, spaces } from "../../lib/spaces.js";
import { button, empty, openButton, toast } from "../../lib/ui.js";
import { personPicker } from "../desk/person_picker.js";
import { correct } from "./correction.js";
import { requiresPasses } from "./cost.js";
import { grantFields } from "./grant_fields.js";
import {
  balanceRow,
  balanceTable,
  holderOf,
  holderText,
  ledgerSection,
  pagedSection,
  showWarnings,
} from "./parts.js";
import { confirmNewAmount, laterBookings } from "./plan_change.js";

const ALL = "/api/v1/admin/passes";

/**
 * Return the groups offered as recipients of passes: all groups for an administrator, and for staff those that appear
 * in `balances`.
 */
async function knownGroups(balances) {
  if (isAdmin()) return (await api.get("/api/v1/admin/groups")).items;
  return [...new Map(balances.filter((each) => each.group).map(({ group }) => [group.id, group])).values()];
}

/** Open the dialog that grants passes, to `member` if one is given. */
export async function grant(balances, member = /** @type {any} */ (null)) {
  const groups = member ? [] : await stillWanted(knownGroups(balances));
  const holders = groups.map((group) => [group.id, holderText({ user: null, group })]);
  const holder = choice([["", translate("passes.person")], ...holders], "", { name: "holder" });
  const picker = personPicker({ guests: false });
  const person = el("fieldset", { "aria-label": translate("passes.person") }, picker.node);
  holder.addEventListener("change", () => {
    person.hidden = person.disabled = Boolean(holder.value);
  });
  const space = await currentSpace();
  const fields = grantFields({ unit: deskUnit(space?.policy) });
  const line = await form({
    title: translate("passes.grant"),
    content: [groups.length > 0 && field(translate("passes.for"), holder), !member && person, fields.nodes],
    work: async () => {
      const whose = holder.value
        ? { group_id: holder.value }
        : { user_id: member?.id ?? (await picker.read()).id };
      const terms = fields.read();
      const { unit, amount } = terms;
      const mayReplacePlan = terms.repeat && !terms.starts_on;
      if (mayReplacePlan && !(await confirmNewAmount({ ...whose, unit, amount }))) return null;
      return await api.post(ALL, { ...whose, ...terms });
    },
  });
  report(line);
}

/** Say what a ledger entry has changed. Its balance is not final, because unpaid bookings take passes next. */
function changeText(line) {
  const name = holderText(line);
  if (line.kind === "plan-stopped") return translate("passes.planStopped", { name });
  if (line.kind === "corrected") {
    const amount = `${line.amount < 0 ? "−" : "+"}${amountText(line.amount, line.unit)}`;
    return translate("passes.corrected", { name, amount });
  }
  const values = { name, amount: amountText(line.monthly_amount ?? line.amount, line.unit) };
  if (line.kind === "granted")
    return translate(line.monthly_amount ? "desk.sale.soldPlan" : "desk.sale.sold", values);
  if (!line.valid_from) return translate("passes.planChanged", values);
  return translate("passes.planScheduled", { ...values, date: dayText(line.valid_from) });
}

/** Report a change. `line` is its ledger entry, or nothing if the dialog was dismissed. */
function report(line) {
  if (!line) return;
  toast(changeText(line));
  showWarnings(line);
}

async function stopPlan(balance) {
  const plan = { ...holderOf(balance), unit: balance.unit };
  const hint = balance.plan.starts_on
    ? translate("passes.stopPendingHint")
    : translate("passes.stopPlanHint", { date: renewalDay(balance.plan.renews_on) });
  return await form({
    title: `${translate("passes.stopPlan")}: ${holderText(balance)}`,
    send: translate("passes.stopPlan"),
    danger: true,
    content: [el("p", { text: hint }), await laterBookings(plan)],
    work: () => api.post(`${ALL}/stop-plan`, plan),
  });
}

/** Return the row actions for a balance. `redraw` is called after each. */
export function balanceActions(balance, redraw) {
  const opening = (dialog) => () => dialog(balance).then(report).finally(redraw);
  const correction = {
    name: "correct",
    text: translate("passes.correct"),
    kind: "quiet",
    primary: true,
    act: opening(correct),
  };
  const stop = { name: "stop-plan", text: translate("passes.stopPlan"), act: opening(stopPlan) };
  return balance.plan ? [correction, stop] : [correction];
}

/** Read pages of balances until there are `count` of them, so that a refresh keeps the rows on the screen. */
async function readBalances(path, count) {
  let { items, next } = await api.get(path);
  while (next && items.length < count) {
    const page = await api.get(`${path}&cursor=${next}`);
    items = [...items, ...page.items];
    ({ next } = page);
  }
  return { items, next };
}

/** Build the empty state, which names the next step. */
function noBalances(filter, isSelling) {
  if (filter.user_id) return empty(translate("passes.noneOfPerson"));
  if (isSelling) return empty(translate("passes.noneSold"));
  const setUp = isAdmin() ? linkButton(translate("passes.setUp"), hash("admin/spaces")) : null;
  return empty(translate("passes.noneYet"), setUp);
}

function show(container, { user_id: userId }) {
  const body = el("div", { class: "passes", tabindex: -1 });
  /** @type {Record<string, string>} */
  let filter = userId ? { user_id: userId } : {};
  let balances = [];
  const only = (chosen) => {
    filter = chosen;
    return live.load();
  };
  const find = async () => {
    const picker = personPicker({ guests: false });
    const found = await form({
      title: translate("passes.find"),
      content: picker.node,
      work: picker.read,
    });
    if (found) await only({ user_id: found.id });
  };
  const row = (balance) =>
    balanceRow(balance, true, rowActions(holderText(balance), balanceActions(balance, live.load)));
  const rowsOf = ({ items }) => {
    balances.push(...items);
    return items.map(row);
  };
  const read = async () => {
    const all = await spaces();
    const paths = [ALL, `${ALL}/ledger`].map((path) => `${path}?${new URLSearchParams(filter)}`);
    const [held, ledger] = await Promise.all([readBalances(paths[0], balances.length), api.get(paths[1])]);
    return { paths, held, ledger, isSelling: all.some(requiresPasses) };
  };
  const exportButton = (label, path, name, format, kind = "quiet") =>
    button(translate(label), () => saveExport(path, filter, name, format), kind);
  let drawn = "";
  const draw = ({ paths, held, ledger, isSelling }) => {
    // Most bookings change no balance, and must not close an open menu or the ledger's further pages.
    const content = JSON.stringify([paths, ledger, held]);
    if (content === drawn) return;
    drawn = content;
    balances = [];
    fill(
      body,
      filter.user_id && controlRow(button(translate("passes.everybody"), () => only({}))),
      held.items.length
        ? pagedSection(
            translate("passes.balances"),
            balanceTable(rowsOf(held), true),
            paths[0],
            held.next,
            rowsOf,
          )
        : noBalances(filter, isSelling),
      ledger.items.length > 0 && [
        ledgerSection(paths[1], ledger, "items", true),
        controlRow(
          exportButton("passes.saveLedger", `${ALL}/ledger`, "passes-ledger", "xlsx", ""),
          exportButton("passes.saveLedgerCsv", `${ALL}/ledger`, "passes-ledger", "csv"),
          exportButton("passes.saveBalances", ALL, "passes", "xlsx"),
        ),
      ],
    );
  };
  const live = new LiveData(body, { read, draw: (data) => keepingFocus(body, () => draw(data)) });
  const actions = [
    openButton(translate("passes.grant"), () => grant(balances).finally(live.load)),
    button(translate("passes.find"), find, "quiet"),
    isAdmin() && linkButton(translate("admin.import"), hash("admin/import", { what: "passes" }), "quiet"),
  ];
  container.append(pageHead(translate("passes.title"), actions), body);
  live.follow(["deskraft.passes", "deskraft.booking"]);
  live.load();
  return live.stop;
}

export default { path: "desk/passes", title: "passes.title", needs: "staff", hidden: true, show };
