"""Generates the page's copies of the server's limits and lists, so that each of them is declared only in Python."""

import json
from collections.abc import Mapping, Sequence
from typing import get_args

from deskraft.api.auth import contacts, login_names, password_strength
from deskraft.api.booking.reports import booking_report
from deskraft.api.core.routing.endpoint import MAX_LIMIT
from deskraft.api.core.routing.user_filters import MAX_SEARCH_CHARACTERS
from deskraft.api.core.spreadsheet import ANSWER_HEADING
from deskraft.api.core.views.people import FOLDED_LETTERS
from deskraft.api.delivery.events.routes import MAX_FILTER_WORDS
from deskraft.api.imports import schemas
from deskraft.api.imports.reader.decoding import ENCODINGS
from deskraft.api.imports.reader.table import DATE_FIELDS
from deskraft.api.imports.reader.times import ORDERS
from deskraft.node.delivery import brand
from deskraft.node.delivery.mail import templates
from deskraft.statemachine import limits
from deskraft.statemachine.accounts.factors.model import RequiredOf
from deskraft.statemachine.accounts.registration.model import Registration
from deskraft.statemachine.accounts.sso_settings.model import FirstLogIn
from deskraft.statemachine.booking.bookings.usage import UNDO_MS
from deskraft.statemachine.booking.checkin.rules import EARLY_MS
from deskraft.statemachine.booking.passes.units import UNITS
from deskraft.statemachine.booking.policy_refusals import POLICY_REFUSALS, caused_by
from deskraft.statemachine.booking.questions import AskedFor
from deskraft.statemachine.spaces.spaces.model import Attribute
from deskraft.statemachine.spaces.spaces.seat_fields import FieldKind
from deskraft.wire import expiries, failures
from deskraft.wire.policies import FIRST_LIMITS, LIMIT_TRAITS, LimitTraits, Number
from deskraft.wire.spaces import WEEKDAYS

NOTICE = "// Generated from the server's declarations by scripts/make_reference.py. Do not edit.\n\n"
LINE_WIDTH = 110  # As in biome.json, so that the formatter leaves the modules unchanged.

Facts = Mapping[str, int | Sequence[str] | Mapping[str, object]]


def _control(traits: LimitTraits) -> dict[str, object]:
    """Return a limit's entry for the page, without the properties that are false."""
    entry: dict[str, object] = {"rare": traits.is_rare, "spaceOnly": traits.is_for_space_only}
    if isinstance(traits.control, Number):
        entry |= {"units": traits.control.units, "usual": traits.control.usual}
    return {key: value for key, value in entry.items() if value}


