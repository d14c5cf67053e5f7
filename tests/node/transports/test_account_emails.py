"""Tests of account emails: who receives each email, and that its links and codes work."""

import re

import pytest

from deskraft.node.config.delivery import Smtp
from deskraft.node.config.derived_secrets import INVITATION, RESET, DerivedSecrets, hash_of
from deskraft.node.delivery.brand import Brand
from deskraft.node.delivery.mail.accounts import Inviter, inviting, personal_invitation, resetting
from deskraft.node.delivery.mail.address_confirmation import AddressCodes
from deskraft.node.delivery.mail.layout import plain_of
from deskraft.node.delivery.transports.mail import MailTransport
from deskraft.statemachine.accounts.display_names.model import SetDisplayName
from deskraft.statemachine.accounts.factors.model import AddFactor, Factor
from deskraft.statemachine.accounts.password_recovery.model import AskReset
from deskraft.statemachine.accounts.personal_invitations.model import (
    AcceptInvitation,
    InvitePeople,
    PersonalLink,
)
from deskraft.statemachine.accounts.registration.model import (
    AskToRegister,
    Invite,
    RegistrationRule,
    SetRegistration,
)
from deskraft.statemachine.accounts.sessions.model import CloseSession
from deskraft.statemachine.accounts.tokens.model import MakeToken
from deskraft.statemachine.accounts.users.model import ChangePassword, SetBlocked
from deskraft.statemachine.cluster.upgrades.model import RaiseVersion
from deskraft.statemachine.delivery.notifications.model import ConfirmAddress, RequestCode, SetNotifications
from deskraft.statemachine.imports.model import ImportPeople, NewPerson
from deskraft.statemachine.limits import ADDRESS_TRUSTED_AFTER_MS
from scripts.tools.model.builders import World
from scripts.tools.servers.mail_server import MailServer, mail_server
from tests.api.support.page_files import load_translations
from tests.node.transports.support.mail import SECRET, Post
from tests.statemachine.support.accounts import log_in

PAGE = "https://desks.example.org"
HOUR_MS = 3_600_000


def post_of(server: MailServer, page_url: str = PAGE) -> Post:
    world = World()
    smtp = Smtp("127.0.0.1", server.port, "none", "desk@example.org", page_url=page_url)
    return Post(world, MailTransport("demo", smtp, SECRET), server)


async def test_invitation_mail_contains_valid_link() -> None:
    secret = hash_of(DerivedSecrets(SECRET, INVITATION).new("i1"))
    async with mail_server() as server:
        post = post_of(server)
        invite = Invite("i1", secret, "user", (), 1, 48 * HOUR_MS, "ada@example.com", "en")
        (mail,) = await post.do(invite, "root")
        assert (mail.recipient, mail.message["Subject"]) == (
            "ada@example.com",
            "Your invitation to HQ",
        )
        assert mail.body("plain").startswith("You are invited to book desks at HQ.")
        assert "once and expires in 2 days" in mail.body("plain")
        found = re.search(rf"{PAGE}/#/join\?invitation=([\w-]+)", mail.body("plain"))
        assert found is not None and hash_of(found[1]) == secret
        assert "not-me" not in mail.body("plain")


async def test_imported_user_gets_one_mail_with_login_and_link() -> None:
    code = DerivedSecrets(SECRET, INVITATION).new("batch-0")
    async with mail_server() as server:
        post = post_of(server)
        await post.do(SetDisplayName("root", "Мария"), "root")
        person = NewPerson("u1", "ada.l", "ada.l", address="ada@example.com")
        assert await post.do(ImportPeople((person,)), "root") == []
        invite = InvitePeople("batch", (PersonalLink("u1", hash_of(code)),), 48 * HOUR_MS, True, "ru")
        (mail,) = await post.do(invite, "root")
        assert mail.recipient == "ada@example.com"
        assert mail.body("plain").startswith("Мария (HQ) приглашает вас")
        assert "как ada.l" in mail.body("plain")
        assert f"{PAGE}/#/join?invitation={code}" in mail.body("plain")
        assert await post.do(AcceptInvitation(hash_of(code), "hash")) == []
        assert post.world.state.notifications.settings["u1"].confirmed


def test_invitation_email_shows_cli_command_only_if_no_web_url_is_configured() -> None:
    with_page, without_page = (
        plain_of(
            personal_invitation("en", "c0de", 60, Inviter("HQ", "root"), page_url, login="ada"), Brand("HQ")
        )
        for page_url in (PAGE, "")
    )
    assert "deskraft " in without_page and "#/join" not in without_page
    assert "deskraft " not in with_page and f"{PAGE}/#/join?invitation=c0de" in with_page


