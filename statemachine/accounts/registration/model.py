"""Records, commands and events for the registration policy and invitations."""

from typing import Literal

from deskraft.statemachine.accounts.choices.model import ShownTo
from deskraft.statemachine.accounts.users.model import Role
from deskraft.statemachine.delivery.notifications.model import Language
from deskraft.statemachine.record import Record

Registration = Literal["open", "invitation", "domain", "closed"]


class RegistrationRule(Record, frozen=True):
    """The registration policy. `registration` allows anyone, invited people, owners of an address at one of the `domains`, or no one.

    - `by_mail`: open registration also requires a confirmed email address.
    - `per_network`: the most accounts that one network may register in a day; 0 disables the limit.
    - `proof_bits`: the difficulty of the required proof of work; 0 disables it.
    - `lapse_days`: accounts are erased after this many days without use; 0 disables this.
    - `lists_everyone`: every user can find every other user by name.
    - `default_shown_to`: who sees where a new account's user sits, until that user chooses.
    - `is_coworking`: the users are customers, and so are no team even if they were invited.
    """

    registration: Registration = "open"
    domains: tuple[str, ...] = ()
    by_mail: bool = False
    per_network: int = 0
    proof_bits: int = 0
    lapse_days: int = 0
    lists_everyone: bool = False
    default_shown_to: ShownTo = ""
    is_coworking: bool = False


class Invitation(Record, frozen=True, tag="invitation"):
    """An invitation. Its secret lets the holder create an account with this role and these groups, `uses_left` more times.

    `by_user_id` is the inviting administrator; it is empty for a self-requested invitation, which is emailed to `address`. An
    account created with an emailed invitation gets that address. Only the secret's SHA-256 is stored. An invitation with a
    `user_id` creates no account, but gives access to that existing account (`personal_invitations/rules.py`).
    """

    id: str
    secret_hash: bytes
    by_user_id: str
    role: Role
    groups: tuple[str, ...]
    uses_left: int
    address: str
    language: Language
    created_at_ms: int
    expires_at_ms: int
    revision: str
    display_name: str = ""  # The new account's display name, unless the registrant enters another.
    staff_of: tuple[str, ...] = ()
    user_id: str = ""
    is_insisted: bool = False  # The inviter knew that a staff list gives `address` to an account.


class SetRegistration(Record, frozen=True, tag=100):
    """Set the registration policy, which decides who may create an account."""

    rule: RegistrationRule


class SeedRegistration(Record, frozen=True, tag=215):
    """Set the initial registration policy from cluster.yml. Proposed by the leader; applies once, and only replaces the default policy."""

    rule: RegistrationRule


class Invite(Record, frozen=True, tag=101):
    """Create an invitation, as an administrator. If `address` is set, the invitation is emailed there."""

    invitation_id: str
    secret_hash: bytes
    role: Role
    groups: tuple[str, ...]
    uses: int
    lifetime_ms: int
    address: str
    language: Language
    display_name: str = ""
    staff_of: tuple[str, ...] = ()
    insists: bool = False  # Invite the address even if a staff list gives it to an account.


class WithdrawInvitation(Record, frozen=True, tag=102):
    """Invalidate an invitation."""

    invitation_id: str


class AskToRegister(Record, frozen=True, tag=103):
    """Request a registration link for an email address. `network` is a keyed hash of the client's network."""

    invitation_id: str
    secret_hash: bytes
    address: str
    language: Language
    network: str


class RegisterUser(Record, frozen=True, tag=2):
    """Create an account. Refused with `login-taken` if `login_key` is in use. `invitation` is the hash of an invitation's secret, or empty."""

    user_id: str
    login: str
    login_key: str
    password_hash: str
    role: Role = "user"
    invitation: bytes = b""
    network: str = ""  # Keyed hash of the client's network, for the limit on registrations per network.
    display_name: str = ""


class UserRegistered(Record, frozen=True, tag="user-registered"):
    """An account was created.

    The password hash is only in the user's record, because events are copied to other systems.
    """

    user_id: str
    login: str
    role: Role
    at_ms: int


class Invited(Record, frozen=True, tag="invited"):
    """An administrator created an invitation. If `by_user_id` is empty, a visitor requested one, and it may not have been sent."""

    invitation_id: str
    by_user_id: str
    at_ms: int


RegistrationCommand = (
    SetRegistration | SeedRegistration | Invite | WithdrawInvitation | AskToRegister | RegisterUser
)
RegistrationEvent = UserRegistered | Invited
