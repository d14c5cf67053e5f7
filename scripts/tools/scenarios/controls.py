"""Negative controls for the scenarios: each function disables one safeguard and is passed as `tamper` to `Scenario.play`.

A scenario must fail when its safeguard is disabled; otherwise it does not test that safeguard.
"""

from collections.abc import Callable

from deskraft.node.raft import messages as m
from deskraft.node.raft.core import Core
from deskraft.node.raft.log import Entry
from deskraft.node.raft.membership import Change, changed

Tamper = Callable[[Core], None]


def votes_without_voters(core: Core) -> None:
    """Disable safeguard G5, so that duplicate votes from one voter are all counted."""

    def on_vote(_peer_id: str, message: m.Vote) -> None:
        core.guard.engine.feed(_peer_id, {"type": "response_vote", "term": message.term})

    core.guard.on_vote = on_vote  # type: ignore[method-assign,assignment]


def votes_forgotten(core: Core) -> None:
    """Disable persistence of the term and the vote."""

    def purge(term: int, vote: str | None) -> None:
        core.journal.term, core.journal.vote = term, vote

    core.journal.setCurrentTerm = purge  # type: ignore[method-assign,assignment]


def acknowledgements_without_terms(core: Core) -> None:
    """Disable safeguard G1, so that AppendEntries acknowledgements from earlier terms are counted."""
    guarded = core.guard.on_append_answer

    def on_append_answer(peer_id: str, message: m.AppendAnswer) -> bool:
        next_index = min(message.next_index, core.journal.last_index + 1)
        return guarded(
            peer_id,
            m.AppendAnswer(core.guard.term, message.sequence, next_index, message.reset, message.success),
        )

    core.guard.on_append_answer = on_append_answer  # type: ignore[method-assign]


