"""The limits of the replicated state. Each names what happens when it is reached; none is silently exceeded.

They are part of the state machine's meaning: members with different limits would diverge, so a change of one
is a change of the log's format.
"""

from __future__ import annotations

MAX_KEYS_PER_SCOPE = 50_000  # clients' keys remembered for one scope: too-many-keys
# Clients' keys remembered in all, of which no scope gets more than a share of what is free.
MAX_CLIENT_KEYS = 2_000_000
KEY_SHARE = 16  # that part of the free ones: many who take all that they can leave room for everybody else
# Keys of a scope, beyond which a refusal that can never change is kept for a retry only.
REFUSALS_KEPT_PER_SCOPE = 1_000
MAX_USERS = 1_000_000  # too-many-users
# Valid invitations; people who ask for one themselves get half of them: too-many-invitations.
MAX_INVITATIONS = 10_000
MAX_INVITATION_USES = 1_000  # accounts that one invitation is good for: invalid-body
MAX_INVITATION_MS = 90 * 24 * 3600 * 1000  # for which it is good: invalid-body
ASKED_INVITATION_MS = 3600 * 1000  # lifetime of a self-requested invitation: invitation-ended
MAX_MAIL_DOMAINS = 100  # domains allowed to register: invalid-body
MAX_PROOF_BITS = 22  # of the proof of work for a registration: invalid-body
MIN_LAPSE_DAYS = 30  # after which an unused account may be erased: invalid-body
MAX_LAPSE_DAYS = 3_650  # the same
LAPSE_NOTICE_DAYS = 14  # between the warning and the erasure, at least
MAX_FACTORS_PER_USER = 10  # authenticator apps and passkeys: too-many-factors
MAX_ENROLLED_USERS = 200_000  # users with a second factor: too-many-factors
RECOVERY_CODES = 10  # that a user gets at a time
STEP_UP_MS = 5 * 60 * 1000  # for which a factor that was shown is fresh: step-up-needed
FREE_WRONG_CODES = 5  # of an authenticator app, in a row: too-many-attempts
FIRST_CODE_DELAY_MS = 30_000  # after these; each further one doubles it
MAX_CODE_DELAY_MS = 4 * 3600 * 1000  # up to this
MAX_PROVIDERS = 10  # identity providers: too-many-providers
MAX_IDENTITIES = 200_000  # links of accounts to them: too-many-users
MAX_BREAK_GLASS = 10  # administrators who keep their passwords: invalid-body
MAX_APPLICANTS = 1_000  # first log-ins that wait for approval: the oldest is forgotten
APPLICANT_MS = 14 * 24 * 3600 * 1000  # for which one waits
MAX_USED_FLOWS = 100_000  # single sign-ons that cannot be repeated: the oldest is forgotten
USED_FLOW_MS = 15 * 60 * 1000  # for which one is remembered; it has expired by then
MAX_TOKENS = 100_000  # access tokens of all users: too-many-tokens
MAX_TOKENS_PER_USER = 50  # too-many-tokens
MAX_TOKEN_SCOPES = 20  # per token: invalid-body
MAX_TOKEN_SPACES = 20  # that one is limited to: invalid-body
MAX_SERVICE_ACCOUNTS = 200  # too-many-users
MAX_TOKEN_MS = 366 * 24 * 3600 * 1000  # for which one is good: invalid-body
TOKEN_USE_NOTED_MS = 24 * 3600 * 1000  # minimum interval between two entries that record a token's use
RESET_MS = 30 * 60 * 1000  # for which the link of a forgotten password is good: reset-ended
MAX_RESETS_PER_USER = 5  # such links mailed to one user in a day: no more are
# Delay from a logged-in user's confirmation of an address until reset links are sent to it.
ADDRESS_TRUSTED_AFTER_MS = 24 * 3600 * 1000
MAX_CALENDARS = 100_000  # users who have some: too-many-calendars
MAX_CALENDARS_PER_USER = 20  # the same
# Fixed desks, ended ones too. The space's oldest ended one is forgotten; without one: too-many-assignments.
MAX_ASSIGNMENTS = 50_000
MAX_ASSIGNMENTS_PER_SPACE = 5_000  # the same
MAX_ASSIGNMENTS_PER_SEAT = 14  # fixed desks that are not over: too-many-assignments
MAX_ASSIGNMENTS_PER_USER = 500  # fixed desks, ended ones too: too-many-assignments
MAX_IMPORT_BOOKINGS_EXAMINED = (
    10_000  # coming bookings of the seats in one import of fixed desks: too-many-affected
)
MAX_RELEASED_DAYS = 400  # of a fixed desk that are given away, from today on: too-many-releases
MAX_COMING_RELEASES = 120  # separate ranges of those days: too-many-releases
MAX_RELEASES = 2_000  # the same with past ones: too-many-releases
MAX_KIOSKS_PER_SPACE = 50  # too-many-kiosks
MAX_KIOSK_NAME_CHARS = 100  # invalid-body
MAX_PICTURE_BYTES = 192 * 1024  # of a floor plan image in one command; a larger image is stored in parts
MAX_PICTURE_PIXELS = 4_096  # of a side of an image in one command; a larger image is stored in parts
MAX_LARGE_PICTURE_BYTES = 4 * 1024 * 1024  # of a floor plan image: invalid-body
MAX_LARGE_PICTURE_PIXELS = 8_192  # of a side of a floor plan image: invalid-body
MAX_ALL_PICTURES_BYTES = 32 * 1024 * 1024  # of all images, since every snapshot has them: too-many-pictures
MAX_PICTURE_PARTS = 32  # of one image: invalid-body
MAX_UNUSED_PICTURE_PARTS = 64  # of unfinished uploads: the oldest is forgotten
UNUSED_PICTURE_PART_MS = 3600 * 1000  # then the next upload deletes it
MAX_PICTURES = 100  # in all, since every snapshot has them: too-many-pictures
MAX_GROUPS = 200  # too-many-groups
MAX_GROUPS_PER_USER = 20  # too-many-groups
MAX_GROUP_MEMBERS = 5_000  # group-full
MAX_FAVOURITES = 50  # seats of one user: invalid-body
MAX_DEVICES = 5  # browsers that notify one user: the oldest has to go
MAX_DEVICE_CHARS = 1024  # of its address, and of each key: invalid-body
MAX_DEPUTIES = 10  # who may book for one user: invalid-body
MAX_COLLEAGUES = 50  # followed by one user: invalid-body
MAX_FOLLOWERS = 50  # of one user: too-many-notifications
MAX_SESSIONS_PER_USER = 50  # the oldest is ended to make room
SESSION_MS = 30 * 24 * 3600 * 1000  # from the log-in, however often it is used: then one logs in again
ADMINISTRATOR_SESSION_MS = 12 * 3600 * 1000  # the same for administrators: a working day
# In which the refresh token before is taken for a request that was overtaken, not for a theft.
REFRESH_GRACE_MS = 10_000
ONE_TIME_PASSWORD_MS = 24 * 3600 * 1000  # then an administrator has to make another: one-time-password-ended
MAX_FAILURE_ROWS = 20_000  # throttle keys with failed log-ins: the one quiet for longest is forgotten
MAX_AUDIT_RECORDS = 100_000  # evicts the oldest of the actor with most; numbers show the gap
FEED_EVENTS_KEPT = 100_000  # the oldest is evicted; readers still at that position are notified
MAX_AUDIT_DETAIL_CHARS = 512  # the rest of the text is cut
SECURITY_LOG_DAYS = 90  # after the UTC day of a record: then it is forgotten
ADMIN_RECORDS_PER_DAY = 500  # in the security log's chain `admin`; the rest count as ordinary records
ACCOUNT_RECORDS_PER_DAY = 2_000  # of the chain `account`: the rest go to `overflow`
RECORDS_PER_USER_AND_DAY = 50  # the same
MAX_EXPENDABLE_RECORDS = 20_000  # in each of `overflow` and `anonymous`: the oldest is forgotten
MAX_FAILURES_NOTED = 10  # records in one command: the last counts the rest
MAX_BOOKING_SLOTS = 288  # off-grid
# Bookings that a change of a space or seat keeps or cancels in one entry. More are left to later entries; before version 3: too-many-affected.
MAX_AFFECTED = 5_000
MAX_PENDING_CHANGES = 100  # whose bookings are left to later entries: busy
MAX_ZONE_DATA_KEPT = 16  # versions of one time zone's offsets: the oldest is forgotten
MAX_GIVEN_UP = 500  # bookings cancelled by one request: too-many-affected
MAX_BOOKING_CELLS = 7 * 288  # off-grid; bounds the days that one booking touches
MAX_BASKET_ITEMS = 20  # seats and times in one request: invalid-body
MAX_WAITING = 50_000  # places in lines, in all: waitlist-full
MAX_WAITING_PER_USER = 20  # too-many-waiting
MAX_WAITING_PER_SLOT = 100  # who could be served by the same place: waitlist-full
# In one space on the UTC days of the request; bounds what freeing a seat examines: waitlist-full.
MAX_WAITING_PER_DAY = 1_000
MAX_DUE_PER_ENTRY = 200  # timers fired by one entry; the rest in the next one
# Units of work, about a microsecond each, that one entry gives to each of timers, bulk commands and other commands; the rest is done by
# later entries.
ENTRY_WORK = 7_000
COMMAND_WORK = 150  # of a command that is not a bulk one, before it counts against its entry
MAX_REFITTED_AT_ONCE = (
    1_000  # waitlist entries of a changed space; a longer waitlist is refitted by later entries
)
EXPIRED_KEYS_PER_ENTRY = 3_000  # idempotency keys of each class; the rest are deleted by the next entries
EXPIRED_SESSIONS_PER_ENTRY = 1_000  # and access tokens; commands wait until the rest are deleted
ERASED_DEPUTIES_PER_ENTRY = (
    1_000  # lists of deputies that an erased user leaves; the rest in the next entries
)
REPORTS_PER_ENTRY = 2_000  # subscribers to the monthly report; the leader sends another command for the rest
MAX_GRACE_MINUTES = 24 * 60  # before a booking is released: invalid-body
LATE_MS = 60_000  # a check-in or approval deadline that fires later than this starts again, once
MAX_SERIES_BOOKINGS = 60  # of one series: invalid-body
# Changes of one booking that its history keeps; cancelling is always possible: too-many-changes.
MAX_STEPS_PER_BOOKING = 100
MAX_IMPORTED = 1_000  # rows of one import: invalid-body
MAX_REASON_CHARS = 200  # invalid-body
MAX_NOTE_CHARS = 200  # on a booking: invalid-body
MAX_DISPLAY_NAME_CHARS = 100  # of a user's display name: invalid-body
MAX_GUEST_CHARS = 100  # of a guest's name: invalid-body
GUEST_KEPT_MS = 30 * 24 * 3600 * 1000  # after the booking: then the name is forgotten with that day
# After its end or cancellation a booking leaves the state. As long as the longest booking, so that nothing which can still be booked or moved
# overlaps an archived one; and longer than an idempotency key lives.
ARCHIVE_AFTER_MS = 7 * 24 * 3600 * 1000
# Bookings archived by one entry, and two more for each of its commands; the rest by the next ones.
ARCHIVE_STEP = 128
ARCHIVE_SEGMENT_ROWS = 16_384  # of one file of the archive: the next one is begun
MAX_HISTORY_MONTHS = 1_200  # of a retention period: invalid-body
MAX_PASS_ACCOUNTS = 200_000  # holders of passes, counted once for each unit: too-many-passes
MAX_PASS_LOTS = 50  # different expiry dates in one balance: too-many-passes
MAX_PASS_AMOUNT = 100_000  # days or hours in one grant or correction: invalid-body
MAX_LEDGER_LINES = 200_000  # of passes, in all: the oldest is forgotten, and the totals stay
MAX_LEDGER_LINES_PER_HOLDER = 5_000  # the same
MAX_SINKS = 20  # where events are delivered to: too-many-sinks
MAX_HELD_EVENTS = 500  # held back for one sink: its cursor stops until some are delivered
MAX_DEAD_LETTERS = 1_000  # of one sink: the oldest is forgotten and counted as dropped
MAX_WEBHOOK_TYPES = 50  # that one webhook names: invalid-body
MAX_OVERLAP_MS = 7 * 24 * 3600 * 1000  # for which two keys of a webhook sign: invalid-body
MAX_NOTIFICATIONS = 100_000  # users with notification settings: too-many-notifications
MAX_MAIL_SUBJECT_CHARS = 150  # in own words: invalid-body
MAX_MAIL_OPENING_CHARS = 1_000  # the same
MAX_MONTH = 12 * 30_000  # of a report: malformed
BURST_MS = 5 * 60 * 1000  # batching delay for notices of colleagues' bookings and pending approvals
MAX_REMIND_MINUTES = 7 * 24 * 60  # before the start of a booking: invalid-body
MAX_ADDRESSES_PER_DAY = 5  # codes that one user has mailed: too-many-addresses
MAX_CODES_PER_ADDRESS = 5  # per day, from all users: too-many-codes
MAX_CODES_PER_NETWORK = 50  # asked for by one client address in a day: too-many-from-network
MAX_CODE_ROWS = 200_000  # mailboxes and networks that are counted: too-many-notifications
MAX_DECLINED = 100_000  # mailboxes whose owners want no codes: the oldest is forgotten

