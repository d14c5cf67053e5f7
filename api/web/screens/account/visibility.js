// The settings for who, besides staff, can see where the user sits, and for being listed in the people directory.

import { loadingCard } from "../../lib/components.js";
import { choiceOf, el } from "../../lib/dom.js";
import { check, field } from "../../lib/forms.js";
import { translate } from "../../lib/i18n.js";
import { api } from "../../lib/requests.js";
import { busy, toast } from "../../lib/ui.js";

const PATH = "/api/v1/me/visibility";
const DIRECTORY = "/api/v1/me/directory";
const CHOICES = ["nobody", "groups", "everybody"];

/** Build the seat visibility card, which loads its own data. */
export const visibilityCard = () =>
  loadingCard("visibility", async () => {
    const [{ shown_to: chosen }, { directory, listed }] = await Promise.all([
      api.get(PATH),
      api.get(DIRECTORY),
    ]);
    const select = choiceOf(CHOICES, (each) => translate(`visibility.${each}`), chosen, {
      name: "visibility",
    });
    const box = el("input", { type: "checkbox", name: "listed", checked: listed });
    saveOnChange(select, "value", (value) => api.put(PATH, { shown_to: value }));
    saveOnChange(box, "checked", (value) => api.put(DIRECTORY, { listed: value }));
    // The opt-out is shown if the directory lists everyone or the user has opted out.
    return [
      field(translate("visibility.title"), select),
      (directory === "everyone" || !listed) && check(translate("visibility.listed"), box),
    ];
  });

/** Send every change of the input's `property` in order, and revert it if a request fails, so that it shows the stored value. */
function saveOnChange(input, property, send) {
  let [stored, sending] = [input[property], Promise.resolve()];
  input.addEventListener("change", () => {
    const wanted = input[property];
    sending = sending.then(async () => {
      if (await busy(input, () => send(wanted))) {
        stored = wanted;
        toast(translate("admin.saved"));
      } else if (input[property] === wanted) input[property] = stored;
    });
  });
}
