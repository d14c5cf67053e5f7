"""The layout of the pages that emails link to, for readers without an account.

A page has no scripts, and loads only the organisation's logo. It is in Russian if the browser accepts Russian.
"""

import base64
import hashlib
from collections.abc import Awaitable, Callable, Sequence
from functools import wraps
from html import escape

from aiohttp import web

from deskraft.api.auth.request_context import RequestContext
from deskraft.api.core.problems import ApiError
from deskraft.api.core.transport.responses import content_response
from deskraft.node.delivery.brand import brand_of
from deskraft.node.delivery.localization import Language

Handler = Callable[[RequestContext, None], Awaitable[web.Response]]

_BROKEN: dict[Language, tuple[str, str]] = {
    "en": ("This link does not work", "It may be incomplete. Copy all of it from the email."),
    "ru": ("Ссылка не работает", "Возможно, она неполная. Скопируйте её из письма целиком."),
}
# The colours are those of `web/base.css`. Every button declines something, so none has the accent colour.
_STYLE = (
    ":root{color-scheme:light dark;--ground:#f7f7f8;--surface:#fff;--text:#17191c;--quiet:#5b6168;--line:#dfe1e5;--accent:#0b6358}"
    "@media(prefers-color-scheme:dark){:root{--ground:#111315;--surface:#191c1f;--text:#eceef0;--quiet:#a3abb3;--line:#30353a;--accent:#5bcab7}}"
    "body{margin:0;background:var(--ground);color:var(--text);font:1rem/1.5 system-ui,sans-serif;overflow-wrap:anywhere}"
    "header{display:flex;gap:12px;align-items:center;min-height:44px;padding:8px max(16px,50vw - 17rem);font-weight:700;"
    "background:var(--surface);border-bottom:1px solid var(--line)}img{padding:2px 4px;background:#fff;border-radius:4px}"
    "main{max-width:34rem;margin:24px auto;padding:0 16px}h1{font-size:1.5rem;line-height:1.25}"
    "dl{padding:4px 16px 12px;background:var(--surface);border:1px solid var(--line);border-radius:10px}"
    "dt{margin-top:8px;color:var(--quiet);font-size:.875rem}dd{margin:0}summary{padding:16px 0 12px;color:var(--accent);cursor:pointer}"
    "button{padding:10px 20px;border:1px solid var(--quiet);border-radius:10px;font:inherit;font-weight:600;background:var(--surface);"
    "color:inherit;cursor:pointer}details button{width:100%;margin-bottom:8px;border-color:var(--line);font-weight:400;text-align:left}"
)
_STYLE_HASH = base64.b64encode(hashlib.sha256(_STYLE.encode()).digest()).decode()
_HEADERS = (
    (
        "Content-Security-Policy",
        f"default-src 'none'; img-src 'self'; style-src 'sha256-{_STYLE_HASH}'; base-uri 'none'; form-action 'self'; frame-ancestors 'none'",
    ),
    ("Referrer-Policy", "no-referrer"),
    ("X-Frame-Options", "DENY"),
    ("Vary", "Accept-Language"),
)


def language_of(context: RequestContext) -> Language:
    """Return "ru" if the Accept-Language header lists Russian, and "en" otherwise."""
    accepted = context.request.headers.get("Accept-Language", "").lower().split(",")
    return "ru" if any(language.strip().startswith("ru") for language in accepted) else "en"


def explains_broken_link(handler: Handler) -> Handler:
    """Make a handler answer a browser's `not-found` with a page. Other clients still get the problem document."""

    @wraps(handler)
    async def handle(context: RequestContext, body: None) -> web.Response:
        try:
            return await handler(context, body)
        except ApiError as error:
            if error.code != "not-found" or "text/html" not in context.request.headers.get("Accept", ""):
                raise
            response = plain_page(context, *_BROKEN[language_of(context)])
            response.set_status(web.HTTPNotFound.status_code)
            return response

    return handle


def plain_page(
    context: RequestContext,
    title: str,
    text: str,
    button: str = "",
    choices: Sequence[tuple[str, str]] = (),
    *,
    choices_title: str = "",
    facts: Sequence[tuple[str, str]] = (),
) -> web.Response:
    """Render a page. `button` posts to the page's own URL.

    `choices` are further buttons as (label, URL) pairs, folded under `choices_title`. `facts` are (label, value) pairs.
    """
    brand = brand_of(context.services.replica.state)
    logo = brand.image(context.services.config.web.base_path + brand.logo_path)
    name = "" if brand.logo_has_name else escape(brand.name)
    rows = "".join(f"<dt>{escape(label)}</dt><dd>{escape(value)}</dd>" for label, value in facts)
    others = "".join(
        f'<form method="post" action="{escape(action)}"><button>{escape(label)}</button></form>'
        for label, action in choices
    )
    parts = (
        f'<!DOCTYPE html>\n<html lang="{language_of(context)}"><head><meta charset="utf-8">',
        f'<meta name="viewport" content="width=device-width"><title>{escape(title)} · {escape(brand.name)}</title>',
        f"<style>{_STYLE}</style></head>\n<body><header>{logo}{name}</header><main><h1>{escape(title)}</h1>",
        rows and f"<dl>{rows}</dl>",
        f"<p>{escape(text)}</p>",
        button and f'<form method="post"><button>{escape(button)}</button></form>',
        others and f"<details><summary>{escape(choices_title)}</summary>{others}</details>",
        "</main></body></html>\n",
    )
    index = context.index or context.services.replica.applied_index
    return content_response(
        "".join(parts).encode(), "text/html; charset=utf-8", index, extra=_HEADERS, cache="no-store"
    )
