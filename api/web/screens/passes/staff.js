// The staff screen for passes: all balances, the ledger, grants, corrections and exports.

import { linkButton, load, pageHead, ValidationError } from "../../lib/components.js";
import { choice, el, fill } from "../../lib/dom.js";
import { saveExport } from "../../lib/download.js";
import { translate } from "../../lib/i18n.js";
import { dateInput } from "../../lib/pickers.js";
import { adminPath, api } from "../../lib/requests.js";
import { hash } from "../../lib/route.js";
import { rowActions } from "../../lib/row_actions.js";
import { isAdmin } from "../../lib/session.js";
import { spaces } from "../../lib/spaces.js";
import { button, empty, toast } from "../../lib/ui.js";
import { field, form, textInput } from "../admin/forms.js";
import { personPicker } from "../desk/person_picker.js";
import { requiresPasses } from "./cost.js";
import {
  amountText,
  balanceRow,
  balanceTable,
  exemptNote,
  holderText,
  ledgerSection,
  pagedSection,
} from "./parts.js";

const ALL = "/api/v1/admin/passes";

const amountInput = () =>
  el("input", { type: "number", name: "amount", required: true, min: 0, max: 100_000, step: "any" });
const reasonInput = (required) => textInput("reason", { required });

function amountOf(input, unit) {
  const amount = input.valueAsNumber;
  if (!(amount > 0 && Number.isInteger(unit === "day" ? amount : amount * 4)))
    throw new ValidationError(translate("passes.amountWrong"));
  return amount;
}

/**
 * Return the groups offered as recipients of passes: all groups for an administrator, and for staff those that appear
 * in `balances`.
 */
async function knownGroups(balances) {
  if (isAdmin()) return (await api.get("/api/v1/admin/groups")).items;
  return [...new Map(balances.filter((each) => each.group).map(({ group }) => [group.id, group])).values()];
}

/** Open the dialog that grants passes, to `member` if one is given. Resolve with the new ledger entry. */
export async function grant(balances, member = /** @type {any} */ (null)) {
  const groups = member ? [] : await knownGroups(balances);
  const holders = groups.map((group) => [group.id, holderText({ user: null, group })]);
  const holder = choice([["", translate("passes.person")], ...holders], "", { name: "holder" });
  const picker = personPicker({ guests: false });
  const person = el("fieldset", { "aria-label": translate("passes.person") }, picker.node);
  holder.addEventListener("change", () => {
    person.hidden = person.disabled = Boolean(holder.value);
  });
  const unit = choice(
    ["day", "room_hour"].map((each) => [each, translate(`passes.unit.${each}`)]),
    "day",
    { name: "unit" },
  );
  const [amount, reason, validUntil] = [
    amountInput(),
    reasonInput(false),
    dateInput({ name: "valid_until" }),
  ];
  return form({
    title: translate("passes.grant"),
    content: [
      groups.length > 0 && field(translate("passes.for"), holder),
      !member && person,
      el(
        "div",
        { class: "passes-fields" },
        field(translate("passes.amount"), amount),
        field(translate("passes.what"), unit),
      ),
      field(translate("passes.expires"), validUntil, translate("passes.expiresHint")),
      field(translate("passes.note"), reason, translate("passes.reasonHint")),
    ],
    work: async () => {
      const whose = holder.value
        ? { group_id: holder.value }
        : { user_id: member?.id ?? (await picker.read()).id };
      const terms = { unit: unit.value, amount: amountOf(amount, unit.value), reason: reason.value };
      return await api.post(ALL, { ...whose, ...terms, valid_until: validUntil.value || undefined });
    },
  });
}

