// The link from "My bookings" to the user's passes.

import { actingFor } from "../../lib/acting.js";
import { linkButton } from "../../lib/components.js";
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
  const node = linkButton(translate("passes.mine"), hash("mine/passes"), "quiet");
  node.hidden = true;
  const hasPasses = async () => (await api.get("/api/v1/me/passes?limit=1")).balances.length > 0;
  const update = async () => {
    node.hidden = Boolean(actingFor()) || !((await spaces([])).some(requiresPasses) || (await hasPasses()));
  };
  // Ignore errors, because the screen already reports a failure to load.
  return { node, update: () => update().catch(() => {}) };
}
