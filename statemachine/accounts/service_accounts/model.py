"""Service accounts: records and commands."""

from deskraft.statemachine.accounts.users.model import Role
from deskraft.statemachine.record import Record


class ServiceAccount(Record, frozen=True):
    """Marks a user as a service account, which an API client uses instead of a person."""

    user_id: str
    description: str
    lacks_makers: bool = False  # The makers of its older secrets have yet to be taken from the audit log.
    as_deputy: bool = False  # Where it is staff, it is every member's deputy instead. This never changes.


class AddServiceAccount(Record, frozen=True, tag=184):
    """Create a service account: a user that can authenticate only with access tokens."""

    user_id: str
    login: str
    login_key: str
    role: Role
    description: str
    as_deputy: bool = False


class RemoveServiceAccount(Record, frozen=True, tag=185):
    """Erase a service account."""

    user_id: str


class MakerLeft(Record, frozen=True, tag="maker-left"):
    """Tells an administrator that another, who made secrets of service accounts, is one no more.

    `ended` secrets had the scope `admin:people`, and `kept` ones still work. The first SECRETS_NAMED of each
    kind are named. `admin_id` is empty if the maker was erased, or left before the upgrade.
    """

    user_id: str
    admin_id: str
    ended: int
    kept: int
    ended_names: tuple[str, ...]
    kept_names: tuple[str, ...]
    at_ms: int


ServiceAccountEvent = MakerLeft
ServiceAccountCommand = AddServiceAccount | RemoveServiceAccount
