"""Tests of cluster.yml: valid files are parsed exactly, and every error is a single line that names the key."""

import os
from ipaddress import ip_network
from pathlib import Path

import pytest

from deskraft.node.config.cluster_file import (
    Config,
    ConfigError,
    NodeAddress,
    joining_config,
    load_config,
    member_address,
)
from deskraft.node.config.tls import TlsConfig
from deskraft.node.config.web import WebConfig
from deskraft.node.config.yaml_source import ConfigValueError
from deskraft.node.raft import membership
from deskraft.node.raft.membership import Configuration, ConfigurationAt
from deskraft.statemachine.spaces.spaces.model import NewSpace, Seat
from tests.node.support.cluster_file import VALID_CONFIG


def _load(folder: Path, text: str) -> Config:
    path = folder / "cluster.yml"
    path.write_text(text, encoding="utf-8")
    return load_config(path)


def _validation_error(folder: Path, text: str) -> str:
    with pytest.raises(ConfigError) as caught:
        _load(folder, text)
    return str(caught.value)


def test_valid_config_is_parsed_exactly(tmp_path: Path) -> None:
    """Every key maps to its field, and relative paths are resolved against the directory of the config file."""
    config = _load(tmp_path, VALID_CONFIG)
    assert config.cluster == "demo"
    assert list(config.nodes) == ["n1", "n2", "n3"]
    assert config.nodes["n1"] == NodeAddress("127.0.0.1", 7001, "127.0.0.1", 8001)
    assert config.nodes["n3"].raft == "[::1]:7003"
    assert config.nodes["n3"].api == "desk3.example:8003"
    assert config.data_dir == tmp_path / "data"
    assert config.secret_file == tmp_path / "data" / "secret"
    assert config.snapshot_every_entries == 50_000
    assert config.bootstrap is not None
    assert config.bootstrap.admin_login == "admin"
    assert config.bootstrap.admin_password_env == "DESKRAFT_ADMIN_PASSWORD"
    seats = (Seat("A1", "A1"), Seat("A2", "У окна"))
    space = NewSpace("hq", "Коворкинг на Мясницкой", "Europe/Moscow", 480, 1440, 60, seats)
    assert config.bootstrap.spaces == (space,)


def test_public_url_may_have_path(tmp_path: Path) -> None:
    smtp = "smtp: {host: mail.example, from: desk@example.org, security: none}\n"
    config = _load(tmp_path, f"{VALID_CONFIG}{smtp}public_url: https://Example.org:443/Office/desks/\n")
    assert config.web.public_url == "https://example.org/Office/desks"
    assert (config.web.public_origin, config.web.base_path) == ("https://example.org", "/Office/desks")
    assert config.outbox.smtp is not None and config.outbox.smtp.page_url == config.web.public_url


@pytest.mark.parametrize(
    ("typed", "converted"),
    [
        ("Пример.РФ", "xn--e1afmkfd.xn--p1ai"),
        ("desks.пример.рф:8443", "desks.xn--e1afmkfd.xn--p1ai:8443"),
        ("straße.de", "xn--strae-oqa.de"),
        ("xn--e1afmkfd.xn--p1ai", "xn--e1afmkfd.xn--p1ai"),
        ("my_desks.example.org", "my_desks.example.org"),
        ("[2001:db8:0::1]:8443", "[2001:db8:0::1]:8443"),
    ],
)
def test_hosts_of_urls_are_converted_to_ascii(tmp_path: Path, typed: str, converted: str) -> None:
    text = VALID_CONFIG.replace("n1: {", f'n1: {{url: "https://{typed}", ')
    text += f'public_url: "https://{typed}/desks"\n'
    text += f'smtp: {{host: mail.example, from: desk@example.org, page_url: "https://{typed}/mail/"}}\n'
    config = _load(tmp_path, text)
    assert config.nodes["n1"].url == f"https://{converted}"
    assert config.web.public_url == f"https://{converted}/desks"
    assert config.outbox.smtp is not None and config.outbox.smtp.page_url == f"https://{converted}/mail"


@pytest.mark.parametrize("url", ["https://пример..рф", f"https://{'я' * 70}.рф", "https://[пример.рф"])
def test_host_without_an_ascii_form_is_rejected(tmp_path: Path, url: str) -> None:
    smtp = f'smtp: {{host: mail.example, from: desk@example.org, page_url: "{url}"}}\n'
    assert "smtp.page_url: " in _validation_error(tmp_path, VALID_CONFIG + smtp)
    assert "public_url: " in _validation_error(tmp_path, f'{VALID_CONFIG}public_url: "{url}"\n')


