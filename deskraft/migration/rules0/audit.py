from __future__ import annotations

from typing import TYPE_CHECKING

from msgspec import Struct

from deskraft.migration.rules0.limits import MAX_AUDIT_DETAIL_CHARS, MAX_AUDIT_RECORDS, MAX_ID_CHARS

if TYPE_CHECKING:
    from deskraft.migration.rules0.tables import Tables


class AuditRecord(Struct, frozen=True, array_like=True, forbid_unknown_fields=True, gc=False):
    number: int
    index: int
    position: int
    at_ms: int
    actor: str
    what: str
    subject: str
    detail: str


def record(
    state: Tables, index: int, position: int, actor: str, what: str, subject: str, detail: str = ""
) -> None:
    if len(state.audit) >= MAX_AUDIT_RECORDS:
        state.audit.drop_first()
    state.add_audit(
        AuditRecord(
            state.audit_count + 1,
            index,
            position,
            state.now_ms,
            actor[:MAX_ID_CHARS],
            what[:MAX_ID_CHARS],
            subject[:MAX_ID_CHARS],
            detail[:MAX_AUDIT_DETAIL_CHARS],
        )
    )
