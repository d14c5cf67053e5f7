// Redirects an administrator to the setup guide, once per tab, if the cluster has no space or only the placeholder
// space.

import { api } from "./requests.js";
import { go, route } from "./route.js";
import { isAdmin, onUser } from "./session.js";

const OFFERED = "setup-offered";

async function offer() {
  if (!isAdmin() || sessionStorage.getItem(OFFERED)) return;
  const body = await api.get("/api/v1/admin/setup");
  sessionStorage.setItem(OFFERED, "yes");
  if ((body.placeholder_space_id || body.has_space === false) && ["", "book"].includes(route().path))
    go("admin/setup");
}

export function offerSetup() {
  const attempt = () => offer().catch(() => {}); // errors are ignored: the Spaces page also links to the guide
  onUser(attempt);
  attempt();
}
