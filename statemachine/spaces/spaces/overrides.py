"""Merges the limits of a user and of the user's groups with those of the space, field by field."""

from collections.abc import Container, Iterable, Mapping
from functools import lru_cache
from typing import Protocol

from msgspec.structs import replace

from deskraft.statemachine.spaces.spaces.model import Policy, SpaceRules

# The bit in `inherited` of each field that a group or user can set. The bits are stored, so fields never
# move.
BITS = {
    name: 1 << position
    for position, name in enumerate(Policy.__struct_fields__)
    if name != "one_seat_everywhere"
}
ALL_INHERITED = sum(BITS.values())


class Override(Protocol):
    """The limits of a group or user in a space."""

    @property
    def policy(self) -> Policy:
        """The values of the fields that are set."""

    @property
    def inherited(self) -> int:
        """The sum of the `BITS` of the fields that are not set."""


def set_fields(override: Override) -> dict[str, int]:
    """Return the fields that an override sets, with their values."""
    return {
        name: getattr(override.policy, name) for name, bit in BITS.items() if not override.inherited & bit
    }


def stored_form(fields: Mapping[str, int]) -> tuple[Policy, int]:
    """Return the `policy` and `inherited` of an override that sets exactly these fields."""
    return replace(Policy(), **fields), ALL_INHERITED - sum(BITS[name] for name in fields)


def passes_choice(override: Override) -> bool | None:
    """Return whether an override requires passes, or None if it inherits that."""
    return None if override.inherited & BITS["passes_required"] else override.policy.passes_required


def overrides_for(
    rules: SpaceRules, group_ids: Container[str], own: Override | None = None
) -> list[Override]:
    """Return the overrides that apply to a user with these groups and own limits, the strongest first."""
    overrides: list[Override] = [] if own is None else [own]
    for candidate in rules.group_policies:
        if overrides and not overrides[-1].inherited:
            break
        if candidate.group_id in group_ids:
            overrides.append(candidate)
    return overrides


def merged(base: Policy, overrides: Iterable[Override]) -> Policy:
    """Return the policy that takes each field from the first override that sets it, or else from `base`."""
    for override in reversed(list(overrides)):
        base = _over(base, override.policy, override.inherited) if override.inherited else override.policy
    return base


@lru_cache(maxsize=4096)
def _over(base: Policy, policy: Policy, inherited: int) -> Policy:
    return replace(policy, **{name: getattr(base, name) for name, bit in BITS.items() if inherited & bit})
