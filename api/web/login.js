// The log-in dialog, and what a member's first screen has beyond a visitor's: one small file, which lib/others.js
// fetches when somebody is about to log in, or is logged in.

import { mayLeave, navigate } from "./lib/dialog.js";
import { learn } from "./lib/i18n.js";
import { deliver, late } from "./lib/others.js";
import en from "./locales/en.json" with { type: "json" };
import ru from "./locales/ru.json" with { type: "json" };
import { accountMenu } from "./screens/login/account_menu.js";
import { openLogIn } from "./screens/login/index.js";

learn({ en, ru });
late.login = { accountMenu, mayLeave, navigate, openLogIn };
deliver([], "login");
