// The link from "My bookings" to the user's passes.

import { actingFor } from "../../lib/acting.js";
import { el } from "../../lib/dom.js";
import { translate } from "../../lib/i18n.js";
import { api } from "../../lib/requests.js";
import { hash } from "../../lib/route.js";
import { spaces } from "../../lib/spaces.js";
import { requiresPasses } from "./cost.js";

/**
 * Build the link to the user's passes, visible only if the user has passes or a space requires them. `update()`
 * rechecks that.
 */
export function passesLink() {
  const node = el("a", {
    class: "button quiet",
    href: hash("mine/passes"),
    text: translate("passes.mine"),
    hidden: true,
  });
  const update = async () => {
    node.hidden =
      Boolean(actingFor()) ||
      !(
        (await spaces([])).some(requiresPasses) ||
        (await api.get("/api/v1/me/passes?limit=1")).balances.length
      );
  };
  // Ignore errors, because the screen already reports a failure to load.
  return { node, update: () => update().catch(() => {}) };
}
