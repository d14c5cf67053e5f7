// The frame and navigation of the administration. Its screens also take their forms, texts and changes from here.

import { pageHead } from "../../lib/components.js";
import { el, find, icon } from "../../lib/dom.js";
import { hash } from "../../lib/route.js";
import { fill, t } from "./forms.js";

export * from "./changes.js";
export * from "./forms.js";
export * from "./limits.js";
export * from "./texts.js";

/** The five groups of the administration, and the pages of each. A page's address is #/admin/<page>. */
const SECTIONS = {
  spaces: ["spaces"],
  people: ["people", "groups", "registration"],
  reports: ["reports", "tables"],
  integrations: ["mails", "webhooks", "programs"],
  security: ["factors", "sso", "audit", "security"],
};

export const href = (path, parameters) => hash(`admin/${path}`, parameters);

/** The button with which a list offers to be filled from a file. */
export const importLink = (what, space = "", text = t("import")) =>
  el("a", { class: "button", href: href("import", { what, space }), text, data: { import: what } });

/** The frame of a view: the navigation, the title and its buttons. Returns the part to draw in. */
export function frame(container, here, title, ...actions) {
  const body = el("div", { class: "admin-body", tabindex: -1 });
  container.classList.add("admin");
  fill(container, navigation(here), el("div", {}, pageHead(title, actions), body));
  return body;
}

/** All pages in one list: beside the page, or on a narrow screen behind a button that names the current one. */
function navigation(here) {
  const section = ([name, pages]) => {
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
  const toggle = el(
    "button",
    { type: "button", "aria-expanded": "false", on: { click } },
    icon("list"),
    el("span", { text: `${t("nav")} › ${t(here)}` }),
  );
  return el(
    "nav",
    { class: "side-nav", "aria-label": t("nav") },
    toggle,
    el("div", {}, Object.entries(SECTIONS).map(section)),
  );
}

/** Put the `links` to the parts of the current page into the navigation, below that page. */
export function nestLinks(container, label, links) {
  const parent = find(container, ".side-nav [aria-current]");
  const current = links.find((link) => link.ariaCurrent);
  parent.after(el("div", { class: "nested", role: "group", "aria-label": label }, links));
  if (!current) return;
  parent.removeAttribute("aria-current");
  find(container, ".side-nav > button > span").textContent = `${parent.text} › ${current.text}`;
}
