// Admin screens for user groups and their members. Zones are reserved for groups in a space's Rules tab instead.

import { load, loadInto } from "../../lib/components.js";
import { stillWanted } from "../../lib/dialog.js";
import { controlRow, el, fill, noteLine } from "../../lib/dom.js";
import { MAX_ADDRESS } from "../../lib/facts.js";
import { exactInput, field, folded, form, t } from "../../lib/forms.js";
import { translate } from "../../lib/i18n.js";
import { amountText } from "../../lib/pass_amounts.js";
import { adminPath, api } from "../../lib/requests.js";
import { go } from "../../lib/route.js";
import { rowActions } from "../../lib/row_actions.js";
import { searchKey } from "../../lib/search.js";
import { nameOf } from "../../lib/session.js";
import { dataTable, tableRow } from "../../lib/table.js";
import { button, empty, openButton } from "../../lib/ui.js";
import { addMember, frame, hasFlatRate, href, removeMember } from "./common.js";

const ALL = "/api/v1/admin/groups";
const pathOf = (id) => adminPath("groups", id);

const nameField = (value = "") =>
  field(t("name"), el("input", { name: "name", value, required: true, maxlength: 100, autofocus: true }));

/** Return an unused group ID, derived from the Latin letters and digits in `name`, or from "group" if it has no such letters. */
function freeId(name, taken) {
  const words = searchKey(name).match(/[a-z][a-z0-9]*/g);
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
  const { items } = await stillWanted(api.get(ALL));
  const taken = items.flatMap((group) => [group.id, group.name.trim().toLowerCase()]);
  const made = await form({
    title: t("newGroup"),
    send: t("create"),
    content: [nameField(), folded(t("advanced"), field(t("id"), given, t("groupIdHint")))],
    work: async (shape) => {
      const name = String(new FormData(shape).get("name"));
      const id = given.value || freeId(name, taken);
      await api.post(ALL, { id, name });
      return id;
    },
  });
  if (made) go("admin/groups", { id: made });
}

function list(container) {
  const body = frame(container, "groups", openButton(t("newGroup"), create));
  load(body, async () => {
    const { items } = await api.get(ALL);
    const rows = items.map((each) =>
      tableRow([
        el("a", { href: href("groups", { id: each.id }), text: each.name }),
        t("people_", { count: each.count }),
        each.id,
      ]),
    );
    fill(
      body,
      noteLine(t("groupsHint")),
      items.length
        ? dataTable(t("groups"), [t("name"), t("people"), t("id")], rows)
        : empty(t("noGroups"), button(t("firstGroup"), create)),
    );
  });
}

/** Delete a group, after saying what its members have booked on months of its plan that will never be sold. */
async function remove(id, name) {
  const [{ items }, endsFlatRate] = await Promise.all([
    api.get("/api/v1/admin/passes", { group_id: id }),
    hasFlatRate(id),
  ]);
  const debts = items.flatMap(({ unit, drawn_ahead: drawn, not_covered: notCovered }) =>
    drawn || notCovered ? amountText(drawn + notCovered, unit) : [],
  );
  const gone = await form({
    title: t("removeGroup"),
    danger: true,
    content: [
      debts.length > 0 && el("p", { class: "warn", text: t("groupOwes", { amount: debts.join(", ") }) }),
      endsFlatRate && el("p", { class: "warn", text: t("groupEndsFlatRate") }),
      el("p", { text: t("removeGroupHint", { name }) }),
    ],
    work: () => api.delete(pathOf(id)),
  });
  if (gone) go("admin/groups");
}

function group(container, id) {
  loadInto(frame(container, "groups", [], id), async (draw) => {
    const { name, members } = await api.get(pathOf(id));
    fill(container.querySelector("h1"), name);
    const act = (title, parts) =>
      button(title, async () => {
        if (await form({ title, ...parts })) await draw();
      });
    const addPerson = () =>
      act(t("addPerson"), {
        content: field(
          translate("deputies.login"),
          exactInput("login", { maxlength: MAX_ADDRESS, autofocus: true }),
        ),
        work: async (shape) => {
          const login = String(new FormData(shape).get("login")).trim();
          const who = await api.get(`/api/v1/people/${encodeURIComponent(login)}`);
          return addMember(id, who.id);
        },
      });
    const rows = members.map((who) =>
      tableRow([
        el("a", { href: href("people", { id: who.id }), text: nameOf(who) }),
        rowActions(nameOf(who), [
          {
            name: "remove",
            text: translate("deputies.remove"),
            primary: true,
            act: () => removeMember({ id, name }, who).then(draw),
          },
        ]),
      ]),
    );
    return [
      controlRow(
        members.length > 0 && addPerson(),
        act(t("rename"), {
          content: nameField(name),
          async work(shape) {
            const edited = new FormData(shape).get("name");
            if (edited !== name) await api.patch(pathOf(id), { name: edited });
          },
        }),
        button(t("removeGroup"), () => remove(id, name), "danger"),
      ),
      members.length ? dataTable(t("people"), [t("name"), ""], rows) : empty(t("nobodyIn"), addPerson()),
    ];
  });
}

export default {
  path: "admin/groups",
  show: (container, { id }) => (id ? group(container, id) : list(container)),
};
