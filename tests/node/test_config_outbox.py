"""Tests of the `smtp`, `nats` and `outbox` keys of cluster.yml: exact parsing, and single-line errors that name the key."""

from pathlib import Path

import pytest
import trustme

from deskraft.node.config.cluster_file import ConfigError, load_config
from deskraft.node.config.delivery import Nats, OutboxConfig, Smtp, with_passwords
from deskraft.node.config.yaml_source import ConfigValueError
from tests.node.support.cluster_file import VALID_CONFIG

FULL = (
    VALID_CONFIG
    + """\
smtp:
  host: mail.example.org
  security: tls
  user: desk
  password_env: DESKRAFT_SMTP_PASSWORD
  from: "Коворкинг <desk@example.org>"
  page_url: "https://desk.example.org/"
nats:
  servers: ["nats://127.0.0.1:4222", "tls://broker.example.org:4222"]
  stream: DESKS
  prefix: town.desks
  user: desk
  password_env: DESKRAFT_NATS_PASSWORD
outbox:
  webhook_allow: [Hooks.internal, "127.0.0.1:9000", 10.0.0.0/8, "::1"]
"""
)
SMTP = Smtp(
    "mail.example.org",
    465,
    "tls",
    "Коворкинг <desk@example.org>",
    "desk",
    "DESKRAFT_SMTP_PASSWORD",
    page_url="https://desk.example.org",
)
NATS = Nats(
    ("nats://127.0.0.1:4222", "tls://broker.example.org:4222"),
    "DESKS",
    "town.desks",
    "desk",
    "DESKRAFT_NATS_PASSWORD",
)


def _outbox(folder: Path, text: str) -> OutboxConfig:
    path = folder / "cluster.yml"
    path.write_text(text, encoding="utf-8")
    return load_config(path).outbox


def test_outbox_config_is_empty_by_default(tmp_path: Path) -> None:
    """The `smtp`, `nats` and `outbox` keys are all optional."""
    assert _outbox(tmp_path, VALID_CONFIG) == OutboxConfig(None, None, ())


def test_every_host_setting_accepts_a_compose_name_with_an_underscore(tmp_path: Path) -> None:
    path = tmp_path / "cluster.yml"
    path.write_text(
        VALID_CONFIG.replace("127.0.0.1", "desk_node")
        + """\
smtp: {host: mail_relay, security: none, from: a@b.example, page_url: "http://desk_proxy"}
nats: {servers: ["nats://event_broker:4222"]}
syslog: {server: "tcp://log_relay"}
outbox: {webhook_allow: [hook_receiver]}
public_url: http://desk_proxy
metrics: desk_node:9100
tracing: {endpoint: "http://otel_collector:4318/v1/traces"}
""",
        encoding="utf-8",
    )
    config = load_config(path)
    assert config.outbox.smtp.host == "mail_relay"
    assert config.web.metrics == ("desk_node", 9100)
    assert config.nodes["n1"].raft_host == "desk_node"


def test_outbox_keys_are_parsed_exactly(tmp_path: Path) -> None:
    """Every key maps to its field, and the default SMTP port depends on `security`."""
    allow = ("hooks.internal", "127.0.0.1:9000", "10.0.0.0/8", "::1")
    assert _outbox(tmp_path, FULL) == OutboxConfig(SMTP, NATS, allow)
    bare = (
        VALID_CONFIG
        + 'smtp: {host: localhost, security: none, from: "a@b.example"}\nnats: {servers: ["nats://h:1"]}\n'
    )
    expected = OutboxConfig(Smtp("localhost", 25, "none", "a@b.example"), Nats(("nats://h:1",)))
    assert _outbox(tmp_path, bare) == expected
    assert expected.nats is not None
    assert (expected.nats.stream, expected.nats.prefix) == ("DESKRAFT", "deskraft")


def test_smtp_ca_file_is_validated_on_load(tmp_path: Path) -> None:
    """A wrong `ca_file` fails at startup instead of at the first email. The path is relative to the config file's directory."""
    text = VALID_CONFIG + 'smtp: {host: localhost, from: "a@b.example", ca_file: ca.pem}\n'
    with pytest.raises(
        ConfigError, match=r"smtp\.ca_file: no certificates can be read from .*ca\.pem: No such file"
    ):
        _outbox(tmp_path, text)
    (tmp_path / "ca.pem").write_text("no certificate")
    with pytest.raises(ConfigError, match=r"smtp\.ca_file: no certificates can be read from .*ca\.pem: "):
        _outbox(tmp_path, text)
    trustme.CA().cert_pem.write_to_path(str(tmp_path / "ca.pem"))
    smtp = _outbox(tmp_path, text).smtp
    assert smtp is not None and smtp.ca_file == str(tmp_path / "ca.pem")


