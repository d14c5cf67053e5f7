// The groups, fixed desks and passes cards on a user's admin page. Each card takes the user's profile and a callback
// that redraws the page.

import { card, linkButton } from "../../lib/components.js";
import { choice, controlRow, el, noteLine, optionsByName, refill } from "../../lib/dom.js";
import { field, form, t } from "../../lib/forms.js";
import { translate } from "../../lib/i18n.js";
import { LiveData } from "../../lib/live.js";
import { amountText } from "../../lib/pass_amounts.js";
import { api } from "../../lib/requests.js";
import { hash } from "../../lib/route.js";
import { rowActions } from "../../lib/row_actions.js";
import { labelOf, spaceName, spaceOf, spaces } from "../../lib/spaces.js";
import { today } from "../../lib/time.js";
import { button } from "../../lib/ui.js";
import { assign, assignmentActions } from "../desk/assignments.js";
import { termsText, words } from "../mine/assignments.js";
import { holderText, lotsText } from "../passes/parts.js";
import { balanceActions, grant } from "../passes/staff.js";
import { addMember, adminList, adminRow, href, readGroups, removeMember } from "./common.js";

const items = async (path) => (await api.get(`/api/v1/${path}`)).items;

const listCard = (name, title, rows, emptyText, ...actions) =>
  card(`person-${name}`, title, rows.length ? adminList(rows) : noteLine(emptyText), controlRow(actions));

/** Prompt the user to select from `records` ([{id, name}]). Resolves with the selected ID, or undefined if dismissed. */
function pick(title, label, records) {
  const select = choice(optionsByName(records), "");
  const content = field(label, select);
  return form({ title, content, send: translate("book.continue"), work: async () => select.value });
}

export async function groupsCard(person, redraw) {
  const others = (await readGroups()).filter(({ id }) => !person.groups.some((own) => own.id === id));

  const add = async () => {
    const select = choice(optionsByName(others), "");
    await form({
      title: t("person.addToGroup"),
      content: field(t("column.group"), select),
      send: t("save"),
      work: () => addMember(select.value, person.id),
    });
    await redraw();
  };
  const rows = person.groups.map(({ id, name }) => {
    const act = () => removeMember({ id, name }, person).then(redraw);
    return adminRow(
      {},
      el("a", { href: href("groups", { id }), text: name }),
      "",
      rowActions(name, [{ name: "leave", text: translate("deputies.remove"), act, primary: true }]),
    );
  });
  const next = others.length
    ? button(t("person.addToGroup"), add, "", { data: { act: "join" } })
    : linkButton(t("newGroup"), href("groups"));
  return listCard("groups", t("groups"), rows, t("person.noGroups"), next);
}

export async function fixedDesksCard(person, redraw) {
  const [assignments, all] = await Promise.all([items(`assignments?user_id=${person.id}`), spaces()]);
  const add = async () => {
    const space =
      all.length > 1 ? spaceOf(await pick(words("assign"), translate("book.space"), all)) : all[0];
    if (space) await assign({ space, date: today(space.timezone) }, person).finally(redraw);
  };
  const rows = assignments.map((assignment) => {
    const space = spaceOf(assignment.space_id);
    const title = `${spaceName(assignment.space_id)} · ${labelOf(assignment.space_id, assignment.seat_id)}`;

    return adminRow(
      {},
      title,
      termsText(assignment),
      space &&
        rowActions(
          title,
          assignmentActions(() => assignment, redraw),
        ),
    );
  });
  const next =
    all.length > 0 && !person.blocked_at && button(words("assign"), add, "", { data: { act: "assign" } });
  return listCard("desks", words("title"), rows, t("person.noDesk"), next);
}

/** Build the passes card, which follows grants and bookings. `show(person)` loads it, and `stop()` ends the updates. */
export function livePasses() {
  const node = el("div");
  let person = null;
  const live = new LiveData(node, {
    read: async () => person && passesCard(person, live.load),
    draw: (card) => refill(node, person, card),
  });
  live.follow(["deskraft.passes", "deskraft.booking"]);
  const show = (shown) => {
    person = shown;
    return live.load();
  };
  return { node, show, stop: live.stop };
}

async function passesCard(person, redraw) {
  const balances = await items(`admin/passes?user_id=${person.id}`); // These include the groups' balances.
  const rows = balances.map((balance) => {
    const title = amountText(balance.balance, balance.unit);
    return adminRow(
      {},
      title,
      [balance.group && holderText(balance), lotsText(balance)].filter(Boolean).join(" · "),
      rowActions(title, balanceActions(balance, redraw)),
    );
  });
  return listCard(
    "passes",
    translate("passes.title"),
    rows,
    translate("passes.noneOfPerson"),
    button(translate("passes.grant"), () => grant([], person).finally(redraw), "", {
      data: { act: "grant" },
    }),
    linkButton(translate("passes.ledger"), hash("desk/passes", { user_id: person.id })),
  );
}
