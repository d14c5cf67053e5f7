// Invites imported users to activate their accounts, by email or with a downloadable CSV of personal links.

import { mayUseAddresses } from "../../lib/address_typos.js";
import { card, load, ValidationError } from "../../lib/components.js";
import { csvOf } from "../../lib/csv.js";
import { confirmDialog } from "../../lib/dialog.js";
import { controlRow, el, fill } from "../../lib/dom.js";
import { saveFile } from "../../lib/download.js";
import { MAX_PAGE } from "../../lib/facts.js";
import { copyField, field, form, showOnce, t } from "../../lib/forms.js";
import { apiLanguage, translate } from "../../lib/i18n.js";
import { allPages } from "../../lib/pages.js";
import { api } from "../../lib/requests.js";
import { isSample } from "../../lib/sample_texts.js";
import { nameOf } from "../../lib/session.js";
import { nearMoment } from "../../lib/time.js";
import { button, toast } from "../../lib/ui.js";

const MAX_LISTED = 50; // with more links than this, the dialog offers only the CSV download
const MAX_COUNTED = 1000;

/** Return whether a user has yet to join. Nobody waits for the demo's sample people. */
export const isAwaited = (person) => person.joined === false && !person.blocked_at && !isSample(person);

/**
 * Invite the given users, or by default all who have not joined and have no valid invitation. Shows the links that were
 * not emailed, and then the people who were skipped.
 * @param {string[] | null} userIds
 */
export async function invitePeople(userIds = null, byMail = true) {
  const invitations = [];
  let skipped = [];
  try {
    for (let remaining = 1; remaining;) {
      const body = { user_ids: userIds, by_mail: byMail, language: apiLanguage() };
      const response = await api.post("/api/v1/admin/invitations/people", body);
      invitations.push(...response.items);
      ({ remaining, skipped = [] } = response);
    }
    if (!invitations.length && !skipped.length) toast(t("newcomers.noneInvited"));
  } finally {
    // Links cannot be retrieved later, so show those already created even if a later request failed.
    const links = invitations.filter((invitation) => !invitation.mailed);
    const mailed = invitations.length - links.length;
    if (mailed) toast(t("newcomers.mailed", { count: mailed }));
    if (links.length) await showLinks(links);
  }
  const inDoubt = skipped.filter(({ reason }) => reason !== "paused");
  if (inDoubt.length)
    toast(t("newcomers.inDoubt", { names: inDoubt.map(nameOf).join(", ") }), {
      kind: "bad",
      isLasting: true,
    });
  const paused = skipped.filter(({ reason }) => reason === "paused");
  if (paused.length) await invitePaused(paused.map((person) => ({ ...person, id: person.user_id })));
}

/** List people whose mailbox may have changed hands, and invite them if the administrator vouches for them all. */
async function invitePaused(people) {
  const line = (person) => el("li", { text: [nameOf(person), person.email].filter(Boolean).join(", ") });
  const isVouched = await confirmDialog(t("newcomers.pausedHint"), {
    title: t("newcomers.paused", { count: people.length }),
    confirm: t("newcomers.invitePaused"),
    content: el("ul", {}, people.map(line)),
  });
  if (isVouched) await invitePeople(people.map((person) => person.id));
}

function showLinks(links) {
  const until = nearMoment(links[0].expires_at);
  if (links.length === 1)
    return showOnce(nameOf(links[0]), t("invitedHint", { until }), links[0].url, translate("book.finish"));
  const headings = [
    translate("app.fullName"),
    t("column.email"),
    translate("app.login"),
    t("newcomers.link"),
  ];
  const rows = links.map((link) => [link.display_name ?? "", link.email ?? "", link.login, link.url]);
  const save = () => saveFile(csvOf([headings, ...rows]), "text/csv", "invitations.csv");
  const listed = (link) => el("div", {}, el("b", { text: nameOf(link) }), copyField(nameOf(link), link.url));
  return form({
    title: t("newcomers.links"),
    content: [
      el("p", { text: t("newcomers.linksHint", { until }) }),
      controlRow(button(t("newcomers.sheet"), save, "", { data: { act: "sheet" } })),
      links.length <= MAX_LISTED && links.map(listed),
    ],
    send: translate("book.finish"),
    leave: false,
  });
}

/**
 * Build the card that counts users who have not joined yet and offers to invite them. It is hidden if there are none.
 * `onInvited` is called after inviting.
 */
