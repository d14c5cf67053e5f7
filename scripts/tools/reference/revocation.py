"""Generates the page that shows which account event revokes which kind of access."""

from collections.abc import Iterator
from itertools import batched

from deskraft.statemachine.accounts.revocation.model import TABLE, Access, Cause, Effect
from scripts.tools.reference.source import table

MEANINGS = {
    Effect.ENDS: "The access ends at once and permanently. The session that changes the password, adds the factor, reports an intruder or "
    "runs `logout-all` stays valid, with its event streams.",
    Effect.NEW: "The access ends at once and permanently, from version 3 of the rules.",
    Effect.ORPHANED: "The access ends at once and permanently, from version 11 of the rules.",
    Effect.REVIEW: "From version 3, each passkey logs in alone again only after it has been used together with the password or in a step-up.",
    Effect.PAUSED: "The access is refused until the user's account is active again, or an administrator resumes the webhook.",
    Effect.NARROWS: "The access continues with the rights that the user still has.",
    Effect.DELETED: "The access is deleted with the account, or with the second factors.",
    Effect.STAYS: "The access stays valid. Remove it by hand if you do not trust it.",
}
KINDS_PER_TABLE = 4


def revocation() -> Iterator[str]:
    """Yield the Markdown blocks of revocation.md. The table is split into parts that fit the page width."""
    yield "# What ends which access"
    yield "An event on a service account has the same effect on its secrets as on a person's access tokens."
    yield table(("Word", "Meaning"), ((effect.value, MEANINGS[effect]) for effect in Effect))
    for part in batched(Access, KINDS_PER_TABLE, strict=False):
        rows = ((cause.value, *(TABLE[each][cause].value for each in part)) for cause in Cause)
        yield table(("Event", *(each.value for each in part)), rows)
