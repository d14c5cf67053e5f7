"""The `AsyncClient` methods for the security log, and `verify`, which checks an exported log offline."""

from collections.abc import AsyncIterator, Iterable, Iterator, Sequence
from datetime import UTC, datetime, timedelta
from hashlib import sha256

import msgspec

from deskraft.client._session import BaseClient
from deskraft.client.errors import BadAnswer
from deskraft.wire.security_log import SecurityLogView, SecurityReceiptView, SecurityRecordView

# Hard-coded, because verification must not trust a value from the cluster under audit.
RETENTION = timedelta(days=90)
# Records in these chains are never deleted before `RETENTION` has passed.
PROTECTED_CHAINS = ("admin", "account")
_OWN, _ALL = "/api/v1/me/security-log", "/api/v1/admin/security-log"


class SecurityLog(BaseClient):
    """Client methods for the log of log-ins, failures and account changes. All except `my_security_log` and `report_not_me` are
    for administrators.
    """

    async def my_security_log(self, *, what: str = "", limit: int = 50, cursor: str = "") -> SecurityLogView:
        """Return one page of the caller's security log, newest first."""
        query = {"what": what or None, "limit": str(limit), "cursor": cursor or None}
        return await self._read(_OWN, SecurityLogView, query, signed=True)

    async def report_not_me(self, number: int, *, key: str | None = None) -> None:
        """Report that the caller did not cause a security log record. This revokes the caller's other sessions, access tokens
        and calendar feeds; change the password next.
        """
        await self.send_no_content("POST", f"{_OWN}/{number}/not-me", None, key=key)

    async def security_log(
        self, *, user_id: str = "", what: str = "", address: str = "", limit: int = 50, cursor: str = ""
    ) -> SecurityLogView:
        """Return one page of all users' security log, newest first; for administrators. A filtered page may be short and still
        have a `next` cursor.
        """
        params = {"user_id": user_id, "what": what, "address": address, "limit": str(limit), "cursor": cursor}
        return await self._read(
            _ALL, SecurityLogView, {name: value or None for name, value in params.items()}, signed=True
        )

    async def export_security_log(self, *, after: int = 0) -> AsyncIterator[SecurityRecordView]:
        """Iterate over the security log's records with a number above `after`, oldest first."""
        while lines := await self.fetch(f"{_ALL}/export", {"after": str(after)}):
            try:
                records = msgspec.json.Decoder(SecurityRecordView).decode_lines(lines)
            except msgspec.DecodeError as error:
                raise BadAnswer(f"cannot read the security log export: {error}") from None
            for record in records:
                yield record
            after = records[-1].number

    async def security_receipt(self) -> SecurityReceiptView:
        """Return a receipt with the head of each of the security log's hash chains. Store it outside the cluster to verify the log later."""
        return await self._read(f"{_ALL}/receipt", SecurityReceiptView, signed=True)


class Verdict(msgspec.Struct, frozen=True):
    """The result of `verify`.

    `problems` are signs of tampering. `unchecked` names the chains where a receipt's record is missing but may have been
    deleted legitimately.
    """

    records: int
    problems: list[str]
    unchecked: list[str]


def verify(
    records: Iterable[SecurityRecordView], receipts: Sequence[SecurityReceiptView], now: datetime
) -> Verdict:
    """Verify the hash chains of a complete log export. The records may be in any order and contain duplicates.

    Truncation or rehashing of the log is detected only with a receipt.
    """
    problems: list[str] = []
    unchecked: list[str] = []
    first: dict[str, SecurityRecordView] = {}
    last: dict[str, SecurityRecordView] = {}
    hashes: set[str] = set()
    for record in sorted(records, key=lambda each: each.number):
        if not _is_intact(record):
            problems.append(f"record {record.number} was changed")
        if record.hash not in hashes:
            problems += _broken_link(record, last.get(record.chain), now)
            first.setdefault(record.chain, record)
            last[record.chain] = record
            hashes.add(record.hash)
    for head in (head for receipt in receipts for head in receipt.heads):
        oldest = first.get(head.chain)
        if head.hash in hashes:
            continue
        is_before = oldest is not None and head.number < oldest.number and bool(oldest.previous_hash)
        is_expired = head.at + RETENTION <= now and (oldest is None or is_before)
        if is_expired or (is_before and head.chain not in PROTECTED_CHAINS):
            unchecked.append(head.chain)
        else:
            problems.append(f"record {head.number} is missing, or is not the one of the receipt")
    return Verdict(len(hashes), problems, sorted(set(unchecked)))


def _broken_link(
    record: SecurityRecordView, before: SecurityRecordView | None, now: datetime
) -> Iterator[str]:
    if before is not None:
        if record.previous_hash != before.hash:
            yield f"record {record.number} does not follow record {before.number} in the chain {record.chain}"
    elif (
        record.chain in PROTECTED_CHAINS
        and record.previous_at is not None
        and record.previous_at + RETENTION > now
    ):
        yield f"records before {record.number} are missing from the chain {record.chain}, and have not expired"


def _is_intact(it: SecurityRecordView) -> bool:
    origin = (it.salt, it.address, it.device)
    return (not any(origin) or _hash(*origin) == it.origin_hash) and it.hash == _hash(
        it.number, it.chain, it.id, _ms(it.at), it.what, it.actor, it.subject, it.detail, it.provider, it.token, it.count,
        it.origin_hash, it.previous_hash, _ms(it.previous_at),
    )  # fmt: skip


def _ms(at: datetime | None) -> int:
    return 0 if at is None else (at - datetime.fromtimestamp(0, UTC)) // timedelta(milliseconds=1)


def _hash(*fields: str | int) -> str:
    texts = (str(field).encode() for field in fields)
    return sha256(b"".join(b"%d:%s," % (len(text), text) for text in texts)).hexdigest()
