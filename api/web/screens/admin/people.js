// The list of people, with their invitations.

import { apiRequest } from "../../lib/api.js";
import { el } from "../../lib/dom.js";
import { nameOf } from "../../lib/session.js";
import { spaces } from "../../lib/spaces.js";
import { dayName } from "../../lib/time.js";
import { toast } from "../../lib/ui.js";
import { button, check, choice, field, fill, form, frame, href, load, t } from "./common.js";
import { invitations } from "./invitations.js";
import { chips, person } from "./person.js";

const PAUSE_MS = 250; // after the last letter of a search

async function logEverybodyOut() {
  const tokens = el("input", { type: "checkbox" });
  const done = await form({
    title: t("endAll"),
    content: [el("p", { text: t("endAllHint") }), check(t("endAllTokens"), tokens)],
    send: t("endAll"),
    danger: true,
    work: () => apiRequest("POST", "/api/v1/admin/end-sessions", { body: { tokens: tokens.checked } }),
  });
  if (done) toast(t("saved"));
}

function list(container) {
  const invited = invitations();
  const body = frame(container, "people", t("people"), invited.button);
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
        ["no", t("notBlocked")],
      ],
      "",
    ),
  ];
  const rows = el("ul", { class: "admin-list card" });
  const foot = el("div", { class: "row" });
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
        blocked: blocked.value,
        cursor,
      };
      const query = new URLSearchParams(Object.entries(given).filter(([, value]) => value));
      const [{ body: page }] = await Promise.all([
        apiRequest("GET", `/api/v1/admin/users?${query}`, { signal: asked.signal }),
        spaces(),
      ]);
      if (!cursor) fill(rows);
      rows.append(
        ...page.items.map((who) =>
          el(
            "li",
            {},
            el("a", { href: href("people", { id: who.id }), text: nameOf(who) }),
            who.display_name && el("span", { class: "quiet", text: who.login }),
            ...chips(who),
            el("span", {
              class: "note",
              text: `${dayName(who.created_at)} · ${t("sessions_", { count: who.sessions })}`,
            }),
          ),
        ),
      );
      rows.hidden = !rows.children.length;
      fill(
        foot,
        page.next ? button(t("more"), () => draw(page.next)) : rows.hidden && el("p", { text: t("nobody") }),
      );
    });
  let timer;
  search.addEventListener("input", () => {
    clearTimeout(timer);
    timer = setTimeout(draw, PAUSE_MS);
  });
  for (const each of [role, blocked]) each.addEventListener("change", () => draw());
  body.append(
    el(
      "div",
      { class: "row admin-filters" },
      field(t("search"), search),
      field(t("role"), role),
      field(t("standing"), blocked),
    ),
    rows,
    foot,
    invited.node,
    el("div", { class: "row" }, button(t("endAll"), logEverybodyOut)),
  );
  draw();
  return () => {
    clearTimeout(timer);
    asked.abort();
  };
}

export default {
  path: "admin/people",
  title: "admin.people",
  needs: "admin",
  hidden: true,
  show(container, { id }) {
    if (!id) return list(container);
    person(container, id);
    return undefined;
  },
};
