// The user's security log screen, and the record list that the admin screen shares.

import { acts, item, load, pageHead, placeholder, riskyButton } from "../../lib/components.js";
import { el, fill, quietLine } from "../../lib/dom.js";
import { knows, translate } from "../../lib/i18n.js";
import { api } from "../../lib/requests.js";
import { user } from "../../lib/session.js";
import { localMoment } from "../../lib/time.js";
import { button, toast } from "../../lib/ui.js";

/** Format a person as "name (login)", because display names are not unique. */
const both = (name, login) => (name ? `${name} (${login})` : login);

const PATH = "/api/v1/me/security-log";

/** Format the device, IP address and identity provider of a log record or session. */
export const originText = (each) => [each.device, each.address, each.provider].filter(Boolean).join(" · ");

/**
 * Return whether a log names a party by a generated ID, as it does accounts, and not by a name such as a
 * space's.
 */
export const isGeneratedId = (id) => /^[\da-f]{8}(-[\da-f]{4}){3}-[\da-f]{12}$/.test(id);

/**
 * Describe a record. In the user's `own` log, other people have no names; elsewhere only deleted accounts
 * lack one.
 */
function title(record, isOwn = true) {
  const { what, actor, subject } = record;
  if (knows(`security.what.${what}`)) return translate(`security.what.${what}`);
  const unnamedActor = translate(
    !isOwn && isGeneratedId(actor) ? "security.deletedActor" : "security.somebody",
  );
  const who = both(record.actor_display_name, record.actor_login) || (actor ? unnamedActor : "Deskraft");
  const isAccount = isGeneratedId(subject) && !what.startsWith("sink-");
  const unnamed = isAccount ? translate(isOwn ? "security.otherAccount" : "security.deleted") : subject;
  return knows(`admin.did.${what}`)
    ? translate(`admin.did.${what}`, {
        who,
        subject: both(record.subject_display_name, record.subject_login) || unnamed,
      })
    : what;
}

function row(each, beside, isOwn) {
  const name = title(each, isOwn) + (each.count > 1 ? ` ×${each.count}` : "");
  return item(
    { what: each.what },
    name,
    [el("time", { datetime: each.at, text: localMoment(each.at) })],
    originText(each),
    beside(each),
  );
}

/** Build a paginated list of security log records. `beside(record)` returns the element to show next to a record. */
export function recordList(path, filters, beside) {
  const rows = el("ul", { class: "items" });
  const foot = el("div", { tabindex: -1 }, placeholder(2));
  const draw = (cursor = "") =>
    load(foot, async () => {
      const { items, next, retention_days: days } = await api.get(path, { ...filters, cursor });
      rows.append(...items.map((each) => row(each, beside, path === PATH)));
      fill(
        foot,
        next
          ? button(translate("admin.more"), () => draw(next))
          : quietLine(translate("security.end", { days })),
      );
    });
  draw();
  return el("div", { class: "security-log single-column" }, rows, foot);
}

function notMe(each) {
  if (each.actor !== user()?.id || each.what === "not-me") return null;
  const report = async () => {
    await api.post(`${PATH}/${each.number}/not-me`, {});
    toast(translate("security.reported"));
    location.hash = "#/account?part=security";
  };
  const subject = `${title(each)}, ${localMoment(each.at)}`;
  return acts(riskyButton(translate("security.notMe"), subject, translate("security.notMeSure"), report, ""));
}

function show(container) {
  container.append(pageHead(translate("admin.security")), recordList(PATH, {}, notMe));
}

export default { path: "security", title: "admin.security", needs: "user", hidden: true, show };
