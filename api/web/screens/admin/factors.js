// The admin screen that sets which users must use two-factor authentication.

import { loadInto } from "../../lib/components.js";
import { choice } from "../../lib/dom.js";
import { editSender } from "../../lib/edits.js";
import { field, settings, t } from "../../lib/forms.js";
import { api } from "../../lib/requests.js";
import { toast } from "../../lib/ui.js";
import { frame } from "./common.js";
import { FACTOR_POLICIES } from "./facts.js";

const PATH = "/api/v1/admin/factor-policy";

function show(container) {
  loadInto(frame(container, "factors"), async (redraw) => {
    const options = FACTOR_POLICIES.map((each) => [each, t(`requiredOf.${each}`)]);
    const who = choice(options, (await api.get(PATH)).required_of, { name: "required_of" });
    const save = editSender(
      () => ({ required_of: who.value }),
      (body) => api.put(PATH, body, { handlesRefusal: true }),
    );
    return settings(field(t("requiredOf"), who, t("requiredOfHint")), async () => {
      await save();
      toast(t("saved"));
      await redraw();
    });
  });
}

export default { path: "admin/factors", show };
