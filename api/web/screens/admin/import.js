// The import page for one table type. It is opened from the matching list and links back to it.

import { linkButton, load } from "../../lib/components.js";
import { el, fill } from "../../lib/dom.js";
import { t } from "../../lib/forms.js";
import { hash } from "../../lib/route.js";
import { frame, href, readSpaces, spaceChoices } from "./common.js";
import { importForm } from "./import_form.js";

/** By table type, a function that returns [the navigation entry to highlight, the URL of the list to return to]. */
const LISTS = {
  people: () => ["people", href("people")],
  seats: (id) => ["spaces", id ? href("space", { id, tab: "seats" }) : href("spaces")],
  assignments: (id) => ["spaces", id ? href("space", { id, tab: "seats" }) : href("spaces")],
  bookings: (space) => ["tables", hash("desk", { space })],
  passes: () => ["people", hash("desk/passes")],
};

export default {
  path: "admin/import",
  show(container, { what, space: spaceId = "" }) {
    const kind = Object.hasOwn(LISTS, what) ? what : "people";
    const [page, list] = LISTS[kind](spaceId);
    const back = linkButton(t("backToList"), list);
    const body = frame(container, page, back, `${t("import")}: ${t(`table.${kind}`)}`);
    load(body, async () => {
      const items = await readSpaces();
      const heading = el("h2", { class: "unseen", text: t("file") });
      fill(body, heading, importForm({ spaces: spaceChoices(items), kind, spaceId, isFixed: true }));
    });
  },
};
