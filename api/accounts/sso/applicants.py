"""The account that an applicant of single sign-on may already have, and what approving does by default."""

from deskraft.api.auth.person_lookup import person_named
from deskraft.api.core.local_time import instant_of_ms
from deskraft.api.core.problems import ApiError, body_error
from deskraft.statemachine.accounts import addresses
from deskraft.statemachine.accounts.sso.model import Applicant, Claims
from deskraft.statemachine.accounts.sso.rules import claimed_account, proves_address
from deskraft.statemachine.state import State
from deskraft.wire.sso import ApplicantView, ClaimedAccountView


def applicant_view(state: State, applicant: Applicant) -> ApplicantView:
    """Return the view of an applicant."""
    claims = applicant.claims
    account = _found_account(state, claims)
    return ApplicantView(
        applicant.id,
        claims.provider_id,
        claims.subject,
        claims.login,
        claims.address or None,
        instant_of_ms(applicant.at_ms),
        claims.display_name,
        list(claims.unverified_addresses),
        account,
        preselected="create" if account is None else "link" if _may_link(state, claims) else None,
    )


def _found_account(state: State, claims: Claims) -> ClaimedAccountView | None:
    if (user := claimed_account(state, claims)) is None:
        user = state.user_by_login_key(claims.login_key)
        return None if user is None else ClaimedAccountView(user.login, user.display_name, "same-login")
    if addresses.has_left(state, user.id):
        status = "left"
    elif addresses.opens_by_address(state, user.id):
        status = "unused"
    else:
        status = "in-use"
    return ClaimedAccountView(user.login, user.display_name, status)


def _may_link(state: State, claims: Claims) -> bool:
    """Return whether the provider vouches for the found account's address, and nothing points to another.

    An account in use must be a member's who has proved the address, as the provider has.
    """
    user = claimed_account(state, claims)
    settings = None if user is None else state.notifications.settings.get(user.id)
    claimed = [address.lower() for address in (claims.address, *claims.unverified_addresses)]
    if user is None or settings is None or (address := settings.address.lower()) not in claimed:
        return False
    rivals = (state.user_by_login_key(claims.login_key), *addresses.listed_accounts(state, address))
    if any(rival not in (None, user) for rival in rivals):
        return False
    provider = state.sso.providers[claims.provider_id]
    is_verified = address == claims.address.lower()
    if addresses.opens_by_address(state, user.id):
        return is_verified or address.rpartition("@")[2] in provider.trusted_domains
    return (
        is_verified
        and proves_address(provider, claims)
        and addresses.identifies_at_sign_on(state, user.id)
        and user.role != "admin"
        and claims.provider_id not in state.sso.by_user.get(user.id, ())
    )


def chosen_account(
    state: State, applicant_id: str, login: str | None, existing: bool | None
) -> tuple[str, bool]:
    """Return the login to approve, and whether its account exists.

    Raises `ApiError` if the administrator must choose.
    """
    applicant = next((entry for entry in state.sso.applicants.values() if entry.id == applicant_id), None)
    view = None if applicant is None else applicant_view(state, applicant)
    account = None if view is None else view.account
    is_proved = view is not None and view.preselected == "link"
    if login is None:
        if account is None or not is_proved:
            reason = "is needed unless this applicant waits, and an account is preselected"
            raise body_error("/login", reason)
        return account.login, True
    if existing is None and account is not None:
        detail = (
            f"The account {account.login} may be this person's. To link it, give that login and --existing "
            "(`existing: true`). To create a second account, give --new (`existing: false`)."
        )
        raise ApiError("invalid-body", detail, errors=[("/existing", "is needed")])
    user = person_named(state, login) if existing else None
    return login if user is None else user.login, bool(existing)
