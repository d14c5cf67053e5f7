"""Tests that emails and pages show the organisation's name and logo, the space's address, and who invites."""

import re
from base64 import b64encode

import pytest
import yaml
from msgspec.structs import replace

from deskraft.api.server.bootstrap import bootstrap_command
from deskraft.node.config.cluster_file import load_config
from deskraft.statemachine.cluster.organisation.model import SeedOrganisation, SetOrganisation
from deskraft.statemachine.limits import MAX_PICTURE_BYTES
from deskraft.statemachine.spaces.spaces.model import CreateSpace
from deskraft.statemachine.versions import needed
from scripts.tools.model.builders import World, new_space
from tests.api.conftest import PASSWORD, expect_problem
from tests.api.support.files import LOGO, png, png_chunk
from tests.api.support.paths import HQ
from tests.api.support.responses import expect_ok
from tests.api.support.rooms import PAGE_URL, VERA, book_meeting

SETTINGS = "/api/v1/admin/settings"
NAME, STREET = 'Kanal <b>"Hub"</b> {x}', "Ufer 12; 10999 Berlin"
ESCAPED = "Kanal &lt;b&gt;&quot;Hub&quot;&lt;/b&gt; {x}"


async def test_page_shows_first_space_until_organisation_has_a_name(node):
    admin = await node.admin()
    assert "<title>Коворкинг</title>" in await (await node.get("/")).text()
    body = {"organisation": f" {NAME} ", "logo": LOGO, "directory": "everyone"}
    await expect_problem(await node.patch(SETTINGS, body, await node.user()), 403, "forbidden")
    settings = await expect_ok(await node.patch(SETTINGS, body, admin))
    assert (settings["organisation"], settings["shown_name"], settings["directory"]) == (
        NAME,
        NAME,
        "everyone",
    )
    page = await (await node.get("/")).text()
    assert f"<title>{ESCAPED}</title>" in page
    assert f'<img src="{settings["logo_path"]}" width="160" height="20" alt="{ESCAPED}">' in page
    assert (await (await node.get("/manifest.json")).json())["name"] == NAME
    logo = await node.get(settings["logo_path"])
    assert await logo.read() == png(320, 40) and "immutable" in logo.headers["Cache-Control"]

    settings = await expect_ok(await node.patch(SETTINGS, {"organisation": ""}, admin))
    assert settings["shown_name"] == "Коворкинг" and settings["logo_path"]
    assert (await expect_ok(await node.patch(SETTINGS, {"logo": None}, admin)))["logo_path"] is None
    await expect_problem(await node.get("/api/v1/logo"), 404, "not-found")


@pytest.mark.parametrize(
    "content",
    [b"", b"<svg/>", png(5000, 1), png(2, 3, png_chunk(b"IDAT", bytes(MAX_PICTURE_BYTES)))],
    ids=len,
)
async def test_invalid_logo_changes_no_setting(node, content):
    admin = await node.admin()
    before = await expect_ok(await node.get(SETTINGS, admin))
    body = {"organisation": NAME, "registration": "closed", "logo": b64encode(content).decode()}
    problem = await expect_problem(await node.patch(SETTINGS, body, admin), 422, "invalid-body")
    assert problem["errors"][0]["pointer"].endswith("/logo")
    assert await expect_ok(await node.get(SETTINGS, admin)) == before


@pytest.mark.slow
async def test_wide_logo_replaces_the_name_unless_an_administrator_says_otherwise(room_office, mails):
    square = b64encode(png(40, 40)).decode()
    for hour, (body, has_name) in enumerate(
        [
            ({"organisation": "Larkfield", "logo": LOGO}, True),
            ({"logo_has_name": False}, False),
            ({"organisation": "Larkfield"}, False),
            ({"logo": square, "logo_has_name": True}, True),
            ({"logo": None}, False),
        ]
    ):
        assert (await expect_ok(await room_office.node.patch(SETTINGS, body, room_office.admin)))[
            "logo_has_name"
        ] == has_name
        await room_office.book("A1", 10 + hour, attendees=[VERA])
        mail = (await mails())[VERA["email"]]
        page = await (await room_office.node.get(re.search(r"/decline/\S+", mail.body("plain"))[0])).text()
        for html in mail.body("html"), page:
            assert (">Larkfield</" in html, 'alt="Larkfield"' in html) == (not has_name, has_name)


async def test_name_and_address_need_version_5_but_other_changes_do_not(node):
    admin = await node.admin()
    node.replica.state.version = 4
    assert needed(SetOrganisation(NAME), 4) == 5
    assert needed(CreateSpace(replace(new_space(), street_address=STREET)), 4) == 5
    await expect_ok(await node.patch(HQ, {"name": "Loft", "address": ""}, admin))
    assert (await expect_ok(await node.patch(SETTINGS, {"directory": "everyone"}, admin)))[
        "shown_name"
    ] == "Loft"


