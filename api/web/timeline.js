// The timeline of the booking screen, which phones and floor plans do without: one small file, which lib/others.js
// fetches when it is to be shown.

import { learn } from "./lib/i18n.js";
import { deliver, late } from "./lib/others.js";
import en from "./locales/en.json" with { type: "json" };
import ru from "./locales/ru.json" with { type: "json" };
import { Grid } from "./screens/book/grid.js";

learn({ en, ru });
late.Grid = Grid;
deliver([], "timeline");
