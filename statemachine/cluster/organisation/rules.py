"""The rules for the organisation's name and logo, which administrators set. Setting the current values is a no-op and is not audited."""

from msgspec.structs import replace

from deskraft.statemachine.accounts.audit import rules as audit
from deskraft.statemachine.accounts.audit.model import ActNoted
from deskraft.statemachine.accounts.registration.rules import set_rule
from deskraft.statemachine.cluster.flags import ORGANISATION_SEEDED
from deskraft.statemachine.cluster.organisation.model import Logo, SeedOrganisation, SetOrganisation
from deskraft.statemachine.limits import MAX_PICTURE_BYTES, MAX_PICTURE_PIXELS, MAX_SPACES, MAX_TEXT_CHARS
from deskraft.statemachine.outcomes import Outcome
from deskraft.statemachine.protocol import Envelope
from deskraft.statemachine.registry import rule
from deskraft.statemachine.store.tables import ApplyContext, Tables


@rule(SetOrganisation, admin=True, bulk=True, grows=False)
def set_organisation(
    tables: Tables, context: ApplyContext, envelope: Envelope, command: SetOrganisation
) -> Outcome:
    """Set the organisation's name or logo. Administrators only."""
    actor_id = tables.accounts.sessions[envelope.session_id].user_id
    if len(command.name or "") > MAX_TEXT_CHARS or (command.logo and not is_logo_valid(command.logo)):
        return context.refuse("malformed")
    outcome = Outcome("ok", context.index, len(context.events))
    if command.registration is not None:
        outcome = set_rule(tables, context, actor_id, command.registration)
    before = tables.organisation
    name = before.name if command.name is None else command.name
    logo = None if command.removes_logo else command.logo or before.logo
    is_kept = command.logo_has_name is None and logo == before.logo
    logo_has_name = before.logo_has_name if is_kept else command.logo_has_name
    after = replace(before, name=name, logo=logo, logo_has_name=logo_has_name)
    if not outcome.ok or after == before:
        return outcome
    tables.organisations = [replace(after, revision=context.revision)]
    position = context.record(ActNoted("organisation-changed", context.now_ms))
    audit.record(tables, context.index, position, actor_id, "organisation-changed", "", name)
    return Outcome("ok", context.index, position)


def is_logo_valid(logo: Logo) -> bool:
    """Return whether the logo is within the limits of an image that one command holds."""
    sides = logo.width, logo.height
    return 0 < len(logo.content) <= MAX_PICTURE_BYTES and min(sides) > 0 and max(sides) <= MAX_PICTURE_PIXELS


@rule(SeedOrganisation, session=False, bulk=True, grows=False)
def seed_organisation(
    tables: Tables, context: ApplyContext, _: Envelope, command: SeedOrganisation
) -> Outcome:
    """Set the initial name and addresses once. A name or address that an administrator has set is not overwritten."""
    texts = command.name, *(address for _, address in command.addresses)
    if len(command.addresses) > MAX_SPACES or max(map(len, texts)) > MAX_TEXT_CHARS:
        return context.refuse("malformed")
    if ORGANISATION_SEEDED not in tables.cluster_flags:
        tables.set_flag(ORGANISATION_SEEDED, on=True)
        if command.name and not tables.organisation.name:
            tables.organisations = [replace(tables.organisation, name=command.name)]
        for space_id, address in command.addresses:
            space = tables.spaces.by_id.get(space_id)
            if space is not None and not space.street_address:
                # The revision stays, because it identifies the slots that bookings and waitlist entries were made for.
                tables.spaces.put(replace(space, street_address=address))
    return Outcome("ok", context.index, len(context.events))
