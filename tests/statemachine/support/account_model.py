"""A model of an account's life, from its import or registration to its erasure, that runs beside the state machine."""

from dataclasses import dataclass
from hashlib import sha256

from msgspec.structs import replace

from deskraft.statemachine.accounts.deletion.model import DeleteAccount
from deskraft.statemachine.accounts.password_recovery.model import AskReset, FinishReset
from deskraft.statemachine.accounts.personal_invitations.model import (
    AcceptInvitation,
    InvitePeople,
    PersonalLink,
)
from deskraft.statemachine.accounts.registration.model import Invite, RegisterUser
from deskraft.statemachine.accounts.sessions.model import OpenSession
from deskraft.statemachine.accounts.sso.model import Claims, ProviderLogIn
from deskraft.statemachine.accounts.sso_settings.model import PutProvider
from deskraft.statemachine.accounts.users.model import Listing, PasswordChanged, SetBlocked
from deskraft.statemachine.delivery.notifications.model import ConfirmAddress, SetNotifications
from deskraft.statemachine.delivery.notifications.rules import addressee, meeting_settings
from deskraft.statemachine.imports.model import ImportPeople, NewPerson
from deskraft.statemachine.imports.updates import listing_of
from deskraft.statemachine.outcomes import Outcome
from deskraft.statemachine.protocol import Command
from deskraft.statemachine.versions import VERSION
from scripts.tools.model.builders import DAY_MS, HOUR_MS, World
from tests.statemachine.support.accounts import CORP, SEALED

ADDRESSES = ("ada@corp.example", "lovelace@corp.example")
PROVIDER = replace(CORP, secret=SEALED, admin_group="", required_group="", trusted_domains=("corp.example",))


@dataclass
class Account:
    """What the model expects of one account."""

    address: str
    joined: bool
    confirmed: bool
    has_password: bool = False
    blocked: bool = False
    muted: bool = False
    is_invited: bool = False
    paused: bool = False


