"""Records whether an administrator let an account in.

Only the names of such accounts appear in emails to strangers.
"""

from deskraft.statemachine import gates
from deskraft.statemachine.accounts.users.model import Admission
from deskraft.statemachine.store.tables import Tables


def admission_of(tables: Tables, *, by_administrator: bool) -> Admission:
    """Return the admission of a new account.

    Without an administrator's act, the registration policy let the account in.
    """
    if tables.version < gates.ADMISSION_RECORDED:
        return ""
    return "admitted" if by_administrator or tables.registration.rule.registration != "open" else "open"


def is_admitted(tables: Tables, user_id: str) -> bool:
    """Return whether an administrator let the user in, or has given the user a role since.

    An account from before admissions were recorded counts if it was imported, or while registration is not
    open.
    """
    user = tables.accounts.users.get(user_id)
    status = tables.accounts.statuses.get(user_id)
    if user is None:
        return False
    if user.role == "admin" or (status is not None and status.staff_of):
        return True
    if user.admission:
        return user.admission == "admitted"
    is_imported = status is not None and status.listing is not None
    return is_imported or tables.registration.rule.registration != "open"
