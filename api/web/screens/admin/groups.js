// Admin screens for user groups and their members. Zones are reserved for groups in a space's Rules tab instead.

import { apiRequest } from "../../lib/api.js";
import { el } from "../../lib/dom.js";
import { translate } from "../../lib/i18n.js";
import { rowActions } from "../../lib/row_actions.js";
import { nameOf } from "../../lib/session.js";
import { dataTable, tableRow } from "../../lib/table.js";
import { empty } from "../../lib/ui.js";
import { showWarnings } from "../passes/parts.js";
import { button, field, fill, folded, form, frame, href, load, t } from "./common.js";

const ALL = "/api/v1/admin/groups";
const pathOf = (id, act = "") => `${ALL}/${encodeURIComponent(id)}${act}`;

const nameField = (value = "") =>
  field(t("name"), el("input", { name: "name", value, required: true, maxlength: 100, autofocus: true }));

/** Return an unused group ID, derived from the Latin letters and digits in `name`, or from "group" if it has no such letters. */
function freeId(name, taken) {
  const words = name
    .normalize("NFKD")
    .replace(/\p{M}/gu, "")
    .toLowerCase()
    .match(/[a-z][a-z0-9]*/g);
  const stem = words?.join("-").slice(0, 28) ?? "group";
  let id = stem;
  for (let number = 2; taken.includes(id); number += 1) id = `${stem}-${number}`;
  return id;
}

async function create() {
  const given = el("input", {
    name: "id",
    maxlength: 32,
    pattern: "[a-z][a-z0-9_\\-]*",
    autocapitalize: "none",
  });
  const taken = (await apiRequest("GET", ALL)).body.items.map((each) => each.id);
  const made = await form({
    title: t("newGroup"),
    send: t("create"),
    content: [nameField(), folded(t("advanced"), field(t("id"), given, t("groupIdHint")))],
    work: async (shape) => {
      const name = String(new FormData(shape).get("name"));
      const id = given.value || freeId(name, taken);
      await apiRequest("POST", ALL, { body: { id, name } });
      return id;
    },
  });
  if (made) location.hash = href("groups", { id: made });
}

function list(container) {
  const body = frame(container, "groups", t("groups"), button(t("newGroup"), create, "main"));
  load(body, async () => {
    const { items } = (await apiRequest("GET", ALL)).body;
    const rows = items.map((each) =>
      tableRow([
        el("a", { href: href("groups", { id: each.id }), text: each.name }),
        t("people_", { count: each.count }),
        each.id,
      ]),
    );
    fill(
      body,
      el("p", { class: "note", text: t("groupsHint") }),
      items.length
        ? dataTable(t("groups"), [t("name"), t("people"), t("id")], rows)
        : empty(t("noGroups"), button(t("firstGroup"), create, "")),
    );
  });
}

function group(container, id) {
  const body = frame(container, "groups", id);
  const draw = () =>
    load(body, async () => {
      const { name, members } = (await apiRequest("GET", pathOf(id))).body;
      fill(container.querySelector("h1"), name);
      const change = async (wish) => {
        showWarnings((await apiRequest("POST", pathOf(id, "/members"), { body: wish })).body);
        return true;
      };
      const act = (title, parts) =>
        button(
          title,
          async () => {
            if (await form({ title, send: title, ...parts })) await draw();
          },
          parts.danger ? "danger" : "",
        );
      const addPerson = () =>
        act(t("addPerson"), {
          content: field(
            translate("deputies.login"),
            el("input", {
              name: "login",
              required: true,
              maxlength: 254,
              autocomplete: "off",
              autocapitalize: "none",
              autofocus: true,
            }),
          ),
          work: async (shape) => {
            const login = String(new FormData(shape).get("login")).trim();
            const who = (await apiRequest("GET", `/api/v1/people/${encodeURIComponent(login)}`)).body;
            return change({ add: [who.id] });
          },
        });
      const rows = members.map((who) =>
        tableRow([
          el("a", { href: href("people", { id: who.id }), text: nameOf(who) }),
          rowActions(nameOf(who), [
            {
              name: "remove",
              text: t("takeAway"),
              primary: true,
              act: () => change({ remove: [who.id] }).then(draw),
            },
          ]),
        ]),
      );
      fill(
        body,
        el(
          "div",
          { class: "row" },
          members.length > 0 && addPerson(),
          act(t("rename"), {
            content: nameField(name),
            work: async (shape) => {
              await apiRequest("PATCH", pathOf(id), { body: { name: new FormData(shape).get("name") } });
              return true;
            },
          }),
          button(
            t("removeGroup"),
            async () => {
              const gone = await form({
                title: t("removeGroup"),
                send: t("removeGroup"),
                danger: true,
                content: el("p", { text: t("removeGroupHint", { name }) }),
                work: async () => {
                  await apiRequest("DELETE", pathOf(id));
                  return true;
                },
              });
              if (gone) location.hash = href("groups");
            },
            "danger",
          ),
        ),
        members.length ? dataTable(t("people"), [t("name"), ""], rows) : empty(t("nobodyIn"), addPerson()),
      );
    });
  draw();
}

export default {
  path: "admin/groups",
  title: "admin.groups",
  needs: "admin",
  hidden: true,
  show: (container, { id }) => (id ? group(container, id) : list(container)),
};
