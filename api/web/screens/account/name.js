// The account card for editing the user's display name.

import { editSender } from "../../lib/edits.js";
import { field, fullNameInput } from "../../lib/forms.js";
import { translate } from "../../lib/i18n.js";
import { api } from "../../lib/requests.js";
import { renew, user } from "../../lib/session.js";
import { toast } from "../../lib/ui.js";
import { guardFields } from "../../lib/unsaved.js";
import { formCard } from "./password.js";

export function nameCard() {
  const name = fullNameInput(user().display_name ?? "");
  const save = editSender(
    () => ({ display_name: name.value }),
    (body) => api.put("/api/v1/me/display-name", body),
  );
  const hint = translate("account.nameHint", { login: user().login });
  const card = formCard(
    "name",
    translate("account.name"),
    [field(translate("app.fullName"), name, hint)],
    translate("account.saveName"),
    async () => {
      await save();
      fields.saved();
      toast(translate("account.nameSaved"));
      await renew();
    },
  );
  const fields = guardFields(card.querySelector("form"));
  return card;
}
