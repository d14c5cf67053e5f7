"""The limits of the replicated state. Each names what happens when it is reached; none is silently exceeded.

They are part of the state machine's meaning: members with different limits would diverge, so a change of one
is a change of the log's format.
"""

from __future__ import annotations

MAX_KEYS_PER_SCOPE = 50_000  # idempotency keys of one user: too-many-keys
MAX_CLIENT_KEYS = 2_000_000  # idempotency keys of all users: too-many-keys
KEY_SHARE = 16  # one user may hold at most 1/16 of the free keys, so that some always remain
# Beyond this many keys of a user, a refusal that can never change is cached only briefly.
REFUSALS_KEPT_PER_SCOPE = 1_000
MAX_USERS = 1_000_000  # too-many-users
# Valid invitations; people who ask for one themselves get half of them: too-many-invitations.
MAX_INVITATIONS = 10_000
MAX_INVITATION_USES = 1_000  # accounts that one invitation can create: invalid-body
MAX_INVITATION_MS = 90 * 24 * 3600 * 1000  # lifetime of an invitation: invalid-body
ASKED_INVITATION_MS = 3600 * 1000  # lifetime of a self-requested invitation: invitation-ended
MAX_MAIL_DOMAINS = 100  # domains allowed to register: invalid-body
MAX_PROOF_BITS = 22  # of the proof of work for a registration: invalid-body
MIN_LAPSE_DAYS = 30  # shortest inactivity after which accounts can be erased: invalid-body
MAX_LAPSE_DAYS = 3_650  # longest such period: invalid-body
LAPSE_NOTICE_DAYS = 14  # between the warning and the erasure, at least
MAX_FACTORS_PER_USER = 10  # authenticator apps and passkeys: too-many-factors
MAX_ENROLLED_USERS = 200_000  # users with a second factor: too-many-factors
RECOVERY_CODES = 10  # recovery codes that a user gets at a time
STEP_UP_MS = 5 * 60 * 1000  # how long a verified factor allows sensitive calls: step-up-needed
FREE_WRONG_CODES = 5  # wrong app codes in a row before a delay: too-many-attempts
FIRST_CODE_DELAY_MS = 30_000  # the first delay after wrong codes; each further one doubles it
MAX_CODE_DELAY_MS = 4 * 3600 * 1000  # the longest delay after wrong codes
MAX_PROVIDERS = 10  # identity providers: too-many-providers
MAX_IDENTITIES = 200_000  # links between accounts and identity providers: too-many-users
MAX_BREAK_GLASS = 10  # administrators who keep their passwords: invalid-body
MAX_APPLICANTS = 1_000  # first log-ins that wait for approval: the oldest is forgotten
APPLICANT_MS = 14 * 24 * 3600 * 1000  # how long a first log-in waits for approval
MAX_USED_FLOWS = 100_000  # finished single sign-ons kept to refuse replays; the oldest is deleted
# Single sign-ons of one person in a day that are let in while over half of MAX_USED_FLOWS is taken: sso-failed.
MAX_CROWDED_FLOWS_PER_USER = 50
USED_FLOW_MS = 15 * 60 * 1000  # how long a finished single sign-on is kept; it has expired by then
MAX_TOKENS = 100_000  # access tokens of all users: too-many-tokens
MAX_TOKENS_PER_USER = 50  # too-many-tokens
MAX_TOKEN_SCOPES = 20  # per token: invalid-body
MAX_TOKEN_SPACES = 20  # spaces that a token is limited to: invalid-body
MAX_SERVICE_ACCOUNTS = 200  # too-many-users
MAX_TOKEN_MS = 366 * 24 * 3600 * 1000  # lifetime of an access token: invalid-body
TOKEN_USE_NOTED_MS = 24 * 3600 * 1000  # minimum interval between two entries that record a token's use
RESET_MS = 30 * 60 * 1000  # lifetime of a password reset link: reset-ended
MAX_RESETS_PER_USER = 5  # reset links mailed to one user in a day; further requests send nothing
# Delay from a logged-in user's confirmation of an address until reset links are sent to it.
ADDRESS_TRUSTED_AFTER_MS = 24 * 3600 * 1000
MAX_CALENDARS = 100_000  # users who have calendar feeds: too-many-calendars
MAX_CALENDARS_PER_USER = 20  # too-many-calendars
# Fixed desks, including ended ones; the space's oldest ended one is deleted, or else: too-many-assignments.
MAX_ASSIGNMENTS = 50_000
MAX_ASSIGNMENTS_PER_SPACE = 5_000  # as MAX_ASSIGNMENTS, for one space
MAX_ASSIGNMENTS_PER_SEAT = 14  # fixed desks that are not over: too-many-assignments
MAX_ASSIGNMENTS_PER_USER = 500  # fixed desks, ended ones too: too-many-assignments
# Upcoming bookings of the seats in one import of fixed desks: too-many-affected.
MAX_IMPORT_BOOKINGS_EXAMINED = 10_000
MAX_RELEASED_DAYS = 400  # future days of a fixed desk that are given away: too-many-releases
MAX_COMING_RELEASES = 120  # separate future ranges of days given away: too-many-releases
MAX_RELEASES = 2_000  # ranges of days given away, including past ones: too-many-releases
MAX_KIOSKS_PER_SPACE = 50  # too-many-kiosks
MAX_KIOSK_NAME_CHARS = 100  # invalid-body
MAX_PICTURE_BYTES = 192 * 1024  # of a floor plan image in one command; a larger image is stored in parts
MAX_PICTURE_PIXELS = 4_096  # of a side of an image in one command; a larger image is stored in parts
MAX_LARGE_PICTURE_BYTES = 4 * 1024 * 1024  # of a floor plan image: invalid-body
MAX_LARGE_PICTURE_PIXELS = 8_192  # of a side of a floor plan image: invalid-body
MAX_ALL_PICTURES_BYTES = 32 * 1024 * 1024  # of all images, since every snapshot has them: too-many-pictures
MAX_PICTURE_PARTS = 32  # of one image: invalid-body
MAX_UNUSED_PICTURE_PARTS = 64  # of unfinished uploads: the oldest is forgotten
UNUSED_PICTURE_PART_MS = 3600 * 1000  # after this, an unused part is deleted by the next upload
MAX_PICTURES = 100  # in all, since every snapshot has them: too-many-pictures
MAX_GROUPS = 200  # too-many-groups
MAX_GROUPS_PER_USER = 20  # too-many-groups
MAX_GROUP_MEMBERS = 5_000  # group-full
MAX_FAVOURITES = 50  # seats of one user: invalid-body
MAX_DEVICES = 5  # push subscriptions of one user; the oldest is replaced
MAX_DEVICE_CHARS = 1024  # of a push subscription's URL, and of each key: invalid-body
MAX_DEPUTIES = 10  # who may book for one user: invalid-body
MAX_COLLEAGUES = 50  # followed by one user: invalid-body
MAX_FOLLOWERS = 50  # of one user: too-many-notifications
MAX_SESSIONS_PER_USER = 50  # the oldest is ended to make room
SESSION_MS = 30 * 24 * 3600 * 1000  # lifetime of a session, counted from the log-in
ADMINISTRATOR_SESSION_MS = 12 * 3600 * 1000  # lifetime of an administrator's session
REFRESH_GRACE_MS = 10_000  # how long the previous refresh token still works; later, its use counts as theft
ONE_TIME_PASSWORD_MS = 24 * 3600 * 1000  # lifetime of a one-time password: one-time-password-ended
MAX_FAILURE_ROWS = 20_000  # throttle keys with failed log-ins; the least recently used is deleted
MAX_AUDIT_RECORDS = 100_000  # evicts the oldest of the actor with most; numbers show the gap
FEED_EVENTS_KEPT = 100_000  # the oldest is evicted; readers still at that position are notified
MAX_AUDIT_DETAIL_CHARS = 512  # the rest of the text is cut
SECURITY_LOG_DAYS = 90  # how long a record is kept after its UTC day
ADMIN_RECORDS_PER_DAY = 500  # in the security log's chain `admin`; the rest count as ordinary records
ACCOUNT_RECORDS_PER_DAY = 2_000  # of the chain `account`: the rest go to `overflow`
RECORDS_PER_USER_AND_DAY = 50  # in the chain `account`: the rest go to `overflow`
MAX_EXPENDABLE_RECORDS = 20_000  # in each of `overflow` and `anonymous`: the oldest is forgotten
MAX_FAILURES_NOTED = 10  # records in one command: the last counts the rest
MAX_BOOKING_SLOTS = 288  # off-grid
# Bookings that a change of a space or seat keeps or cancels in one entry. More are left to later entries; before version 3: too-many-affected.
MAX_AFFECTED = 5_000
MAX_PENDING_CHANGES = 100  # changes of spaces whose bookings are left to later entries: busy
MAX_ZONE_DATA_KEPT = 16  # versions of one time zone's offsets: the oldest is forgotten
MAX_GIVEN_UP = 500  # bookings cancelled by one request: too-many-affected
MAX_BOOKING_CELLS = 7 * 288  # off-grid; bounds the days that one booking touches
# Bookings of one user that are not archived yet, cancelled ones included; from version 4: too-many-bookings.
MAX_BOOKINGS_PER_USER = 100_000
MAX_BASKET_ITEMS = 20  # seats and times in one request: invalid-body
MAX_WAITING = 50_000  # waitlist entries in all: waitlist-full
MAX_WAITING_PER_USER = 20  # too-many-waiting
MAX_WAITING_PER_SLOT = 100  # entries that compete for the same place: waitlist-full
# Waitlist entries of a space on the UTC days of a request, which bounds the work of freeing a seat: waitlist-full.
MAX_WAITING_PER_DAY = 1_000
MAX_DUE_PER_ENTRY = 200  # timers fired by one entry; the rest in the next one
# Units of work, about a microsecond each, that one entry gives to each of timers, bulk commands and other commands; the rest is done by
# later entries.
ENTRY_WORK = 7_000
COMMAND_WORK = 150  # work of an ordinary command that does not count against its entry's budget
MAX_REFITTED_AT_ONCE = 1_000  # waitlist entries adapted at once to a changed space; later entries do the rest
EXPIRED_KEYS_PER_ENTRY = 3_000  # idempotency keys of each class; the rest are deleted by the next entries
# Expired sessions and access tokens deleted by one entry; in version 3, commands wait for the rest.
EXPIRED_SESSIONS_PER_ENTRY = 1_000
# Expired rows of each other table that one entry deletes, such as invitations, reset links and throttle keys.
EXPIRED_ROWS_PER_ENTRY = 1_000
# rows of histories, and of the ledger, that lose an erased author in one entry
ERASED_AUTHOR_ROWS_PER_ENTRY = 500
ERASED_DEPUTIES_PER_ENTRY = 1_000  # lists of deputies from which one entry removes an erased user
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
# A guest's name is deleted this long after the booking, at the end of that UTC day.
GUEST_KEPT_MS = 30 * 24 * 3600 * 1000
# A booking is archived this long after its end or cancellation. That is the longest booking, so nothing bookable overlaps an archived one,
# and it outlasts every idempotency key.
ARCHIVE_AFTER_MS = 7 * 24 * 3600 * 1000
# Bookings archived by one entry, and two more for each of its commands; the rest by the next ones.
ARCHIVE_STEP = 128
ARCHIVE_SEGMENT_ROWS = 16_384  # rows in one file of the archive
MAX_HISTORY_MONTHS = 1_200  # of a retention period: invalid-body
MAX_PASS_ACCOUNTS = 200_000  # holders of passes, counted once for each unit: too-many-passes
MAX_PASS_LOTS = 50  # different expiry dates in one balance: too-many-passes
MAX_PASS_AMOUNT = 100_000  # days or hours in one grant or correction: invalid-body
# lines of the ledger of passes; refunds are netted, else the oldest line is deleted
MAX_LEDGER_LINES = 200_000
MAX_LEDGER_LINES_PER_HOLDER = 5_000  # as MAX_LEDGER_LINES, for one holder
RENEWED_PASS_DAYS = 30  # how much longer a pass lasts that the office refunds too late to be used
# a user's latest paid bookings, with which a refund exchanges its pass for one that lasts longer
PAYMENTS_EXAMINED = 32
STAFF_UNDO_MS = 3600 * 1000  # after its start, staff can still undo a booking with a full refund
# a waitlist promotion that comes less than this before the cutoff can be given back
PROMOTION_NOTICE_MS = 3600 * 1000
PROMOTION_RETURN_MS = 15 * 60 * 1000  # until this long after its start
LEDGER_SWEEP_STEP = 2_000  # lines that one entry examines for a retention period; the rest in the next entry
MAX_SINKS = 20  # webhooks and other sinks: too-many-sinks
MAX_HELD_EVENTS = 500  # events of one sink that await a retry; it gets no new ones until some are delivered
MAX_DEAD_LETTERS = 1_000  # of one sink: the oldest of the account with most is counted as dropped
MAX_WEBHOOK_TYPES = 50  # event types in a webhook's filter: invalid-body
MAX_OVERLAP_MS = 7 * 24 * 3600 * 1000  # how long a webhook's old secret also signs: invalid-body
MAX_NOTIFICATIONS = 100_000  # users with notification settings: too-many-notifications
MAX_MAIL_SUBJECT_CHARS = 150  # of a custom email subject: invalid-body
MAX_MAIL_OPENING_CHARS = 1_000  # of a custom opening paragraph: invalid-body
MAX_MONTH = 12 * 30_000  # of a report: malformed
BURST_MS = 5 * 60 * 1000  # batching delay for notices of colleagues' bookings and pending approvals
MAX_REMIND_MINUTES = 7 * 24 * 60  # before the start of a booking: invalid-body
# A user's upcoming bookings whose reminders follow a new lead time, from version 4; those made later keep theirs.
MAX_RESCHEDULED_AT_ONCE = 10_000
MAX_ADDRESSES_PER_DAY = 5  # confirmation codes that one user can request in a day: too-many-addresses
MAX_CODES_PER_ADDRESS = 5  # per day, from all users: too-many-codes
COUNTED_CODES_PER_USER = (
    3  # of one user's codes to a mailbox in a day, only so many count against MAX_CODES_PER_ADDRESS
)
MAX_CODES_PER_NETWORK = 50  # asked for by one client address in a day: too-many-from-network
MAX_CODE_ROWS = 200_000  # mailboxes and networks that are counted: too-many-notifications
MAX_DECLINED = 100_000  # mailboxes that opted out of codes; the oldest is deleted

