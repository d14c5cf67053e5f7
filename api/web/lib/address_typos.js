// The question about an email address that is valid, but probably mistyped.

import { ask } from "./dialog.js";
import { el } from "./dom.js";
import { translate } from "./i18n.js";

/** Resolve with whether to use these addresses. Ask if a domain has no dot, as only an intranet's may. */
export async function mayUseAddresses(...addresses) {
  const odd = addresses.filter((address) => /@[^@.]+\.?$/.test(address ?? ""));
  if (!odd.length) return true;
  const text = translate("typo.noDot", { address: odd.join(", ") });
  return ask(translate("typo.title"), el("p", { text }), [
    [true, translate("typo.use")],
    [false, translate("typo.correct"), "main"],
  ]);
}
