"""Builds the transports that cluster.yml configures for this node."""

from __future__ import annotations

from deskraft.node.config.delivery import OutboxConfig
from deskraft.node.config.keyring import Keyring
from deskraft.node.delivery.transports import DELIVERY_SECONDS, SinkTransport
from deskraft.node.delivery.transports.mail import MailTransport
from deskraft.node.delivery.transports.nats import NatsTransport
from deskraft.node.delivery.transports.push import PushTransport
from deskraft.node.delivery.transports.push_encryption import PushKeys
from deskraft.node.delivery.transports.ssrf_guard import AllowedHosts
from deskraft.node.delivery.transports.syslog import SyslogTransport
from deskraft.node.delivery.transports.webhook import WebhookPoster, WebhookTransport
from deskraft.node.delivery.transports.webhook_signature import SigningKeys
from deskraft.statemachine.delivery.sinks.model import SinkKind


def transports_of(
    cluster: str, config: OutboxConfig, secret: Keyring, public_url: str = ""
) -> dict[SinkKind, SinkTransport]:
    """The transports by the kind of sink. A kind without one is not delivered to while this node leads.

    Raises `ConfigValueError` for what cluster.yml asks and this node does not have.
    """
    poster = WebhookPoster(AllowedHosts.of(config.webhook_allow))
    transports: dict[SinkKind, SinkTransport] = {"webhook": WebhookTransport(SigningKeys(secret), poster)}
    if config.smtp is not None:
        transports["mail"] = MailTransport(cluster, config.smtp, secret)
    if config.nats is not None:
        transports["broker"] = NatsTransport(cluster, config.nats)
        if config.nats.security_log:
            transports["security-broker"] = NatsTransport(cluster, config.nats)
    if config.syslog is not None:
        transports["syslog"] = SyslogTransport(cluster, config.syslog)
    if can_push(public_url):
        transports["push"] = PushTransport(
            PushKeys(secret),
            public_url,
            WebhookPoster(AllowedHosts.of(config.webhook_allow), total_seconds=DELIVERY_SECONDS - 1),
        )
    return transports


def can_push(public_url: str) -> bool:
    """Browsers subscribe to one address, and to HTTPS alone."""
    return public_url.startswith("https://")
