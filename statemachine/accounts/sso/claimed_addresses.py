"""What the addresses in a provider's claims do to accounts: they pause some addresses, and prove others.

Only an address that the provider itself marks as verified is a proof. One of a trusted domain is enough for a
sign.
"""

from msgspec.structs import replace

from deskraft.statemachine import gates
from deskraft.statemachine.accounts import address_changes, addresses
from deskraft.statemachine.accounts.sso.model import Claims, LinkedIdentity
from deskraft.statemachine.accounts.users.model import NO_PASSWORD
from deskraft.statemachine.delivery.notifications.model import Notifications, NotificationsSet
from deskraft.statemachine.delivery.notifications.proofs import accept_proof
from deskraft.statemachine.limits import ADDRESS_TRUSTED_AFTER_MS
from deskraft.statemachine.store.tables import ApplyContext, Tables


def keys_of(tables: Tables, claims: Claims) -> tuple[str, ...]:
    """Return the `LinkedIdentity.address_keys` for these claims."""
    if tables.version < gates.ADDRESS_PAUSED:
        return ()
    unverified = [address for address in claims.unverified_addresses if address not in claims.aliases]
    claimed = [claims.address] if claims.address else unverified
    return tuple(map(addresses.address_key, claimed))


def pause_earlier_holders(
    tables: Tables, context: ApplyContext, claims: Claims, identity: LinkedIdentity | None
) -> None:
    """Pause the claimed address in the accounts of other people. `identity` is None at a first sign-on.

    A first sign-on may be the holder's own, unless the provider knows the holder under another subject.
    """
    if tables.version < gates.ADDRESS_PAUSED or not claims.address:
        return
    if identity is None:
        for holder in addresses.holders_of(tables, claims.address):
            if claims.provider_id in tables.sso.by_user.get(holder.id, ()):
                _pass_on(tables, context, holder.id, claims.address)
    elif addresses.address_key(claims.address) not in identity.address_keys:
        pause_other_holders(tables, context, claims, identity.user_id)


def pause_other_holders(tables: Tables, context: ApplyContext, claims: Claims, user_id: str) -> None:
    """Pause the claimed address in every account but `user_id`, the account of the provider's subject."""
    if tables.version < gates.ADDRESS_PAUSED or not claims.address:
        return
    for holder in addresses.holders_of(tables, claims.address):
        if holder.id != user_id:
            _pass_on(tables, context, holder.id, claims.address)


def _pass_on(tables: Tables, context: ApplyContext, holder_id: str, address: str) -> None:
    address_changes.pause(tables, context, holder_id, "provider")
    address_changes.require_code(tables, holder_id, address)


def follow(tables: Tables, context: ApplyContext, claims: Claims) -> None:
    """Apply a sign-on through an identity that was already linked to the address of its account."""
    identity = tables.sso.identities[claims.provider_id, claims.subject]
    keys = keys_of(tables, claims)
    if not keys:
        return
    if keys != identity.address_keys:
        tables.sso.put_identity(replace(identity, address_keys=keys))
    settings = tables.notifications.settings.get(identity.user_id)
    if settings is None:
        return
    # Earlier rules stored the login claims too, after the mail claims.
    is_unchanged = tables.version >= gates.LOGIN_CLAIM_YIELDS and identity.address_keys[: len(keys)] == keys
    is_dropped = not is_unchanged and addresses.address_key(settings.address) not in keys
    if is_dropped and _was_claimed(tables, identity, settings):
        _replace(tables, context, claims, identity)
    elif _is_proof(tables, claims, identity, settings):
        _accept_awaited(tables, context, claims, identity, settings)


def _is_proof(tables: Tables, claims: Claims, identity: LinkedIdentity, settings: Notifications) -> bool:
    """Return whether the claims prove their address. `identity` has the keys of the previous sign-on."""
    is_repeated = not identity.address_keys or addresses.address_key(claims.address) in identity.address_keys
    return claims.marked_verified and addresses.is_proved_by_sign_on(
        tables, settings, claims.address, is_repeated=is_repeated
    )


def _was_claimed(tables: Tables, identity: LinkedIdentity, settings: Notifications) -> bool:
    """Return whether the account's address is one that the provider claimed at the previous sign-on."""
    if identity.address_keys:
        is_held = settings.confirmed or settings.imported
        return is_held and addresses.address_key(settings.address) in identity.address_keys
    # Earlier rules stored no claims. Without a password or a code, only a sign-on can have confirmed an
    # address.
    return (
        settings.confirmed
        and not settings.trusted_from_ms
        and tables.accounts.users[identity.user_id].password_hash == NO_PASSWORD
        and len(tables.sso.by_user[identity.user_id]) == 1
    )


def _replace(tables: Tables, context: ApplyContext, claims: Claims, identity: LinkedIdentity) -> None:
    """Pause the address that the provider has replaced.

    The new one is proved, or else it is mailed a code.
    """
    user_id = identity.user_id
    address_changes.pause(tables, context, user_id, "provider")
    settings = tables.notifications.settings[user_id]
    if _is_proof(tables, claims, identity, settings) and not addresses.holders_of(tables, claims.address):
        _move(tables, context, identity, settings, claims.address)
    elif claims.address and claims.address.lower() != settings.next_address.lower():
        tables.notifications.put_settings(
            replace(settings, next_address=claims.address, revision=context.revision)
        )
        context.record(NotificationsSet(user_id, confirm=True, at_ms=context.now_ms))


def _accept_awaited(
    tables: Tables, context: ApplyContext, claims: Claims, identity: LinkedIdentity, settings: Notifications
) -> None:
    """Accept the verified address if the account waits for its proof."""
    address = claims.address.lower()
    is_stopped = settings.pause or (settings.imported and not settings.confirmed)
    if not is_stopped:
        return
    if address == settings.address.lower():
        if not addresses.is_taken(tables, settings.user_id, address):
            accept_proof(tables, context, settings, settings.address)
    elif not addresses.holders_of(tables, address):
        if address == settings.next_address.lower():
            _move(tables, context, identity, settings, settings.next_address)
        elif not settings.address:
            _move(tables, context, identity, settings, claims.address)


def _move(
    tables: Tables, context: ApplyContext, identity: LinkedIdentity, settings: Notifications, address: str
) -> None:
    """Give the account another address, as proved. A doubt was about the earlier one."""
    # A stolen session can link an identity, so such a proof waits as a code's does.
    trusted_from_ms = context.now_ms + ADDRESS_TRUSTED_AFTER_MS if identity.by_user else 0
    is_doubted = settings.user_id in tables.held_rows.doubted_ids
    settings = replace(settings, trusted_from_ms=trusted_from_ms, is_doubt_cleared=is_doubted)
    accept_proof(tables, context, settings, address)