MAX_DATA_KEYS = 1_000  # at most three for each line that the secret file ever had: unavailable
# Keys that verify access tokens; the oldest is dropped, and its tokens must be refreshed.
MAX_SIGNING_KEYS = 16
MAX_SIGNING_AGE_MS = 366 * 24 * 3600 * 1000  # age at which a signing key is rotated: invalid-body
SIGNING_NOTICE_MS = 3600 * 1000  # how long a new signing key is published before it signs
SIGNING_OVERLAP_MS = 20 * 60 * 1000  # how long a replaced key still verifies; longer than a token lives

MIN_BACKUP_MINUTES = 1  # between two scheduled backups: invalid-body
MAX_BACKUP_MINUTES = 60 * 24 * 31  # between two scheduled backups: invalid-body
MAX_BACKUPS_KEPT = 10_000  # in the folder of scheduled backups: invalid-body
MAX_BACKUP_FOLDER_CHARS = 500  # of its name: invalid-body

# These limits bound what a node may put into a command. Nodes check what people send before it gets here, so
# going past one of these is a node's mistake: malformed.

MAX_SPACES = 1_000  # too-many-spaces
MAX_SEATS_PER_SPACE = 1_000  # beyond it: 409 too-many-seats; cluster.yml may hold 2,000 in all
MAX_SPECIAL_DAYS = 300  # ranges of dates with other hours in one space; nodes answer invalid-body
MAX_OWN_POLICIES = 100  # of one user, each in another space; nodes answer invalid-body
MAX_ZONES = 100  # of one space that have rules; nodes answer invalid-body
MAX_GROUP_CHANGES = 200  # people added and taken out by one request; nodes answer invalid-body
MAX_DAY_PARTS = 10  # of one space; nodes answer invalid-body
MAX_SEAT_FIELDS = 20  # of one space; nodes answer invalid-body
MAX_FIELD_OPTIONS = 30  # of one field that is a choice; nodes answer invalid-body
MAX_FIELD_NUMBER = 1_000_000  # magnitude of a custom field's number; nodes answer invalid-body
MAX_CONDITIONS = 10  # on the fields of one request; nodes answer invalid-body or invalid-parameter
MAX_OUTAGES = 32  # current and future outages of one seat; nodes answer invalid-body
MAX_CLOSING_RANGES = 4_096  # closed ranges in one command; before version 3 nodes answer change-too-wide
MAX_ZONE_OFFSETS = 1_024  # changes of one time zone's UTC offset in the bookable years
MAX_LINE_WINDOWS = 4_096  # opening windows in one command; waitlist entries on later days become outdated
MAX_PLACE = 1_000_000  # x and y on the plan; nodes answer invalid-body
MAX_ROOM_CAPACITY = 1_000  # people in a room
MAX_ATTENDEES = 100  # on the list of one room booking: invalid-body
MAX_INVITED_AT_ONCE = 2_000  # on all lists of one series or import request: invalid-body, body-too-large
MAX_ATTENDEES_IN_ALL = 500_000  # on all lists that are kept: too-many-meetings
MAX_MEETINGS_PER_MEMBER = 2_000  # lists that name one member: too-many-meetings
ATTENDEE_SHARE = 20  # one organiser may hold 1/20 of the free part of MAX_ATTENDEES_IN_ALL: too-many-meetings
MEETING_SHARE = 1  # one organiser may hold as many of a member's lists as stay free: too-many-meetings
MAX_INVITATIONS_PER_MAILBOX = 20  # to one guest in a day, from all users: withheld
MAX_RECIPIENTS_PER_DAY = 1_000  # of one organiser's meeting emails; further people's wait for the next day
INVITATION_BURST_PER_USER = 12  # emails of a day from one organiser to one person that go without a pause
MAX_MEETING_REMINDERS_PER_USER = 12  # in a day, of one organiser's meetings; further ones are not sent
FIRST_INVITATION_PAUSE_MS = 15_000  # before the next such email; each further one doubles it
MAX_INVITATION_PAUSE_MS = 3600 * 1000  # the longest pause between such emails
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
MAX_WHY_CHARS = 200  # of a delivery error; nodes cut the rest
MAX_TEXT_CHARS = 512  # logins, names, labels, password hashes

MAX_ALTERNATIVES_SAME_SEAT = 3  # other times on the same seat that a refusal offers
MAX_ALTERNATIVES_OTHER_SEATS = 3  # other seats at the same time that a refusal offers
MAX_ALTERNATIVES_TRIED = 16  # free times of the seat that are checked against the policies
# Pending moves examined for a closure; with more, the users with most are not notified that their approved place is closed.
MAX_PENDING_CHANGES_EXAMINED = 1_000
MAX_DECLINED_SEATS = 3  # of one waitlist entry; then it is offered no seat that needs approval
ALTERNATIVES_REACH_CELLS = 3 * 288  # how far in time from the request a free slot is looked for
MAX_SEATS_EXAMINED = 128  # neighbouring seats examined
