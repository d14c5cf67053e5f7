"""The services available to handlers. `app.build_app` constructs them once."""

from dataclasses import dataclass

from deskraft.api.auth.access_tokens import TokenUses
from deskraft.api.auth.failures import FailureRecorder
from deskraft.api.auth.feed_secrets import FeedSecrets
from deskraft.api.auth.login_throttle import DeviceTokens, LoginThrottle
from deskraft.api.auth.password_hashing import PasswordHasher
from deskraft.api.auth.signing_keys import SigningRing
from deskraft.api.auth.tokens import AccessTokens, BrowserCookies, MemberTokens, RefreshTokens
from deskraft.api.core.problems import ApiError
from deskraft.api.core.routing.services import CoreServices
from deskraft.node.config.derived_secrets import DerivedSecrets
from deskraft.node.delivery.mail.address_confirmation import AddressCodes, RefusalLinks
from deskraft.statemachine.accounts.sso_settings.model import Provider


@dataclass(slots=True, kw_only=True)
class Services(CoreServices):
    """The core services, plus the services that issue and verify credentials."""

    access_tokens: AccessTokens
    signing_ring: SigningRing
    refresh_tokens: RefreshTokens
    member_tokens: MemberTokens
    passwords: PasswordHasher
    throttle: LoginThrottle
    failures: FailureRecorder
    device_tokens: DeviceTokens
    browser_cookies: BrowserCookies
    feed_secrets: FeedSecrets
    invitation_secrets: DerivedSecrets
    token_secrets: DerivedSecrets
    reset_secrets: DerivedSecrets
    token_uses: TokenUses
    address_codes: AddressCodes
    refusal_links: RefusalLinks
    # The identity providers from cluster.yml, with their client secrets.
    provider_seeds: tuple[Provider, ...] = ()
    sso_logged_second: int = 0  # The second in which a failed single sign-on was last logged.

    def require_cluster_time(self) -> None:
        """Raise `ApiError("unavailable")` unless the node's time is reliable. Call this before refusing a credential as expired.

        A client discards a refused credential, whereas a 503 sends it to another node.
        """
        if not self.replica.knows_time():
            raise ApiError(
                "unavailable", "This node does not know the cluster's time, so it cannot check your log-in."
            )
