// Lets people type into native date inputs. Such an input fires "change" after each digit, with dates that the user does
// not mean, and Chromium discards the digits typed so far whenever a script sets its value, `min` or `max`.

import { translate } from "./i18n.js";
import { dayName } from "./time.js";

/** Return the sentence that names the dates which a field accepts. */
export const rangeText = ({ min, max }) =>
  translate("ui.dateRange", { min: dayName(min), max: dayName(max) });

/** Call `act` when the user leaves the input or presses Enter in it. */
export function whenTypingEnds(input, act) {
  input.addEventListener("blur", act);
  input.addEventListener("keydown", ({ key }) => key === "Enter" && act());
}

/** Call `act` after each change of a filter's date. While `isUsable()` is false, wait until the typing ends. */
export function whenDateEntered(input, act, isUsable) {
  let isPending = false;
  input.addEventListener("change", () => {
    isPending = document.activeElement === input && !isUsable();
    if (!isPending) act();
  });
  whenTypingEnds(input, () => {
    // An empty input fires no "change" for an impossible or unfinished date.
    if (isPending || input.validity.badInput) act();
    isPending = false;
  });
}
