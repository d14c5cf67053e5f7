"""Replicated cluster settings: the backup schedule, the registration policy, the directory, and the organisation's name and logo."""

import asyncio
from typing import Annotated, Literal

from aiohttp import web
from msgspec import UNSET, Meta, Struct, UnsetType
from msgspec.structs import replace

from deskraft.api.auth.handlers import require_admin, submit
from deskraft.api.auth.request_context import RequestContext
from deskraft.api.cluster.backups_kept import default_kept
from deskraft.api.core.problems import ApiError, body_error
from deskraft.api.core.routing.bodies import Body
from deskraft.api.core.routing.endpoint import Parameter
from deskraft.api.core.routing.routes import Routes
from deskraft.api.core.transport.responses import json_response
from deskraft.api.core.views.people import directory_of
from deskraft.api.core.views.serializers import sends_mail
from deskraft.api.spaces.pictures.files import NotAPictureError, cleaned
from deskraft.api.spaces.pictures.routes import MAX_PART_BODY_BYTES, image_response
from deskraft.api.spaces.spaces.schemas import MAX_TITLE_CHARACTERS
from deskraft.node.delivery.brand import brand_of
from deskraft.node.delivery.mail.address_confirmation import is_address
from deskraft.statemachine.accounts.registration.model import Registration, RegistrationRule, SetRegistration
from deskraft.statemachine.accounts.registration.rules import requires_address
from deskraft.statemachine.cluster.backups.model import LOCATION_PATTERN, ScheduleBackups
from deskraft.statemachine.cluster.backups.rules import OFF
from deskraft.statemachine.cluster.organisation.model import Logo, SetOrganisation
from deskraft.statemachine.cluster.organisation.rules import is_logo_valid
from deskraft.statemachine.limits import (
    MAX_BACKUP_FOLDER_CHARS,
    MAX_BACKUP_MINUTES,
    MAX_BACKUPS_KEPT,
    MAX_LAPSE_DAYS,
    MAX_MAIL_DOMAINS,
    MAX_PICTURE_BYTES,
    MAX_PICTURE_PIXELS,
    MAX_PROOF_BITS,
    MAX_USERS,
    MIN_BACKUP_MINUTES,
    MIN_LAPSE_DAYS,
)
from deskraft.statemachine.state import State
from deskraft.wire.cluster import BackupScheduleView, SettingsView


class BackupScheduleBody(Struct, frozen=True, forbid_unknown_fields=True):
    """The backup schedule: the interval, the destination folder and the number of backups to keep."""

    every_minutes: Annotated[int, Meta(ge=MIN_BACKUP_MINUTES, le=MAX_BACKUP_MINUTES)]
    folder: Annotated[
        str,
        Meta(
            pattern=LOCATION_PATTERN,
            max_length=MAX_BACKUP_FOLDER_CHARS,
            description="An absolute path on the current leader, or `s3://bucket/prefix`.",
        ),
    ]
    keep: Annotated[
        Annotated[int, Meta(ge=1, le=MAX_BACKUPS_KEPT)] | None,
        Meta(description="The number of backups to keep. By default 28, or more if more were kept before."),
    ] = None


MailDomain = Annotated[str, Meta(max_length=253, examples=["example.org"])]


