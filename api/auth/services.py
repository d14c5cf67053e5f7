"""Services shared by a node's endpoints; wired once, in `app.build_app`."""

from __future__ import annotations

import asyncio
from dataclasses import dataclass, field
from typing import TYPE_CHECKING

from deskraft.api.accounts.sso.relying_party import RelyingParty
from deskraft.api.auth.access_tokens import TokenUses
from deskraft.api.auth.failures import FailureRecorder
from deskraft.api.auth.feed_secrets import FeedSecrets
from deskraft.api.auth.login_throttle import DeviceTokens, LoginThrottle
from deskraft.api.auth.password_hashing import PasswordHasher
from deskraft.api.auth.signing_keys import SigningRing
from deskraft.api.auth.tokens import AccessTokens, BrowserCookies, MemberTokens, RefreshTokens
from deskraft.api.core.access_log import AccessLog
from deskraft.api.core.concurrency_limits import ConcurrencyLimits
from deskraft.api.core.content import KeptAnswers
from deskraft.api.core.cors import Origins
from deskraft.api.core.deadlines import Deadlines
from deskraft.api.core.metrics import RequestMetrics
from deskraft.api.core.rate_limit import RateLimiter
from deskraft.api.core.serializers import BookingTexts
from deskraft.api.delivery.events.hub import EventHub
from deskraft.api.delivery.sinks.webhook_tools import WebhookTools
from deskraft.api.spaces.spaces.availability import DayPages
from deskraft.node.config.cluster_file import Config
from deskraft.node.config.derived_secrets import DerivedSecrets
from deskraft.node.config.keyring import DerivedKeys, Keyring
from deskraft.node.delivery.address_confirmation import AddressCodes, RefusalLinks
from deskraft.node.delivery.runner import OutboxRunner
from deskraft.node.replica import Replica
from deskraft.node.runtime.garbage_collector import Collector
from deskraft.node.runtime.loop_lag import LoopLag
from deskraft.node.scheduled_backups import ScheduledBackups
from deskraft.node.transport.certificates import Certificates
from deskraft.statemachine.records.sso import Provider

if TYPE_CHECKING:
    from deskraft.node.runtime.tracing import Tracing


@dataclass(slots=True)
class Services:
    """The node's replica and the helpers around it. `budget_seconds` is for the cluster's part of a request.

    `config` and what is made from it change while the node runs: `api.cluster.reload`.
    """

    replica: Replica
    config: Config
    node_id: str
    access_tokens: AccessTokens
    signing_ring: SigningRing
    refresh_tokens: RefreshTokens
    member_tokens: MemberTokens
    secret: Keyring
    fingerprint_keys: DerivedKeys
    passwords: PasswordHasher
    throttle: LoginThrottle
    failures: FailureRecorder
    device_tokens: DeviceTokens
    day_pages: DayPages
    kept_answers: KeptAnswers
    booking_texts: BookingTexts
    metrics: RequestMetrics
    access_log: AccessLog
    collector: Collector
    loop_lag: LoopLag
    origins: Origins
    browser_cookies: BrowserCookies
    concurrency: ConcurrencyLimits
    feed_secrets: FeedSecrets
    invitation_secrets: DerivedSecrets
    token_secrets: DerivedSecrets
    reset_secrets: DerivedSecrets
    token_uses: TokenUses
    sso: RelyingParty
    streams: EventHub
    address_codes: AddressCodes
    refusal_links: RefusalLinks
    webhooks: WebhookTools
    budget_seconds: float
    deadlines: Deadlines
    certificates: Certificates
    outbox: OutboxRunner | None = None  # of a node that is a process
    backups: ScheduledBackups | None = None  # the same
    tracing: Tracing | None = None
    rate_limiter: RateLimiter = field(default_factory=RateLimiter)
    reloading: asyncio.Lock = field(default_factory=asyncio.Lock)
    provider_seeds: tuple[Provider, ...] = ()  # of cluster.yml, with their secrets
    sso_logged_second: int = 0  # when a failed single sign-on was last logged