export function newcomersCard(onInvited = () => {}) {
  const node = el("section", { class: "card stack", hidden: true, data: { newcomers: "" } });
  const action = (name, userIds, kind, paused) => {
    const invite = async () => {
      if (
        name === "again" &&
        !(await confirmDialog(t("newcomers.againHint"), { confirm: t("newcomers.again") }))
      )
        return;
      if (userIds?.length !== 0) await invitePeople(userIds);
      if (userIds && paused.length) await invitePaused(paused);
      await Promise.all([redraw(), onInvited()]);
    };
    return button(t(`newcomers.${name}`), invite, kind, { data: { act: name } });
  };
  const redraw = () =>
    load(node, async () => {
      const query = { joined: "no", blocked: "no" };
      const { items, cut } = await allPages("/api/v1/admin/users", query, MAX_COUNTED / MAX_PAGE);
      const people = items.filter(isAwaited);
      const isComplete = !cut;
      const invited = people.filter((person) => person.invitation);
      const others = people.filter((person) => !person.invitation);
      const uninvited = others.length;
      // Naming a person vouches for the mailbox, so those with a paused address are asked about separately.
      const pausedOf = (some) => some.filter((person) => person.address_paused);
      const idsOf = (some) => some.filter((person) => !person.address_paused).map((person) => person.id);
      // Without a list, the server would invite the sample people too.
      const toInvite = isComplete && items.some(isSample) ? idsOf(others) : null;
      const failed = people.filter((person) => person.invitation?.mail_error).length;
      const summary = [
        t(isComplete ? "newcomers.count" : "newcomers.many", { count: people.length }),
        isComplete && uninvited > 0 && invited.length > 0 && t("newcomers.uninvited", { count: uninvited }),
        failed > 0 && t("newcomers.failedCount", { number: failed }),
        isComplete && !uninvited && !failed && t("newcomers.allInvited"),
      ];
      node.hidden = !people.length;
      fill(
        node,
        el("p", { text: summary.filter(Boolean).join(" ") }),
        controlRow(
          (uninvited > 0 || !isComplete) && action("invite", toInvite, "main", pausedOf(others)),
          invited.length > 0 && action("again", idsOf(invited), "", pausedOf(invited)),
        ),
      );
    });
  return { node, redraw, ready: redraw() };
}

/**
 * Prompt for a new email address for a user who has not joined yet. The address is saved by a one-row import, which is
 * how such accounts get an address.
 */
function changeAddress({ login, email }) {
  const input = el("input", {
    type: "email",
    name: "email",
    value: email ?? "",
    required: true,
    autofocus: true,
  });
  return form({
    title: t("person.changeEmail"),
    content: field(t("column.email"), input, t("person.changeEmailHint")),
    send: t("save"),
    async work() {
      if (input.value === email) return true; // A colleague may have corrected the address meanwhile.
      if (!(await mayUseAddresses(input.value))) return null;
      const body = {
        what: "people",
        csv: csvOf([
          ["login", "email"],
          [login, input.value],
        ]),
      };
      // Check first: an import that cannot give the new address still takes the old one away.
      for (const query of ["?dry_run=true", ""]) {
        const view = await api.post(`/api/v1/admin/import${query}`, body);
        const [fault] = [...view.lines, ...view.warnings];
        if (fault) throw new ValidationError(t(`line.${fault.code}`, fault));
      }
      return true;
    },
  });
}

/** Build the card that shows a user's invitation status, with buttons to send or withdraw the invitation. */
export function invitationCard(person, redraw) {
  const { id, invitation } = person;
  const action = (text, work, kind) =>
    button(text, () => work().finally(redraw), kind, { "data-writes": true });
  const withdraw = () => api.delete(`/api/v1/admin/invitations/${invitation.id}`);
  const status = invitation
    ? t(invitation.mailed ? "person.mailed" : "person.linked", {
        email: person.email,
        until: nearMoment(invitation.expires_at),
      })
    : t("person.notInvited");
  return card(
    "person-invitation",
    t("invited"),
    invitation?.mail_error
      ? el("p", {
          class: "bad",
          text: t("person.mailFailed", { email: person.email, why: invitation.mail_error }),
        })
      : el("p", { text: status }),
    person.address_paused && !invitation && el("p", { class: "warn", text: t("person.addressPaused") }),
    controlRow(
      action(t(invitation ? "newcomers.inviteAgain" : "invite"), () => invitePeople([id]), "main"),
      invitation?.mailed && action(t("person.getLink"), () => invitePeople([id], false), ""),
      action(t("person.changeEmail"), () => changeAddress(person), ""),
      invitation && action(t("withdraw"), withdraw, ""),
    ),
  );
}
