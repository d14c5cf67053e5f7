"""Keeps the diff of the recorded API samples down to the lines that really changed.

Much of a recording differs from run to run. Random ids are replaced by repeatable ones, so that samples from different
runs still refer to one another. A line that differs from the stored line only in a `VOLATILE` value stays as it is stored.
"""

import difflib
import hashlib
import re

_UUID = re.compile(r"[0-9a-f]{8}-[0-9a-f]{4}-7[0-9a-f-]{21}")

# Patterns of the values that differ from run to run. Group 1 is the text before the value.
VOLATILE = {
    "shortened secret": r"()[\w-]+…",
    "token or digest": r'("(?:affected_token|device_token|token|digest)": )"[^"]*"',
    "entity tag": r'((?:ETag|If-None-Match): (?:W/)?)"[^"]*"',
    "QR code": r'("size": |"path": )(?:\d+|"M[^"]*")',
    "time of the run": r'("(?:(?:created|cancelled|refreshed|expires|blocked)_at|at|time)": )"[^"]*T[^"]*"',
    "node that was asked": r"(127\.0\.0\.1:)\d+",
    "elected node": r'("(?:node_id|leader_id|to)": )"n\d"',
    "role of a node": r'("role": )"(?:leader|follower)"',
    "replication state": r'("(?:match_index|reachable|term)": )\w+',
    "log index": r'(-Index: |"(?:\w*index|entry|number|oldest|newest)\\?": ?|/receipts/)\d+',
    "log position": r'("|after=)\d+\.\d+(?=[">])',
    "delay": r"(Retry-After: |Max-Age=)\d+",
    "metric": r"^(deskraft_\S+ ).*",
}


def with_repeatable_ids(samples: dict[str, str]) -> dict[str, str]:
    """Replace each random id by an id derived from the name of the first sample that shows it."""
    replacements: dict[str, str] = {}
    for name, text in samples.items():
        new_ids = [id_ for id_ in dict.fromkeys(_UUID.findall(text)) if id_ not in replacements]
        for number, id_ in enumerate(new_ids):
            digits = hashlib.sha256(f"{name} {number}".encode()).hexdigest()
            replacements[id_] = (
                f"01a2{digits[:4]}-{digits[4:8]}-7{digits[8:11]}-8{digits[11:14]}-{digits[14:26]}"
            )
    return {name: _UUID.sub(lambda match: replacements[match[0]], text) for name, text in samples.items()}


def updated(stored: str, recorded: str) -> str:
    """Return the recorded sample, with the stored text of every line that differs only in volatile values."""
    stored_lines = stored.splitlines(keepends=True)
    lines = recorded.splitlines(keepends=True)
    matcher = difflib.SequenceMatcher(
        a=[_masked(line) for line in stored_lines],
        b=[_masked(line) for line in lines],
        autojunk=False,
    )
    for stored_start, start, length in matcher.get_matching_blocks():
        lines[start : start + length] = stored_lines[stored_start : stored_start + length]
    return "".join(lines)


def _masked(line: str) -> str:
    for pattern in VOLATILE.values():
        line = re.sub(pattern, r"\1*", line)
    return line
