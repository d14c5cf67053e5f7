// The notice above every screen that asks for a new code while the user's emails are paused.

import { confirmDialog, submitting } from "../../lib/dialog.js";
import { byId, controlRow, el, fill, find } from "../../lib/dom.js";
import { followOwn } from "../../lib/event_stream.js";
import { field } from "../../lib/forms.js";
import { onLanguage, translate } from "../../lib/i18n.js";
import { api } from "../../lib/requests.js";
import { hash, route } from "../../lib/route.js";
import { onUser, renew, user } from "../../lib/session.js";
import { button, toast } from "../../lib/ui.js";
import { codeInput } from "../factors/prove.js";

const PATH = "/api/v1/me/notifications";
const PAUSED = ["deskraft.user.emails-paused"];
const CHANGED = ["deskraft.user.address-confirmed", "deskraft.user.notifications-set"];

const notice = el("section", { id: "paused-emails", class: "card stack", "aria-labelledby": "paused-why" });
let shown = ""; // What the notice was drawn for, so that a redraw does not clear a half-typed code.
let stopFollowing = () => {};

/** Refresh the notice on these events of the user, in place of the earlier ones. */
function refreshOn(types) {
  const stop = stopFollowing;
  stopFollowing = user() ? followOwn(types, refresh) : () => {};
  stop();
}

function hide() {
  shown = "";
  notice.remove();
  refreshOn(PAUSED);
}

/** Read the settings, and show or hide the notice. Errors are ignored, because the next visit asks again. */
async function refresh() {
  const userId = user()?.id;
  const settings = await api.get(PATH).catch(() => null);
  if (!settings || user()?.id !== userId) return;
  if (!settings.paused || !settings.available) return hide();
  const address = settings.address || settings.kept_address;
  const why = `${translate(`messages.pausedBy.${settings.paused}`)} ${translate(address ? "messages.proveAgain" : "messages.noAddress", { address })}`;
  if (why === shown) return;
  shown = why;
  refreshOn([...PAUSED, ...CHANGED]);
  const toAccount = el("a", {
    href: hash("account", { part: "notifications", focus: "address" }),
    on: { click: focusAddress },
    text: translate(address ? "messages.otherAddress" : "messages.title"),
  });
  fill(
    notice,
    el("p", { id: "paused-why", text: why }),
    address ? codeForm(address, toAccount) : controlRow(toAccount, laterButton()),
  );
  byId("main").before(notice);
}

/** Go to the address field instead of following a link, if the field is on the screen already. */
function focusAddress(event) {
  const field = find(document, ".card.messages [name=address]");
  if (field) event.preventDefault();
  field?.focus();
}

/** Show the notice, even if the user has put it away, and go to its field for the code. */
export async function askForCode() {
  shown = "";
  await refresh();
  find(notice, "[name=code]")?.focus();
}

/** Build the button that puts the notice away until the page, or its account screen, opens again. */
const laterButton = () => button(translate("messages.later"), () => notice.remove(), "quiet");

/**
 * Send the code, and resolve with the settings. Resolve with null if the user leaves the address to another
 * account.
 */
export async function confirmAddress(code) {
  try {
    return await api.post(`${PATH}/confirm`, { code, take_over: false });
  } catch (problem) {
    if (problem.code !== "address-in-use") throw problem;
  }
  const takes = await confirmDialog(translate("problem.address-in-use"), {
    title: translate("messages.takeTitle"),
    confirm: translate("messages.take"),
    refuse: translate("messages.leave"),
  });
  return takes ? api.post(`${PATH}/confirm`, { code }) : null;
}

function codeForm(address, toAccount) {
  const code = codeInput({ maxlength: 32, autocapitalize: "characters" });
  const send = async () => {
    await api.post(`${PATH}/code`);
    toast(translate("messages.codeSent", { address }));
    code.focus();
  };
  const submit = submitting(async () => {
    if (!(await confirmAddress(code.value))) return;
    hide();
    toast(translate("messages.addressConfirmed"));
    await renew();
  });
  return el(
    "form",
    { class: "stack", on: { submit } },
    controlRow(button(translate("messages.sendCode"), send, "main"), laterButton()),
    controlRow(
      field(translate("messages.code"), code),
      el("button", { type: "submit", text: translate("factors.confirm") }),
    ),
    toAccount,
  );
}

/** Keep the notice in step with the user, the language and the user's events. */
export function askForCodeWhilePaused() {
  const followUser = () => (user()?.emails_paused ? refresh() : hide());
  onUser(followUser);
  onLanguage(() => shown && refresh());
  addEventListener("hashchange", () => shown && route().path === "account" && byId("main").before(notice));
  followUser();
}
