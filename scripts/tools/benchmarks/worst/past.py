"""Worst cases of inherited limits, and of the earlier settings that reports need."""

from msgspec.structs import replace

from deskraft.statemachine import limits
from deskraft.statemachine.accounts.deletion.model import DeleteAccount
from deskraft.statemachine.accounts.users.model import AccountStatus
from deskraft.statemachine.booking.bookings.model import BookSeat
from deskraft.statemachine.booking.past.model import PastTerms, Terms
from deskraft.statemachine.protocol import Command
from deskraft.statemachine.spaces.spaces.model import GroupPolicy, Policy, SpaceRules
from deskraft.statemachine.spaces.spaces.overrides import stored_form
from scripts.tools.benchmarks.worst.office import EMPTY_DAY, MEMBER, SPACE, Office, cell
from scripts.tools.benchmarks.worst.registry import command, timer


def _store_terms(office: Office, user_ids: list[str]) -> None:
    """Store, for each of these users, earlier terms with the most groups and spaces."""
    space_ids = list(office.state.spaces.by_id)[: limits.MAX_OWN_POLICIES]
    groups = tuple(office.groups[: limits.MAX_GROUPS_PER_USER])
    terms = Terms(groups, tuple((space_id, False) for space_id in space_ids))
    log = office.state.past.terms
    for user_id in user_ids:
        log.add(PastTerms(log.next_number, user_id, 1, 2, terms))


@command(BookSeat, "under the partial limits of many groups", by=MEMBER)
def _book_with_inherited_limits(office: Office) -> Command:
    state, rules = office.state, office.state.spaces.rules[SPACE]
    partial = tuple(
        GroupPolicy(entry.group_id, *stored_form({"horizon_days": 10_000 + number}))
        for number, entry in enumerate(rules.group_policies)
    )
    state.spaces.put_rules(replace(rules, policy=Policy(), group_policies=partial))
    groups = sorted(entry.group_id for entry in partial[-limits.MAX_GROUPS_PER_USER :])
    state.accounts.put_account_status(AccountStatus(MEMBER, groups=tuple(groups)))
    return office.want("new", 0, cell(EMPTY_DAY))


@command(DeleteAccount, "with many earlier flat rates")
def _erase_terms(office: Office) -> Command:
    _store_terms(office, [office.people[-1]] * limits.MAX_PAST_ROWS_EACH)
    return DeleteAccount(office.people[-1])


@timer("archive", "a retention period reaches many earlier flat rates")
def _purge_terms(office: Office) -> None:
    state = office.state
    priced = tuple(
        GroupPolicy(group_id, Policy()) for group_id in office.groups[: limits.MAX_GROUPS_PER_USER]
    )
    for space_id in state.spaces.by_id:
        rules = state.spaces.rules.get(space_id) or SpaceRules(space_id)
        policy = Policy(passes_required=True)
        state.spaces.put_rules(replace(rules, policy=policy, group_policies=priced, keep_history_months=1))
    _store_terms(office, list(office.people[: office.size.request(2 * limits.PAST_SWEEP_STEP)]))
    state.archive.mark = replace(state.archive.mark, timed=True, sweep_at_ms=office.now_ms)
