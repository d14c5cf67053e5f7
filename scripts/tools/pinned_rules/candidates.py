"""Rewrites the logs that tests applied into logs that a real cluster could hold at one rules version.

Many tests set the version directly. A candidate starts at version 1, as every cluster does, and rises by `RaiseVersion` commands. These
are appended to existing entries, because commands refer to earlier changes by their index and position.
"""

import zlib
from collections.abc import Iterator, Set
from contextlib import suppress
from pathlib import Path

from msgspec import msgpack, structs

from deskraft.statemachine.cluster.upgrades.model import RaiseVersion
from deskraft.statemachine.limits import MAX_STAMP_MS
from deskraft.statemachine.protocol import (
    KEEP_NODE_KEY_MS,
    Envelope,
    decode_batch,
    decode_envelope,
    encode_batch,
    encode_envelope,
)
from deskraft.statemachine.versions import SINCE
from scripts.tools.pinned_rules.replay import Log

UPGRADED_EVERY = 4  # One in so many logs is also tried with an upgrade in its second half.


def candidates(folder: Path, version: int, limit_names: Set[str]) -> Iterator[Log]:
    """Yield the logs that `collect` saved in the folder, for that version: short ones first, and those with lowered limits last.

    A log keeps only the lowered limits that are in `limit_names`.
    """
    logs = [msgpack.decode(zlib.decompress(path.read_bytes()), type=Log) for path in sorted(folder.iterdir())]
    logs = [
        structs.replace(
            log, limits={name: log.limits[name] for name in sorted(log.limits.keys() & limit_names)}
        )
        for log in logs
    ]
    logs.sort(key=lambda log: (bool(log.limits), sum(len(payload) for _, payload in log.entries)))
    for number, log in enumerate(logs):
        yield _at_version(log, version, last_upgrade=0)
        if version > 1 and (log.is_directed or number % UPGRADED_EVERY == 0):
            yield _at_version(log, version, last_upgrade=len(log.entries) * 2 // 3)
        # A gate's test ends with the command whose rule changed. Upgrading last runs that command under the old rule.
        if version > 1 and log.is_directed:
            yield _at_version(log, version, last_upgrade=len(log.entries) - 1)


def _at_version(log: Log, version: int, last_upgrade: int) -> Log:
    """Raise the version in the first entry, except that the last step waits for the entry at position `last_upgrade`."""
    entries, current = [], 1
    for position, (index, payload) in enumerate(log.entries):
        try:
            batch = decode_batch(payload)
        except ValueError:  # Some tests apply a damaged entry on purpose.
            entries.append((index, payload))
            continue
        envelopes = [
            encoded for data in batch.envelopes if (encoded := _encoded_for(current, data)) is not None
        ]
        while current < (version if position >= last_upgrade else version - 1):
            current += 1
            upgrade = Envelope(
                0,
                "cluster",
                f"raise-{current}",
                b"",
                KEEP_NODE_KEY_MS,
                MAX_STAMP_MS,
                "",
                RaiseVersion(current),
            )
            envelopes.append(encode_envelope(upgrade, 1))
        entries.append((index, encode_batch(batch.stamp_ms, envelopes)))
    return structs.replace(log, entries=entries)


def _encoded_for(version: int, data: bytes) -> bytes | None:
    """Encode an envelope without the fields that came after that version. Return None for the test's own `RaiseVersion`."""
    with suppress(ValueError):
        envelope = decode_envelope(data)
        if isinstance(envelope.command, RaiseVersion):
            return None
        if version < SINCE["AttributedEnvelope"]:
            envelope = Envelope(*structs.astuple(envelope)[: len(Envelope.__struct_fields__)])
        return encode_envelope(envelope, version)
    return data