MAX_DATA_KEYS = 1_000  # at most three for each line that the secret file ever had: unavailable
MAX_SIGNING_KEYS = 16  # that verify access tokens: the oldest is dropped, and its holders refresh
MAX_SIGNING_AGE_MS = 366 * 24 * 3600 * 1000  # after which one is rotated: invalid-body
SIGNING_NOTICE_MS = 3600 * 1000  # for which the successor of an old key is published before it signs
SIGNING_OVERLAP_MS = 20 * 60 * 1000  # for which a replaced key verifies: longer than a token lives

MIN_BACKUP_MINUTES = 1  # between two scheduled backups: invalid-body
MAX_BACKUP_MINUTES = 60 * 24 * 31  # the same
MAX_BACKUPS_KEPT = 10_000  # in the folder of scheduled backups: invalid-body
MAX_BACKUP_FOLDER_CHARS = 500  # of its name: invalid-body

# These limits bound what a node may put into a command. Nodes check what people send before it gets here, so
# going past one of these is a node's mistake: malformed.
MAX_SPACES = 1_000  # of a change: too-many-spaces
MAX_SEATS_PER_SPACE = 1_000  # beyond it: 409 too-many-seats; cluster.yml may hold 2,000 in all
MAX_SPECIAL_DAYS = 300  # ranges of dates with other hours in one space; nodes answer invalid-body
MAX_OWN_POLICIES = 100  # of one user, each in another space; nodes answer invalid-body
MAX_ZONES = 100  # of one space that have rules; nodes answer invalid-body
MAX_GROUP_CHANGES = 200  # people added and taken out by one request; nodes answer invalid-body
MAX_DAY_PARTS = 10  # of one space; nodes answer invalid-body
MAX_SEAT_FIELDS = 20  # of one space; nodes answer invalid-body
MAX_FIELD_OPTIONS = 30  # of one field that is a choice; nodes answer invalid-body
MAX_FIELD_NUMBER = 1_000_000  # either way; nodes answer invalid-body
MAX_CONDITIONS = 10  # on the fields of one request; nodes answer invalid-body or invalid-parameter
MAX_OUTAGES = 32  # of one seat, those that are over left out; nodes answer invalid-body
MAX_CLOSING_RANGES = 4_096  # that travel with one change; before version 3 nodes answer change-too-wide
MAX_ZONE_OFFSETS = 1_024  # changes of one time zone's UTC offset in the bookable years
MAX_LINE_WINDOWS = 4_096  # that travel with one change; who waits on the days beyond is outdated
MAX_PLACE = 1_000_000  # x and y on the plan; nodes answer invalid-body
MAX_ROOM_CAPACITY = 1_000  # people in a room
MAX_ATTENDEES = 100  # on the list of one room booking: invalid-body
MAX_INVITED_AT_ONCE = 2_000  # on all lists of one series or import request: invalid-body, body-too-large
MAX_ATTENDEES_IN_ALL = 500_000  # on all lists that are kept: too-many-meetings
MAX_MEETINGS_PER_MEMBER = 2_000  # lists that name one member: too-many-meetings
ERASED_MEETINGS_PER_ENTRY = 10  # lists that an erased member leaves; the rest in the next entry
ORPHANED_MEETING_KEPT_MS = 3600 * 1000  # after its organiser is erased, to mail the cancellations
MAX_PLAN_SIZE = 100 * MAX_PLACE  # a seat's size and offset, in hundredths; nodes answer invalid-body
MAX_GRID_WINDOWS = 64
MAX_WINDOW_SLOTS = 2 * 288
MAX_CELL = 2_500_000_000  # about the year 25,000
MAX_STAMP_MS = MAX_CELL * 300_000  # the same time as a stamp; the whole batch is malformed beyond it
MAX_SESSION_LIFETIME_MS = 400 * 24 * 3600 * 1000
MAX_ID_CHARS = 64
MAX_KEYS_COUNTED = 64  # throttle keys in one command
MAX_KEY_CHARS = 256
MAX_SCOPE_CHARS = 256
MAX_FINGERPRINT_BYTES = 32
MAX_ADDRESS_CHARS = 254  # of mail: RFC 5321; nodes answer invalid-body
MAX_URL_CHARS = 1_024  # of webhooks; nodes answer invalid-body
MAX_SETTLED_ROWS = 400  # in one settlement
MAX_WHY_CHARS = 200  # nodes cut the rest
MAX_TEXT_CHARS = 512  # logins, names, labels, password hashes

# Alternatives offered with a refusal.
MAX_ALTERNATIVES_SAME_SEAT = 3
MAX_ALTERNATIVES_OTHER_SEATS = 3
MAX_ALTERNATIVES_TRIED = 16  # free times of the seat that are checked against the policies
MAX_PENDING_CHANGES_EXAMINED = (
    1_000  # for a closure; with more, nobody is told that their approved place is closed
)
MAX_DECLINED_SEATS = 3  # of one waitlist entry; then it is offered no seat that needs approval
ALTERNATIVES_REACH_CELLS = 3 * 288  # how far in time from the request a free slot is looked for
MAX_SEATS_EXAMINED = 128  # neighbouring seats examined
