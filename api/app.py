"""The composition root: builds a node's services and the aiohttp application that serves all endpoints."""

from __future__ import annotations

import functools
from collections.abc import AsyncIterator, Iterable

from aiohttp import web

from deskraft.api.accounts import (
    audit,
    choices,
    client_credentials,
    display_names,
    groups,
    password_recovery,
    registration,
    service_accounts,
    sso_settings,
    tokens,
)
from deskraft.api.accounts.factors import login as factor_login
from deskraft.api.accounts.factors import manage as factors
from deskraft.api.accounts.security_log import routes as security_log
from deskraft.api.accounts.sessions import admin as all_sessions
from deskraft.api.accounts.sessions import browser as browser_session
from deskraft.api.accounts.sessions import hand_over
from deskraft.api.accounts.sessions import routes as sessions
from deskraft.api.accounts.sso import identities, login, logout, trial
from deskraft.api.accounts.sso.relying_party import RelyingParty
from deskraft.api.accounts.users import admin as users
from deskraft.api.accounts.users import me
from deskraft.api.auth.access_tokens import TokenUses
from deskraft.api.auth.failures import FailureRecorder
from deskraft.api.auth.feed_secrets import FeedSecrets
from deskraft.api.auth.login_throttle import DeviceTokens, LoginThrottle
from deskraft.api.auth.password_hashing import Cost, PasswordHasher
from deskraft.api.auth.request_context import RequestContext
from deskraft.api.auth.services import Services
from deskraft.api.auth.signing_keys import SigningRing
from deskraft.api.auth.tokens import AccessTokens, BrowserCookies, MemberTokens, RefreshTokens
from deskraft.api.booking import (
    approval,
    assignments,
    baskets,
    checkin,
    front_desk,
    moves,
    people_search,
    suggestions,
    waitlist,
    who_is_in,
)
from deskraft.api.booking.bookings import routes as bookings
from deskraft.api.booking.bookings import short_routes
from deskraft.api.booking.passes import imports as pass_imports
from deskraft.api.booking.passes import routes as passes
from deskraft.api.booking.reports import booking_report, utilisation
from deskraft.api.booking.rooms import routes as rooms
from deskraft.api.booking.rooms import search as room_search
from deskraft.api.booking.seat_order import SeatOrders
from deskraft.api.booking.series import routes as series
from deskraft.api.cluster import (
    backups,
    diagnosis,
    health,
    keys,
    lost_segments,
    receipts,
    reload,
    settings,
    setup,
    upgrades,
)
from deskraft.api.cluster.members import routes as members
from deskraft.api.core.access_log import AccessLog
from deskraft.api.core.concurrency_limits import ConcurrencyLimits
from deskraft.api.core.content import KeptAnswers
from deskraft.api.core.cors import Origins
from deskraft.api.core.deadlines import Deadlines
from deskraft.api.core.dispatcher import BUDGET_SECONDS, REQUEST_SECONDS, Dispatcher
from deskraft.api.core.endpoint import Endpoint
from deskraft.api.core.metrics import RequestMetrics
from deskraft.api.core.openapi import document
from deskraft.api.core.serializers import BookingTexts
from deskraft.api.core.services import FeatureServices
from deskraft.api.delivery import address_consent, guest_replies, mail_check
from deskraft.api.delivery.calendars import deprecated
from deskraft.api.delivery.calendars import routes as calendar_feed
from deskraft.api.delivery.events import routes as events
from deskraft.api.delivery.events.hub import EventHub
from deskraft.api.delivery.mail_texts import routes as mail_texts
from deskraft.api.delivery.notifications import devices
from deskraft.api.delivery.notifications import routes as notifications
from deskraft.api.delivery.sinks import routes as sinks
from deskraft.api.delivery.sinks import webhooks
from deskraft.api.delivery.sinks.webhook_tools import WebhookTools
from deskraft.api.spaces import kiosks, now, qr_codes
from deskraft.api.spaces.closing_days import routes as closing_days
from deskraft.api.spaces.imports import exports
from deskraft.api.spaces.imports import routes as imports
from deskraft.api.spaces.imports.jobs import routes as import_jobs
from deskraft.api.spaces.imports.jobs.runner import ImportJobs
from deskraft.api.spaces.pictures import routes as pictures
from deskraft.api.spaces.spaces import admin as spaces_admin
from deskraft.api.spaces.spaces import inventory
from deskraft.api.spaces.spaces import routes as spaces
from deskraft.api.spaces.spaces.availability import DayPages
from deskraft.api.static_site import document_call, site_calls
from deskraft.node.config.cluster_file import Config
from deskraft.node.config.derived_secrets import INVITATION, RESET, TOKEN, DerivedSecrets
from deskraft.node.config.keyring import Keyring
from deskraft.node.delivery.address_confirmation import AddressCodes, RefusalLinks
from deskraft.node.replica import Replica
from deskraft.node.runtime.garbage_collector import Collector
from deskraft.node.runtime.loop_lag import LoopLag
from deskraft.node.transport.certificates import Certificates

