"""Identity providers and their users. No rules here."""

from __future__ import annotations

from collections import OrderedDict

from deskraft.statemachine.accounts.sso.model import Applicant, LinkedIdentity, ProviderSession, UsedFlow
from deskraft.statemachine.accounts.sso_settings.model import Provider, SsoSettings
from deskraft.statemachine.limits import APPLICANT_MS, MAX_APPLICANTS, MAX_USED_FLOWS, USED_FLOW_MS
from deskraft.statemachine.store.expiry_queue import expired_keys


class SsoStore:
    """The tables of single sign-on."""

    def __init__(self) -> None:
        self.settings: list[SsoSettings] = []  # one, or none while there never was a provider
        self.providers: dict[str, Provider] = {}
        self.identities: dict[tuple[str, str], LinkedIdentity] = {}  # by provider and subject
        self.applicants: dict[tuple[str, str], Applicant] = {}  # the same, oldest first
        self.sessions: dict[str, ProviderSession] = {}
        self.used: OrderedDict[str, UsedFlow] = OrderedDict()  # oldest first
        # Derived from here on; no empty inner dicts.
        self.by_user: dict[str, dict[str, LinkedIdentity]] = {}  # and provider
        self.by_provider: dict[str, dict[str, LinkedIdentity]] = {}  # and subject
        self.by_sid: dict[tuple[str, str], dict[str, None]] = {}  # ids of sessions, by provider and sid

    @property
    def break_glass(self) -> tuple[str, ...]:
        """The only users who may use a password; empty: everybody may."""
        return self.settings[0].break_glass if self.settings else ()

    def put_provider(self, provider: Provider) -> None:
        """Add a provider, or replace the record under the same id."""
        self.settings = self.settings or [SsoSettings()]
        self.providers[provider.id] = provider

    def is_removed(self, provider_id: str) -> bool:
        """Whether a provider is gone while some of its links are not deleted yet. They and their sessions count for nothing."""
        return provider_id not in self.providers and provider_id in self.by_provider

    @property
    def removed(self) -> str | None:
        """The first such provider."""
        if self.by_provider.keys() <= self.providers.keys():
            return None
        return min(self.by_provider.keys() - self.providers.keys())

    def identities_of(self, user_id: str) -> list[LinkedIdentity]:
        """The links of a user to the providers that there are, oldest first."""
        return [each for each in self.by_user.get(user_id, {}).values() if each.provider_id in self.providers]

    def put_identity(self, identity: LinkedIdentity) -> None:
        """Add a link, or replace its record. Its subject waits no longer."""
        key = identity.provider_id, identity.subject
        self.applicants.pop(key, None)
        self.identities[key] = identity
        self.by_user.setdefault(identity.user_id, {})[identity.provider_id] = identity
        self.by_provider.setdefault(identity.provider_id, {})[identity.subject] = identity

    def drop_identity(self, identity: LinkedIdentity) -> None:
        """Forget a link."""
        del self.identities[identity.provider_id, identity.subject]
        del self.by_user[identity.user_id][identity.provider_id]
        if not self.by_user[identity.user_id]:
            del self.by_user[identity.user_id]
        del self.by_provider[identity.provider_id][identity.subject]
        if not self.by_provider[identity.provider_id]:
            del self.by_provider[identity.provider_id]

    def add_applicant(self, applicant: Applicant) -> None:
        """Add an applicant unless already present, so that what an administrator reviews never changes. Evicts the oldest when full."""
        self.applicants.setdefault((applicant.claims.provider_id, applicant.claims.subject), applicant)
        if len(self.applicants) > MAX_APPLICANTS:
            del self.applicants[next(iter(self.applicants))]

    def drop_applicant(self, applicant: Applicant) -> None:
        """Somebody waits no longer."""
        del self.applicants[applicant.claims.provider_id, applicant.claims.subject]

    def add_session(self, origin: ProviderSession) -> None:
        """Note where a session came from."""
        self.sessions[origin.session_id] = origin
        if origin.sid:
            self.by_sid.setdefault((origin.provider_id, origin.sid), {})[origin.session_id] = None

    def drop_session(self, session_id: str) -> None:
        """A session has ended, wherever it came from."""
        origin = self.sessions.pop(session_id, None)
        if origin is not None and origin.sid:
            key = origin.provider_id, origin.sid
            del self.by_sid[key][session_id]
            if not self.by_sid[key]:
                del self.by_sid[key]

    def use(self, flow: UsedFlow) -> None:
        """Remember a flow. The oldest makes room."""
        self.used[flow.id] = flow
        if len(self.used) > MAX_USED_FLOWS:
            self.used.popitem(last=False)

    def expired_flows(self, now_ms: int, most: int) -> list[str]:
        """The ids of up to `most` used flows that are too old to be replayed."""
        return expired_keys(self.used, lambda flow: flow.at_ms + USED_FLOW_MS, now_ms, most)

    def expire(self, now_ms: int, most: int) -> None:
        """Delete up to `most` expired flows, and all expired applicants: those are few."""
        for flow_id in self.expired_flows(now_ms, most):
            del self.used[flow_id]
        while (
            self.applicants
            and (oldest := next(iter(self.applicants.values()))).at_ms + APPLICANT_MS <= now_ms
        ):
            self.drop_applicant(oldest)
