// Generated from the server's declarations by scripts/make_reference.py. Do not edit.

export const ASKED_FOR = ["desks", "rooms", "desks-and-rooms"];
export const BOOKING_REPORT_CUTS = ["day", "seat", "zone", "group", "space", "lead"];
export const DATE_FIELDS = [
  "starts",
  "ends",
  "date",
  "end_date",
  "first",
  "last",
  "from",
  "until",
  "expires_on",
  "valid_until",
  "left_on",
];
export const DATE_ORDERS = ["dmy", "mdy", "ymd"];
export const ENCODINGS = [
  "windows-1250",
  "windows-1251",
  "windows-1252",
  "windows-1253",
  "windows-1254",
  "windows-1255",
  "windows-1256",
  "windows-1257",
  "windows-1258",
  "cp874",
  "cp932",
  "cp936",
  "cp949",
  "cp950",
  "cp850",
  "cp866",
  "koi8-r",
  "mac-cyrillic",
  "mac-roman",
  "utf-8",
  "utf-16",
  "utf-16-be",
];
// biome-ignore format: generated
export const FIRST_LIMITS = {"horizon_days": 30, "live_bookings": 30};
export const FACTOR_POLICIES = ["nobody", "admins", "staff", "everybody"];
export const FIELD_KINDS = ["flag", "number", "choice"];
export const FIRST_LOG_INS = ["by-registration", "create", "approve"];
// biome-ignore format: generated
export const LIMIT_CONTROLS = {"horizon_days": {"units": "days", "usual": 30}, "weekly_minutes": {"units": "time", "usual": 1200}, "live_bookings": {"units": "bookings", "usual": 10}, "longest_minutes": {"units": "time", "usual": 480}, "one_seat_at_a_time": {}, "approval_minutes": {"units": "longTime", "usual": 1440}, "passes_required": {}, "desks_by_hour": {}, "daily_minutes": {"rare": true, "units": "time", "usual": 480}, "monthly_minutes": {"rare": true, "units": "time", "usual": 4800}, "daily_bookings": {"rare": true, "units": "bookings", "usual": 2}, "notice_minutes": {"rare": true, "units": "longTime", "usual": 60}, "cancel_cutoff_minutes": {"rare": true, "units": "longTime", "usual": 60}, "gap_minutes": {"rare": true, "units": "longTime", "usual": 30}, "one_seat_everywhere": {"rare": true, "spaceOnly": true}};
export const MAIL_PLACEHOLDERS = ["seat", "space", "when", "reason", "usual"];
export const MAX_CAPACITY = 1000;
export const MAX_DAY_PARTS = 10;
export const MAX_FILE_BYTES = 1048576;
export const MAX_GRACE_MINUTES = 1440;
export const MAX_INVITATION_USES = 1000;
export const MAX_LAPSE_DAYS = 3650;
export const MAX_MAPPED_COLUMNS = 200;
export const MAX_PICTURE_BYTES = 4194304;
export const MAX_PICTURE_SIDE = 8192;
export const MAX_PLAN_SIZE = 100000000;
export const MAX_PROOF_BITS = 22;
export const MAX_QUESTION_CHARS = 40;
export const MAX_QUESTION_OPTIONS = 50;
export const MAX_QUESTIONS = 8;
export const MAX_SEATS = 1000;
export const PICTURE_PART_BYTES = 196608;
export const REGISTRATION_MODES = ["open", "invitation", "domain", "closed"];
export const WORDMARK_RATIO = 2;
