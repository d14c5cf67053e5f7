"""Declares for every limit whether accounts share it, and what stops one account from exhausting it. limits.md publishes this.

`tests/docs/test_declared_shares.py` fails if a limit is not declared here. Name a limit of `statemachine/limits.py` by its bare
name, and any other `MAX_…` as `module.NAME`, with enough of the module path to be unique.
"""

import re
from collections.abc import Iterable, Iterator
from itertools import chain
from typing import NamedTuple

from scripts.tools.reference.source import quoted, table


class Share(NamedTuple):
    """Limits that all accounts share: their names, one account's quota, the effect of blocking that account, and the covering test."""

    limits: str
    share: str
    when_blocked: str
    test: str


_OWN_TESTS = "statemachine/test_shares.py::"
SHARES = (
    Share(
        "MAX_MEETINGS_PER_MEMBER",
        "An organiser's meetings with a member may not outnumber that member's unused limit (`MEETING_SHARE`)",
        "The account's meetings no longer count",
        _OWN_TESTS + "test_organiser_can_use_only_half_of_invitees_meeting_limit",
    ),
    Share(
        "MAX_ATTENDEES_IN_ALL",
        "A fraction of the unused limit (`ATTENDEE_SHARE`)",
        "The account's meetings no longer count",
        _OWN_TESTS + "test_organiser_can_use_only_share_of_global_attendee_limit",
    ),
    Share(
        "MAX_CLIENT_KEYS",
        "A fraction of the unused limit (`KEY_SHARE`), up to `MAX_KEYS_PER_SCOPE`",
        "The account's idempotency keys are deleted",
        "statemachine/test_apply.py::test_heavy_key_users_leave_room_for_other_scopes",
    ),
    Share(
        "MAX_WAITING_PER_SLOT MAX_WAITING_PER_DAY MAX_WAITING",
        "`MAX_WAITING_PER_USER`",
        "The account's entries are evicted by new entries for the same space and day",
        _OWN_TESTS + "test_a_user_cannot_fill_the_waitlist_of_a_slot",
    ),
    Share(
        "MAX_UNDO_RECORDS",
        "A fraction of the unused limit (`UNDO_SHARE`), up to `MAX_UNDO_RECORDS_PER_USER`",
        "The records expire after five minutes",
        "statemachine/test_undo.py::test_many_cancellations_evict_only_their_users_own_records",
    ),
    Share(
        "MAX_FOLLOWERS",
        "One follower entry",
        "The account is evicted by a new follower",
        _OWN_TESTS + "test_blocked_follower_is_evicted_at_follower_limit",
    ),
    Share(
        "MAX_LEDGER_LINES MAX_LEDGER_LINES_PER_HOLDER MAX_LEDGER_LINES_PER_GROUP",
        "A user's refunds are netted against their charges before old lines are added together",
        "Kept, as a record",
        _OWN_TESTS + "test_ledger_lines_of_one_account_do_not_evict_other_lines",
    ),
    Share(
        "FEED_EVENTS_KEPT",
        "As many undelivered events of an active sink as the feed still has room for, or 10,000 a day. Administrators are exempt",
        "Kept until delivered",
        "node/test_feed_share.py::test_booking_flood_evicts_no_undelivered_events",
    ),
    Share(
        "MAX_DEAD_LETTERS",
        "The account with the most dead letters loses its oldest",
        "Kept, as a record",
        _OWN_TESTS + "test_dead_letters_of_one_account_evict_only_its_own",
    ),
    Share(
        "MAX_HELD_EVENTS",
        "For email and push, half of the limit while another account's event waits. "
        "Other sinks have one receiver, whose failures no member can cause",
        "Kept until delivered or given up",
        "node/test_outbox.py::test_failing_events_of_one_account_do_not_block_mail_to_others",
    ),
    Share(
        "MAX_AUDIT_RECORDS",
        "The actor with the most records loses their oldest",
        "Kept, as a record",
        "statemachine/test_audit.py::test_actor_cannot_evict_audit_records_of_others",
    ),
    Share(
        "ACCOUNT_RECORDS_PER_DAY",
        "`RECORDS_PER_USER_AND_DAY`",
        "Kept, as a record",
        "statemachine/test_security_log.py::test_flood_of_security_records_does_not_evict_other_records",
    ),
    Share(
        "MAX_PENDING_CHANGES_EXAMINED",
        "The users with the most pending changes are left out first",
        "Kept until the requests lapse",
        _OWN_TESTS + "test_many_pending_moves_do_not_hide_a_closure_from_others",
    ),
    Share(
        "MAX_CODE_ROWS",
        "Rows for each recipient: `MAX_ADDRESSES_PER_DAY` and `MAX_RECIPIENTS_PER_DAY`",
        "The records expire within a day",
        _OWN_TESTS + "test_moving_large_meeting_does_not_block_mail_of_other_users",
    ),
    Share(
        "MAX_CODES_PER_ADDRESS",
        "`COUNTED_CODES_PER_USER`. Requests for an invitation need no account, and can use the whole limit",
        "The records expire within a day",
        _OWN_TESTS + "test_one_user_cannot_exhaust_confirmation_codes_of_mailbox",
    ),
    Share(
        "MAX_INVITATIONS_PER_MAILBOX",
        "A quarter of the limit",
        "The records expire within a day",
        _OWN_TESTS + "test_invitations_to_guest_address_are_limited_per_organiser",
    ),
    Share(
        "MAX_USED_FLOWS",
        "Half of the limit, and then `MAX_CROWDED_FLOWS_PER_USER`",
        "The records expire within 15 minutes",
        _OWN_TESTS + "test_one_user_cannot_evict_sso_replay_records_of_others",
    ),
    Share(
        "MAX_TOKENS",
        "`MAX_TOKENS_PER_USER`",
        "The account's tokens are revoked",
        _OWN_TESTS + "test_tokens_are_limited_per_user_and_freed_by_blocking",
    ),
    Share(
        "selection.MAX_EVENTS",
        "In a member's calendar feed, the organiser with the most meetings loses their oldest",
        "Kept",
        "api/booking/rooms/test_meetings.py::test_invitations_do_not_push_own_bookings_out_of_a_feed",
    ),
    Share(
        "approval.MAX_REQUESTS_SHOWN",
        "The latest requests of the member with the most requests are left out",
        "Kept until the requests lapse",
        "api/booking/test_approval.py::test_one_member_cannot_crowd_others_out_of_request_list",
    ),
    Share(
        "proposals.MAX_PENDING proposals.MAX_QUEUED proposals.MAX_QUEUED_BYTES",
        "At most as much as remains free for others",
        "The share is freed when the requests end",
        "node/test_command_admission.py::test_one_account_cannot_fill_the_leaders_queue",
    ),
    Share(
        "hub.MAX_STREAMS",
        "`MAX_STREAMS_PER_USER`; all anonymous readers together get half of the limit",
        "The account's streams are closed",
        "api/core/test_limits.py::test_event_streams_per_user_are_limited",
    ),
    Share(
        "fair_queue.MAX_READS",
        "Callers take turns, and a caller with no pending read is always admitted",
        "The share is freed when the requests end",
        "node/test_archive_upkeep.py::test_flood_of_reads_from_one_caller_does_not_starve_others",
    ),
    Share(
        "password_hashing.MAX_WAITING",
        "Client addresses take turns, and the address with the most waiting requests is evicted first",
        "The share is freed when the requests end",
        "api/accounts/test_accounts.py::test_hash_flood_from_one_client_does_not_starve_others",
    ),
    Share(
        "aiohttp_server.MAX_CONNECTIONS",
        "Half of the limit for one client address, unless it is local or a trusted proxy",
        "Not counted by account",
        "api/core/test_limits.py::test_connections_per_address_are_limited",
    ),
    Share(
        "MAX_INVITATIONS",
        "Half of the limit for invitations that people request, and `MAX_CODES_PER_OFFICE` for one client address",
        "Not counted by account",
        _OWN_TESTS + "test_sign_up_invitations_are_limited_per_client_network",
    ),
)

