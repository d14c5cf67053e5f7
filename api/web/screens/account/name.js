// The user's display name.

import { ask } from "../../lib/api.js";
import { labelled } from "../../lib/components.js";
import { el } from "../../lib/dom.js";
import { say } from "../../lib/i18n.js";
import { renew, user } from "../../lib/session.js";
import { toast } from "../../lib/ui.js";
import { guardFields } from "../../lib/unsaved.js";
import { formCard } from "../join/form.js";

export function nameCard() {
  const name = el("input", {
    name: "display_name",
    maxlength: 100,
    autocomplete: "name",
    value: user().display_name ?? "",
  });
  const hint = el("span", { class: "quiet", text: say("account.nameHint", { login: user().login }) });
  const card = formCard(
    "name",
    say("account.profile"),
    [labelled(say("app.fullName"), name, hint)],
    say("account.saveName"),
    async () => {
      await ask("PUT", "/api/v1/me/display-name", { body: { display_name: name.value } });
      fields.saved();
      toast(say("account.nameSaved"));
      await renew();
    },
  );
  const fields = guardFields(card.querySelector("form"));
  return card;
}
