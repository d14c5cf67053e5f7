// Who uses the page. The session itself is in a cookie that no script can read; it is exchanged for
// short-lived access tokens, which stay in the memory of this module and sign the requests to any member.
// Each tab has its own, so tabs do not disturb each other; they tell each other when somebody logs in or out.
// Views ask `user()` and `needLogIn()`.

import { apiRequest, clearPending, origin, origins, Problem, signWith } from "./api.js";

export const PAGE = { "Deskraft-Page": "1" }; // what another site's form cannot send
const EARLY_MS = 30_000; // a token is renewed so long before it runs out
export const BROWSER = "/api/v1/auth/browser";
const LAST = "last-user"; // in this tab
const WHO = "who"; // in this browser, until they log out
const SHARED = "deskraft-shared";
const COOKIE_SECONDS = 400 * 24 * 3600; // the longest that browsers allow

const listeners = new Set();
const others = new BroadcastChannel("session");
let access = { token: null, endsAt: 0 };
let who = null;
let renewing = null;
let promptForLogIn = null;
let ending = false;
let resumed = false;
let handOver = async () => null;

signWith({ token, fresh, renew, who: () => who?.id });
others.addEventListener("message", () => {
  renew().catch(ignoreProblem);
});

/** {id, login, display_name, role, staff_of, groups} of who is logged in, or null. */
export const user = () => who;

/** What to call somebody: their display name, or else their login. */
export const nameOf = (person) => person.display_name || person.login;

/** "Keep me logged in": a choice of this browser, in a cookie that the nodes read (api/accounts/sessions/browser.py). */
export const isRemembered = () => !document.cookie.split("; ").includes(`${SHARED}=1`);

export function remember(on) {
  // biome-ignore lint/suspicious/noDocumentCookie: the Cookie Store API needs HTTPS
  document.cookie = `${SHARED}=1; Path=/; SameSite=Lax; Max-Age=${on ? 0 : COOKIE_SECONDS}`;
}

/**
 * Be told whenever that changes, and whether the person wanted the end of the session. Returns how to stop.
 */
export function onUser(listener) {
  listeners.add(listener);
  return () => listeners.delete(listener);
}

/** For streams, which sign by themselves. */
export function token() {
  return access.token;
}

/** Whether anybody has logged in at this address, and not out. */
export const isKnown = () => WHO in localStorage;

/** Take whoever was there last for the user, until a node says who it is. */
export function resume() {
  who = JSON.parse(localStorage.getItem(WHO) ?? "null");
  resumed = true;
  return who;
}

/** Drop what is kept of somebody for when there is no network. */
function clear() {
  for (const name of [WHO, "mine"]) localStorage.removeItem(name);
  // Nor are they told here what happens.
  navigator.serviceWorker
    ?.getRegistration()
    .then((found) => found?.pushManager?.getSubscription())
    .then((found) => found?.unsubscribe())
    .catch(() => {});
}

/** See to it that the token lasts for another request; when no node answers, the old one has to do. */
export async function fresh() {
  if (who && Date.now() > access.endsAt - EARLY_MS) await renew().catch(ignoreProblem);
}

/** Exchange the cookie for a token; false when nobody is logged in any more. */
export function renew() {
  renewing ??= exchange().finally(() => {
    renewing = null;
  });
  return renewing;
}

/** How to get a token without the cookie. Set by hand_over.js. */
export function handOverBy(prove) {
  handOver = prove;
}

/** By the cookie; by the key when the page has moved to another host, or its own gives no answer. */
async function newToken() {
  try {
    const moved = !home().includes(origin());
    return (moved && (await handOver())) || (await fetchFromOrigin(`${BROWSER}/token`, {})).body;
  } catch (error) {
    const given = error.status === 503 && (await handOver());
    if (given) return given;
    throw error;
  }
}

async function exchange() {
  try {
    const body = await newToken();
    if (!body) clear();
    enter(body);
    return body !== null;
  } catch (error) {
    if (!(error instanceof Problem)) throw error;
    // The host whose cookie this is does not answer, and others do not have it: there one can log in again.
    if (error.status === 401) clear();
    if (error.status === 401 || (error.code === "unreachable" && home().length < origins().length)) {
      enter(null);
      return false;
    }
    throw error;
  }
}

/** The members that get this page's cookie: cookies pass over ports, and stay with their host. */
export const home = () => origins().filter((each) => new URL(each).hostname === location.hostname);

export const fetchFromOrigin = (path, body) =>
  apiRequest("POST", path, { body, headers: PAGE, signed: false, credentials: "include", members: home });

/** The exchanged token, or nobody. */
function enter(given) {
  access = given
    ? { token: given.access_token, endsAt: Date.now() + given.expires_in * 1000 }
    : { token: null, endsAt: 0 };
  const now = given?.user ?? null;
  const changed = resumed || JSON.stringify(who) !== JSON.stringify(now);
  resumed = false;
  // What somebody has begun waits for them when their session ends, and for nobody else.
  const last = sessionStorage.getItem(LAST);
  if (last && (now ? now.id !== last : ending)) clearPending();
  if (now) {
    sessionStorage.setItem(LAST, now.id);
    if (isRemembered()) localStorage.setItem(WHO, JSON.stringify(now));
    else remember(false); // the choice must not expire under a session
  } else if (ending) sessionStorage.removeItem(LAST);
  who = now;
  if (changed) for (const listener of listeners) listener(now, ending);
}

function ignoreProblem(error) {
  if (!(error instanceof Problem)) throw error;
}

/**
 * Log in; throws Problem. Where the home of the page is away, another member takes the password; its cookie
 * is then its own.
 */
export async function signIn(path, given) {
  await renewing?.catch(ignoreProblem); // its "nobody" must not come afterwards
  const { body } = await apiRequest("POST", path, {
    body: given,
    headers: PAGE,
    signed: false,
    credentials: "include",
  });
  enter(body);
  others.postMessage("changed");
}

/** Do what ends this session on purpose, on every node; nobody is logged in afterwards, unless it throws. */
export async function endBy(work) {
  ending = true;
  try {
    await work();
    clear();
    enter(null);
    others.postMessage("changed");
  } finally {
    ending = false;
  }
}

/**
 * What opens the log-in dialog: `open(reason)` resolves once somebody is logged in and rejects when it is
 * dismissed. Set once, by app.js.
 */
export function logInBy(open) {
  promptForLogIn = open;
}

/**
 * Resolves with the user, who logs in first where needed; rejects with Dismissed when they would rather not.
 */
export async function needLogIn(reason = "") {
  if (!who) await promptForLogIn(reason);
  return who;
}

/** The log-in dialog was closed without logging in. */
export class Dismissed extends Error {}

/** Whether to show how the cluster works: to administrators, and to everybody in the demo. */
export const seesCluster = () => user()?.role === "admin" || Boolean(document.documentElement.dataset.demo);
