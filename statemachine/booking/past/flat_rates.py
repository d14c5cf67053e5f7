"""Decides whether a user's terms and a space's pricing make a flat rate."""

from msgspec.structs import replace

from deskraft.statemachine.booking.past.model import NO_TERMS, GroupPricing, Pricing, Terms
from deskraft.statemachine.booking.past.recording import ROW_WORK, terms_with
from deskraft.statemachine.booking.past.store import pricing_of
from deskraft.statemachine.store.tables import Tables

OWN_LIMITS = GroupPricing("", passes_required=False)


def source_of(terms: Terms, space_id: str, pricing: Pricing) -> GroupPricing | None:
    """Return the limits that waive the passes which the user would otherwise need, or None."""
    choices = [group for group in pricing.groups if group.group_id in terms.groups] if terms.groups else []
    own = dict(terms.own).get(space_id)
    if own is not None:
        if own:
            return None
        choices.insert(0, OWN_LIMITS)
    is_waived = bool(choices) and not choices[0].passes_required
    is_charged = pricing.passes_required or any(group.passes_required for group in choices)
    return choices[0] if is_waived and is_charged else None


def present_settings(tables: Tables, user_id: str, space_id: str) -> tuple[Terms, Pricing]:
    """Return the user's terms with all their groups, even during a block, and the space's pricing."""
    group_ids, rules = tables.accounts.groups_of(user_id), tables.spaces.rules.get(space_id)
    terms = terms_with(tables, (), tables.accounts.own_limits.get(user_id))
    tables.meter.charge(ROW_WORK + (len(rules.group_policies) * (2 + len(group_ids) // 16) if rules else 0))
    return replace(terms, groups=group_ids), pricing_of(rules)


def has_flat_rate(tables: Tables, user_id: str, space_id: str) -> bool:
    """Return whether a member has a flat rate in a space. A block does not end it."""
    terms, pricing = present_settings(tables, user_id, space_id)
    return tables.accounts.users[user_id].role != "admin" and source_of(terms, space_id, pricing) is not None


def settings_at(tables: Tables, user_id: str, space_id: str, cell: int) -> tuple[Terms, Pricing]:
    """Return the user's terms and the space's pricing at the end of a cell, as far as they are stored."""
    past = tables.past
    terms, pricing = present_settings(tables, user_id, space_id)
    earlier_terms, earlier_pricings = past.terms.of(user_id), past.pricings.of(space_id)
    tables.meter.walk(len(earlier_terms) + len(earlier_pricings))
    if cell < past.terms_since.get(user_id, 0):
        terms = next(
            (row.terms for row in earlier_terms if row.since_cell <= cell < row.until_cell), NO_TERMS
        )
    return terms, next((row.pricing for row in earlier_pricings if cell < row.until_cell), pricing)