class SettingsBody(Body, frozen=True, omit_defaults=True):
    """The settings to change. Send either `backups` (null turns scheduled backups off) or any of the other fields, but not both."""

    backups: BackupScheduleBody | UnsetType | None = UNSET
    registration: Annotated[
        Registration | UnsetType,
        Meta(description="Who may register; `domain` means people with an address in `mail_domains`."),
    ] = UNSET
    mail_domains: Annotated[tuple[MailDomain, ...], Meta(max_length=MAX_MAIL_DOMAINS)] | UnsetType = UNSET
    registrations_per_network: (
        Annotated[
            int,
            Meta(
                ge=0,
                le=MAX_USERS,
                description="The maximum number of registrations per network and day; 0: no limit.",
            ),
        ]
        | UnsetType
    ) = UNSET
    proof_of_work_bits: (
        Annotated[
            int,
            Meta(
                ge=0,
                le=MAX_PROOF_BITS,
                description="The difficulty of the proof of work, in leading zero bits; 0: no proof is required.",
            ),
        ]
        | UnsetType
    ) = UNSET
    lapse_days: (
        Annotated[
            int,
            Meta(
                ge=0,
                le=MAX_LAPSE_DAYS,
                description="Unused accounts are erased after this many days: 30 or more; 0: never.",
            ),
        ]
        | UnsetType
    ) = UNSET
    confirm_by_mail: Annotated[
        bool | UnsetType, Meta(description="Require a confirmed email address even if registration is open.")
    ] = UNSET
    directory: Annotated[
        Literal["everyone", "known"] | UnsetType,
        Meta(
            description="Whom a member can find by name: all who have not opted out, or only people they know."
        ),
    ] = UNSET
    default_shown_to: Annotated[
        Literal["nobody", "groups", "everybody"] | UnsetType,
        Meta(description="Who sees where people sit, for accounts created afterwards, until they choose."),
    ] = UNSET
    organisation: (
        Annotated[
            str,
            Meta(
                max_length=MAX_TITLE_CHARACTERS,
                description="The name in emails and on the page; empty: the first space's name.",
            ),
        ]
        | UnsetType
    ) = UNSET
    logo: Annotated[
        bytes | UnsetType | None,
        Meta(description=f"PNG or JPEG in base64, {MAX_PICTURE_BYTES >> 10} KiB at most; null removes it."),
    ] = UNSET
    logo_has_name: Annotated[
        bool | UnsetType,
        Meta(
            description="Show the logo in place of the name. For a new logo, the default is true if it is twice as wide as high."
        ),
    ] = UNSET
    organisation_kind: Annotated[
        Literal["office", "coworking"] | UnsetType,
        Meta(description="A coworking's members are no team. No other setting changes with it."),
    ] = UNSET


ROUTES = Routes()


@ROUTES.get(
    "/api/v1/admin/settings", "Get the cluster's settings", {200: SettingsView}, problems=("forbidden",)
)
async def get(context: RequestContext, _: None) -> web.Response:
    state, _user = await require_admin(context)
    return json_response(_view(state), context.index)


@ROUTES.patch(
    "/api/v1/admin/settings",
    "Change the cluster's settings",
    {200: SettingsView},
    body=SettingsBody,
    max_body_bytes=2 * MAX_PART_BODY_BYTES,
    problems=("forbidden", "no-mail"),
    step_up="log",
    example={"backups": {"every_minutes": 360, "folder": "/var/backups/deskraft/scheduled"}},
)
async def change(context: RequestContext, body: SettingsBody) -> web.Response:
    """Omitted fields are unchanged. `backups` cannot be changed together with other fields."""
    state, _user = await require_admin(context)
    rule = _rule(state, body)
    backups = body.backups
    sets_brand = any(value is not UNSET for value in (body.organisation, body.logo, body.logo_has_name))
    if backups is not UNSET:
        if rule is not None or sets_brand:
            reason = "cannot be combined with other settings: send those in a separate request"
            raise body_error("/backups", reason)
        schedule = OFF
        if backups is not None:
            keep = backups.keep or default_kept(state, backups.folder)
            schedule = ScheduleBackups(backups.every_minutes, keep, backups.folder)
        await submit(context, schedule, body)
    elif sets_brand:
        name = None if body.organisation is UNSET else body.organisation.strip()
        logo = await _logo(body.logo) if isinstance(body.logo, bytes) else None
        has_name = None if body.logo_has_name is UNSET else body.logo_has_name
        command = SetOrganisation(
            name=name, logo=logo, removes_logo=body.logo is None, registration=rule, logo_has_name=has_name
        )
        await submit(context, command, body)
    elif rule is not None:
        await submit(context, SetRegistration(rule), body)
    return json_response(_view(context.services.replica.state), context.index)


@ROUTES.get(
    "/api/v1/logo",
    "Get the organisation's logo",
    {200: str},
    access="public",
    query=(Parameter("revision", "The revision in `logo_path`.", {"type": "string"}, str),),
    problems=("not-found",),
    media_type="image/png",
    other_media_types=("image/jpeg",),
)
async def get_logo(context: RequestContext, _: None) -> web.Response:
    """The response to the settings' `logo_path` may be cached indefinitely."""
    organisation = (await context.read_state()).organisation
    if organisation.logo is None:
        raise ApiError("not-found")
    return image_response(
        context, organisation.logo.content, organisation.logo.media_type, organisation.revision
    )