_FOR_MEMBERS: Facts = {
    "ATTRIBUTES": get_args(Attribute),
    "AUTHORITY_SETTING": expiries.AUTHORITY_SETTING,
    "BACKUP_PAGE": failures.BACKUP_PAGE,
    "CHECK_IN_EARLY_MS": EARLY_MS,
    "MAX_ADDRESS": limits.MAX_ADDRESS_CHARS,
    "MAX_FILTER_WORDS": MAX_FILTER_WORDS,
    "MAX_LOGIN": login_names.MAX_CHARACTERS,
    "MAX_PAGE": MAX_LIMIT,
    "MAX_PASSWORD": password_strength.MAX_CHARACTERS,
    "MAX_SEARCH": MAX_SEARCH_CHARACTERS,
    "MAX_SERIES_BOOKINGS": limits.MAX_SERIES_BOOKINGS,
    "MIN_LOGIN": login_names.MIN_CHARACTERS,
    "MIN_PASSWORD": password_strength.MIN_CHARACTERS,
    "NEW_AUTHORITY_PAGE": expiries.NEW_AUTHORITY_PAGE,
    "PASS_UNITS": sorted(UNITS),
    "PASS_UNITS_PER_DATE": [unit for unit, traits in UNITS.items() if traits.per_date],
    "REFUSALS_BY_OTHER_BOOKINGS": caused_by("other bookings"),
    "REFUSALS_BY_TIME": caused_by("time"),
    "REFUSALS_FOR_FRONT_DESK": contacts.REFUSALS_FOR_FRONT_DESK,
    "REFUSALS_OF_ANY_SLOT": [code for code, refusal in POLICY_REFUSALS.items() if refusal.any_slot],
    "RENEWAL_PAGE": expiries.RENEWAL_PAGE,
    "SEGMENT_PAGE": failures.SEGMENT_PAGE,
    "UNUSED_WITHIN_MS": UNDO_MS,
    "WEEKDAYS": WEEKDAYS,
}
# These have their own module, which only the administration's bundle includes.
_FOR_ADMINISTRATORS: Facts = {
    "ASKED_FOR": get_args(AskedFor),
    "BOOKING_REPORT_CUTS": booking_report.BY,
    "DATE_FIELDS": DATE_FIELDS,
    "DATE_ORDERS": ORDERS,
    "ENCODINGS": ENCODINGS,
    "FIRST_LIMITS": FIRST_LIMITS,
    "FACTOR_POLICIES": get_args(RequiredOf),
    "FIELD_KINDS": get_args(FieldKind),
    "FIRST_LOG_INS": get_args(FirstLogIn),
    "LIMIT_CONTROLS": {name: _control(traits) for name, traits in LIMIT_TRAITS.items()},
    "MAIL_PLACEHOLDERS": templates.NAMES,
    "MAX_CAPACITY": limits.MAX_ROOM_CAPACITY,
    "MAX_DAY_PARTS": limits.MAX_DAY_PARTS,
    "MAX_FILE_BYTES": schemas.MAX_FILE_BYTES,
    "MAX_GRACE_MINUTES": limits.MAX_GRACE_MINUTES,
    "MAX_INVITATION_USES": limits.MAX_INVITATION_USES,
    "MAX_LAPSE_DAYS": limits.MAX_LAPSE_DAYS,
    "MAX_MAPPED_COLUMNS": schemas.MAX_MAPPED_COLUMNS,
    "MAX_PICTURE_BYTES": limits.MAX_LARGE_PICTURE_BYTES,
    "MAX_PICTURE_SIDE": limits.MAX_LARGE_PICTURE_PIXELS,
    "MAX_PLAN_SIZE": limits.MAX_PLAN_SIZE,
    "MAX_PROOF_BITS": limits.MAX_PROOF_BITS,
    "MAX_QUESTION_CHARS": limits.MAX_QUESTION_CHARS,
    "MAX_QUESTION_OPTIONS": limits.MAX_QUESTION_OPTIONS,
    "MAX_QUESTIONS": limits.MAX_QUESTIONS,
    "MAX_SEATS": limits.MAX_SEATS_PER_SPACE,
    "PICTURE_PART_BYTES": limits.MAX_PICTURE_BYTES,
    "REGISTRATION_MODES": get_args(Registration),
    "WORDMARK_RATIO": brand.WORDMARK_RATIO,
}


def _declaration(name: str, value: int | Sequence[str] | Mapping[str, object]) -> str:
    if isinstance(value, Mapping):
        return f"// biome-ignore format: generated\nexport const {name} = {json.dumps(value, ensure_ascii=False)};\n"
    line = f"export const {name} = {json.dumps(value)};\n"
    if isinstance(value, int) or len(line.rstrip()) <= LINE_WIDTH:
        return line
    items = "".join(f"  {json.dumps(item)},\n" for item in value)
    return f"export const {name} = [\n{items}];\n"


def modules() -> dict[str, str]:
    """Return the text of each generated JavaScript module, by its path in the repository."""
    files = {"api/web/lib/facts.js": _FOR_MEMBERS, "api/web/screens/admin/facts.js": _FOR_ADMINISTRATORS}
    files["api/web/lib/folded_letters.js"] = {
        "FOLDED_LETTERS": FOLDED_LETTERS
    }  # A first visit does not need it.
    files["api/web/screens/answers/facts.js"] = {
        "ANSWER_HEADING": ANSWER_HEADING,
        "MAX_ANSWER_CHARS": limits.MAX_ANSWER_CHARS,
    }
    return {
        path: NOTICE + "".join(_declaration(name, value) for name, value in facts.items())
        for path, facts in files.items()
    }
