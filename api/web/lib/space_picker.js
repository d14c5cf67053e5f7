// The space picker in the header. It names the space that the screen shows, and is the only way to change it.

import { byId, choice, el, fill, find, optionsByName } from "./dom.js";
import { translate } from "./i18n.js";
import { isSpaceName } from "./spaces.js";

let drawn = "";

export function hideSpacePicker() {
  byId("space").hidden = true;
}

/** Name `space` in the header, and offer the other `choices`. `onPick(id)` is called when the user picks one. */
export function drawSpacePicker(space, choices, onPick) {
  const picker = byId("space");
  picker.hidden = choices.length < 2;
  if (!space) return;
  // An organisation without a name appears under a space's name, which must then be the name of the user's space.
  const brand = find(document, ".top .brand span");
  const isBorrowed = isSpaceName(brand.textContent);
  brand.classList.toggle("borrowed", isBorrowed);
  if (isBorrowed) {
    document.title = document.title.replace(`· ${brand.textContent}`, () => `· ${space.name}`);
    brand.textContent = space.name;
  }
  const label = translate("book.space");
  const options = optionsByName(choices);
  const state = JSON.stringify([label, options]);
  if (state !== drawn) {
    drawn = state;
    // A dropdown cuts a long name off, so it lies invisibly over a text that wraps.
    const select = choice(options, space.id, { "aria-label": label });
    select.addEventListener("change", () => onPick(select.value));
    fill(picker, el("span", { "aria-hidden": "true" }), select);
  }
  find(picker, "span").textContent = space.name;
  find(picker, "select").value = space.id;
}
