"""Storage for identity providers and linked identities. Contains no business rules."""

from collections import OrderedDict

from deskraft.statemachine.accounts.sso.model import Applicant, LinkedIdentity, ProviderSession, UsedFlow
from deskraft.statemachine.accounts.sso_settings.model import Provider, SsoSettings
from deskraft.statemachine.booking.past.store import Replaced
from deskraft.statemachine.limits import APPLICANT_MS, MAX_APPLICANTS, MAX_USED_FLOWS, USED_FLOW_MS
from deskraft.statemachine.store.expiry_queue import expired_keys


class SsoStore:
    """The tables of single sign-on."""

    def __init__(self, replaced: Replaced) -> None:
        self._replaced = replaced
        self.settings: list[SsoSettings] = []  # At most one item; empty until the first provider is added.
        self.providers: dict[str, Provider] = {}
        self.identities: dict[tuple[str, str], LinkedIdentity] = {}  # Keyed by (provider id, subject).
        # Keyed by (provider id, subject), oldest first.
        self.applicants: dict[tuple[str, str], Applicant] = {}
        self.sessions: dict[str, ProviderSession] = {}
        # Finished log-in flows and used log-out tokens, oldest first.
        self.used: OrderedDict[str, UsedFlow] = OrderedDict()
        # The remaining attributes are derived indexes. Empty inner dicts are removed.
        self.by_user: dict[str, dict[str, LinkedIdentity]] = {}  # Keyed by user id, then provider id.
        self.by_provider: dict[str, dict[str, LinkedIdentity]] = {}  # Keyed by provider id, then subject.
        self.by_sid: dict[tuple[str, str], dict[str, None]] = {}  # Session ids, keyed by (provider id, sid).
        # Keyed by claimed address in lower case, then (provider id, subject).
        self.applicants_by_address: dict[str, dict[tuple[str, str], Applicant]] = {}

    @property
    def break_glass(self) -> tuple[str, ...]:
        """Return the ids of the only users who may log in with a password; empty if all users may."""
        return self.settings[0].break_glass if self.settings else ()

    def put_provider(self, provider: Provider) -> None:
        """Add a provider, or replace the record under the same id."""
        self.settings = self.settings or [SsoSettings()]
        self.providers[provider.id] = provider

    def is_removed(self, provider_id: str) -> bool:
        """Return whether the provider was removed but still has links awaiting deletion. Those links and their sessions are invalid."""
        return provider_id not in self.providers and provider_id in self.by_provider

    @property
    def removed(self) -> str | None:
        """Return the smallest id of a removed provider that still has links awaiting deletion, or None."""
        if self.by_provider.keys() <= self.providers.keys():
            return None
        return min(self.by_provider.keys() - self.providers.keys())

    def identities_of(self, user_id: str) -> list[LinkedIdentity]:
        """Return the user's links to providers that still exist, oldest first."""
        return [
            identity
            for identity in self.by_user.get(user_id, {}).values()
            if identity.provider_id in self.providers
        ]

    def is_deactivated(self, user_id: str) -> bool:
        """Return whether an identity provider has deactivated the user."""
        return any(identity.deactivated for identity in self.by_user.get(user_id, {}).values())

    def _note_activity(self, user_id: str) -> None:
        if self._replaced.is_open:
            self._replaced.deactivated.setdefault(user_id, self.is_deactivated(user_id))

    def put_identity(self, identity: LinkedIdentity) -> None:
        """Add or replace a linked identity, and remove its subject from the applicants."""
        self._note_activity(identity.user_id)
        key = identity.provider_id, identity.subject
        if key in self.applicants:
            self.drop_applicant(self.applicants[key])
        self.identities[key] = identity
        self.by_user.setdefault(identity.user_id, {})[identity.provider_id] = identity
        self.by_provider.setdefault(identity.provider_id, {})[identity.subject] = identity

    def drop_identity(self, identity: LinkedIdentity) -> None:
        """Delete a linked identity."""
        self._note_activity(identity.user_id)
        del self.identities[identity.provider_id, identity.subject]
        del self.by_user[identity.user_id][identity.provider_id]
        if not self.by_user[identity.user_id]:
            del self.by_user[identity.user_id]
        del self.by_provider[identity.provider_id][identity.subject]
        if not self.by_provider[identity.provider_id]:
            del self.by_provider[identity.provider_id]

    def add_applicant(self, applicant: Applicant) -> None:
        """Add an applicant, evicting the oldest if the table is full.

        An existing applicant is not updated, so that the data an administrator reviews never changes.
        """
        key = applicant.claims.provider_id, applicant.claims.subject
        if key in self.applicants:
            return
        self.applicants[key] = applicant
        for address in applicant.claims.addresses:
            self.applicants_by_address.setdefault(address, {})[key] = applicant
        if len(self.applicants) > MAX_APPLICANTS:
            self.drop_applicant(next(iter(self.applicants.values())))

    def drop_applicant(self, applicant: Applicant) -> None:
        """Delete an applicant from the approval queue."""
        key = applicant.claims.provider_id, applicant.claims.subject
        del self.applicants[key]
        for address in applicant.claims.addresses:
            del self.applicants_by_address[address][key]
            if not self.applicants_by_address[address]:
                del self.applicants_by_address[address]

    def add_session(self, origin: ProviderSession) -> None:
        """Record which provider opened a session."""
        self.sessions[origin.session_id] = origin
        if origin.sid:
            self.by_sid.setdefault((origin.provider_id, origin.sid), {})[origin.session_id] = None

    def drop_session(self, session_id: str) -> None:
        """Delete the provider record of an ended session. Do nothing if no provider opened the session."""
        origin = self.sessions.pop(session_id, None)
        if origin is not None and origin.sid:
            key = origin.provider_id, origin.sid
            del self.by_sid[key][session_id]
            if not self.by_sid[key]:
                del self.by_sid[key]

    def use(self, flow: UsedFlow) -> None:
        """Mark a log-in flow as used, evicting the oldest used flow if the table is full."""
        self.used[flow.id] = flow
        if len(self.used) > MAX_USED_FLOWS:
            self.used.popitem(last=False)

    def expired_flows(self, now_ms: int, most: int) -> list[str]:
        """Return the ids of up to `most` used flows that are too old to be replayed."""
        return expired_keys(self.used, lambda flow: flow.at_ms + USED_FLOW_MS, now_ms, most)

    def expire(self, now_ms: int, most: int) -> None:
        """Delete up to `most` expired flows, and all expired applicants, whose number is small."""
        for flow_id in self.expired_flows(now_ms, most):
            del self.used[flow_id]
        while (
            self.applicants
            and (oldest := next(iter(self.applicants.values()))).at_ms + APPLICANT_MS <= now_ms
        ):
            self.drop_applicant(oldest)
