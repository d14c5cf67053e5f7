// The setup checklist: the remaining tasks, with instructions. Completion is derived from the cluster's state; the user
// cannot tick tasks off.

import { SITE } from "../../../lib/base_path.js";
import { linkButton } from "../../../lib/components.js";
import { el, icon, noteLine } from "../../../lib/dom.js";
import { t } from "../../../lib/forms.js";
import { api } from "../../../lib/requests.js";
import { hash } from "../../../lib/route.js";
import { href } from "../common.js";
import { SMTP_EXAMPLE } from "../mails.js";

const FOLDED = "checklist-folded";
const BACKUPS = "deskraft cluster backups --every 6h --to /var/backups/deskraft/scheduled";

/** Fetch all spaces, the ids of spaces that any self-registered user could book without limit, and the cluster's setup status. */
export async function readProgress() {
  const [listed, diagnosis, setup] = await Promise.all(
    ["admin/spaces", "cluster/diagnosis", "admin/setup"].map((path) => api.get(`/api/v1/${path}`)),
  );
  return { spaces: listed.items, unlimited: diagnosis.unlimited_spaces ?? [], setup };
}

export const hasPlan = (space) => space.seats.some((seat) => seat.x !== null);

/** Return the checklist's tasks. A task has either a `link` to its admin screen or a `code` snippet for the server operator. */
function tasksOf({ spaces, unlimited, setup }) {
  const example = setup.placeholder_space_id;
  const own = spaces.filter((each) => !each.retired && each.space.id !== example).map((each) => each.space);
  const tab = (id, name) => (id ? href("space", { id, tab: name }) : href("setup"));
  return [
    { name: "desks", done: own.some((space) => space.seats.length > 0), link: href("setup") },
    ...(example && own.length ? [{ name: "example", done: false, link: tab(example, "general") }] : []),
    { name: "plan", done: own.some(hasPlan), link: tab(own[0]?.id, "plan") },
    { name: "limits", done: own.length > 0 && !unlimited.length, link: tab(unlimited[0], "rules") },
    { name: "people", done: setup.has_members, link: href("people") },
    { name: "factor", done: setup.has_second_factor, link: hash("account", { part: "security" }) },
    { name: "address", done: setup.has_public_url, code: `public_url: ${SITE}` },
    { name: "mail", done: setup.has_mail, code: SMTP_EXAMPLE, needsAddress: !setup.has_public_url },
    { name: "backups", done: setup.has_backups, code: BACKUPS },
  ];
}

function item({ name, done, link = "", code = "", needsAddress = false }) {
  const mark = el("span", { class: "setup-mark" }, done && icon("check"));
  const title = el(
    "h3",
    { text: t(`task.${name}`) },
    done && el("span", { class: "unseen", text: `: ${t("setup.isDone")}` }),
  );
  const how =
    code !== "" &&
    el(
      "details",
      {},
      el("summary", { text: t("setup.how") }),
      el("p", { text: t(`task.${name}.how`) }),
      el("pre", { text: code }),
      needsAddress && el("p", { text: t("task.mail.needsAddress", { task: t("task.address") }) }),
    );
  return el(
    "li",
    { data: { task: name, done } },
    mark,
    el("div", {}, title, !done && [noteLine(t(`task.${name}.why`)), how]),
    !done &&
      link !== "" &&
      el("a", {
        class: "button",
        href: link,
        text: t("setup.go"),
        "aria-label": `${t("setup.go")}: ${t(`task.${name}`)}`,
      }),
  );
}

/** Build the checklist with open tasks first, or return null if all are done. The collapsed state is saved in localStorage. */
export function checklistCard(progress, { open = !localStorage.getItem(FOLDED) } = {}) {
  const tasks = tasksOf(progress).sort((a, b) => Number(a.done) - Number(b.done));
  const done = tasks.filter((each) => each.done).length;
  if (done === tasks.length) return null;
  const summary = el(
    "summary",
    {},
    el("h2", { text: t("setup.left") }),
    el("span", { class: "note", text: t("setup.doneOf", { done, all: tasks.length }) }),
    icon("right"),
  );
  const list = el("ul", { class: "plain" }, tasks.map(item));
  const card = el("details", { class: "card setup-checklist", open }, summary, list);
  summary.addEventListener("click", () => localStorage.setItem(FOLDED, card.open ? "yes" : ""));
  return card;
}

/** Build the card that links to the setup guide, shown while the cluster has no space other than the placeholder. */
export const welcomeCard = () =>
  el(
    "section",
    { class: "card setup-welcome" },
    el("div", {}, el("h2", { text: t("setup.title") }), el("p", { text: t("setup.welcome") })),
    linkButton(t("setup.start"), href("setup"), "main"),
  );
