// Layout and navigation of the admin screens. Also re-exports their shared text, limit and change helpers.

import { pageHead } from "../../lib/components.js";
import { stillWanted } from "../../lib/dialog.js";
import { el, fill, find, icon } from "../../lib/dom.js";
import { confirmForm, t } from "../../lib/forms.js";
import { ownFields } from "../../lib/policies.js";
import { adminPath, api } from "../../lib/requests.js";
import { hash } from "../../lib/route.js";
import { nameOf } from "../../lib/session.js";
import { today, zoneHere } from "../../lib/time.js";
import { button } from "../../lib/ui.js";
import { showWarnings } from "../passes/parts.js";

export * from "./changes.js";
export * from "./limits.js";
export * from "./texts.js";

/** The five sections of the admin navigation, each with its pages. A page's route is #/admin/<page>. */
const SECTIONS = {
  spaces: ["spaces", "organisation"],
  people: ["people", "groups", "registration"],
  reports: ["reports", "month", "tables"],
  integrations: ["mails", "webhooks", "programs"],
  security: ["factors", "sso", "audit", "security"],
};

export const href = (path, parameters) => hash(`admin/${path}`, parameters);

/** Build a list of rows, each of which starts with a name in bold. */
export const adminList = (rows) => el("ul", { class: "admin-list" }, rows);

/** Build a row of `adminList`. */
export const adminRow = (data, name, note, ...rest) =>
  el("li", { data }, el("b", {}, name), note && el("span", { class: "note", text: note }), rest);

/** Build a collapsed view of a record as JSON. */
export const rawRecord = (record) =>
  el(
    "details",
    {},
    el("summary", { text: t("record") }),
    el("pre", { text: JSON.stringify(record, null, 1) }),
  );

/** Build a card with a heading. `kind` holds further CSS classes. */
export const section = (title, kind, ...content) =>
  el("section", { class: `card ${kind}` }, el("h2", { text: title }), content);

/** Fetch all spaces, the retired ones too, each as {space, retired}. */
export const readSpaces = async () => (await api.get("/api/v1/admin/spaces")).items;

/** Return today's date in the space of `readSpaces` with this id, or else in the first. */
export function todayAt(spaces, id) {
  const chosen = spaces.find(({ space }) => space.id === id) ?? spaces[0];
  return today(chosen?.space.timezone ?? zoneHere());
}

/** Fetch all groups. */
export const readGroups = async () => (await api.get("/api/v1/admin/groups")).items;

/** Resolve with whether a group's limits waive passes that a space, or another group there, requires. */
export async function hasFlatRate(id) {
  return (await readSpaces()).some(({ space, retired }) => {
    const own = space.group_policies.find(({ group }) => group.id === id)?.policy;
    const policies = [space.policy, ...space.group_policies.map(({ policy }) => policy)];
    return (
      !retired &&
      ownFields(own).passes_required === false &&
      policies.some((policy) => policy.passes_required)
    );
  });
}

const changeMembers = (id, body) => api.post(adminPath("groups", id, "members"), body).then(showWarnings);

export const addMember = (groupId, personId) => changeMembers(groupId, { add: [personId] });

/** Remove a person from a group. Ask first if that ends a flat rate, because it charges the later bookings. */
export async function removeMember({ id, name }, person) {
  const remove = () => changeMembers(id, { remove: [person.id] });
  if (!(await stillWanted(hasFlatRate(id)))) return remove();
  const title = t("removeFromGroup", { login: nameOf(person), name });
  return confirmForm(title, t("endsFlatRate"), remove, t("remove"));
}

/** Build a link button to the import page for the table type `what`. */
export const importLink = (what, space = "", text = t("import")) =>
  el("a", { class: "button", href: href("import", { what, space }), text, data: { import: what } });

/** Render the navigation, action buttons and title of the admin page `here`. Returns the element for the page's content. */
export function frame(container, here, actions = /** @type {any} */ ([]), title = t(here)) {
  const body = el("div", { class: "admin-body", tabindex: -1 });
  container.classList.add("admin");
  fill(container, navigation(here), el("div", {}, pageHead(title, actions), body));
  return body;
}

/** Build the admin navigation: a sidebar, which on narrow screens collapses into a button that names the current page. */
function navigation(here) {
  const links = ([name, pages]) => {
    const title = t(`section.${name}`);
    return el(
      "div",
      { data: { section: name } },
      title !== t(pages[0]) && el("p", { text: title }),
      pages.map((page) =>
        el("a", { href: href(page), text: t(page), "aria-current": page === here && "page" }),
      ),
    );
  };
  const click = () => toggle.setAttribute("aria-expanded", String(toggle.ariaExpanded !== "true"));
  const toggle = button([icon("list"), el("span", { text: `${t("nav")} › ${t(here)}` })], click, "", {
    "aria-expanded": "false",
  });
  return el(
    "nav",
    { class: "side-nav", "aria-label": t("nav") },
    toggle,
    el("div", {}, Object.entries(SECTIONS).map(links)),
  );
}

/** Insert `links` to the current page's subsections into the navigation, below that page's entry. */
export function nestLinks(container, label, links) {
  const parent = find(container, ".side-nav [aria-current]");
  const current = links.find((link) => link.ariaCurrent);
  parent.after(el("div", { class: "nested", role: "group", "aria-label": label }, links));
  if (!current) return;
  parent.removeAttribute("aria-current");
  find(container, ".side-nav > button > span").textContent = `${parent.text} › ${current.text}`;
}
