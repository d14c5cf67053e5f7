// The administration and its editors, with their words: one file, which lib/others.js fetches when one of its
// pages is opened.

import { learn } from "./lib/i18n.js";
import { deliver } from "./lib/others.js";
import en from "./locales/en.json" with { type: "json" };
import ru from "./locales/ru.json" with { type: "json" };
import views from "./screens/admin/index.js";

learn({ en, ru });
// The header's link to the administration comes with others.js.
deliver(
  views.map((each) => ({ ...each, hidden: true })),
  "admin",
);
