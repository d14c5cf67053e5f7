// A drop area for choosing a file. An invisible file input covers it, so the browser handles both clicks and drops.

import { el, iconOf } from "./dom.js";
import { translate } from "./i18n.js";

const UPLOAD = "M12 16V5M7.5 9L12 4.5 16.5 9M5 20h14";

/**
 * Replace the chosen file by a copy without a path. Chromium reports no change when the input's path is
 * chosen again, even if the file has been corrected.
 */
function forgetPath(input) {
  const copies = new DataTransfer();
  for (const file of input.files)
    copies.items.add(new File([file], file.name, { type: file.type, lastModified: file.lastModified }));
  input.files = copies.files;
}

/** Build a drop area around a file input. `hint` is the text that lists the accepted formats. */
export function fileDrop(input, hint = "") {
  const name = el("b");
  const area = el(
    "label",
    { class: "file-drop" },
    input,
    iconOf(UPLOAD),
    name,
    hint && el("small", { text: hint }),
  );
  const update = () => {
    name.textContent = input.files[0]?.name ?? translate("admin.dropFile");
  };
  input.setAttribute("aria-label", translate("admin.file"));
  input.addEventListener("change", () => {
    forgetPath(input);
    update();
  });
  for (const type of ["dragenter", "dragleave", "drop"])
    input.addEventListener(type, () => area.classList.toggle("over", type === "dragenter"));
  update();
  return area;
}
