"""Services that every layer may use. `app.build_app` constructs them once."""

import asyncio
from dataclasses import dataclass, field
from pathlib import Path
from typing import TYPE_CHECKING, cast

from deskraft.api.core.transport.access_log import AccessLog
from deskraft.api.core.transport.concurrency_limits import ConcurrencyLimits
from deskraft.api.core.transport.content import ResponseCache
from deskraft.api.core.transport.cors import Origins
from deskraft.api.core.transport.deadlines import Deadlines
from deskraft.api.core.transport.large_responses import LargeResponses
from deskraft.api.core.transport.metrics import RequestMetrics
from deskraft.api.core.transport.rate_limit import RateLimiter
from deskraft.api.core.transport.request_budget import RequestBudget
from deskraft.api.core.views.serializers import BookingTexts
from deskraft.node.backup.schedule import ScheduledBackups
from deskraft.node.config.cluster_file import Config
from deskraft.node.config.keyring import DerivedKeys, Keyring
from deskraft.node.delivery.runner import OutboxRunner
from deskraft.node.replica import Replica
from deskraft.node.runtime.garbage_collector import Collector
from deskraft.node.runtime.loop_lag import LoopLag
from deskraft.node.transport.certificates import Certificates
from deskraft.wire.cluster import LoopbackNameView

if TYPE_CHECKING:  # A dataclass resolves its fields' lazy names, so every node would load OpenTelemetry.
    from deskraft.node.runtime.tracing import Tracing


class FeatureServices:
    """A registry of feature-specific services, looked up by class: `services.features[EventHub]`.

    It lets lower layers hold these services without importing them.
    """

    def __init__(self, *services: object) -> None:
        self._by_class = {type(service): service for service in services}

    def __getitem__[T](self, kind: type[T]) -> T:
        return cast("T", self._by_class[kind])

    def __setitem__[T](self, kind: type[T], service: T) -> None:
        self._by_class[kind] = service


@dataclass(slots=True, kw_only=True)
class CoreServices:
    """The node's replica and the services shared by all endpoints. `budget_seconds` is how long a request may wait for the cluster.

    `api.cluster.reload` replaces `config`, and the values derived from it, while the node runs.
    """

    replica: Replica
    config: Config
    node_id: str
    secret: Keyring
    fingerprint_keys: DerivedKeys
    response_cache: ResponseCache
    booking_texts: BookingTexts
    metrics: RequestMetrics
    access_log: AccessLog
    collector: Collector
    loop_lag: LoopLag
    origins: Origins
    concurrency: ConcurrencyLimits
    budget_seconds: float
    deadlines: Deadlines
    certificates: Certificates
    features: FeatureServices
    outbox: OutboxRunner | None = None  # The outbox runner exists only when the node runs as a process.
    backups: ScheduledBackups | None = None  # Scheduled backups exist only when the node runs as a process.
    data_dir: Path | None = None  # The data directory, if the node runs as a process.
    loopback_name: LoopbackNameView | None = None
    tracing: Tracing | None = None
    rate_limiter: RateLimiter = field(default_factory=RateLimiter)
    large_responses: LargeResponses = field(default_factory=LargeResponses)
    request_budget: RequestBudget = field(default_factory=RequestBudget)
    reloading: asyncio.Lock = field(default_factory=asyncio.Lock)
