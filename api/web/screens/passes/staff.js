// Passes for staff: everybody's balances and the ledger, grants, corrections and the export.

import { ask } from "../../lib/api.js";
import { delimiter } from "../../lib/csv.js";
import { el } from "../../lib/dom.js";
import { saveFile } from "../../lib/download.js";
import { say } from "../../lib/i18n.js";
import { hash } from "../../lib/route.js";
import { user } from "../../lib/session.js";
import { spaces } from "../../lib/spaces.js";
import { empty, toast } from "../../lib/ui.js";
import { button, choice, field, fill, form, load, Mistake } from "../admin/forms.js";
import { personPicker } from "../desk/person_picker.js";
import { amountText, balanceRow, holderText, lineRow, pagedCard } from "./parts.js";

const ALL = "/api/v1/admin/passes";

const amountInput = () =>
  el("input", { type: "number", name: "amount", required: true, min: 0, max: 100_000, step: "any" });
const reasonInput = (required) =>
  el("input", { name: "reason", maxlength: 200, required, autocomplete: "off" });

function amountOf(input, unit) {
  const amount = input.valueAsNumber;
  if (!(amount > 0 && Number.isInteger(unit === "day" ? amount : amount * 4)))
    throw new Mistake(say("passes.amountWrong"));
  return amount;
}

async function memberId(picker) {
  const found = await picker.read();
  return "id" in found ? found.id : "";
}

/** Administrators may choose any group; staff those that have had passes. */
async function knownGroups(balances) {
  if (user()?.role === "admin") return (await ask("GET", "/api/v1/admin/groups")).body.items;
  return [...new Map(balances.filter((each) => each.group).map(({ group }) => [group.id, group])).values()];
}

async function grant(balances) {
  const groups = await knownGroups(balances);
  const holders = groups.map((group) => [group.id, holderText({ user: null, group })]);
  const holder = choice([["", say("passes.person")], ...holders], "", { name: "holder" });
  const picker = personPicker({ guests: false });
  const person = el("fieldset", { "aria-label": say("passes.person") }, picker.node);
  holder.addEventListener("change", () => {
    person.hidden = person.disabled = Boolean(holder.value);
  });
  const unit = choice(
    ["day", "room_hour"].map((each) => [each, say(`passes.unit.${each}`)]),
    "day",
    { name: "unit" },
  );
  const [amount, reason, expires] = [
    amountInput(),
    reasonInput(false),
    el("input", { type: "date", name: "expires_on" }),
  ];
  return form({
    title: say("passes.grant"),
    send: say("passes.grant"),
    content: [
      groups.length > 0 && field(say("passes.for"), holder),
      person,
      el(
        "div",
        { class: "passes-fields" },
        field(say("passes.amount"), amount),
        field(say("passes.what"), unit),
      ),
      field(say("passes.expires"), expires, say("passes.expiresHint")),
      field(say("passes.note"), reason, say("passes.reasonHint")),
    ],
    work: async () => {
      const whose = holder.value ? { group_id: holder.value } : { user_id: await memberId(picker) };
      const terms = { unit: unit.value, amount: amountOf(amount, unit.value), reason: reason.value };
      return (await ask("POST", ALL, { body: { ...whose, ...terms, expires_on: expires.value || null } }))
        .body;
    },
  });
}

function correct(balance) {
  const { unit, group } = balance;
  const sign = choice(
    [
      ["-1", say("passes.take")],
      ["1", say("passes.add")],
    ],
    "-1",
    { name: "sign" },
  );
  const [amount, reason] = [amountInput(), reasonInput(true)];
  return form({
    title: say("passes.correctOf", { name: holderText(balance) }),
    send: say("passes.correct"),
    content: [
      el("p", { text: say("passes.left", { amount: amountText(balance.balance, unit) }) }),
      el(
        "div",
        { class: "passes-fields" },
        field(say("passes.change"), sign),
        field(say(`passes.unit.${unit}`), amount),
      ),
      field(say("passes.reason"), reason, say("passes.reasonHint")),
    ],
    work: async () => {
      const whose = group ? { group_id: group.id } : { user_id: balance.user.id };
      const body = {
        ...whose,
        unit,
        amount: Number(sign.value) * amountOf(amount, unit),
        reason: reason.value,
      };
      return (await ask("POST", `${ALL}/corrections`, { body })).body;
    },
  });
}

async function save(path, name, format, filter) {
  const query = new URLSearchParams({ ...filter, format, delimiter: delimiter() });
  const { body } = await ask("GET", `${path}?${query}`, { slow: true });
  saveFile(body, format === "csv" ? "text/csv" : body.type, `${name}.${format}`);
}

function show(container) {
  const body = el("div", { class: "passes", tabindex: -1 });
  /** @type {Record<string, string>} */
  let filter = {};
  let balances = [];
  const changed = async (line) => {
    if (!line) return;
    toast(say("passes.done", { name: holderText(line), amount: amountText(line.balance, line.unit) }));
    await draw();
  };
  const only = (chosen) => {
    filter = chosen;
    return draw();
  };
  const find = async () => {
    const picker = personPicker({ guests: false });
    const found = await form({
      title: say("passes.find"),
      send: say("passes.find"),
      content: picker.node,
      work: () => memberId(picker),
    });
    if (found) await only({ user_id: found });
  };
  const row = (each) => {
    const label = `${say("passes.correct")}: ${holderText(each)}`;
    return balanceRow(
      each,
      true,
      button(say("passes.correct"), async () => changed(await correct(each)), "quiet", {
        "aria-label": label,
      }),
    );
  };
  const draw = () =>
    load(body, async () => {
      const paths = [ALL, `${ALL}/ledger`].map((path) => `${path}?${new URLSearchParams(filter)}`);
      const [[{ body: held }, { body: ledger }]] = await Promise.all([
        Promise.all(paths.map((path) => ask("GET", path))),
        spaces(),
      ]);
      balances = held.items;
      const setUp =
        user()?.role === "admin" && el("a", { href: hash("admin/spaces"), text: say("passes.setUp") });
      fill(
        body,
        filter.user_id &&
          el(
            "div",
            { class: "row" },
            button(say("passes.everybody"), () => only({}), ""),
          ),
        balances.length
          ? pagedCard(say("passes.balances"), paths[0], held, ({ items }) => items.map(row))
          : empty(
              say(filter.user_id ? "passes.noneOfPerson" : "passes.noneYet"),
              (!filter.user_id && setUp) || null,
            ),
        ledger.items.length > 0 && [
          pagedCard(say("passes.ledger"), paths[1], ledger, ({ items }) =>
            items.map((each) => lineRow(each, true)),
          ),
          el(
            "div",
            { class: "row" },
            button(
              say("passes.saveLedger"),
              () => save(`${ALL}/ledger`, "passes-ledger", "xlsx", filter),
              "",
            ),
            button(say("passes.saveLedgerCsv"), () => save(`${ALL}/ledger`, "passes-ledger", "csv", filter)),
            button(say("passes.saveBalances"), () => save(ALL, "passes", "xlsx", filter)),
          ),
        ],
      );
    });
  const acts = [
    button(say("passes.grant"), async () => changed(await grant(balances)), "main"),
    button(say("passes.find"), find),
  ];
  container.append(
    el(
      "header",
      { class: "view-head" },
      el("h1", { text: say("passes.title") }),
      el("div", { class: "acts" }, acts),
    ),
    body,
  );
  draw();
}

export default { path: "desk/passes", title: "passes.title", needs: "staff", hidden: true, show };