def test_passwords_come_from_environment_and_are_hidden_in_repr(tmp_path: Path) -> None:
    """Loading the file needs no passwords, because only a running node uses them. They must never appear in a log line."""
    config = _outbox(tmp_path, FULL)
    environment = {"DESKRAFT_SMTP_PASSWORD": "s3cret", "DESKRAFT_NATS_PASSWORD": "t0p"}
    ready = with_passwords(config, environment)
    assert ready.smtp is not None and ready.nats is not None
    assert (ready.smtp.password, ready.nats.password) == ("s3cret", "t0p")
    assert "s3cret" not in repr(ready) and "t0p" not in repr(ready)
    with pytest.raises(
        ConfigValueError, match="the environment variable DESKRAFT_NATS_PASSWORD is not set"
    ) as caught:
        with_passwords(config, {"DESKRAFT_SMTP_PASSWORD": "s3cret"})
    assert caught.value.key == "nats.password_env"
    assert with_passwords(OutboxConfig(), {}) == OutboxConfig()


INVALID_INPUTS = [
    ("host: mail.example.org", "host: mail/x", "smtp.host: 'mail/x' is not allowed: a host name or"),
    ("  host: mail.example.org\n", "", "smtp.host: the key is missing"),
    ("security: tls", "security: ssl", "smtp.security: 'ssl' is not one of none, starttls, tls"),
    ("security: tls", "security: none", "smtp.security: a password is not sent without TLS"),
    ("security: tls", "security: tls\n  port: 0", "smtp.port: 0 is not between 1 and 65535"),
    ("<desk@example.org>", "", "smtp.from: 'Коворкинг ' is not an email address"),
    (
        "<desk@example.org>",
        "<стол@example.org>",
        "smtp.from: 'Коворкинг <стол@example.org>' is not an email address",
    ),
    ("<desk@example.org>", "<desk@>", "smtp.from: 'Коворкинг <desk@>' is not an email address"),
    ("https://desk.example.org/", "desk.example.org", "smtp.page_url: 'desk.example.org' is not a URL"),
    ("  user: desk\n", "", "smtp.user: the key is missing; password_env needs it"),
    ("  password_env: DESKRAFT_SMTP_PASSWORD\n", "", "smtp.password_env: the key is missing; user"),
    ("DESKRAFT_SMTP_PASSWORD", "$X", "smtp.password_env: '$X' is not allowed"),
    ("page_url", "pageurl", "smtp.pageurl: unknown key; did you mean page_url?"),
    ("nats://127.0.0.1:4222", "127.0.0.1:4222", "nats.servers[0]: '127.0.0.1:4222' is not a server address"),
    ("nats://127", "nats://u:p@127", "nats.servers[0]: a password does not belong in the file"),
    ("stream: DESKS", "stream: a.b", "nats.stream: 'a.b' is not allowed"),
    ("prefix: town.desks", "prefix: town.>", "nats.prefix: 'town.>' is not allowed"),
    ("10.0.0.0/8", "10.0.0.1/8", "outbox.webhook_allow[2]: '10.0.0.1/8' is not a host name"),
    ("Hooks.internal", "300.1.1.1", "outbox.webhook_allow[0]: '300.1.1.1' is not a host name"),
    ("webhook_allow", "webhooks", "outbox.webhooks: unknown key; did you mean webhook_allow?"),
]


@pytest.mark.parametrize(("old", "new", "expected"), INVALID_INPUTS, ids=[m[2][:60] for m in INVALID_INPUTS])
def test_outbox_config_error_is_one_line(tmp_path: Path, old: str, new: str, expected: str) -> None:
    """Each case makes one invalid change to a valid file and expects a single-line error."""
    assert old in FULL
    with pytest.raises(ConfigError) as caught:
        _outbox(tmp_path, FULL.replace(old, new, 1))
    assert str(caught.value).startswith(f"cluster.yml: {expected}")
    assert "\n" not in str(caught.value)


def test_misspelled_syslog_key_is_rejected(tmp_path: Path) -> None:
    with pytest.raises(ConfigError, match=r"syslog\.cafile: unknown key; did you mean ca_file\?"):
        _outbox(tmp_path, VALID_CONFIG + 'syslog: {server: "tls://siem.example.org", cafile: ca.pem}\n')
