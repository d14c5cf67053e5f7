// Bundle entry point for the screens that the initial page load does not need, with their translations. lib/bundles.js
// loads it when a user logs in or opens one of these screens.

import { followAccountLocale } from "./lib/account_locale.js";
import { deliverViews, memberParts } from "./lib/bundles.js";
import { offerSetup } from "./lib/first_run.js";
import { prepareHandOver } from "./lib/hand_over.js";
import { learn } from "./lib/i18n.js";
import { install } from "./lib/install.js";
import en from "./locales/en.json" with { type: "json" };
import ru from "./locales/ru.json" with { type: "json" };
import account from "./screens/account/index.js";
import { askForCodeWhilePaused } from "./screens/account/paused_emails.js";
import securityLog from "./screens/account/security_log.js";
import { followWithdrawals } from "./screens/book/acting_line.js";
import bookingParts from "./screens/book/member_parts.js";
import cluster from "./screens/cluster/index.js";
import kiosk from "./screens/door/kiosk.js";
import seat from "./screens/door/seat.js";
import factor from "./screens/factors/index.js";
import history from "./screens/history/index.js";
import join from "./screens/join/index.js";
import reset from "./screens/join/reset.js";
import sso from "./screens/join/sso.js";
import mine from "./screens/mine/index.js";
import booking from "./screens/mine/one.js";
import passes from "./screens/passes/index.js";
import rooms from "./screens/rooms/index.js";
import tour from "./screens/tour/index.js";

learn({ en, ru });
Object.assign(memberParts, bookingParts);
install();
prepareHandOver();
offerSetup();
followAccountLocale();
askForCodeWhilePaused();
followWithdrawals();
deliverViews("member", [
  rooms,
  mine,
  history,
  { path: "desk", title: "desk.title", needs: "staff" }, // only the link; staff.js provides the view
  account,
  securityLog,
  { path: "admin/spaces", title: "admin.nav", needs: "admin" }, // only the link; staff.js provides the admin views
  cluster,
  seat,
  kiosk,
  booking,
  {
    path: "mine/week",
    title: "mine.title",
    needs: "nobody",
    hidden: true,
    show: () => location.replace("#/book"),
  },
  passes,
  tour,
  join,
  reset,
  sso,
  factor,
]); // the order of this list is the order of the header links
