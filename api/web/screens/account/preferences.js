// Language, time format and theme. The time format is stored in the account, because emails follow it; the others, in
// the browser.

import { saveLocale } from "../../lib/account_locale.js";
import { card } from "../../lib/components.js";
import { mayLeave } from "../../lib/dialog.js";
import { choice, controlRow } from "../../lib/dom.js";
import { field } from "../../lib/forms.js";
import { language, languages, switchLanguage, translate } from "../../lib/i18n.js";
import { THEMES, theme, useTheme } from "../../lib/theme.js";
import { chosenTimeFormat, useTimeFormat } from "../../lib/time.js";
import { busy } from "../../lib/ui.js";

/** Build the card with the language, time format and theme selectors. */
export function lookCard() {
  const select = (options, chosen, onChoose) =>
    choice(options, chosen, { on: { change: ({ target }) => onChoose(target.value, target) } });
  const tongue = select(languages(), language(), async (code) => {
    if (await mayLeave()) await busy(null, () => switchLanguage(code));
    tongue.value = language();
  });
  for (const option of tongue.options) option.lang = option.value;
  return card(
    "look",
    translate("account.look"),
    controlRow(
      field(translate("app.language"), tongue),
      field(
        translate("account.timeFormat"),
        select(
          ["", "24", "12"].map((format) => [format, translate(`account.timeFormat.${format || "auto"}`)]),
          chosenTimeFormat(),
          async (format, field) => {
            if ((await mayLeave()) && (await busy(null, () => saveLocale({ time_format: format || "auto" }))))
              useTimeFormat(format);
            field.value = chosenTimeFormat();
          },
        ),
      ),
      field(
        translate("account.theme"),
        select(
          THEMES.map((each) => [each, translate(`account.theme.${each}`)]),
          theme(),
          useTheme,
        ),
      ),
    ),
  );
}
