"""A page keeps its session while the host that has its cookie is down, by proof of possession of a key.

After a log-in the browser makes a P-256 key that scripts can use but not export, and the cookie's host binds it to the session with a **grant**.
Any member gives an access token for the grant and the key's signature of a fresh **challenge**. Both carry a MAC; nothing is stored.

A script that gets into the page later carries away nothing that lasts: the grant is useless without the key, signatures cannot be made ahead, and
the session is too old to bind another key.
"""

from __future__ import annotations

from typing import Annotated

from aiohttp import web
from msgspec import Meta

from deskraft.api.accounts.sessions.browser import access_token_response, refuse_foreign_page, session_cookie
from deskraft.api.auth.request_context import RequestContext
from deskraft.api.core.routing.bodies import Body, EmptyBody
from deskraft.api.core.routing.routes import Routes
from deskraft.api.core.transport.responses import empty_response, json_response
from deskraft.wire.accounts import ChallengeView, GrantView, PageTokenView

BIND_MS = 60_000  # after the log-in
CHALLENGE_MS = 60_000
_NUMBER_DIGITS = 64  # of each half of a signature


class PageKeyBody(Body, frozen=True):
    """The key of a browser."""

    public_key: Annotated[
        str, Meta(pattern="^04[0-9a-f]{128}$", description="An uncompressed point of P-256.")
    ]


class HandOverBody(Body, frozen=True):
    """The proof that a browser has the key of a session."""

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
    """Returns a grant for the key, or 204 unless the cookie's session has just begun.

    The key is a non-exportable P-256 key in hexadecimal, bound within a minute of the log-in.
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
    body_optional=True,
    problems=("foreign-page",),
    keyed=False,
)
async def challenge(context: RequestContext, _: EmptyBody) -> web.Response:
    """Any node accepts it for a minute."""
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
    """Sets no cookie. Returns 204 if the proof fails or the session has ended."""
    refuse_foreign_page(context)
    cookies = context.services.browser_cookies
    granted, asked_ms = cookies.unseal("grant", body.grant), cookies.unseal("challenge", body.challenge)
    state = await context.read_state()
    now_ms = context.services.replica.now_ms()
    if granted is None or asked_ms is None or abs(now_ms - int(asked_ms)) > CHALLENGE_MS:
        return empty_response(context.index)
    session_id, _, public_key = granted.partition(".")
    session = state.session(session_id, now_ms)
    if session is None or not _is_signed(public_key, body):
        return empty_response(context.index)
    return await access_token_response(context, session)


def _is_signed(public_key: str, body: HandOverBody) -> bool:
    from cryptography.exceptions import InvalidSignature
    from cryptography.hazmat.primitives import hashes
    from cryptography.hazmat.primitives.asymmetric import ec, utils

    r, s = int(body.signature[:_NUMBER_DIGITS], 16), int(body.signature[_NUMBER_DIGITS:], 16)
    try:
        key = ec.EllipticCurvePublicKey.from_encoded_point(ec.SECP256R1(), bytes.fromhex(public_key))
        key.verify(utils.encode_dss_signature(r, s), body.challenge.encode(), ec.ECDSA(hashes.SHA256()))
    except (InvalidSignature, ValueError):  # the second: not a point of the curve
        return False
    return True