METRICS_PATH = "/metrics"
PROBES = ("/livez", "/readyz")  # they reveal nothing confidential
API_CALLS = (
    *sessions.CALLS,
    *browser_session.CALLS,
    *hand_over.CALLS,
    *factor_login.CALLS,
    *factors.CALLS,
    *password_recovery.CALLS,
    *login.CALLS,
    *logout.CALLS,
    *identities.CALLS,
    *sso_settings.CALLS,
    *trial.CALLS,
    *me.CALLS,
    *notifications.CALLS,
    *address_consent.CALLS,
    *choices.CALLS,
    *display_names.CALLS,
    *tokens.CALLS,
    *service_accounts.CALLS,
    *client_credentials.CALLS,
    *devices.CALLS,
    *users.CALLS,
    *audit.CALLS,
    *groups.CALLS,
    *passes.CALLS,
    *pass_imports.CALLS,
    *registration.CALLS,
    *security_log.CALLS,
    *all_sessions.CALLS,
    *spaces.CALLS,
    *spaces_admin.CALLS,
    *inventory.CALLS,
    *setup.CALLS,
    *pictures.CALLS,
    *suggestions.CALLS,
    *bookings.CALLS,
    *baskets.CALLS,
    *moves.CALLS,
    *checkin.CALLS,
    *front_desk.CALLS,
    *room_search.CALLS,
    *rooms.CALLS,
    *guest_replies.CALLS,
    *approval.CALLS,
    *people_search.CALLS,
    *who_is_in.CALLS,
    *now.CALLS,
    *qr_codes.CALLS,
    *kiosks.CALLS,
    *series.CALLS,
    *waitlist.CALLS,
    *assignments.CALLS,
    *short_routes.CALLS,
    *health.CALLS,
    *diagnosis.CALLS,
    *members.CALLS,
    *upgrades.CALLS,
    *lost_segments.CALLS,
    *reload.CALLS,
    *keys.CALLS,
    *receipts.CALLS,
    *backups.CALLS,
    *settings.CALLS,
    *utilisation.CALLS,
    *booking_report.CALLS,
    *imports.CALLS,
    *import_jobs.CALLS,
    *closing_days.CALLS,
    *mail_texts.CALLS,
    *mail_check.CALLS,
    *exports.CALLS,
    *calendar_feed.CALLS,
    *events.CALLS,
    *webhooks.CALLS,
    *sinks.CALLS,
    *deprecated.CALLS,
)
SERVICES = web.AppKey("services", Services)

_FINGERPRINT_PURPOSE = b"idempotency fingerprint"


@functools.cache
def calls_of(cluster: str, *, bundled: bool) -> tuple[Endpoint, ...]:
    """All calls, with the page and the document of the API. To make these two takes longer than all else that a node's application needs."""
    return (*API_CALLS, document_call(document(API_CALLS, cluster)), *site_calls(bundled=bundled))


