// Web Push notifications, delivered even while the page is closed: reminders, and changes that others make to the
// user's bookings.
//
// The browser subscribes for the page's origin with the cluster's public key, and the service worker (sw.js) displays
// the notifications. Logging out ends the subscription.

import { acts, loadingCard } from "../../lib/components.js";
import { el } from "../../lib/dom.js";
import { apiLanguage, translate } from "../../lib/i18n.js";
import { api } from "../../lib/requests.js";
import { button, toast } from "../../lib/ui.js";

const PATH = "/api/v1/me/devices";

/** Build the card that turns push notifications on or off for this browser. */
export const pushCard = () => loadingCard("push", content);

async function content(reload) {
  const { public_key: key, items } = await api.get(PATH);
  const registration = await navigator.serviceWorker?.getRegistration();
  if (!key || !registration?.pushManager) return el("p", { text: translate("push.none") });
  const now = await registration.pushManager.getSubscription();
  const device = now && items.find(({ endpoint }) => endpoint === now.endpoint);
  const turn = async () => {
    if (device) {
      await now.unsubscribe();
      await api.delete(`${PATH}/${encodeURIComponent(device.id)}`);
    } else await subscribe(registration.pushManager, now, key);
    await reload();
  };
  return acts(button(translate(device ? "push.off" : "push.on"), turn, "", { "data-writes": true }));
}

async function subscribe(manager, before, key) {
  await before?.unsubscribe(); // the old subscription may use a different server key
  let made;
  try {
    made = await manager.subscribe({ userVisibleOnly: true, applicationServerKey: key });
  } catch {
    toast(translate("push.refused"), { kind: "bad" }); // the browser or the user denied the subscription
    return;
  }
  const { endpoint, keys } = made.toJSON();
  await api.post(PATH, { endpoint, ...keys, language: apiLanguage() });
}
