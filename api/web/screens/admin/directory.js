// Form fields for the settings that decide how well members see each other: whether they are one team, who can be
// found in people search, and who sees where new members sit.

import { choiceOf } from "../../lib/dom.js";
import { field, t } from "../../lib/forms.js";

export function directoryFields(settings) {
  const select = (name, values, text) => choiceOf(values, text, settings[name], { name });
  const kind = select("organisation_kind", ["office", "coworking"], (value) => t(`setup.kind.${value}`));
  const directory = select("directory", ["everyone", "known"], (value) => t(`directory.${value}`));
  const shown = select("default_shown_to", ["nobody", "groups", "everybody"], (value) =>
    t(`shownTo.${value}`),
  );
  return {
    nodes: [
      field(t("setup.kind"), kind, t("organisationKindHint")),
      field(t("directory"), directory, t("directoryHint")),
      field(t("shownTo"), shown, t("shownToHint")),
    ],
    read: () => ({
      organisation_kind: kind.value,
      directory: directory.value,
      default_shown_to: shown.value,
    }),
  };
}
