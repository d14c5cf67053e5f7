"""Conversion of security log records to API views."""

from deskraft.api.core.local_time import instant_of_ms
from deskraft.node.delivery.security_stream import fields_of
from deskraft.statemachine.accounts.security_log.model import SecurityRecord
from deskraft.statemachine.state import State
from deskraft.wire.security_log import SecurityRecordView

_ABOUT_LAST_DAY = ("last-day-set", "last-day-cleared")


def own_numbers(state: State, user_id: str) -> list[int]:
    """Return the numbers of the records in a user's own log, oldest first.

    Records about the user's last day are left out, because they do not say whether the user may know it. The
    bell announces the dates that the user may know.
    """
    return [
        record.number
        for record in state.security.of(user_id)
        if record.subject != user_id or record.what not in _ABOUT_LAST_DAY
    ]


def security_view(record: SecurityRecord, state: State, reader_id: str = "") -> SecurityRecordView:
    """Return the record's view for an administrator or, if `reader_id` is set, for that user.

    A user's view omits the logins, addresses and devices of other users.
    """
    fields = fields_of(record, state, instant_of_ms)
    if reader_id and record.origin_owner != reader_id:
        fields.update(address="", device="", salt="", actor_login="", token="")
    if reader_id and record.subject != reader_id:
        fields.update(subject_login="")
    for party in ("actor", "subject"):
        if fields[f"{party}_login"]:
            fields[f"{party}_display_name"] = state.accounts.users[fields[party]].display_name
    return SecurityRecordView(**fields)