class Life:
    """Sends each step to the state machine, and updates the model's accounts."""

    def __init__(self, version: int = VERSION) -> None:
        self.world, self.number, self.has_provider = World(version=version), 0, False
        self.accounts: dict[str, Account] = {}
        self.lost: set[tuple[str, str]] = set()  # Each account with an address that it has lost.
        self.links: dict[str, bytes] = {}  # The newest mailed link of each account, in the order of mailing.

    def new_id(self) -> str:
        self.number += 1
        return f"id{self.number}"

    def secret(self) -> bytes:
        return sha256(self.new_id().encode()).digest()

    def do(self, command: Command, user_id: str = "root") -> Outcome:
        """Send a command in a new session of the user."""
        session_id, password_hash = self.new_id(), self.world.state.accounts.users[user_id].password_hash
        assert self.world.do(OpenSession(session_id, user_id, password_hash, "", HOUR_MS)).ok
        return self.world.do(command, scope=user_id, session=session_id)

    def owner(self, address: str) -> str | None:
        active = [
            key
            for key, account in self.accounts.items()
            if account.address == address and not account.blocked
        ]
        assert len(active) <= 1
        return active[0] if active else None

    def unused(self, address: str) -> str | None:
        owner = self.owner(address)
        return owner if owner and not self.accounts[owner].joined else None

    def listed_with(self, address: str) -> list[str]:
        active_ids = (key for key, account in self.accounts.items() if not account.blocked)
        return [key for key in active_ids if listing_of(self.world.state, key).address == address]

    def prove(self, user_id: str, address: str, *, with_password: bool = True) -> None:
        for other_id, other in self.accounts.items():
            if other.address == address:
                self.lost.add((other_id, address))
                other.is_invited = False
                other.address, other.confirmed, other.muted = "", False, False
        self.accounts[user_id] = Account(address, True, True, with_password)

    def is_imported(self, address: str) -> None:
        """Import a new person, who may be given a leaver's address."""
        if self.owner(address) is None:
            user_id = self.new_id()
            assert self.lists(user_id, address).ok
            self.prove(user_id, address)
            self.accounts[user_id] = Account(address, False, False)

    def lists(self, user_id: str, address: str) -> Outcome:
        user = self.world.state.accounts.users.get(user_id)
        login = user.login if user else user_id
        person = NewPerson(user_id, login, login, address=address, listing=Listing(address=address))
        return self.do(ImportPeople((person,)))

    def gets_address_from_list(self, address: str) -> None:
        """Change the address in the staff list. For an owner who has joined, the next list takes the change back.

        `tests/api/support/office_year.py` models the time in which the old address is released.
        """
        other = ADDRESSES[1 - ADDRESSES.index(address)]
        if (user_id := self.owner(address)) and not self.owner(other):
            account, is_unused = self.accounts[user_id], self.unused(address)
            listed = listing_of(self.world.state, user_id).address
            if is_unused or listed != other:
                assert self.lists(user_id, other).ok
                self.prove(user_id, other)
                self.lost.add((user_id, address))
                if is_unused:
                    account = Account(other, False, False, paused=(user_id, other) in self.lost)
                elif listed == address:
                    account.paused = True
                self.accounts[user_id] = account
            assert is_unused or self.lists(user_id, address).ok

    def is_invited(self, address: str) -> None:
        if user_id := self.unused(address):
            secret = self.secret()
            links, is_named = (PersonalLink(user_id, secret),), self.accounts[user_id].paused
            assert self.do(InvitePeople(self.new_id(), links, 30 * DAY_MS, True, "en", is_named=is_named)).ok
            self.links.pop(user_id, None)
            self.links[user_id] = secret
            self.accounts[user_id].is_invited = True

    def opens_earlier_link(self, _address: str) -> None:
        """Use a mailed link, which works only while its account is unused and has kept its address."""
        if self.links:
            user_id, secret = self.links.popitem()
            account = self.accounts.get(user_id)
            is_valid = account is not None and account.is_invited
            assert self.world.do(AcceptInvitation(secret, "hash")).ok == is_valid
            if account is not None and is_valid:
                self.prove(user_id, account.address)

    def accepts_link(self, address: str) -> None:
        if self.unused(address):
            self.is_invited(address)
            self.opens_earlier_link(address)

    def register(self, address: str, user_id: str) -> Outcome:
        secret = self.secret()
        invite = Invite(self.new_id(), secret, "user", (), 1, DAY_MS, address, "en")
        if set(self.listed_with(address)) - {self.owner(address)}:
            assert self.do(invite).code == "email-taken"
            invite = replace(invite, insists=True)
        assert self.do(invite).ok
        return self.world.do(RegisterUser(user_id, user_id, user_id, "hash", invitation=secret))

    def registers(self, address: str) -> None:
        user_id, owner = self.new_id(), self.accounts.get(self.owner(address) or "")
        # An unused account opens unless it is paused. An account in use gives way only if it is paused.
        is_taken = owner is not None and owner.joined != owner.paused
        assert self.register(address, user_id).code == ("email-taken" if is_taken else "ok")
        if not is_taken:
            self.prove(self.unused(address) or user_id, address)

    def reset(self, user_id: str) -> Outcome:
        secret = self.secret()
        assert self.world.do(AskReset(self.new_id(), secret, user_id, "")).ok
        return self.world.do(FinishReset(secret, "hash"))

    def resets(self, address: str) -> None:
        if user_id := self.owner(address):
            account = self.accounts[user_id]
            gets_link = not account.paused and (account.has_password or not self.has_provider)
            assert self.reset(user_id).ok == gets_link
            if gets_link and not account.joined:
                self.prove(user_id, address)

    def sign_on(self, address: str, user_id: str, *, marked: bool) -> Outcome:
        if not self.has_provider:
            self.has_provider = self.do(PutProvider(PROVIDER)).ok
        claims = Claims(
            CORP.id, CORP.issuer, user_id, "", user_id, user_id, address, (), marked_verified=marked
        )
        return self.world.do(ProviderLogIn(self.new_id(), claims, user_id, self.new_id(), HOUR_MS))

    def signs_on(self, address: str, *, marked: bool = True) -> None:
        user_id, owner = self.new_id(), self.owner(address)
        is_held = any(account.address == address for account in self.accounts.values())
        is_free = not (is_held or self.listed_with(address))
        account = self.accounts.get(owner or "")
        is_let_in = is_free or (marked and account is not None and not (account.joined or account.paused))
        assert self.sign_on(address, user_id, marked=marked).code == (
            "ok" if is_let_in else "sso-approval-needed"
        )
        if is_let_in:
            self.prove(owner or user_id, address, with_password=False)
        elif account is not None and account.joined and not account.has_password:
            account.paused = True  # The provider knows the owner as another subject.

    def signs_on_unverified(self, address: str) -> None:
        self.signs_on(address, marked=False)

    def enters(self, address: str, entered: str) -> str | None:
        user_id = self.owner(address)
        if user_id is None or not self.accounts[user_id].has_password:
            return None
        assert self.do(SetNotifications(entered, "en", ("confirmed",), 0), user_id).ok
        self.accounts[user_id].muted = not entered
        return user_id

    def mistypes_address(self, address: str) -> None:
        self.enters(address, "typo@corp.example")

    def turns_emails_off(self, address: str) -> None:
        self.enters(address, "")

    def changes_address(self, address: str) -> None:
        other = ADDRESSES[1 - ADDRESSES.index(address)]
        if user_id := self.enters(address, other):
            assert self.do(ConfirmAddress(other), user_id).ok
            self.prove(user_id, other)

    def enters_new_code(self, address: str) -> None:
        if user_id := self.enters(address, address):
            assert self.do(ConfirmAddress(address), user_id).ok
            self.accounts[user_id].paused = False

    def is_blocked(self, address: str) -> None:
        if user_id := self.owner(address):
            self.accounts[user_id].blocked = self.do(SetBlocked(user_id, True)).ok
            self.accounts[user_id].is_invited = False
            self.accounts[user_id].paused = True

    def is_unblocked(self, _address: str) -> None:
        for user_id, account in self.accounts.items():
            assert self.do(SetBlocked(user_id, False)).ok
            account.blocked = False

    def is_erased(self, address: str) -> None:
        if user_id := self.owner(address):
            assert self.do(DeleteAccount(user_id)).ok
            del self.accounts[user_id]

    def check(self) -> None:
        state = self.world.state
        assert set(state.accounts.users_by_login.values()) == {"root", "ann", "bob", *self.accounts}
        for address in (*ADDRESSES, "typo@corp.example"):
            holders = [key for key, account in self.accounts.items() if account.address == address]
            assert list(state.notifications.by_address.get(address, ())) == holders
        for user_id, account in self.accounts.items():
            notice = addressee(state, (state.index + 1, 0), PasswordChanged(user_id, 0))
            assert (notice and notice.address) == (
                account.address if account.confirmed and not account.paused else None
            )
            if account.paused or account.muted or not account.address:
                assert meeting_settings(state, user_id, "confirmed") is None
            elif not account.joined:
                assert meeting_settings(state, user_id, "confirmed") is not None