def entries_of_old_terms_counted(core: Core) -> None:
    """Make the leader commit any entry stored on a majority, even from an earlier term (figure 8 of the Raft paper)."""
    guard, guarded = core.guard, core.guard.on_append_answer

    def on_append_answer(peer_id: str, message: m.AppendAnswer) -> bool:
        is_news = guarded(peer_id, message)
        if guard.leading:
            held = sorted([core.journal.last_index, *(guard.match_index(other) for other in core.others)])
            on_majority = held[(len(held) - 1) // 2]
            guard.engine._SyncObj__raftCommitIndex = max(guard.commit_index, on_majority)
        return is_news

    core.guard.on_append_answer = on_append_answer  # type: ignore[method-assign]


def incomplete_logs_agreed_to(core: Core) -> None:
    """Make a voter grant pre-votes even if the candidate's log is not up to date."""
    guarded = core.elections.on_pre_vote

    def on_pre_vote(peer_id: str, message: m.PreVote, now: float) -> None:
        journal = core.journal
        longest = m.PreVote(message.term, message.round, journal.last_index, journal.last_term + 1)
        guarded(peer_id, longest, now)

    core.elections.on_pre_vote = on_pre_vote  # type: ignore[method-assign]


def matching_entries_truncated(core: Core) -> None:
    """Disable safeguard G2, so that AppendEntries truncates the follower's later entries even if they do not conflict."""

    def strip(message: m.AppendEntries) -> tuple[int, int, list[Entry]]:
        return message.previous_index, message.previous_term, message.entries

    core.guard._strip = strip  # type: ignore[method-assign]


def term_notices_unheard(core: Core) -> None:
    """Disable safeguard G4, so that a member ignores notices that its term is stale."""
    core.guard.on_term_notice = lambda _peer_id, _message: None  # type: ignore[method-assign,assignment]


def campaigns_without_pre_vote(core: Core) -> None:
    """Disable safeguard G6 (pre-vote), so that the Raft library campaigns whenever its own election timer fires."""
    for peer_id in core.others:
        core.guard.engine.show(peer_id)
    core.elections.sync_visible_peers = lambda: None  # type: ignore[method-assign]


def in_sight_after_stepping_down(core: Core) -> None:
    """Weaken safeguard G6 (pre-vote): after a leader steps down, the Raft library can still reach its peers until the turn ends."""
    hide = core.guard.engine.hide

    def hide_later(peer_id: str) -> None:
        if not core._was_leading or core.guard.leading:
            hide(peer_id)

    core.guard.engine.hide = hide_later  # type: ignore[method-assign]


def reads_without_proof(core: Core) -> None:
    """Disable safeguard G8, so that a leader serves reads without confirming its leadership with a quorum."""

    def request(on_index: Callable[[int], None], _own_term_applied: bool, _now: float) -> None:
        on_index(core.guard.commit_index if core.guard.leading else -1)

    core.leader_reads.request = request  # type: ignore[method-assign,assignment]


def reads_join_the_round_under_way(core: Core) -> None:
    """Weaken safeguard G8, so that a read joins a ReadIndex round that began before the read arrived."""
    reads, guarded = core.leader_reads, core.leader_reads.request

    def request(on_index: Callable[[int], None], own_term_applied: bool, now: float) -> None:
        if reads._under_way:
            reads._under_way[-1].readers.append(on_index)
        else:
            guarded(on_index, own_term_applied, now)

    reads.request = request  # type: ignore[method-assign]


def any_question_is_a_majority(core: Core) -> None:
    """Weaken safeguard G8, so that the leader treats any read request in its own term as confirmation by a quorum."""
    guarded = core.leader_reads.on_request

    def on_request(peer_id: str, message: m.ReadRequest, own_term_applied: bool, now: float) -> bool:
        if own_term_applied and message.term == core.guard.term:
            core._send(peer_id, m.ReadAnswer(message.request, core.guard.commit_index))
            return True
        return guarded(peer_id, message, own_term_applied, now)

    core.leader_reads.on_request = on_request  # type: ignore[method-assign]  # plants the defect


def every_rejection_rewinds(core: Core) -> None:
    """Disable safeguard G10, so that even a stale AppendEntries rejection rewinds the leader's next index."""

    def on_append_answer(peer_id: str, message: m.AppendAnswer) -> bool:
        core.guard.engine.feed(
            peer_id,
            {
                "type": "next_node_idx",
                "next_node_idx": min(message.next_index, core.journal.last_index + 1),
                "reset": message.reset,
                "success": message.success,
            },
        )
        return True

    core.guard.on_append_answer = on_append_answer  # type: ignore[method-assign]


def broken_links_unnoticed(core: Core) -> None:
    """Disable safeguard G12 (fast failover), so that a member ignores a peer's closed connection."""
    core.peer_silent = lambda _peer_id: None  # type: ignore[method-assign,assignment]


def digests_not_compared(core: Core) -> None:
    """Disable the comparison of state digests between members."""
    core.digests.record = lambda *_, **__: None  # type: ignore[method-assign]


def outliers_lead(core: Core) -> None:
    """Allow a member with a badly skewed clock to lead."""
    core.clock.is_outlier = lambda: False  # type: ignore[method-assign]


def two_changes_at_once(core: Core) -> None:
    """Allow a membership change to start while another change is uncommitted."""
    core.changes._refuse_unless_idle = lambda latest: None  # type: ignore[method-assign]


def any_change_allowed(core: Core) -> None:
    """Disable the checks that a membership change keeps a quorum and that a promoted learner has caught up."""
    core.changes._refuse_unless_safe = lambda old, new: None  # type: ignore[method-assign]


def disks_without_names(core: Core) -> None:
    """Give all disks of a member the same incarnation id, so that peers cannot detect a wiped disk."""
    core.incarnation = f"the disk of {core.node_id}"


def leaders_remove_themselves(core: Core) -> None:
    """Make a leader propose its own removal instead of transferring leadership first."""
    propose = core.changes._propose

    def request(change: Change, on_answer: Callable[[str, str, int], None], now: float) -> None:
        propose(changed(core.journal.membership.configuration, change))
        core.changes._wait(core.journal.membership.index, on_answer)

    core.changes.request = request  # type: ignore[method-assign]


CONTROLS: list[tuple[str, Tamper]] = [
    ("votes_counted_once", votes_without_voters),
    ("one_vote_survives_restart", votes_forgotten),
    ("old_acknowledgements", acknowledgements_without_terms),
    ("figure_8_replaced", entries_of_old_terms_counted),
    ("incomplete_log", incomplete_logs_agreed_to),
    ("resent_append", matching_entries_truncated),
    ("term_notice", term_notices_unheard),
    ("pre_vote", campaigns_without_pre_vote),
    ("term_notice", in_sight_after_stepping_down),
    ("read_deposed_leader", reads_without_proof),
    ("read_fresh_leader", reads_without_proof),
    ("read_joins_next_round", reads_join_the_round_under_way),
    ("read_question_is_proof", any_question_is_a_majority),
    ("read_in_minority", any_question_is_a_majority),
    ("two_rejections", every_rejection_rewinds),
    ("fast_failover", broken_links_unnoticed),
    ("digest_mismatch", digests_not_compared),
    ("clock_outlier_leader", outliers_lead),
    ("one_change_at_a_time", two_changes_at_once),
    ("would_lose_quorum", any_change_allowed),
    ("learner", any_change_allowed),
    ("wiped_member", disks_without_names),
    ("remove_leader", leaders_remove_themselves),
]
