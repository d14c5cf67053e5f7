"""The time zone for typed times: the cluster's, because this machine's data may differ."""

from datetime import timedelta
lazy from zoneinfo import ZoneInfo

import click

from deskraft.client.models import Space
from deskraft.wire.spaces import UtcOffsetView
lazy from deskraft.timezone_data import knows_timezone, zone_with_offsets


def zone_of(space: Space) -> ZoneInfo:
    """Return a space's time zone. Raises `click.UsageError` if neither the cluster nor this machine has data.

    The cluster sends the offsets of a few years, so this machine's data is used as long as it agrees with
    them.
    """
    periods = space.utc_offsets
    if knows_timezone(space.timezone):
        zone = ZoneInfo(space.timezone)
        if all(_agrees(zone, period) for period in periods):
            return zone
    if not periods:
        raise click.UsageError(f"this machine does not know the zone {space.timezone}")
    changes = [(int(period.starts_at.timestamp()), period.minutes * 60) for period in periods]
    return zone_with_offsets(space.timezone, changes)


def _agrees(zone: ZoneInfo, period: UtcOffsetView) -> bool:
    """Return whether a zone has the period's offset on each of its days, and at its last second."""
    days = range((period.ends_at - period.starts_at).days)
    instants = [*(period.starts_at + timedelta(day) for day in days), period.ends_at - timedelta(seconds=1)]
    return all(
        instant.astimezone(zone).utcoffset() == timedelta(minutes=period.minutes) for instant in instants
    )
