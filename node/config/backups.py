"""The `s3` and `bootstrap.backup` sections of cluster.yml: this node's access to object storage, and the initial backup schedule."""

import re
from dataclasses import dataclass
from pathlib import Path

from deskraft.node.config.yaml_source import ConfigValueError, Section, take_text, take_whole
from deskraft.statemachine.cluster.backups.model import LOCATION_PATTERN, BackupSchedule
from deskraft.statemachine.limits import MAX_BACKUP_MINUTES, MAX_BACKUPS_KEPT, MIN_BACKUP_MINUTES

S3_SCHEME = "s3://"
DEFAULT_KEPT = 28

_EVERY = re.compile(r"[0-9]{1,6}[mhd]")
_UNIT_MINUTES = {"m": 1, "h": 60, "d": 24 * 60}
_AWS_REGION = re.compile(r"(?:\.|s3-|fips-)([a-z]{2}(?:-[a-z]+)+-[0-9]+)\.(?:vpce\.)?amazonaws\.com\b")
_ENDPOINT = re.compile(r"https?://[^\s/@?#]+/?")


@dataclass(frozen=True)
class S3Config:
    """The `s3` settings of cluster.yml.

    Without `credentials_file`, the keys come from environment variables. Without `ca_file`, the system's CA certificates are used.
    """

    endpoint: str
    region: str = ""
    credentials_file: Path | None = None
    ca_file: Path | None = None

    @property
    def signing_region(self) -> str:
        """The region for request signing: `region`, else the region in an AWS host name, else us-east-1.

        Querying the bucket's region would need an additional permission.
        """
        in_host = _AWS_REGION.search(self.endpoint)
        return self.region or (in_host[1] if in_host else "us-east-1")


def take_s3(key: str, value: object, folder: Path) -> S3Config:
    """Parse the `s3` section, resolving relative paths against `folder`. Raise `ConfigValueError` if it is invalid."""

    def path(key: str, value: object) -> Path:
        return folder / take_text(key, value)

    section = Section(key, value)
    config = S3Config(
        take_text(*section.take("endpoint"), _ENDPOINT, "a URL such as https://s3.example.org").rstrip("/"),
        section.optional("region", S3Config.region, take_text),
        section.optional("credentials_file", None, path),
        section.optional("ca_file", None, path),
    )
    section.close()
    return config


def take_schedule(key: str, value: object, folder: Path) -> BackupSchedule:
    """Parse a backup schedule `{every, keep, to}`, resolving a relative `to` against `folder`. Raise `ConfigValueError` if it is invalid."""
    section = Section(key, value)
    every = take_text(*section.take("every"), _EVERY, "a time such as 30m, 6h or 1d")
    minutes = int(every[:-1]) * _UNIT_MINUTES[every[-1]]
    if not MIN_BACKUP_MINUTES <= minutes <= MAX_BACKUP_MINUTES:
        raise ConfigValueError(section.key("every"), f"{every} is not between 1m and 31d")
    keep = section.optional("keep", DEFAULT_KEPT, take_whole, 1, MAX_BACKUPS_KEPT)
    to = take_text(*section.take("to"))
    location = to if "://" in to else str(folder / to)
    if not re.match(LOCATION_PATTERN, location):
        raise ConfigValueError(section.key("to"), "a folder or s3://bucket/prefix expected")
    section.close()
    return BackupSchedule(minutes, keep, location)