async def test_address_survives_other_changes_of_the_space(node):
    admin, path = await node.admin(), "/api/v1/admin/spaces/loft"
    hours = {"timezone": "UTC", "opens": "08:00", "closes": "20:00", "slot_minutes": 60}
    body = {"name": "Loft", "address": STREET, "seats": [{"id": "L1"}], **hours}
    assert (await node.post("/api/v1/admin/spaces", body, admin)).status == 201
    await expect_ok(await node.patch(path, {"name": "Attic"}, admin))
    await expect_ok(await node.patch(f"{path}/seats/L1", {"zone": "quiet"}, admin))
    assert (await expect_ok(await node.get("/api/v1/spaces/loft")))["address"] == STREET
    await expect_ok(await node.patch(path, {"address": ""}, admin))
    assert (await expect_ok(await node.get("/api/v1/spaces/loft")))["address"] == ""


async def test_guest_gets_name_logo_and_street_in_email_calendar_and_page(room_office, mails):
    await expect_ok(
        await room_office.node.patch(SETTINGS, {"organisation": NAME, "logo": LOGO}, room_office.admin)
    )
    await room_office.set(address=STREET)
    await book_meeting(room_office)
    mail = (await mails())[VERA["email"]]
    assert mail.message["From"].addresses[0].display_name == NAME
    assert f"Meeting room: Коворкинг, Desk A1\nAddress: {STREET}\n" in mail.body("plain")
    assert mail.body("plain").endswith(f"-- \n{NAME}\n")
    assert mail.event["LOCATION"] == f"Коворкинг, Desk A1, {STREET}"
    alternatives = next(mail.message.iter_parts()).iter_parts()
    _, related, calendar = alternatives
    assert (calendar.get_content_type(), calendar.get_param("method")) == ("text/calendar", "REQUEST")
    _, image = related.iter_parts()
    assert image.get_content() == png(320, 40)
    html = mail.body("html")
    assert re.findall('src="cid:([^"]+)"', html) == [image["Content-ID"].strip("<>")]
    assert ESCAPED in html and "<b>" not in html and html.count("display:block") == 1

    link = re.search(f"{PAGE_URL}(/decline/\\S+)", mail.body("plain"))[1]
    page = await (await room_office.node.get(link)).text()
    assert all(text in page for text in (ESCAPED, "/api/v1/logo", "<dd>Budget</dd>", f"<dd>{STREET}</dd>"))
    broken = await room_office.node.get(link[:-1], Accept="text/html")
    assert broken.status == 404 and "This link does not work" in await broken.text()


@pytest.mark.slow
async def test_guest_is_told_the_host_only_if_an_administrator_let_the_host_in(room_office, mails):
    node = room_office.node
    invitation = await (await node.post("/api/v1/admin/invitations", {}, room_office.admin)).json()
    body = {"login": "carol", "password": PASSWORD, "invitation": invitation["url"].partition("=")[2]}
    assert (await node.post("/api/v1/auth/register", body)).status == 201
    await book_meeting(
        room_office, "A1", 10, 1, (await node.tokens("carol"))["access_token"], attendees=[VERA]
    )
    assert "Organiser: carol\n" in (await mails())[VERA["email"]].body("plain")

    # Alice registered herself, and stays unnamed after the registration is closed.
    await room_office.book("A1", 12, attendees=[VERA])
    mail = (await mails())[VERA["email"]]
    assert "alice" not in mail.body("plain") + mail.body("html")
    await expect_ok(await node.patch(SETTINGS, {"registration": "invitation"}, room_office.admin))
    page = await (await node.get(re.search(f"{PAGE_URL}(/decline/\\S+)", mail.body("plain"))[1])).text()
    assert "Meeting room" in page and "alice" not in page


def test_name_and_addresses_from_cluster_yml_are_seeded_once(tmp_path):
    space = {
        "id": "hq",
        "name": "HQ",
        "timezone": "UTC",
        "opens": "08:00",
        "closes": "20:00",
        "slot_minutes": 60,
    }
    document = {
        "cluster": "desks",
        "nodes": {f"n{n}": {"raft": f"127.0.0.1:700{n}", "api": f"127.0.0.1:800{n}"} for n in (1, 2, 3)},
        "data_dir": "data",
        "secret_file": "secret",
        "bootstrap": {
            "admin": {"login": "admin", "password_env": "PASSWORD"},
            "organisation": NAME,
            "spaces": [space | {"seats": ["A1"], "address": STREET}],
        },
    }
    (tmp_path / "cluster.yml").write_text(yaml.safe_dump(document))
    bootstrap = load_config(tmp_path / "cluster.yml").bootstrap
    assert (bootstrap.organisation, bootstrap.spaces[0].street_address) == (NAME, STREET)
    assert needed(bootstrap_command("id", "admin", "admin", "hash", bootstrap.spaces), 1) == 1

    world = World()
    world.state.version = 5
    assert world.do(SeedOrganisation("", (("hq", STREET), ("gone", STREET)))).ok
    assert world.do(SeedOrganisation(NAME, ())).ok
    assert (world.state.organisation.name, world.state.spaces.by_id["hq"].street_address) == ("", STREET)
