// Bundle entry point for the admin screens, their editors and their translations. lib/others.js loads it when an admin
// page is opened.

import { learn } from "./lib/i18n.js";
import { deliver } from "./lib/others.js";
import en from "./locales/en.json" with { type: "json" };
import ru from "./locales/ru.json" with { type: "json" };
import views from "./screens/admin/index.js";

learn({ en, ru });
// The admin views are hidden from the header, because others.js adds a single link for all of them.
deliver(
  views.map((view) => ({ title: view.path.replace("/", "."), needs: "admin", hidden: true, ...view })),
  "admin",
);
