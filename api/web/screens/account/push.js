// Notifications by this browser, also while the page is closed: what others did to one's bookings, and reminders.
//
// The browser subscribes to the address that the page came from, with the key of the cluster; the service worker (sw.js)
// shows what comes. Logging out ends it.

import { apiRequest } from "../../lib/api.js";
import { card, placeholder } from "../../lib/components.js";
import { clear, el } from "../../lib/dom.js";
import { apiLanguage, translate } from "../../lib/i18n.js";
import { busy, toast } from "../../lib/ui.js";

const PATH = "/api/v1/me/devices";

/** The card. */
export function pushCard() {
  const body = el("div", {}, placeholder(1));
  busy(null, () => load(body));
  return card(
    "push",
    translate("push.title"),
    el("p", { class: "quiet", text: translate("push.hint") }),
    body,
  );
}

async function load(body) {
  const { public_key: key, items } = (await apiRequest("GET", PATH)).body;
  const registration = await navigator.serviceWorker?.getRegistration();
  if (!key || !registration?.pushManager) {
    clear(body).append(el("p", { text: translate("push.none") }));
    return;
  }
  const now = await registration.pushManager.getSubscription();
  const device = now && items.find(({ endpoint }) => endpoint === now.endpoint);
  const turn = async () => {
    if (device) {
      await now.unsubscribe();
      await apiRequest("DELETE", `${PATH}/${encodeURIComponent(device.id)}`);
    } else await subscribe(registration.pushManager, now, key);
    await load(body);
  };
  const button = el("button", { type: "button", text: translate(device ? "push.off" : "push.on") });
  button.addEventListener("click", () => busy(button, turn));
  clear(body).append(button);
}

async function subscribe(manager, before, key) {
  await before?.unsubscribe(); // it may be to another key
  let made = null;
  try {
    made = await manager.subscribe({ userVisibleOnly: true, applicationServerKey: key });
  } catch {
    toast(translate("push.refused"), { kind: "bad" }); // by the browser, or whoever uses it
    return;
  }
  const { endpoint, keys } = made.toJSON();
  await apiRequest("POST", PATH, { body: { endpoint, ...keys, language: apiLanguage() } });
}