export function correct(balance) {
  const { unit, group } = balance;
  const sign = choice(
    [
      ["-1", translate("passes.take")],
      ["1", translate("admin.add")],
    ],
    "-1",
    { name: "sign" },
  );
  const [amount, reason] = [amountInput(), reasonInput(true)];
  return form({
    title: translate("passes.correctOf", { name: holderText(balance) }),
    send: translate("passes.correct"),
    content: [
      el("p", { text: translate("passes.left", { amount: amountText(balance.balance, unit) }) }),
      el(
        "div",
        { class: "passes-fields" },
        field(translate("passes.change"), sign),
        field(translate(`passes.unit.${unit}`), amount),
      ),
      field(translate("admin.reason"), reason, translate("passes.reasonHint")),
    ],
    work: async () => {
      const whose = group ? { group_id: group.id } : { user_id: balance.user.id };
      const body = {
        ...whose,
        unit,
        amount: Number(sign.value) * amountOf(amount, unit),
        reason: reason.value,
      };
      return await api.post(`${ALL}/corrections`, body);
    },
  });
}

/** Build a note for each space that requires passes, listing who is exempt. Only administrators get these notes. */
async function exemptNotes(all) {
  const paying = isAdmin() ? all.filter(requiresPasses) : [];
  const note = async ({ id, name }) => exemptNote((await api.get(adminPath("spaces", id))).warnings, name);
  return Promise.all(paying.map(note));
}

function show(container, { user_id: userId }) {
  const body = el("div", { class: "passes", tabindex: -1 });
  /** @type {Record<string, string>} */
  let filter = userId ? { user_id: userId } : {};
  let balances = [];
  const changed = async (line) => {
    if (!line) return;
    toast(translate("passes.done", { name: holderText(line), amount: amountText(line.balance, line.unit) }));
    await draw();
  };
  const only = (chosen) => {
    filter = chosen;
    return draw();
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
  const row = (balance) => {
    const act = async () => changed(await correct(balance));
    const action = { name: "correct", text: translate("passes.correct"), kind: "quiet", primary: true, act };
    return balanceRow(balance, true, rowActions(holderText(balance), [action]));
  };
  const rowsOf = ({ items }) => items.map(row);
  const draw = () =>
    load(body, async () => {
      const paths = [ALL, `${ALL}/ledger`].map((path) => `${path}?${new URLSearchParams(filter)}`);
      const [[held, ledger], exempt] = await Promise.all([
        Promise.all(paths.map((path) => api.get(path))),
        spaces().then(exemptNotes),
      ]);
      balances = held.items;
      const setUp = isAdmin() && linkButton(translate("passes.setUp"), hash("admin/spaces"));
      fill(
        body,
        filter.user_id &&
          el(
            "div",
            { class: "row" },
            button(translate("passes.everybody"), () => only({})),
          ),
        !filter.user_id && exempt,
        balances.length
          ? pagedSection(
              translate("passes.balances"),
              balanceTable(rowsOf(held), { named: true, actions: true }),
              paths[0],
              held.next,
              rowsOf,
            )
          : empty(
              translate(filter.user_id ? "passes.noneOfPerson" : "passes.noneYet"),
              (!filter.user_id && setUp) || null,
            ),
        ledger.items.length > 0 && [
          ledgerSection(paths[1], ledger, "items", true),
          el(
            "div",
            { class: "row" },
            button(translate("passes.saveLedger"), () =>
              saveExport(`${ALL}/ledger`, filter, "passes-ledger", "xlsx"),
            ),
            button(
              translate("passes.saveLedgerCsv"),
              () => saveExport(`${ALL}/ledger`, filter, "passes-ledger", "csv"),
              "quiet",
            ),
            button(
              translate("passes.saveBalances"),
              () => saveExport(ALL, filter, "passes", "xlsx"),
              "quiet",
            ),
          ),
        ],
      );
    });
  const actions = [
    button(translate("passes.grant"), async () => changed(await grant(balances)), "main"),
    button(translate("passes.find"), find, "quiet"),
    isAdmin() && linkButton(translate("admin.import"), hash("admin/import", { what: "passes" }), "quiet"),
  ];
  container.append(pageHead(translate("passes.title"), actions), body);
  draw();
}

export default { path: "desk/passes", title: "passes.title", needs: "staff", hidden: true, show };