def test_public_url_proxies_and_other_web_settings_are_parsed(tmp_path: Path) -> None:
    """`public_url` and `trusted_proxies` are normalised, and links in emails default to `public_url`."""
    more = (
        "public_url: https://Desks.example.org:443/\n"
        'trusted_proxies: ["10.0.0.0/8", "2001:db8::1"]\n'
        "smtp: {host: mail.example, from: desk@example.org, security: none}\n"
        'metrics: "127.0.0.1:9101"\n'
        "access_log: all\n"
    )
    config = _load(tmp_path, VALID_CONFIG + more)
    networks = (ip_network("10.0.0.0/8"), ip_network("2001:db8::1/128"))
    assert config.web == WebConfig("https://desks.example.org", networks, ("127.0.0.1", 9101), "all")
    assert config.outbox.smtp is not None and config.outbox.smtp.page_url == "https://desks.example.org"
    assert _load(tmp_path, VALID_CONFIG).web == WebConfig()
    assert _load(tmp_path, VALID_CONFIG + "access_log: off\n").web.access_log == "off"


def test_bind_address_may_differ_from_advertised_address(tmp_path: Path) -> None:
    """A node in a container cannot bind to the address that its peers use to reach it."""
    listens = 'api: "127.0.0.1:8001"'
    text = VALID_CONFIG.replace(listens, f'{listens}, bind: {{raft: "0.0.0.0:7001", api: "[::]:80"}}')
    first, second, _ = _load(tmp_path, text).nodes.values()
    assert (first.raft, first.listens_raft, first.listens_api) == (
        "127.0.0.1:7001",
        ("0.0.0.0", 7001),
        ("::", 80),
    )
    assert (second.listens_raft, second.listens_api) == (("127.0.0.1", 7002), ("127.0.0.1", 8002))
    assert "nodes.n1.bind.raft: bad port" in _validation_error(
        tmp_path, text.replace("0.0.0.0:7001", "0.0.0.0:0")
    )


def test_tls_paths_expand_node_id_and_mode_defaults_to_require(tmp_path: Path) -> None:
    """All nodes share one config file, so `{id}` in a path selects each node's own certificate."""
    files = 'cert_file: "certs/{id}.pem", key_file: "/etc/{id}/key"'
    config = _load(
        tmp_path,
        f"{VALID_CONFIG}tls: {{{files}, mode: accept}}\npeer_tls: {{{files}, ca_file: certs/ca.pem}}\n",
    )
    assert config.tls is not None and config.peer_tls is not None
    own = tmp_path / "certs/n2.pem", Path("/etc/n2/key")
    assert config.tls.of("n2") == TlsConfig(*own, mode="accept")
    assert config.peer_tls.of("n2") == TlsConfig(*own, tmp_path / "certs/ca.pem", "require")


def test_member_url_is_optional_and_requires_scheme(tmp_path: Path) -> None:
    """`url` gives a member's own external address, for example that of a TLS-terminating proxy in front of it."""
    listens = 'api: "127.0.0.1:8001"'
    assert listens in VALID_CONFIG
    config = _load(tmp_path, VALID_CONFIG.replace(listens, f"{listens}, url: https://n1.example.org"))
    assert [node.url for node in config.nodes.values()] == ["https://n1.example.org", "", ""]
    assert "nodes.n1.url: 'n1.example.org' is not allowed" in _validation_error(
        tmp_path, VALID_CONFIG.replace(listens, f"{listens}, url: n1.example.org")
    )