# Shared limits without a per-account quota, grouped by who can exhaust them. Each value describes the effect on other users.
NO_SHARE = {
    "One account can still exhaust the following limits.": {
        "MAX_EXPENDABLE_RECORDS": "The security log loses the oldest records of `overflow` or `anonymous`; the other chains lose none",
        "MAX_CODES_PER_NETWORK": "Guests whom others invite from that client address get no email that day. Only staff can use more than a tenth",
        "MAX_DECLINED": "The oldest opt-outs end early. One account needs about 100 days of emails to its own mailboxes for that",
    },
    "Clients need no account to exhaust the following limits, so no account's share protects them.": {
        "MAX_CODES_PER_OFFICE": "Others at that client address get no codes or reset links that day",
        "MAX_USERS": "With open registration and no daily limit per network, nobody else can register",
        "MAX_FAILURE_ROWS login_throttle.MAX_KEPT_KEYS": "Clients at many addresses can push out the counts of failed log-ins",
        "aiohttp_server.MAX_BEGINNING loading_responses.MAX_CONNECTIONS": "Other new connections are closed",
        "access_log.MAX_WAITING": "Lines of the access log are counted instead of written",
        "log_buffer.MAX_BUFFERED_BYTES": "While the log's reader lags, the oldest lines are counted instead of written",
    },
    "The following limits make other users wait, and drop nothing.": {
        "relying_party.MAX_PROVIDER_CONNECTIONS": "Other single sign-ons wait",
        "read_index.MAX_UNDER_WAY": "Other reads wait for the next round",
        "sink_scheduler.MAX_AHEAD sink_scheduler.MAX_WIDTH": "Events are delivered in the order of the log, so later ones wait",
    },
}

