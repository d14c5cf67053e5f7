// The list of all admin views.

import audit from "./audit.js";
import factors from "./factors.js";
import groups from "./groups.js";
import importPage from "./import.js";
import mails from "./mails.js";
import month from "./month.js";
import organisation from "./organisation.js";
import people from "./people.js";
import programs from "./programs.js";
import registration from "./registration.js";
import reports from "./reports.js";
import securityLog from "./security_log.js";
import setup from "./setup/index.js";
import space from "./space.js";
import spaces from "./spaces.js";
import sso from "./sso.js";
import tables from "./tables.js";
import webhooks from "./webhooks.js";

export default [
  spaces,
  space,
  organisation,
  setup,
  people,
  groups,
  registration,
  factors,
  sso,
  audit,
  securityLog,
  reports,
  month,
  tables,
  importPage,
  mails,
  programs,
  webhooks,
];
