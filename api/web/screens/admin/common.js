// The frame and navigation of the administration. Its screens also take their forms, texts and changes from here.

import { el } from "../../lib/dom.js";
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

/** The frame of a view: where one may go, what this is, what can be done. Answers the part to draw in. */
export function frame(container, here, title, ...actions) {
  const sections = Object.entries(SECTIONS).map(([name, pages]) =>
    el("a", {
      href: href(pages[0]),
      text: t(`section.${name}`),
      "aria-current": pages.includes(here) && "true",
    }),
  );
  const [section, pages = []] = Object.entries(SECTIONS).find(([, each]) => each.includes(here)) ?? [];
  const links = pages.map((page) =>
    el("a", { href: href(page), text: t(page), "aria-current": page === here && "page" }),
  );
  const body = el("div", { class: "admin-body", tabindex: -1 });
  fill(
    container,
    el("nav", { class: "admin-nav admin-sections", "aria-label": t("nav") }, sections),
    links.length > 1 &&
      el("nav", { class: "admin-nav admin-tabs", "aria-label": t(`section.${section}`) }, links),
    el("header", { class: "admin-head" }, el("h1", { text: title }), el("div", { class: "row" }, ...actions)),
    body,
  );
  inSight();
  return body;
}

/** On a phone the links stand in lines that are pushed aside. */
export const inSight = () => {
  for (const link of document.querySelectorAll("nav [aria-current]"))
    link.scrollIntoView({ block: "nearest", inline: "center" });
};
