"""The OpenAPI document's examples of path parameters, and the dates of all its examples.

Examples of request bodies are declared on their routes, with dates from `FIRST_DAY` on. A node moves these dates when it
serves the document, so that the examples can be sent as they are.
"""

import re
from datetime import date, timedelta

FIRST_DAY = date(2026, 12, 1)
LEAD = timedelta(days=16)  # The demo's sample bookings take the seats of the next two weeks.
_DATE = re.compile(rb'"(20\d\d-\d\d-\d\d)')
_YEAR = re.compile(rb'"year":\d{4}')

EXAMPLE_ID = "01a2053b-b66b-7810-b4ce-cd20e2e8eddc"

PATHS: dict[str, tuple[str, str]] = {
    "applicant_id": ("The id of an applicant who is waiting for approval.", EXAMPLE_ID),
    "booking_id": ("The id of a booking.", EXAMPLE_ID),
    "calendar_id": ("The id of a calendar feed.", EXAMPLE_ID),
    "job_id": ("The id of an import job.", EXAMPLE_ID),
    "number": ("The number of a record of the security log.", "42"),
    "device_id": ("The id of a push subscription.", "1f0c5e9a7b3d2c4e6f801234"),
    "factor_id": ("The id of a second factor.", "6f1c0e9a7b3d2c4e6f8012345a6b7c8d"),
    "group_id": ("The id of a group.", "founders"),
    "id": ("The id of a node, as in cluster.yml.", "n4"),
    "index": ("A log index.", "42"),
    "key": ("The key of a kiosk.", "NgOBUy2AbRAPos"),
    "kiosk_id": ("The id of a kiosk.", EXAMPLE_ID),
    "login": ("The login of a user.", "ada"),
    "invitation_id": ("The id of an invitation.", EXAMPLE_ID),
    "link": (
        "The token from the link in the confirmation email.",
        f"{EXAMPLE_ID}.0a1b.00112233445566778899aabbccddeeff",
    ),
    "provider": ("The id of an identity provider.", "corp"),
    "seat_id": ("The id of a seat in its space.", "A1"),
    "secret": ("The secret part of a calendar's address.", "NgOBUy2AbRAPos"),
    "series_id": ("The id of a series of bookings.", EXAMPLE_ID),
    "session_id": ("The id of a session.", EXAMPLE_ID),
    "sink_id": ("The id of a sink.", EXAMPLE_ID),
    "space_id": ("The id of a space.", "hq"),
    "token_id": ("The id of an access token.", EXAMPLE_ID),
    "user_id": ("The id of a user.", EXAMPLE_ID),
    "assignment_id": ("The id of a fixed desk.", EXAMPLE_ID),
    "waiting_id": ("The id of a waitlist entry.", EXAMPLE_ID),
    "webhook_id": ("The id of a webhook.", EXAMPLE_ID),
}
"""The description and an example of each path parameter."""


def first_example_day(today: date) -> date:
    """Return the date to which `FIRST_DAY` moves. It has the same weekday, which examples of weekly rules rely on."""
    earliest = today + LEAD
    return earliest + timedelta(days=(FIRST_DAY - earliest).days % 7)


def with_dates_from(document: bytes, first_day: date) -> bytes:
    """Move the dates in the JSON document so that `FIRST_DAY` becomes `first_day`. A `year` becomes the year after it."""

    def moved(match: re.Match[bytes]) -> bytes:
        day = date.fromisoformat(match[1].decode()) + (first_day - FIRST_DAY)
        return f'"{day}'.encode()

    return _YEAR.sub(b'"year":%d' % (first_day.year + 1), _DATE.sub(moved, document))