NOT_SHARED = {
    "one row for an account, or one for each provider": """
        MAX_ENROLLED_USERS MAX_IDENTITIES MAX_APPLICANTS MAX_CALENDARS MAX_NOTIFICATIONS
    """,
    "of one account, or of something that it owns": """
        MAX_KEYS_PER_SCOPE REFUSALS_KEPT_PER_SCOPE RECOVERY_CODES FREE_WRONG_CODES MAX_TOKEN_SCOPES MAX_TOKEN_SPACES MAX_COMING_RELEASES
        MAX_RELEASES MAX_FAVOURITES MAX_DEVICES MAX_DEPUTIES MAX_COLLEAGUES RECORDS_PER_USER_AND_DAY MAX_STEPS_PER_BOOKING MAX_ATTENDEES
        rules.MAX_REMOVALS MAX_ANSWERS
        MAX_ADDRESSES_PER_DAY MAX_RECIPIENTS_PER_DAY MAX_DECLINED_SEATS prefetch_cache.MAX_USER_BYTES availability.MAX_PERSONAL_BYTES
        aiohttp_server.MAX_QUEUED_BYTES proposals.MAX_ACCOUNT_BATCH proposals.MAX_BUSY_OUTCOMES command_costs.MAX_WINDOW
    """,
    "filled only by administrators, staff or the cluster": """
        MAX_INVITATION_USES MAX_MAIL_DOMAINS MAX_PROVIDERS MAX_BREAK_GLASS MAX_SERVICE_ACCOUNTS MAX_ASSIGNMENTS MAX_ASSIGNMENTS_PER_SPACE
        MAX_ASSIGNMENTS_PER_SEAT MAX_KIOSKS_PER_SPACE MAX_ALL_PICTURES_BYTES MAX_UNUSED_PICTURE_PARTS MAX_PICTURES MAX_GROUPS
        MAX_GROUP_MEMBERS ADMIN_RECORDS_PER_DAY MAX_PENDING_CHANGES MAX_ZONE_DATA_KEPT MAX_PASS_ACCOUNTS MAX_PASS_LOTS MAX_SINKS
        MAX_WEBHOOK_TYPES MAX_DATA_KEYS MAX_SIGNING_KEYS MAX_BACKUPS_KEPT MAX_SPACES MAX_SEATS_PER_SPACE MAX_OWN_POLICIES MAX_ZONES
        MAX_DAY_PARTS MAX_SEAT_FIELDS MAX_FIELD_OPTIONS MAX_OUTAGES sinks.rules.MAX_KEYS concurrency_limits.MAX_REPORTS
        MAX_QUESTIONS MAX_QUESTION_OPTIONS PLAN_MONTHS_KEPT schedule.MAX_HUNG_CALLS
    """,
    "the size of one value, request, response or step": """
        MAX_PROOF_BITS MAX_IMPORT_BOOKINGS_EXAMINED MAX_PICTURE_BYTES MAX_LARGE_PICTURE_BYTES MAX_PICTURE_PARTS MAX_FAILURES_NOTED
        MAX_BOOKING_SLOTS MAX_AFFECTED MAX_GIVEN_UP MAX_BOOKING_CELLS MAX_BASKET_ITEMS MAX_SERIES_BOOKINGS MAX_IMPORTED ARCHIVE_SEGMENT_ROWS
        PAYMENTS_EXAMINED CLOSURES_EXAMINED LEDGER_LINES_EXAMINED LEDGER_SALES_SPARED
        MAX_IMPORTED_UPDATES MISSED_INVITATIONS MISSED_INVITATIONS_PER_ROW
        MAX_HELD_ROWS MAX_HELD_ACCOUNTS MAX_LAST_DAY LAPSE_LINES_EXAMINED MAX_SWITCHES
        MAX_SERIES_HISTORY plans.MAX_DAY MAX_PAST_ROWS MAX_PAST_SPACE_ROWS MAX_PAST_ROWS_EACH
        MAX_PASS_AMOUNT MAX_MONTH MAX_GROUP_CHANGES MAX_FIELD_NUMBER MAX_CONDITIONS MAX_CLOSING_RANGES MAX_ZONE_OFFSETS MAX_LINE_WINDOWS
        MAX_PLACE MAX_ROOM_CAPACITY MAX_PLAN_SIZE MAX_GRID_WINDOWS MAX_WINDOW_SLOTS MAX_CELL MAX_KEYS_COUNTED MAX_FINGERPRINT_BYTES
        MAX_SETTLED_ROWS MAX_ALTERNATIVES_SAME_SEAT MAX_ALTERNATIVES_OTHER_SEATS ALTERNATIVES_REACH_CELLS MAX_SEATS_EXAMINED
        checks.MAX_COUNTER login_throttle.rules.MAX_COUNT sessions.rules.MAX_FORGOTTEN_KEYS sinks.rules.MAX_COUNTED_ATTEMPTS
        frames.MAX_BODY_BYTES store.MAX_DAY_TUPLE segments.MAX_BLOCK_BYTES transfer.MAX_ARCHIVE_CHUNK_BYTES icalendar.MAX_SEQUENCE
        selection.MAX_SPACE_EVENTS moving.MAX_MOVED_TOGETHER
        recurrence.MAX_DISTANCE schemas.MAX_CHANGE_BODY_BYTES
        sink_scheduler.MAX_ATTEMPTS smtp_oauth.MAX_RESPONSE_BYTES webhook.MAX_BODY_BYTES proposals.MAX_COMMAND_BYTES
        proposals.MAX_BATCH_COMMANDS proposals.MAX_BATCH_BYTES client_credentials.MAX_FORM_BYTES passkeys.MAX_CREDENTIAL_BYTES
        hub.MAX_BATCH_EVENTS xlsx.MAX_ROWS_IN_MEMORY
        routes.MAX_LOGIN_ATTEMPTS relying_party.MAX_ANSWER_BYTES handlers.MAX_RESOLUTIONS password_strength.MAX_BYTES
        password_strength.MAX_KNOWN_WORDS password_strength.MAX_STAND_INS history.MAX_SEARCHES short_routes.MAX_SEATS_SEARCHED
        people_search.MAX_MATCHES contacts.MAX_RECENT_MEETINGS person_lookup.MAX_NAMESAKES admin.MAX_SORTED_USERS
        search.MAX_OFFERED recurrence.MAX_INTERVAL recurrence.MAX_PASSED_OVER
        nearest.MAX_ALTERNATIVES nearest.MAX_LOOKUPS nearest.MAX_DECISIONS inbox.MAX_ITEMS inbox.MAX_INDEX
        changes.MAX_DAYS_GIVEN_UP suggestions.MAX_SUGGESTED team.MAX_TEAM routes.MAX_DAYS_AHEAD
        days.MAX_A_DAY days.MAX_SKIPPED_WEEKS NOTIFIED_ADMINISTRATORS SECRETS_NAMED seat_order.MAX_NEIGHBOURS
        pass_warnings.MAX_WARNINGS client_address.MAX_HOPS endpoint.MAX_LIMIT endpoint.MAX_BODY_BYTES
        local_time.MAX_SLOTS routes.MAX_FILTER_WORDS
        aiohttp_server.MAX_LINE_BYTES aiohttp_server.MAX_HEADER_BYTES aiohttp_server.MAX_HEADERS
        join.MAX_ANSWER_BYTES schemas.MAX_SEATS_BODY_BYTES schemas.MAX_POLICY static_site.MAX_PRELOADED_PICTURE_BYTES
    """,
    "a cache: what is pushed out is made again": """
        prefetch_cache.MAX_READ_AHEAD_SESSIONS segments.MAX_KEPT_TABLES push_encryption.MAX_TOKENS content.MAX_KEPT_BYTES lookup.MAX_INDEXES
        availability.MAX_BLOCK_BYTES
        static_site.MAX_FETCHED push.MAX_REMEMBERED command_costs.MAX_COST_ROWS proposals.MAX_BUSY_IDS
    """,
    "the largest holder is cut off, or eviction only helps the one evicted": """
        aiohttp_server.MAX_UNSENT_BYTES large_responses.MAX_SENDING_BYTES rate_limit.MAX_ADDRESSES
    """,
}