@pytest.mark.parametrize("language", ["en", "ru"])
def test_email_without_a_link_names_the_pages_way_to_the_field_for_its_code(language) -> None:
    texts, inviter = load_translations(language), Inviter("HQ", "root")
    for content, keys in (
        (inviting(language, "c0de", 60, inviter, ""), ["app.haveCode"]),
        (personal_invitation(language, "c0de", 60, inviter, "", login="ada"), ["app.haveCode"]),
        (resetting(language, "c0de", "ada", ""), ["app.forgot", "reset.byCode"]),
    ):
        labels = re.findall("[“«](.+?)[”»]", " ".join(content.remarks))
        assert labels == [texts[key] for key in ("app.logIn", *keys)]


async def test_registration_mail_has_opt_out_link_or_else_cli_command() -> None:
    secrets = DerivedSecrets(SECRET, INVITATION)
    async with mail_server() as server:
        for page_url in (PAGE, ""):
            post = post_of(server, page_url)
            rule = RegistrationRule("open", (), by_mail=True)
            assert await post.do(SetRegistration(rule), "root") == []
            asked = AskToRegister("a1", hash_of(secrets.new("a1")), "ada@example.com", "ru", "c1")
            (mail,) = await post.do(asked, "root")
            assert mail.message["Subject"] == "Создайте аккаунт"
            if page_url:
                assert f"{PAGE}/not-me/a1." in mail.message["List-Unsubscribe"]
            else:
                assert f"--invitation {secrets.new('a1')}" in mail.body("plain"), (
                    "there is no page to lead to"
                )


async def test_inactive_account_gets_deletion_warning() -> None:
    async with mail_server() as server:
        post = post_of(server)
        await post.do(SetRegistration(RegistrationRule(lapse_days=30)), "root")
        for command in (
            SetNotifications("ann@example.com", "en", (), 0),
            ConfirmAddress("ann@example.com"),
            CloseSession(),
        ):
            await post.do(command)
        for days in (1, 16):
            post.world.now_ms += days * 24 * HOUR_MS
            mails = await post.do(RaiseVersion(2), "bob")  # Any log entry will do to advance log time.
        assert [each.message["Subject"] for each in mails] == ["Your account will be deleted"]


async def test_paused_address_gets_only_a_new_code_and_a_deletion_warning_without_the_login() -> None:
    async with mail_server() as server:
        post = post_of(server)
        await post.do(SetRegistration(RegistrationRule(lapse_days=30)), "root")
        await post.listens("ann")
        for blocked in (True, False):
            assert await post.do(SetBlocked("ann", blocked), "root") == []
        log_in(post.world, "ann", "s-ann")
        (mail,) = await post.do(RequestCode(""))
        epoch = post.world.state.notifications.settings["ann"].code_epoch
        codes = [AddressCodes(SECRET).code("ann", "ann@example.com", number) for number in (0, epoch)]
        assert [code in mail.message["Subject"] for code in codes] == [False, True]
        await post.do(CloseSession())
        for days in (1, 16):
            post.world.now_ms += days * 24 * HOUR_MS
            mails = await post.do(RaiseVersion(2), "bob")
        (text,) = [mail.body("plain") for mail in mails]
        assert ("An account with this address" in text, "ann" in text, "http" in text) == (True, False, False)


async def test_password_reset_and_security_alerts_are_mailed() -> None:
    """These emails go to the confirmed address, regardless of the user's booking notification settings."""
    secrets = DerivedSecrets(SECRET, RESET)
    async with mail_server() as server:
        post = post_of(server)
        await post.do(SetNotifications("ann@example.com", "en", (), 0))
        assert await post.do(ConfirmAddress("ann@example.com")) == []
        post.world.now_ms += ADDRESS_TRUSTED_AFTER_MS
        assert await post.do(AskReset("r0", hash_of(secrets.new("r0")), "", "c1"), "bob") == [], (
            "nobody has it"
        )
        (link,) = await post.do(AskReset("r1", hash_of(secrets.new("r1")), "ann", "c1"), "bob")
        assert f"{PAGE}/#/reset?code={secrets.new('r1')}" in link.body("plain")
        assert "once and expires in 30 minutes" in link.body("plain")
        (token,) = await post.do(MakeToken("t1", "Lights", hash_of("t1"), ("bookings:read",), HOUR_MS))
        assert token.message["Subject"] == "New access token"
        (added,) = await post.do(AddFactor(Factor("f1", "Phone", b"seed", None), (b"hash",) * 10))
        assert added.message["Subject"] == "Your two-factor authentication settings changed"
        (changed,) = await post.do(ChangePassword("hash-ann", "hash-2"))
        assert changed.message["Subject"] == "Your password was changed"
        (code,) = await post.do(SetNotifications("new@example.com", "en", (), 0))
        (replaced,) = await post.do(ConfirmAddress("new@example.com"))
        assert (code.recipient, replaced.recipient) == ("new@example.com", "ann@example.com")
        assert replaced.message["Subject"] == "Your email address was changed"
        assert "http" not in replaced.body("plain"), "a warning has no link"