@pytest.mark.parametrize(
    ("line", "expected"),
    [
        (
            "public_url: desks.example.org",
            "public_url: 'desks.example.org' is not allowed: the address that people",
        ),
        ("public_url: https://example.org/desks?page=1", "public_url: "),
        ("public_url: https://example.org/a/../b", "public_url: the path '/a/../b' is not allowed"),
        ("public_url: https://example.org//desks", "public_url: the path '//desks' is not allowed"),
        ("public_url: https://example.org/a;b", "public_url: the path '/a;b' is not allowed"),
        ("public_url: https://example.org/api/desks", "public_url: the path cannot begin with /api"),
        ("public_url: https://a:b@desks.example.org", "public_url: "),
        ('metrics: "127.0.0.1:8001"', "metrics: duplicate address 127.0.0.1:8001"),
        ("access_log: on", "access_log: True is not allowed: off, errors or all expected"),
        ("tls: {cert_file: a.pem}", "tls.key_file: the key is missing"),
        ("tls: {cert_file: a, key_file: b, mode: maybe}", "tls.mode: 'maybe' is not allowed: accept or"),
        ("tls: {cert_file: a, key_file: b, ca_file: c}", "tls.ca_file: unknown key"),
        ("peer_tls: {cert_file: a, key_file: b}", "peer_tls.ca_file: the key is missing"),
        ("trusted_proxies: 10.0.0.0/8", "trusted_proxies: a list expected"),
        ("trusted_proxies: [10.0.0.1/8]", "trusted_proxies[0]: '10.0.0.1/8' is not a network"),
    ],
)
def test_invalid_web_or_tls_setting_is_rejected(tmp_path: Path, line: str, expected: str) -> None:
    assert expected in _validation_error(tmp_path, f"{VALID_CONFIG}{line}\n")