def build_app(
    replica: Replica,
    secret: Keyring,
    config: Config,
    node_id: str,
    *,
    collector: Collector | None = None,
    certificates: Certificates = Certificates(),  # noqa: B008 - it is frozen
    password_cost: Cost | None = None,
    budget_seconds: float = BUDGET_SECONDS,
    request_seconds: float = REQUEST_SECONDS,
) -> web.Application:
    """The application of one node. `collector` is this process's; `password_cost` and the two times are for tests."""
    signing_ring = SigningRing(secret, replica)
    services = Services(
        replica=replica,
        config=config,
        node_id=node_id,
        access_tokens=AccessTokens(secret, config.cluster, signing_ring),
        signing_ring=signing_ring,
        refresh_tokens=RefreshTokens(secret),
        member_tokens=MemberTokens(secret),
        secret=secret,
        fingerprint_keys=secret.keys(_FINGERPRINT_PURPOSE),
        passwords=PasswordHasher(password_cost, config.web.authentication.breached_passwords),
        throttle=LoginThrottle(replica, secret),
        failures=FailureRecorder(replica),
        device_tokens=DeviceTokens(secret),
        kept_answers=KeptAnswers(),
        booking_texts=BookingTexts(),
        metrics=RequestMetrics(),
        access_log=AccessLog(config.web),
        collector=collector or Collector(),
        certificates=certificates,
        loop_lag=LoopLag(),
        origins=Origins(replica, config),
        browser_cookies=BrowserCookies(secret, config.cluster),
        concurrency=ConcurrencyLimits(),
        feed_secrets=FeedSecrets(secret),
        invitation_secrets=DerivedSecrets(secret, INVITATION),
        token_secrets=DerivedSecrets(secret, TOKEN),
        reset_secrets=DerivedSecrets(secret, RESET),
        token_uses=TokenUses(replica),
        address_codes=AddressCodes(secret),
        refusal_links=RefusalLinks(secret),
        features=FeatureServices(
            DayPages(),
            ImportJobs(replica),
            SeatOrders(),
            RelyingParty(replica.now_ms),
            EventHub(replica, config.cluster),
            WebhookTools(secret, config.outbox.webhook_allow),
        ),
        budget_seconds=budget_seconds,
        deadlines=Deadlines(request_seconds),
    )
    app = web.Application(client_max_size=max(call.max_body_bytes for call in API_CALLS))
    app[SERVICES] = services
    calls = calls_of(config.cluster, bundled=config.web.bundled)
    if config.web.metrics is not None:
        calls = tuple(call for call in calls if call.path != METRICS_PATH)
    for path, here in _by_path(calls).items():
        dispatcher = dispatcher_of(services, path, here, in_clear=path in PROBES)
        app.router.add_route("*", path, dispatcher.handle, expect_handler=dispatcher.meet_expectation)
    nowhere = dispatcher_of(services, "other", ())
    app.router.add_route("*", "/{tail:.*}", nowhere.handle, expect_handler=nowhere.meet_expectation)
    app.cleanup_ctx.append(_close_services)
    app.on_shutdown.append(_end_streams)
    return app


def metrics_app(services: Services) -> web.Application:
    """The application served at `metrics` of cluster.yml: metrics, liveness and readiness."""
    app = web.Application()
    for path, here in _by_path(call for call in API_CALLS if call.path in (METRICS_PATH, *PROBES)).items():
        app.router.add_route("*", path, dispatcher_of(services, path, here, in_clear=True).handle)
    return app


def dispatcher_of(
    services: Services, route: str, calls: Iterable[Endpoint], *, in_clear: bool = False
) -> Dispatcher:
    """The dispatcher of one path, with authentication."""
    return Dispatcher(services, functools.partial(RequestContext, services), route, calls, in_clear=in_clear)


async def _end_streams(app: web.Application) -> None:
    app[SERVICES].features[EventHub].close()  # they would not end by themselves


async def _close_services(app: web.Application) -> AsyncIterator[None]:
    app[SERVICES].loop_lag.start()
    yield
    app[SERVICES].loop_lag.stop()
    app[SERVICES].features[ImportJobs].close()
    await app[SERVICES].features[WebhookTools].poster.close()
    await app[SERVICES].features[RelyingParty].close()
    app[SERVICES].passwords.close()
    app[SERVICES].token_uses.close()
    app[SERVICES].access_log.close()


def _by_path(calls: Iterable[Endpoint]) -> dict[str, list[Endpoint]]:
    paths: dict[str, list[Endpoint]] = {}
    for call in calls:
        paths.setdefault(call.path, []).append(call)
    return paths
