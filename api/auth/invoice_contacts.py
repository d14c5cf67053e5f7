"""The employee id and the address by which an owner finds and reaches a person in an exported table."""

from deskraft.api.auth.scopes import covers
from deskraft.api.auth.tokens import Identity
from deskraft.statemachine.accounts.addresses import is_released, shown_to_administrators
from deskraft.statemachine.imports.updates import listing_of
from deskraft.statemachine.state import State


def contact_of(state: State, reader: Identity, user_id: str) -> tuple[str, str]:
    """Return the employee id and the address that an administrator may see. A token needs the scope
    `admin:people`.

    If a staff list has replaced the address, the list's is returned, because the old mailbox may be somebody
    else's.
    """
    if reader.scopes and not covers(reader.scopes, "admin:people"):
        return "", ""
    listing = listing_of(state, user_id)
    address = listing.address if is_released(state, user_id) else shown_to_administrators(state, user_id)
    return listing.employee_id, address
