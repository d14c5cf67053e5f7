"""Adds mailboxes with true readers, two identity providers, codes and shared mailboxes to the office's year.

Three properties are checked every week:

1. After a sign that the product can notice, no link and no email that names an account reaches a wrong
   reader.
2. An active person who reads a mailbox can get its emails back by the steps that the page offers.
3. Nobody whose address the list knows gets a second account by a sign-on or a mailed link.
"""

from contextlib import asynccontextmanager

from deskraft.statemachine.accounts.users.model import PasswordChanged
from deskraft.statemachine.accounts.users.rules import is_blocked
from deskraft.statemachine.delivery.notifications.rules import addressee, meeting_settings
from tests.api.identity_provider import OIDC, SSO, Visitor, identity_provider
from tests.api.support.delivery import open_mail_sink
from tests.api.support.office_year import API, SyncedOffice

NOTIFICATIONS = f"{API}/me/notifications"
# The first provider is up to date, and sends the address only in userinfo. The second one is seldom updated.
THIN, STALE = "thin", "stale"


@asynccontextmanager
async def office_with_mailboxes(node, seed, *, has_ids=True):
    async with identity_provider(node, "") as thin, identity_provider(node, "") as stale:
        providers = {THIN: thin, STALE: stale}
        for name, provider in providers.items():
            await provider.configure(name, trusted_domains=["example.org"], first_login="create")
        await open_mail_sink(node)
        rule = {"registration": "domain", "mail_domains": ["example.org"]}
        assert (await node.patch(f"{API}/admin/settings", rule, await node.admin())).ok
        yield OfficeWithMailboxes(node, seed, providers, has_ids=has_ids)