def test_paths_do_not_depend_on_working_directory(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """Paths resolve correctly when cluster.yml is given by a relative path and `data_dir` is absolute."""
    (tmp_path / "cluster.yml").write_text(
        VALID_CONFIG.replace("data_dir: data", "data_dir: /srv/desk"), encoding="utf-8"
    )
    monkeypatch.chdir(tmp_path)
    config = load_config(Path("cluster.yml"))
    assert config.data_dir == Path("/srv/desk")
    assert config.secret_file == tmp_path / "data" / "secret"


def test_demo_config_in_repository_is_valid() -> None:
    """The cluster.yml that scripts/run uses defines three members and two spaces with 24 seats in total."""
    config = load_config(Path(__file__).parents[2] / "cluster.yml")
    assert list(config.nodes) == ["n1", "n2", "n3"]
    assert config.nodes["n2"].api == "127.0.0.1:8002"
    assert config.bootstrap is not None
    assert [len(space.seats) for space in config.bootstrap.spaces] == [16, 8]


def test_five_members_and_snapshot_interval_are_accepted(tmp_path: Path) -> None:
    more = "".join(f'  n{i}: {{raft: "127.0.0.1:710{i}", api: "127.0.0.1:810{i}"}}\n' for i in (4, 5))
    text = VALID_CONFIG.replace("data_dir:", f"{more}data_dir:") + "snapshot_every_entries: 1000\n"
    config = _load(tmp_path, text)
    assert len(config.nodes) == 5
    assert config.snapshot_every_entries == 1000


N2 = '  n2: {raft: "127.0.0.1:7002", api: "127.0.0.1:8002"}\n'
N4 = '  n4: {raft: "127.0.0.1:7004", api: "127.0.0.1:8004"}\n'
SPACE = "bootstrap.spaces[0]"

INVALID_INPUTS = [
    ("cluster: demo\n", "", "cluster: the key is missing"),
    ("cluster: demo", "cluster: 7", "cluster: a string expected, not a number (7); write it in quotes"),
    ("cluster: demo", "cluster: Demo Cluster", "cluster: 'Demo Cluster' is not allowed: a lower-case"),
    ("cluster: demo", "cluster:", "cluster: a string expected, but it is empty"),
    ("cluster: demo", "cluster: demo\nlog_format: xml", "log_format: 'xml' is not allowed"),
    ("cluster: demo", "cluster: demo\nlimits: {streams: 0}", "limits.streams: 0 is not between"),
    ("cluster: demo", "cluster: demo\nrate_limit: {burst: 5}", "rate_limit.per_second: the key is missing"),
    ("cluster: demo", "cluster: demo\ntracing: {endpoint: here}", "tracing.endpoint: 'here' is not allowed"),
    ("cluster: demo", "cluster: demo\ns3: {endpoint: here}", "s3.endpoint: 'here' is not allowed"),
    ("bootstrap:", "bootstrap:\n  backup: {every: 99d, to: b}", "bootstrap.backup.every: 99d is not between"),
    (
        "bootstrap:",
        "bootstrap:\n  backup: {every: 6h, to: 'ftp://b'}",
        "bootstrap.backup.to: a folder or s3://",
    ),
    (
        "bootstrap:",
        "bootstrap:\n  backup: {every: 6h, to: 's3://backups'}",
        "bootstrap.backup.to: a bucket needs the key s3",
    ),
    ("cluster: demo", "cluster: demo\nzone: red", "zone: unknown key; known keys: cluster, nodes"),
    ("data_dir: data", "data-dir: data", "data-dir: unknown key; did you mean data_dir?"),
    ("data_dir: data", "data_dir: [data]", "data_dir: a string expected, not a list (['data'])"),
    ("secret_file: data/secret", 'secret_file: ""', "secret_file: 1 to 100 printable characters"),
    ("cluster: demo", "cluster: demo\ncluster: demo2", "cluster: the key is given twice (line 2)"),
    (N2, N2 + N2, "nodes.n2: the key is given twice (line 5)"),
    (N2, "", "nodes: 2 nodes: an even number survives no more failures than 1; use 3 or 5"),
    (N2, N2 + N4, "nodes: 4 nodes: an even number survives no more failures than 3; use 3 or 5"),
    ("127.0.0.1:8002", "127.0.0.1:8001", "nodes.n2.api: duplicate address 127.0.0.1:8001"),
    ("127.0.0.1:8002", "127.0.0.1:7002", "nodes.n2.api: duplicate address 127.0.0.1:7002"),
    ("127.0.0.1:8002", "127.0.0.1:80000", "nodes.n2.api: bad port '80000'"),
    ("127.0.0.1:8002", "127.0.0.1:0", "nodes.n2.api: bad port '0'"),
    ("127.0.0.1:8002", "127.0.0.1:-1", "nodes.n2.api: bad port '-1'"),
    ("127.0.0.1:8002", "127.0.0.1:http", "nodes.n2.api: bad port 'http'"),
    ("127.0.0.1:8002", "127.0.0.1", "nodes.n2.api: '127.0.0.1' is not \"host:port\""),
    ("127.0.0.1:8002", "::1:8002", "nodes.n2.api: an IPv6 address needs brackets: [::1]"),
    ("127.0.0.1:8002", "256.1.1.1:8002", "nodes.n2.api: bad host '256.1.1.1'"),
    ("127.0.0.1:8002", "no/host:8002", "nodes.n2.api: bad host 'no/host'"),
    ("127.0.0.1:8002", "0.0.0.0:8002", "nodes.n2.api: 0.0.0.0 cannot be dialled"),
    ('"127.0.0.1:8002"', "8002", 'nodes.n2.api: a string "host:port" expected, not a number (8002)'),
    ("n2: {raft", "n2: {rafts", "nodes.n2.rafts: unknown key; did you mean raft?"),
    (', api: "127.0.0.1:8002"', "", "nodes.n2.api: the key is missing"),
    ("  n2:", "  N2:", "nodes.N2: 'N2' is not allowed"),
    ("  n2:", "  ../n2:", "nodes.../n2: '../n2' is not allowed"),
    ("  n2:", "  2:", "nodes: the key 2 is not a string"),
    ("login: admin", "login: ab", "bootstrap.admin.login: 'ab' is not allowed"),
    ("login: admin", "login: aдmin", "bootstrap.admin.login: 'aдmin' is not allowed"),
    ("password_env: DESKRAFT", "password_env: $DESKRAFT", "bootstrap.admin.password_env: '$DESKRAFT_ADMIN"),
    ("Europe/Moscow", "Europe/Moscou", f"{SPACE}.timezone: unknown time zone 'Europe/Moscou'"),
    ("Europe/Moscow", "Europe", f"{SPACE}.timezone: unknown time zone 'Europe'"),
    ("Europe/Moscow", "../../etc/passwd", f"{SPACE}.timezone: unknown time zone"),
    ('"08:00"', '"8:0"', f"{SPACE}.opens: '8:0' is not a time of day"),
    ('"08:00"', '"24:00"', f"{SPACE}.opens: '24:00' is not a time of day"),
    ('"08:00"', '"08:03"', f"{SPACE}.opens: '08:03' is not on a multiple of 5 minutes"),
    ('"24:00"', '"24:05"', f"{SPACE}.closes: '24:05' is not a time of day"),
    (
        '"24:00"',
        "22.30",
        f'{SPACE}.closes: a string such as "08:00" expected, not float (22.3); write it in',
    ),
    (
        '"24:00"',
        '"08:00"',
        f"{SPACE}.closes: '08:00' is not after opens; to close at midnight, use \"24:00\"",
    ),
    ("slot_minutes: 60", "slot_minutes: 7", f"{SPACE}.slot_minutes: 7 is not a multiple of 5"),
    ("slot_minutes: 60", "slot_minutes: 0", f"{SPACE}.slot_minutes: 0 is not between 5 and 1440"),
    ("slot_minutes: 60", "slot_minutes: 1445", f"{SPACE}.slot_minutes: 1445 is not between"),
    ("slot_minutes: 60", "slot_minutes: 1000", f"{SPACE}.slot_minutes: a slot of 1000 minutes does not fit"),
    ("slot_minutes: 60", "slot_minutes: true", f"{SPACE}.slot_minutes: a whole number expected, not true or"),
    (
        "slot_minutes: 60",
        'slot_minutes: "60"',
        f"{SPACE}.slot_minutes: a whole number expected, not a string",
    ),
    ("slot_minutes: 60", "slot_minutes: 60.5", f"{SPACE}.slot_minutes: a whole number expected, not float"),
    ("[A1, {id: A2", "[A1, {id: A1", f"{SPACE}.seats[1]: duplicate seat A1"),
    ("[A1,", "[1,", f"{SPACE}.seats[0]: a string expected, not a number (1); write it in quotes"),
    ("[A1,", "[NO,", f"{SPACE}.seats[0]: a string expected, not true or false (False)"),
    ("[A1,", "[Стол1,", f"{SPACE}.seats[0]: 'Стол1' is not allowed: Latin letters"),
    ('label: "У окна"}', "colour: red}", f"{SPACE}.seats[1].label: the key is missing"),
    ('label: "У окна"}', 'label: "У окна", x: 1}', f"{SPACE}.seats[1].x: unknown key"),
    ('[A1, {id: A2, label: "У окна"}]', "[]", f"{SPACE}.seats: a space needs at least one seat"),
    ('[A1, {id: A2, label: "У окна"}]', "A1", f"{SPACE}.seats: a list expected, not a string ('A1')"),
    ("id: hq", "id: HQ", f"{SPACE}.id: 'HQ' is not allowed"),
    ("Коворкинг на", "Коворкинг\\n", f"{SPACE}.name: 1 to 100 printable characters expected"),
    ("cluster: demo", "cluster: demo\nsnapshot_every_entries: 0", "snapshot_every_entries: 0 is not between"),
    ("cluster: demo", "cluster: {demo", "line "),
    ("cluster: demo", "cluster: demo\n\tx: 1", "line 2, column 1: not readable as YAML"),
    ("cluster: demo", "cluster: !!python/object:os.system demo", "line 1, column 10: not readable as YAML"),
    ("cluster: demo", "cluster: 2026-13-45", "not readable as YAML: month must be in 1..12"),
    ("cluster: demo", "cluster: \x07", "not readable as YAML"),
    ("cluster: demo", "cluster: demo\n---\n", "line "),
]


@pytest.mark.parametrize(("old", "new", "expected"), INVALID_INPUTS, ids=[m[2][:60] for m in INVALID_INPUTS])
def test_config_error_is_one_line_that_names_the_key(
    tmp_path: Path, old: str, new: str, expected: str
) -> None:
    """Each case makes one invalid change to a valid file and expects a single-line error."""
    assert old in VALID_CONFIG
    message = _validation_error(tmp_path, VALID_CONFIG.replace(old, new, 1))
    assert message.startswith(f"cluster.yml: {expected}")
    assert "\n" not in message


@pytest.mark.system
@pytest.mark.parametrize(
    ("text", "expected"),
    [
        ("", "cluster.yml: the file is empty"),
        ("# nothing\n", "cluster.yml: the file is empty"),
        ("- a\n", "cluster.yml: a mapping expected, not a list (['a'])"),
        pytest.param("[\n" * 3000, "cluster.yml: not readable as YAML", id="deep nesting"),
        ("a: &a [*a]\n", "cluster.yml: a: unknown key"),
    ],
)
def test_file_with_invalid_top_level_structure_is_rejected(tmp_path: Path, text: str, expected: str) -> None:
    message = _validation_error(tmp_path, text)
    assert "\n" not in message
    assert message.startswith(expected) or "the key is missing" in message


def test_cluster_of_one_or_zero_members_is_rejected(tmp_path: Path) -> None:
    """The error message explains that a single voter survives no failure."""
    head, tail = VALID_CONFIG.split("nodes:\n")
    rest = tail[tail.index("data_dir") :]
    one = '  n1: {raft: "127.0.0.1:7001", api: "127.0.0.1:8001"}\n'
    expected = "cluster.yml: nodes: 1 node survives no failure; use 3 or 5"
    assert _validation_error(tmp_path, f"{head}nodes:\n{one}{rest}") == expected
    assert (
        _validation_error(tmp_path, f"{head}nodes: {{}}\n{rest}")
        == "cluster.yml: nodes: no nodes; use 3 or 5"
    )


def test_duplicate_space_id_is_rejected(tmp_path: Path) -> None:
    space = VALID_CONFIG[VALID_CONFIG.index("    - id: hq") :]
    assert (
        _validation_error(tmp_path, VALID_CONFIG + space)
        == "cluster.yml: bootstrap.spaces[1].id: duplicate space hq"
    )


def test_unreadable_non_utf8_or_oversized_file_is_rejected(tmp_path: Path) -> None:
    """File system, encoding and size errors are raised as `ConfigError` and name the file."""
    for path in (tmp_path / "cluster.yml", tmp_path):
        with pytest.raises(ConfigError, match="cannot be read") as caught:
            load_config(path)
        assert str(path) in str(caught.value)
    (tmp_path / "latin.yml").write_bytes("cluster: Москва".encode("cp1251"))
    with pytest.raises(ConfigError, match=r"latin\.yml: not UTF-8 \(byte 9\)"):
        load_config(tmp_path / "latin.yml")
    (tmp_path / "large.yml").write_bytes(os.urandom(16) + b"#" * 1024 * 1024)
    with pytest.raises(ConfigError, match=r"large\.yml: larger than 1048576 bytes"):
        load_config(tmp_path / "large.yml")


@pytest.mark.system
def test_configured_coworking_spaces_too_large_for_bootstrap_command_are_rejected(tmp_path: Path) -> None:
    """One command of limited size creates all initial spaces, so oversized spaces are rejected on loading instead of at bootstrap."""
    seats = ", ".join(f'{{id: A{number}, label: "{"Д" * 100}"}}' for number in range(1, 1001))
    text = VALID_CONFIG.replace('[A1, {id: A2, label: "У окна"}]', f"[{seats}]")
    assert "at most 196608 can be created at bootstrap" in _validation_error(tmp_path, text)


def test_initial_membership_comes_from_cluster_yml_or_from_join_record(tmp_path: Path) -> None:
    """With cluster.yml, all listed nodes are voters at index 0. A joining member starts from the given membership record plus
    its own addresses.
    """
    bootstrapped = _load(tmp_path, VALID_CONFIG).initial_configuration
    assert (bootstrapped.index, bootstrapped.configuration.founding) == (0, "")
    assert [
        (member.id, member.voter, member.incarnation) for member in bootstrapped.configuration.members
    ] == [(node_id, True, "") for node_id in ("n1", "n2", "n3")]
    record = ConfigurationAt(
        57, Configuration("f0", (membership.MemberEntry("n1", "h1:1", "h1:2", voter=True, incarnation="d1"),))
    )
    own = ("n4", member_address("n4", "H4:1", "h4:2"))
    config = joining_config("demo", record, own, tmp_path, tmp_path / "s", wants_vote=False)
    assert (config.initial_configuration, config.bootstrap, config.wants_vote) == (record, None, False)
    assert {node_id: address.raft for node_id, address in config.nodes.items()} == {
        "n1": "h1:1",
        "n4": "h4:1",
    }
    for bad in (
        ("demo", ConfigurationAt(1, membership.bootstrap_configuration({"n1": ("0.0.0.0:1", "h:2")}))),
        ("Demo", record),
    ):
        with pytest.raises(ConfigValueError):
            joining_config(*bad, own, tmp_path, tmp_path / "s", wants_vote=True)


@pytest.mark.parametrize(
    ("given", "key"),
    [(("N4", "h:1", "h:2"), "id"), (("n4", "h", "h:2"), "raft"), (("n4", "h:1", "h:1"), "api")],
)
def test_member_address_is_validated_like_cluster_yml(given: tuple[str, str, str], key: str) -> None:
    with pytest.raises(ConfigValueError) as error:
        member_address(*given)
    assert error.value.key == key
