"""Records of the security log as their readers see them."""

from __future__ import annotations

from deskraft.api.core.local_time import instant_of_ms
from deskraft.node.delivery.security_stream import fields_of
from deskraft.statemachine.accounts.security_log.model import SecurityRecord
from deskraft.statemachine.state import State
from deskraft.wire.security_log import SecurityRecordView


def security_view(record: SecurityRecord, state: State, reader_id: str = "") -> SecurityRecordView:
    """For an administrator, or for the user `reader_id`, who learns no login, address or device of anybody else."""
    fields = fields_of(record, state, instant_of_ms)
    if reader_id and record.origin_owner != reader_id:
        fields.update(address="", device="", salt="", actor_login="", token="")
    if reader_id and record.subject != reader_id:
        fields.update(subject_login="")
    for who in ("actor", "subject"):
        if fields[f"{who}_login"]:
            fields[f"{who}_display_name"] = state.accounts.users[fields[who]].display_name
    return SecurityRecordView(**fields)
