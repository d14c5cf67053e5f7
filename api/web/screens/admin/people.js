// The admin list of users, with the open invitations.

import { load } from "../../lib/components.js";
import { choice, controlRow, el, fill, find } from "../../lib/dom.js";
import { check, field, form, t } from "../../lib/forms.js";
import { translate } from "../../lib/i18n.js";
import { api } from "../../lib/requests.js";
import { rowActions } from "../../lib/row_actions.js";
import { nameOf } from "../../lib/session.js";
import { spaces } from "../../lib/spaces.js";
import { dataTable, tableRow } from "../../lib/table.js";
import { button, empty, toast } from "../../lib/ui.js";
import { frame, href, importLink } from "./common.js";
import { invitations } from "./invitations.js";
import { holdersCard } from "./leavers.js";
import { chips, person } from "./person.js";
import { invitePeople, isAwaited, newcomersCard } from "./personal_invitations.js";

const PAUSE_MS = 250; // debounce delay for the search field
const FILTERS = {
  waiting: { joined: "no" },
  duplicates: { duplicates: "yes" },
  holding: { holds_desks: "yes" },
};

async function logEverybodyOut() {
  const tokens = el("input", { type: "checkbox" });
  const done = await form({
    title: t("endAll"),
    content: [el("p", { text: t("endAllHint") }), check(t("endAllTokens"), tokens)],
    danger: true,
    work: () => api.post("/api/v1/admin/end-sessions", { tokens: tokens.checked }),
  });
  if (done) toast(t("saved"));
}

function personRow(who, redraw) {
  const invite = {
    name: "invite",
    text: t(who.invitation ? "newcomers.inviteAgain" : "invite"),
    act: () => invitePeople([who.id]).then(redraw),
    kind: "quiet",
    primary: true,
  };
  return tableRow(
    [
      el("a", { href: href("people", { id: who.id }), text: nameOf(who) }),
      who.email ?? (who.display_name && who.login),
      who.groups.map((group) => group.name).join(", "),
      chips(who),
      isAwaited(who) && rowActions(nameOf(who), [invite]),
    ],
    { data: { person: who.login } },
  );
}

function list(container) {
  const invited = invitations();
  const body = frame(container, "people", [importLink("people"), invited.button]);
  const newcomers = newcomersCard(() => draw());
  const holders = holdersCard();
  const [search, role, blocked] = [
    el("input", { type: "search", maxlength: 64, autocomplete: "off" }),
    choice(
      [
        ["", t("all")],
        ["user", t("users")],
        ["staff", t("staff")],
        ["admin", t("administrators")],
      ],
      "",
    ),
    choice(
      [
        ["", t("all")],
        ["yes", t("blocked")],
        ["holding", t("leaver.holding")],
        ["no", t("notBlocked")],
        ["waiting", t("newcomers.notJoined")],
        ["duplicates", t("transfer.duplicates")],
      ],
      "",
    ),
  ];
  const table = dataTable(
    t("people"),
    [translate("app.fullName"), t("person.logIn"), t("groups"), t("standing"), ""],
    [],
  );
  const rows = find(table, "tbody");
  table.hidden = true;
  const redraw = () => Promise.all([draw(), newcomers.redraw()]);
  const foot = el("div");
  let asked = new AbortController();
  const draw = (cursor) =>
    load(foot, async () => {
      if (!cursor) {
        asked.abort();
        asked = new AbortController();
      }
      const given = {
        search: search.value.trim(),
        ...(role.value === "staff" ? { staff: "yes" } : { role: role.value }),
        ...(FILTERS[blocked.value] ?? { blocked: blocked.value }),
        cursor,
      };
      const [page] = await Promise.all([
        api.get("/api/v1/admin/users", { order: "name", ...given }, { signal: asked.signal }),
        spaces(),
      ]);
      if (!cursor) fill(rows);
      rows.append(...page.items.map((who) => personRow(who, redraw)));
      table.hidden = !rows.children.length;
      const isAlone = !Object.values(given).some(Boolean) && rows.children.length === 1;
      fill(
        foot,
        page.next && button(t("more"), () => draw(page.next), "quiet"),
        !page.next && table.hidden && el("p", { text: t("nobody") }),
        isAlone && empty(t("newcomers.alone"), importLink("people", "", t("newcomers.import"))),
      );
    });
  let timer;
  search.addEventListener("input", () => {
    clearTimeout(timer);
    timer = setTimeout(draw, PAUSE_MS);
  });
  for (const each of [role, blocked]) each.addEventListener("change", () => draw());
  body.append(
    newcomers.node,
    holders.node,
    el(
      "div",
      { class: "row filters" },
      field(t("search"), search),
      field(t("role"), role),
      field(t("standing"), blocked),
    ),
    table,
    foot,
    invited.node,
    controlRow(button(t("endAll"), logEverybodyOut, "quiet")),
  );
  body.hidden = true; // hide until the card above the table has loaded, to avoid a layout shift
  Promise.all([draw(), newcomers.ready, holders.ready]).then(() => {
    body.hidden = false;
  });
  return () => {
    clearTimeout(timer);
    asked.abort();
  };
}

export default {
  path: "admin/people",
  show: (container, { id }) => (id ? person(container, id) : list(container)),
};
