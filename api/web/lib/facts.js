// Generated from the server's declarations by scripts/make_reference.py. Do not edit.

export const ATTRIBUTES = ["monitor", "window", "quiet", "accessible"];
export const AUTHORITY_SETTING = "peer_tls.ca_file";
export const BACKUP_PAGE = "docs/operating/runbook/backup-old.md";
export const CHECK_IN_EARLY_MS = 900000;
export const MAX_ADDRESS = 254;
export const MAX_FILTER_WORDS = 20;
export const MAX_LOGIN = 64;
export const MAX_PAGE = 200;
export const MAX_PASSWORD = 128;
export const MAX_SEARCH = 254;
export const MAX_SERIES_BOOKINGS = 60;
export const MIN_LOGIN = 3;
export const MIN_PASSWORD = 8;
export const NEW_AUTHORITY_PAGE = "docs/operating/install.md#renewing-certificates";
export const PASS_UNITS = ["day", "desk_hour", "room_hour"];
export const PASS_UNITS_PER_DATE = ["day"];
export const REFUSALS_BY_OTHER_BOOKINGS = [
  "too-many-live",
  "too-many-that-day",
  "seated-elsewhere",
  "seated-in-another-space",
  "too-close",
  "too-much-that-day",
  "too-much-that-week",
  "too-much-that-month",
];
export const REFUSALS_BY_TIME = ["barred", "after-last-day", "beyond-horizon", "too-late-to-book"];
export const REFUSALS_FOR_FRONT_DESK = [
  "barred",
  "after-last-day",
  "cancelled-by-staff",
  "invoice-open",
  "no-pass",
  "too-late-to-cancel",
  "too-many-releases",
];
export const REFUSALS_OF_ANY_SLOT = [
  "barred",
  "after-last-day",
  "seated-elsewhere",
  "seated-in-another-space",
  "too-close",
];
export const RENEWAL_PAGE = "docs/operating/runbook/certificate.md";
export const SEGMENT_PAGE = "docs/operating/runbook.md#no-node-has-an-intact-segment";
export const UNUSED_WITHIN_MS = 60000;
export const WEEKDAYS = ["mon", "tue", "wed", "thu", "fri", "sat", "sun"];
