// The part of a dialog that names the service accounts' tokens of an administrator who is blocked, demoted or deleted.

import { el } from "../../lib/dom.js";
import { t } from "../../lib/forms.js";

/** List the tokens that the person made: first those that will end, and then those that stay. */
export const madeSecrets = (who) =>
  [true, false].flatMap((ends) => {
    const items = (who.made_secrets ?? [])
      .filter((secret) => secret.ends_with_role === ends)
      .map(({ service, name }) => el("li", { text: `${service}: ${name}` }));
    const title = el("p", { text: t(ends ? "secrets.end" : "secrets.stay") });
    return items.length ? [title, el("ul", { data: { secrets: ends ? "end" : "stay" } }, items)] : [];
  });
