"""What the verdict, the commands and the doctor say about lasting failures of background work."""

from collections.abc import Iterable

from deskraft.wire.cluster import FailureView

BACKUP_PAGE = "docs/operating/runbook/backup-old.md"
SEGMENT_PAGE = "docs/operating/runbook.md#no-node-has-an-intact-segment"
SINK_KINDS = ("sink-failing", "sink-disabled", "sink-restored")


def combined(failures: Iterable[FailureView]) -> list[FailureView]:
    """Drop repeated reports. Every node reports the sinks, and a node may have answered at two addresses."""
    unique = {
        (failure.kind, failure.subject, failure.node_id if failure.kind == "archive" else ""): failure
        for failure in failures
    }
    return [unique[key] for key in sorted(unique)]


def failure_phrases(failures: Iterable[FailureView]) -> list[str]:
    """Return short phrases for the verdict's summary, without repetitions."""
    return list(dict.fromkeys(map(_phrase, failures)))


def failure_text(failure: FailureView) -> str:
    """Say what fails, since when, and why."""
    since = f" since {failure.since:%Y-%m-%d %H:%M} UTC" if failure.since else ""
    match failure.kind:
        case "backup":
            made_at = failure.last_backup_at
            newest = f"the newest is from {made_at:%Y-%m-%d %H:%M} UTC" if made_at else "no backup is known"
            what = f"backups to {failure.subject} have failed on {failure.node_id}{since}, and {newest}"
        case "sink-failing":
            what = f"delivery to {_sink_name(failure)} has failed{since}"
        case "sink-disabled":
            what = f"delivery to {_sink_name(failure)} has been disabled{since}"
        case "sink-restored":
            what = f"{_sink_name(failure)} waits after a restore"
        case "archive":
            what = f"{failure.node_id} can write no snapshot, and its journal has grown{since}"
        case _:
            what = f"{failure.subject} has failed on {failure.node_id}{since}"
    return f"{what}: {failure.why}"


def failure_warning(failure: FailureView) -> str:
    """Return the two lines that a command prints: the failure and its remedy."""
    return f"WARNING: {failure_text(failure)}\n  {failure.remedy}"


def _phrase(failure: FailureView) -> str:
    match failure.kind:
        case "backup":
            return "backups fail"
        case "sink-failing":
            return f"delivery to {failure.host or failure.subject} fails"
        case "sink-disabled":
            return f"delivery to {failure.host or failure.subject} is disabled"
        case "sink-restored":
            return f"the webhook at {failure.host} waits after a restore"
        case "archive":
            return f"a damaged archive file blocks snapshots on {failure.node_id}"
    return f"{failure.subject} fails"


def _sink_name(failure: FailureView) -> str:
    if failure.host:
        return f"the webhook {failure.subject} at {failure.host}"
    return f"the sink {failure.subject}"
