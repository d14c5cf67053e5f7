"""Builds the transports that cluster.yml configures for this node."""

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
    """Return the configured transports by kind of sink. Kinds without a transport get no deliveries while this node is the leader.

    Raises `ConfigValueError` if the configuration needs a package or file that this node lacks.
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
    """Return whether Web Push is possible: browsers subscribe per origin and only over HTTPS, so it needs an https public URL."""
    return public_url.startswith("https://")