# Limits with these names need no declaration, because the name shows that they bound a duration, a text length,
# a unit of work, part of a response, a cache, or one account's quota.
SELF_EXPLAINING = re.compile(
    r"_(MS|SECONDS|MINUTES|HOURS|DAYS|MONTHS|CHARS|CHARACTERS|DIGITS|OCTETS|PIXELS|PER_ENTRY|STEP|WORK|AT_ONCE|LISTED|TRIED"
    r"|ERRORS_SHOWN|PER_USER|PER_ACCOUNT|SHARE)$|\bMAX_(REMEMBERED_|CACHED_|SCANNED|EXAMINED|EXPORTED)"
)
# Limits in these modules need no declaration, because only operators, administrators and peer nodes can reach them.
NOT_FOR_MEMBERS = re.compile(
    r"node\.(backup\.(skipping|verify)|config|storage|transport|snapshot_transfer|raft\.(?!proposals|read_index|command_costs))|api\.(imports|spaces\.pictures)\."
)


def declared() -> list[str]:
    """Return every limit name declared in this module, including duplicates."""
    return " ".join(
        [*(row.limits for row in SHARES), *chain(*NO_SHARE.values()), *NOT_SHARED.values()]
    ).split()


def problems(limits: Iterable[str], names: Iterable[str]) -> list[str]:
    """Return an error for each undeclared limit, and for each declared name that is repeated or does not match exactly one limit.

    `limits` are the dotted paths of all limits, and `names` are the declared names.
    """
    unanswered = {
        path for path in limits if not SELF_EXPLAINING.search(path) and not NOT_FOR_MEMBERS.match(path)
    }
    faults = []
    for name in names:
        suffix = f".{name}" if "." in name else f"statemachine.limits.{name}"
        matches = {path for path in unanswered if path.endswith(suffix)}
        if len(matches) != 1:
            faults.append(f"{name} must be declared once and name one limit")
        unanswered -= matches
    return faults + [f"{path} is not in scripts/tools/reference/shares.py" for path in sorted(unanswered)]


def shares() -> Iterator[str]:
    """Yield the Markdown blocks of the "Shared limits" section of limits.md."""
    yield "## Shared limits"
    yield "All members use these limits together, and each account has a share. The shares of replicated tables begin with version 4."
    rows = [(quoted(row.limits.split()), row.share, row.when_blocked) for row in SHARES]
    yield table(("Limit", "One account's share", "When the account is blocked"), rows)
    for heading, effects in NO_SHARE.items():
        yield heading
        yield table(
            ("Limit", "When it is reached"), [(quoted(key.split()), why) for key, why in effects.items()]
        )
