"""The client credentials grant of OAuth 2.0 (RFC 6749, 4.4): an access token's id is the client id, and the token is the client secret.

The response is a short-lived JWT that references the access token, so the JWT has the token's restrictions and is revoked with
it. Nothing is stored. Errors are the API's usual problem documents, with OAuth's `error` field added.
"""

import base64
from typing import Literal
from urllib.parse import parse_qsl, unquote_plus

from aiohttp import web
from msgspec import Struct
from msgspec.structs import replace

from deskraft.api.auth.access_tokens import hash_of_token
from deskraft.api.auth.request_context import RequestContext
from deskraft.api.auth.scopes import covers
from deskraft.api.auth.tokens import ACCESS_SECONDS
from deskraft.api.core.problems import ApiError
from deskraft.api.core.routing.routes import Routes
from deskraft.api.core.transport.responses import json_response
from deskraft.statemachine.accounts.factors.checks import must_enrol
from deskraft.wire.accounts import ClientTokenView

MAX_FORM_BYTES = 4096


class ClientCredentials(Struct):
    """An OAuth token request. The client id and secret may be sent by HTTP Basic instead.

    `scope` is a space-separated subset of the access token's scopes.
    """

    grant_type: Literal["client_credentials"]
    client_id: str = ""
    client_secret: str = ""
    scope: str = ""


ROUTES = Routes()


@ROUTES.post(
    "/api/v1/auth/token",
    "Get an access token with OAuth client credentials",
    {200: ClientTokenView},
    access="public",
    keyed=False,
    form=ClientCredentials,
    max_body_bytes=MAX_FORM_BYTES,
    problems=("unauthenticated", "bad-request", "body-too-large", "request-timeout"),
)
async def grant(context: RequestContext, _: None) -> web.Response:
    """Exchanges an access token for a JWT (RFC 6749, 4.4). The client id is the token's id, and the client secret is the token
    itself. Send both by HTTP Basic or in the form.

    `scope` may narrow the token's scopes, but must keep one `admin:` scope if the token has any. The JWT lasts 15 minutes, or
    until the token expires or is revoked. Error responses also carry OAuth's `error` field.
    """
    pairs = parse_qsl((await context.read_bytes()).decode("ascii", "replace"))
    # Unknown parameters are ignored (RFC 6749, 3.2).
    pairs = [pair for pair in pairs if pair[0] in ClientCredentials.__struct_fields__]
    form, services = dict(pairs), context.services
    if "grant_type" not in form or len(form) < len(pairs):
        raise _api_error(
            "invalid_request", "Send a form with grant_type=client_credentials and no duplicate fields."
        )
    if form["grant_type"] != "client_credentials":
        raise _api_error("unsupported_grant_type", "Only grant_type=client_credentials is supported.")
    client_id, secret = _credentials(context.request.headers.get("Authorization", ""), form)
    secret_hash = hash_of_token(secret)
    token = (
        None if secret_hash is None else (await context.read_state()).accounts.tokens_by_hash.get(secret_hash)
    )
    now_ms = services.replica.now_ms()
    if token is None or token.id != client_id or token.expires_at_ms <= now_ms:
        services.require_cluster_time()
        if (claimed_token := services.replica.state.accounts.tokens.get(client_id)) is not None:
            context.note_failure("log-in-failed", claimed_token.user_id, "wrong-credentials")
        raise _api_error(
            "invalid_client",
            "Give the id of a valid access token as client id, and the token as client secret.",
        )
    # Check enrolment before issuing, because other services would accept the JWT on its signature alone.
    if must_enrol(services.replica.state, token.user_id):
        raise _api_error("unauthorized_client", "The owner of the token has to add a second factor first.")
    scopes = sorted(set(form.get("scope", "").split() or token.scopes))
    if not all(covers(token.scopes, requested_scope) for requested_scope in scopes):
        raise _api_error("invalid_scope", f"Request one or more of these scopes: {' '.join(token.scopes)}.")
    if token.has_role and not replace(token, scopes=tuple(scopes)).has_role:
        # The state machine authorises by the stored token, so the JWT would have administrator rights that its scopes do not show.
        raise _api_error(
            "invalid_scope", "Keep one of the token's admin: scopes, or use a token that has none."
        )
    context.side_write = services.token_uses.note(token)
    scope, seconds = " ".join(scopes), min(ACCESS_SECONDS, token.expires_at_ms // 1000 - now_ms // 1000)
    access = services.access_tokens.issue(token.session, now_ms, scope=scope, seconds=seconds)
    return json_response(ClientTokenView(access, "Bearer", seconds, scope), context.index)


def _credentials(authorization: str, form: dict[str, str]) -> tuple[str, str]:
    """Return the client id and secret from the HTTP Basic header or, without one, from the form."""
    scheme, _, encoded = authorization.partition(" ")
    if scheme.lower() != "basic":
        return form.get("client_id", ""), form.get("client_secret", "")
    try:
        client_id, _, secret = base64.b64decode(encoded).decode("ascii").partition(":")
    except ValueError:
        return "", ""
    return unquote_plus(client_id), unquote_plus(secret)


def _api_error(error: str, detail: str) -> ApiError:
    code = "unauthenticated" if error == "invalid_client" else "bad-request"
    return ApiError(code, detail, extra_fields={"error": error, "error_description": detail})
