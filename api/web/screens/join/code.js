// The card that takes the code of an invitation or a password reset, which an email holds if the site has no
// address.

import { quietLine } from "../../lib/dom.js";
import { exactInput, field } from "../../lib/forms.js";
import { translate } from "../../lib/i18n.js";
import { go } from "../../lib/route.js";
import { formCard } from "../account/password.js";

/**
 * Build the card for the screen `path`, whose link has the code as `parameter`. A whole link is accepted too.
 * `refused` is a code that did not work, which stays in the field so that the user can correct it.
 */
export function codeCard(path, parameter, refused = "") {
  const code = exactInput(parameter, { value: refused });
  const hint = quietLine(translate(`${path}.byCodeHint`));
  return formCard(
    "by-code",
    translate(`${path}.byCode`),
    [hint, field(translate("join.code"), code)],
    translate("book.continue"),
    async () => go(path, { [parameter]: code.value.replace(/\s/g, "").split(`${parameter}=`).pop() }),
  );
}
