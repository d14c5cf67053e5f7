// What the setup guide does differently for an office and for a coworking: its question, words and defaults.

import { el, find } from "../../../lib/dom.js";
import { WEEKDAYS } from "../../../lib/facts.js";
import { t } from "../../../lib/forms.js";
import { knows } from "../../../lib/i18n.js";

export const DEFAULTS = {
  office: { days: WEEKDAYS.slice(0, 5), registration: "invitation" },
  coworking: { days: WEEKDAYS, registration: "open" },
};

export const PRIVATE = { directory: "known", default_shown_to: "nobody" };
// A new office has no groups, so it is one team. With "groups", nobody would see anybody.
const ONE_TEAM = { directory: "everyone", default_shown_to: "everybody" };

export const isCoworking = (settings) => settings.organisation_kind === "coworking";

/** Return how well members see each other. Colleagues need to find each other for meetings, but strangers must not. */
export const privacyFor = (settings, registration) =>
  isCoworking(settings) || registration === "open" ? PRIVATE : ONE_TEAM;

/** Translate like `t`, in the wording for a coworking if the text has one. */
export const worded = (settings, key) =>
  t(isCoworking(settings) && knows(`admin.coworking.${key}`) ? `coworking.${key}` : key);

/** Build a group of radio buttons. Each option is {value, title, hint, disabled}. */
export function optionsField(name, legend, options, chosen) {
  const labels = options.map(({ value, title, hint, disabled = false }) =>
    el(
      "label",
      { class: "setup-option" },
      el("input", { type: "radio", name, value, checked: value === chosen, disabled }),
      el("span", {}, el("b", { text: title }), el("small", { text: hint })),
    ),
  );
  const node = el("fieldset", { class: "setup-options" }, el("legend", { text: legend }), labels);
  return { node, read: () => find(node, ":checked").value };
}

/** Build the question "Office or coworking?". */
export function kindField(settings) {
  const options = Object.keys(DEFAULTS).map((value) => ({
    value,
    title: t(`setup.kind.${value}`),
    hint: t(`setup.kind.${value}.hint`),
  }));
  return optionsField("organisation_kind", t("setup.kind"), options, settings.organisation_kind);
}
