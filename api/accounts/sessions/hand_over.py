"""Session failover for browsers: a key lets a page keep its session while the cookie's host is down.

After a log-in the browser creates a P-256 key that scripts can use but not export, and the cookie's host
binds the key to the session with a **grant**. Any node issues an access token in exchange for the grant and
the key's signature of a fresh **challenge**. Grant and challenge carry a MAC, so nothing is stored.

A script injected into the page later cannot steal a lasting credential: the grant is useless without the key,
signatures cannot be made in advance, and the session is too old to bind another key.
"""

from typing import Annotated

from aiohttp import web
from msgspec import Meta
lazy from cryptography.exceptions import InvalidSignature
lazy from cryptography.hazmat.primitives import hashes
lazy from cryptography.hazmat.primitives.asymmetric import ec, utils

from deskraft.api.accounts.sessions.browser import access_token_response, refuse_foreign_page, session_cookie
from deskraft.api.auth.request_context import RequestContext
from deskraft.api.core.routing.bodies import Body, EmptyBody
from deskraft.api.core.routing.routes import Routes
from deskraft.api.core.transport.responses import empty_response, json_response
from deskraft.wire.accounts import ChallengeView, GrantView, PageTokenView

BIND_MS = 60_000  # How long after a log-in the browser can bind a key to the session.
CHALLENGE_MS = 60_000
_NUMBER_DIGITS = 64  # Hex digits in each of the signature's two numbers, r and s.


class PageKeyBody(Body, frozen=True):
    """The public key that a browser binds to its session."""

    public_key: Annotated[
        str, Meta(pattern="^04[0-9a-f]{128}$", description="An uncompressed point of P-256.")
    ]


class HandOverBody(Body, frozen=True):
    """Proof that a browser holds the private key that is bound to a session."""

    grant: Annotated[str, Meta(max_length=300)]
    challenge: Annotated[str, Meta(max_length=100)]
    signature: Annotated[
        str,
        Meta(
            pattern="^[0-9a-f]{128}$",
            description="The ECDSA signature of the challenge with SHA-256: r, then s.",
        ),
    ]


ROUTES = Routes()


@ROUTES.post(
    "/api/v1/auth/browser/key",
    "Bind a browser's key to its session",
    {200: GrantView, 204: None},
    access="page",
    body=PageKeyBody,
    problems=("foreign-page",),
    keyed=False,
    example={"public_key": "04" + "5a" * 64},
)
async def bind(context: RequestContext, body: PageKeyBody) -> web.Response:
    """Returns a grant that binds the key to the cookie's session, or 204 if there is no session or the log-in
    was over a minute ago.

    Send the public part of a non-exportable P-256 key, in hexadecimal.
    """
    cookies = context.services.browser_cookies
    session_id = cookies.read(session_cookie(context) or "")
    state = await context.read_state()
    now_ms = context.services.replica.now_ms()
    session = state.session(session_id, now_ms) if session_id else None
    if session is None or now_ms - session.created_at_ms > BIND_MS:
        return empty_response(context.index)
    return json_response(GrantView(cookies.seal("grant", f"{session.id}.{body.public_key}")), context.index)


@ROUTES.post(
    "/api/v1/auth/browser/challenge",
    "Get a challenge for a browser's key to sign",
    {200: ChallengeView},
    access="page",
    body=EmptyBody,
    problems=("foreign-page",),
    keyed=False,
)
async def challenge(context: RequestContext, _: EmptyBody) -> web.Response:
    """Returns a challenge that any node accepts for one minute."""
    refuse_foreign_page(context)
    replica = context.services.replica
    text = context.services.browser_cookies.seal("challenge", str(replica.now_ms()))
    return json_response(ChallengeView(text), replica.applied_index)


@ROUTES.post(
    "/api/v1/auth/browser/hand-over",
    "Get an access token for a page on another host",
    {200: PageTokenView, 204: None},
    access="page",
    body=HandOverBody,
    problems=("foreign-page", "unauthenticated"),
    keyed=False,
    example={"grant": "as it was given", "challenge": "as it was given", "signature": "5a" * 64},
)
async def hand_over(context: RequestContext, body: HandOverBody) -> web.Response:
    """Exchanges a grant and a signed challenge for an access token, and sets no cookie. Returns 204 if the
    proof is invalid or the session has ended.
    """
    refuse_foreign_page(context)
    cookies = context.services.browser_cookies
    granted = cookies.unseal("grant", body.grant)
    issued_ms = cookies.unseal("challenge", body.challenge)
    state = await context.read_state()
    context.services.require_cluster_time()
    now_ms = context.services.replica.now_ms()
    if granted is None or issued_ms is None or abs(now_ms - int(issued_ms)) > CHALLENGE_MS:
        return empty_response(context.index)
    session_id, _, public_key = granted.partition(".")
    session = state.session(session_id, now_ms)
    if session is None or not _is_signed(public_key, body):
        return empty_response(context.index)
    return await access_token_response(context, session)


def _is_signed(public_key: str, body: HandOverBody) -> bool:
    r, s = int(body.signature[:_NUMBER_DIGITS], 16), int(body.signature[_NUMBER_DIGITS:], 16)
    try:
        key = ec.EllipticCurvePublicKey.from_encoded_point(ec.SECP256R1(), bytes.fromhex(public_key))
        key.verify(utils.encode_dss_signature(r, s), body.challenge.encode(), ec.ECDSA(hashes.SHA256()))
    except InvalidSignature, ValueError:
        # ValueError means that the public key is not a point on the curve.
        return False
    return True
