// The question of what happens to the bookings that a change affects, for administrators and the front desk.

import { el, noteLine } from "../../lib/dom.js";
import { check, fieldset, form, reasonField, t, textInput } from "../../lib/forms.js";

/**
 * Ask whether to keep or cancel `count` bookings, of which `rows` lists the first. `sentence` introduces them, and
 * `before` stands above it. Resolves with the fields that confirm the request, or undefined if the dialog is dismissed.
 */
export function askAboutAffected({
  count,
  token,
  rows,
  sentence,
  before = /** @type {any[]} */ ([]),
  reason = "",
  ...parts
}) {
  const option = (value) => el("input", { type: "radio", name: "then", value, checked: value === "keep" });
  const cancel = option("cancel");
  const why = textInput("reason", { value: reason });
  const question = [
    el("ul", { class: "admin-list", tabindex: 0, "aria-label": sentence }, rows),
    count > rows.length && noteLine(t("andMore", { count: count - rows.length })),
    fieldset(t("then"), check(t("thenKeep"), option("keep")), check(t("thenCancel", { count }), cancel)),
    reasonField(why),
  ];
  return form({
    .../** @type {any} */ (parts),
    content: [
      before,
      sentence && el("p", { class: "admin-touched", data: { count }, text: sentence }),
      count > 0 && question,
    ],
    work: () => ({
      affected_token: token,
      if_affected: cancel.checked ? "cancel" : "keep",
      ...(count && { reason: why.value }),
    }),
  });
}