async def _logo(data: bytes) -> Logo:
    """Return the uploaded image without its metadata. Raises `ApiError`."""
    try:
        media_type, width, height, content = await asyncio.to_thread(cleaned, data)
    except NotAPictureError as error:
        raise body_error("/logo", str(error)) from None
    if media_type != "image/webp" and is_logo_valid(logo := Logo(media_type, width, height, content)):
        return logo
    reason = f"must be a PNG or JPEG of at most {MAX_PICTURE_BYTES >> 10} KiB and {MAX_PICTURE_PIXELS} pixels on each side"
    raise body_error("/logo", reason)


def _rule(state: State, body: SettingsBody) -> RegistrationRule | None:
    """Return the new registration rule, or None if the body sets no registration field. Raises `ApiError`."""
    admission_fields = (
        body.registration,
        body.mail_domains,
        body.confirm_by_mail,
        body.registrations_per_network,
        body.proof_of_work_bits,
        body.lapse_days,
    )
    sets_admission = any(value is not UNSET for value in admission_fields)
    visibility_fields = (body.directory, body.default_shown_to, body.organisation_kind)
    sets_visibility = any(value is not UNSET for value in visibility_fields)
    if not (sets_admission or sets_visibility):
        return None
    before = state.registration.rule
    domains = before.domains
    if body.mail_domains is not UNSET:
        domains = tuple(dict.fromkeys(domain.lower().removeprefix("@") for domain in body.mail_domains))
        for number, domain in enumerate(domains):
            if not is_address(f"x@{domain}"):
                raise body_error(f"/mail_domains/{number}", "is not a domain")
    rule = RegistrationRule(
        registration=before.registration if body.registration is UNSET else body.registration,
        domains=domains,
        by_mail=before.by_mail if body.confirm_by_mail is UNSET else body.confirm_by_mail,
        per_network=before.per_network
        if body.registrations_per_network is UNSET
        else body.registrations_per_network,
        proof_bits=before.proof_bits if body.proof_of_work_bits is UNSET else body.proof_of_work_bits,
        lapse_days=before.lapse_days if body.lapse_days is UNSET else body.lapse_days,
        lists_everyone=before.lists_everyone if body.directory is UNSET else body.directory == "everyone",
        default_shown_to=before.default_shown_to,
        is_coworking=before.is_coworking,
    )
    if body.organisation_kind is not UNSET:
        rule = replace(rule, is_coworking=body.organisation_kind == "coworking")
    if body.default_shown_to is not UNSET:
        shown_to = "" if body.default_shown_to == "nobody" else body.default_shown_to
        rule = replace(rule, default_shown_to=shown_to)
    if 0 < rule.lapse_days < MIN_LAPSE_DAYS:
        raise body_error("/lapse_days", f"must be 0, or at least {MIN_LAPSE_DAYS}")
    if rule.registration == "domain" and not domains:
        raise body_error("/mail_domains", "must contain at least one domain")
    if sets_admission and requires_address(rule) and not sends_mail(state):
        raise ApiError("no-mail")
    return rule


def _view(state: State) -> SettingsView:
    schedule, rule = next(iter(state.backup_schedule), None), state.registration.rule
    backups = (
        None
        if schedule is None
        else BackupScheduleView(schedule.every_minutes, schedule.keep, schedule.folder)
    )
    brand = brand_of(state)
    return SettingsView(
        backups=backups,
        registration=rule.registration,
        mail_domains=list(rule.domains),
        confirm_by_mail=rule.by_mail,
        registrations_per_network=rule.per_network,
        proof_of_work_bits=rule.proof_bits,
        lapse_days=rule.lapse_days,
        directory=directory_of(state),
        organisation=state.organisation.name,
        shown_name=brand.name,
        logo_path=brand.logo_path or None,
        default_shown_to=rule.default_shown_to or "nobody",
        logo_has_name=brand.logo_has_name,
        organisation_kind="coworking" if rule.is_coworking else "office",
    )
