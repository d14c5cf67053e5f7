// The account screen, in three parts: Profile, Notifications and Security.
//
// Each section loads its own data and shows its own errors, so one failing section leaves the others usable. With a
// one-time password, only the password, sessions and data sections work; the others show the API's error.

import {
  acts,
  card,
  chip,
  item,
  itemList,
  linkButton,
  loadInto,
  placeholder,
  riskyButton,
  rowButton,
} from "../../lib/components.js";
import { el, find, icon, quietLine } from "../../lib/dom.js";
import { saveFile } from "../../lib/download.js";
import { exactInput, field, form } from "../../lib/forms.js";
import { translate } from "../../lib/i18n.js";
import { api } from "../../lib/requests.js";
import { hash } from "../../lib/route.js";
import { endBy, user } from "../../lib/session.js";
import { localMoment, nearMoment } from "../../lib/time.js";
import { button, toast } from "../../lib/ui.js";
import { factorsCard } from "../factors/card.js";
import { hasPassword, showIdentities } from "./identities.js";
import { messagesCard } from "./messages.js";
import { nameCard } from "./name.js";
import { passwordCard, passwordField } from "./password.js";
import { colleaguesCard, deputiesCard } from "./people.js";
import { lookCard } from "./preferences.js";
import { pushCard } from "./push.js";
import { originText } from "./security_log.js";
import { tokensCard } from "./tokens.js";
import { visibilityCard } from "./visibility.js";

const EXPORT = "/api/v1/me/export";
const MAX_PARTS = 50; // maximum pages fetched per export, of 2,000 bookings each

const PARTS = {
  profile: () => [nameCard(), lookCard(), visibilityCard(), colleaguesCard(), deputiesCard()],
  notifications: () => [messagesCard(), pushCard()],
  security(container) {
    const sessions = el("div", {}, placeholder(2));
    const reloadSessions = loadInto(sessions, sessionList);
    showIdentities(container);
    return [
      passwordCard(reloadSessions),
      factorsCard(() => {
        reloadSessions();
        container.querySelector(".card.tokens").replaceWith(tokensCard());
      }),
      sessionsCard(sessions),
      tokensCard(),
      dataCard(),
    ];
  },
};

function show(container, parameters) {
  const chosen = Object.hasOwn(PARTS, parameters.part) ? parameters.part : "profile";
  const link = (part) =>
    el("a", {
      href: hash("account", { part }),
      "aria-current": part === chosen && "page",
      text: translate(`account.part.${part}`),
    });
  container.append(
    el(
      "header",
      { class: "view-head" },
      el("h1", { text: translate("account.title") }),
      quietLine(translate("account.who", { login: user().login, role: translate(`account.${user().role}`) })),
    ),
    el(
      "nav",
      { class: "account-parts", "aria-label": translate("account.title") },
      Object.keys(PARTS).map(link),
    ),
    el("div", { class: "panels" }, PARTS[chosen](container)),
  );
}

// Sessions card.

function sessionsCard(list) {
  const everywhere = riskyButton(
    translate("account.everywhere"),
    null,
    translate("account.everywhereSure"),
    () => endBy(() => api.post("/api/v1/auth/logout-everywhere", {})),
  );
  return card(
    "sessions",
    translate("account.sessions"),
    quietLine(translate("account.sessionsHint")),
    list,
    acts(linkButton(translate("admin.security"), "#/security"), everywhere),
  );
}

async function sessionList(reload) {
  const { items } = await api.get("/api/v1/me/sessions");
  items.sort(
    (one, other) => other.current - one.current || other.refreshed_at.localeCompare(one.refreshed_at),
  );
  return itemList(items.map((each) => sessionRow(each, reload)));
}

function sessionRow(session, reload) {
  const since = translate("account.since", { when: localMoment(session.created_at) });
  const end = async () => {
    await api.delete(`/api/v1/me/sessions/${encodeURIComponent(session.id)}`);
    toast(translate("account.ended"));
    await reload();
  };
  return item(
    { session: session.id },
    translate(session.current ? "account.here" : "account.elsewhere"),
    [since, session.address && originText(session)],
    translate("account.until", {
      seen: nearMoment(session.refreshed_at),
      until: nearMoment(session.expires_at),
    }),
    session.current
      ? chip("good", "●", translate("account.current"))
      : acts(rowButton(translate("account.end"), since, end, "danger")),
  );
}

// Data export and account deletion.

function dataCard() {
  return card(
    "data",
    translate("account.data"),
    quietLine(translate("account.dataHint")),
    acts(button([icon("download"), translate("account.export")], download)),
    quietLine(translate("account.eraseHint")),
    acts(button(translate("account.erase"), openErase, "danger")),
  );
}

/**
 * Fetch all pages of the user's data export, merge them as `deskraft export` does, and save the result as a file. If
 * there are more than MAX_PARTS pages, the file keeps its `next` cursor.
 */
async function download() {
  const whole = await api.get(EXPORT);
  for (let part = 1; whole.next && part < MAX_PARTS; part += 1) {
    const body = await api.get(EXPORT, { cursor: whole.next });
    for (const list of ["bookings", "series"]) whole[list].push(...body[list]);
    Object.assign(whole.histories, body.histories);
    whole.next = body.next;
  }
  if (whole.next) toast(translate("account.exportCut"), { kind: "bad" });
  saveFile(`${JSON.stringify(whole, null, 2)}\n`, "application/json", "deskraft-export.json");
  toast(translate("history.csvSaved", { count: whole.bookings.length }));
}

/**
 * Open the dialog for deleting the account. The user must type their login, which prevents accidents, and their
 * password if they have one, which protects an unattended screen.
 */
function openErase() {
  const login = exactInput("login");
  const password = passwordField("current-password");
  form({
    title: translate("account.eraseTitle"),
    content: [
      el("p", { text: translate("account.eraseSure") }),
      field(translate("account.typeLogin", { login: user().login }), login),
      hasPassword() && field(translate("app.password"), password.field),
    ],
    send: translate("account.eraseDo"),
    danger: true,
    async work() {
      await endBy(() => api.delete("/api/v1/me", { password: password.value() }));
      toast(translate("account.erased"));
    },
  });
  const confirm = find(/** @type {HTMLFormElement} */ (login.form), ".danger");
  const look = () => {
    confirm.disabled = login.value.trim() !== user()?.login || (hasPassword() && !password.value());
  };
  for (const each of [login, password.input]) each.addEventListener("input", look);
  look();
}

// This view is linked from the account menu, which opens from the user's name in the header.
export default { path: "account", title: "account.title", needs: "user", inMenu: true, show };
