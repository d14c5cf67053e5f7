"""Decides who may know a last day. A staff list can know of a dismissal before the member does.

A rule that an actor can observe asks here, so that a hidden date changes no outcome. The API's reads use the
same decision through `as_known_to`. Timers act only after the date, and read the store directly.
"""

from deskraft.statemachine import gates
from deskraft.statemachine.accounts.departures import dates
from deskraft.statemachine.booking.policies import is_staff_anywhere
from deskraft.statemachine.store.tables import Tables

ADMINISTRATION = ""  # The actor of an import or a hand-over, which may know every date.


def acts_as_staff_for(tables: Tables, actor_id: str, owner_id: str) -> bool:
    """Return whether the actor is staff or an administrator, and acts on somebody else. A deputy is not."""
    return actor_id != owner_id and (actor_id == ADMINISTRATION or is_staff_anywhere(tables, actor_id))


def may_know_last_day(tables: Tables, actor_id: str, owner_id: str) -> bool:
    """Return whether the actor may know the owner's last day before it has passed.

    Only a list's date that has caused no block is hidden, because the member is told of an administrator's.
    """
    departure = tables.departures.by_user.get(owner_id)
    if departure is None or not departure.by_list or departure.has_ended:
        return True
    return acts_as_staff_for(tables, actor_id, owner_id)


def known_last_day(tables: Tables, actor_id: str, owner_id: str, today: int = 0) -> int:
    """Return the owner's last day if it binds the actor, or else 0. A day before `today` binds everybody."""
    if tables.version < gates.HIDDEN_LAST_DAY_REFUSES_NOTHING:
        return tables.departures.last_day_of(owner_id)
    departure = tables.departures.by_user.get(owner_id)
    if departure is None:
        return 0
    is_known = departure.last_day < today or may_know_last_day(tables, actor_id, owner_id)
    return departure.last_day if is_known else 0


def is_known_gone_on(tables: Tables, actor_id: str, owner_id: str, day: int, today: int = 0) -> bool:
    """Return whether a date is after a last day that binds the actor."""
    return 0 < known_last_day(tables, actor_id, owner_id, today) < day


def outlasts_membership(
    tables: Tables, actor_id: str, owner_id: str, space_id: str, until_cell: int, now_ms: int
) -> bool:
    """Return whether a time that ends at `until_cell` reaches beyond a last day that binds the actor."""
    if owner_id not in tables.departures.by_user:
        return False
    last_day = known_last_day(tables, actor_id, owner_id, dates.today_in(tables, space_id, now_ms))
    return bool(last_day) and until_cell > dates.end_cell(tables, space_id, last_day)