class OfficeWithMailboxes(SyncedOffice):
    def __init__(self, node, seed, providers, *, has_ids):
        super().__init__(node, seed, has_ids=has_ids)
        self.providers = providers
        self.records = {}  # The address that a provider has for a person, by (provider, person).
        self.given_up = {}  # As a set: each (person, address) of whose loss the product has had a sign.

    def members(self):
        """Return the people who work here and have an open account."""
        return [
            person for person in self.staff() if person.user_id and not is_blocked(self.state, person.user_id)
        ]

    def settings_of(self, person):
        return self.state.notifications.settings[person.user_id]

    def is_mailed(self, person):
        """Return whether the person's emails go to the mailbox that the person reads."""
        settings = meeting_settings(self.state, person.user_id, "cancelled")
        return settings is not None and settings.confirmed and settings.address == person.address

    async def import_whole_list(self, *, is_answered):
        for person in self.members():
            if (THIN, person) in self.records and self.records[THIN, person] != person.address:
                await self.sign_on(person, THIN)
        await self.check_no_wrong_reader()
        await super().import_whole_list(is_answered=is_answered)
        for person in self.people:
            if person.applied and (person.applied[1] != person.address or not person.works_here):
                self.given_up[person, person.applied[1]] = None

    async def use_mailboxes(self):
        for person in self.members():
            if not self.is_mailed(person) or self.rng.random() < 0.1:
                await self.rng.choice(ACTIONS)(self, person)
        await self.check_no_wrong_reader()
        await super().use_mailboxes()
        if self.rng.random() < 0.25:
            await self.share_a_mailbox()
        await self.check_no_wrong_reader()

    async def check_everybody_is_told_how_to_get_in(self):
        """Check property 2 for some people. Where there is a provider, not everybody may reset a password."""
        for person in self.members():
            if not self.is_mailed(person) and self.rng.random() < 0.3:
                await self.get_emails_back(person)

    # --- sign-ons ---

    async def sign_on(self, person, name):
        """Sign on, with an administrator's approval if that is needed. Return a token, or ""."""
        before = self.records.get((name, person))
        if before is None or name == THIN or self.rng.random() < 0.1:
            self.records[name, person] = person.address
        address = self.records[name, person]
        number = self.people.index(person)
        provider = self.providers[name]
        provider.userinfo = {"email": address, "email_verified": True}
        provider.claims = {"sub": f"s{number}", "preferred_username": f"{name}{number}@login.example"}
        if name == STALE:
            provider.claims |= provider.userinfo
        is_down = name == THIN and before == address and self.rng.random() < 0.3
        provider.statuses = {"/userinfo_endpoint": 503} if is_down else {}
        was_mailed = self.is_mailed(person)
        visitor = Visitor(self.node)
        outcome = await visitor.finish(await visitor.begin(f"{OIDC}/{name}/start"))
        if outcome == "sso-approval-needed":
            await self.approve(person)
            outcome = await visitor.finish(await visitor.begin(f"{OIDC}/{name}/start"))
        assert outcome == "ok", f"{person} cannot sign on"
        me = await visitor.me()
        assert me["id"] == person.user_id, f"a sign-on gave {person} a second account, or a colleague's"
        if before not in (None, address):
            self.given_up[person, before] = None
        if was_mailed and address == person.address:
            assert self.is_mailed(person), f"a sign-on has paused the right address of {person}"
        return me["token"]

    async def approve(self, person):
        """Approve the waiting person, as an administrator who accepts any preselection."""
        (applicant,) = (await (await self.node.get(SSO, self.admin)).json())["applicants"]
        login = self.state.accounts.users[person.user_id].login
        if applicant["preselected"]:
            chosen = (applicant["preselected"], (applicant["account"] or {}).get("login"))
            assert chosen == ("link", login), f"a second account or a colleague's is preselected for {person}"
        body = {"login": login, "existing": True}
        assert (await self.node.post(f"{SSO}/applicants/{applicant['id']}/approve", body, self.admin)).ok

    async def sign_on_anywhere(self, person):
        await self.sign_on(person, self.rng.choice((THIN, STALE, STALE)))

    async def token_of(self, person):
        """Log in as the person can, or return "" if the account is unused."""
        if person.password:
            return await self.log_in(person)
        linked = [name for name in self.providers if (name, person) in self.records]
        return await self.sign_on(person, linked[0]) if linked else ""

    # --- links ---

    async def ask_to_register(self, person):
        await self.register(person, "auth/invitation", None)

    async def be_invited(self, person):
        # An invitation to a paused address is the administrator's choice.
        settings = self.settings_of(person)
        if not (settings.pause and settings.address == person.address):
            await self.register(person, "admin/invitations", self.admin)

    async def register(self, person, path, token):
        """Have a link to register mailed to the person, who uses it."""
        request = self.node.post(f"{API}/{path}", {"address": person.address}, token)
        if code := await self.mail_after(person.address, request):
            login = self.state.accounts.users[person.user_id].login
            password = f"a long pass phrase {self.number()}"
            for chosen in (login, f"again{self.number()}"):
                body = {"login": chosen, "password": password, "invitation": code}
                response = await self.node.post(f"{API}/auth/register", body)
                if response.ok:
                    opened = (await response.json())["id"]
                    assert opened == person.user_id, f"a link gave {person} a second account"
                    person.password = password
                    return

    async def mail_after(self, address, request):
        """Await a request, and return the secret in the email that it causes, or ""."""
        self.deliver_mail()
        mailbox = self.mailboxes[address]
        unread = len(mailbox)
        await request
        self.deliver_mail()
        return mailbox.pop()[1] if len(mailbox) > unread else ""

    # --- codes ---

    async def prove(self, token, address):
        """Enter an address and then its code. Return the status of the confirmation."""
        request = self.node.put(NOTIFICATIONS, {"address": address, "language": "en"}, token)
        code = await self.mail_after(address, request)
        return (await self.node.post(f"{NOTIFICATIONS}/confirm", {"code": code}, token)).status

    async def get_emails_back(self, person):
        token = await self.token_of(person)
        if token and not self.is_mailed(person):
            status = await self.prove(token, person.address)
            assert self.is_mailed(person), f"{person} cannot get the emails back: {status}"

    async def report_code(self, person):
        """Press "This was not me" for a code that the list has caused, and ask for another."""
        if self.settings_of(person).next_address == person.address:
            link = self.services.refusal_links.of(person.user_id, person.address)
            assert (await self.node.post(f"/not-me/{link}")).ok
            await self.get_emails_back(person)

    async def share_a_mailbox(self):
        """Let an assistant use the boss's address for two nights."""
        boss, assistant = self.rng.sample(self.members(), 2)
        token = await self.token_of(assistant)
        if not (token and self.is_mailed(assistant)):
            return
        await self.prove(token, boss.address)
        if self.rng.random() < 0.5:
            await self.sign_on_anywhere(boss)
        for _ in range(self.rng.choice((0, 2))):
            await self.import_only_addresses()
        await self.get_emails_back(boss)
        await self.get_emails_back(assistant)

    async def import_only_addresses(self):
        members = self.members()
        self.rng.shuffle(members)
        view = await self.send(
            "".join(f"{cell}\n" for cell in ("Email", *(each.address for each in members)))
        )
        questions = view["lines"] or view["held"]
        assert not questions, f"an unchanged list is questioned: {questions}"
        for person in members:
            assert not is_blocked(self.state, person.user_id), f"an unchanged list has blocked {person}"

    # --- property 1 ---

    async def check_no_wrong_reader(self):
        state = self.state
        for person, address in list(self.given_up):
            if person.is_unblocked or (person.works_here and person.address == address):
                del self.given_up[person, address]
            elif self.settings_of(person).address == address:
                notice = addressee(state, (state.index + 1, 0), PasswordChanged(person.user_id, 0))
                booking = meeting_settings(state, person.user_id, "cancelled")
                login = state.accounts.users[person.user_id].login
                link = await self.mail_after(address, self.node.post(f"{API}/auth/reset", {"login": login}))
                assert not (notice or booking or link), f"a wrong reader of {address} is told of {person}"


ACTIONS = (
    OfficeWithMailboxes.sign_on_anywhere,
    OfficeWithMailboxes.sign_on_anywhere,
    OfficeWithMailboxes.sign_on_anywhere,
    OfficeWithMailboxes.ask_to_register,
    OfficeWithMailboxes.be_invited,
    OfficeWithMailboxes.report_code,
)
