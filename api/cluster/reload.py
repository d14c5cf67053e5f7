"""Reloads cluster.yml and the secret file while the node runs, on SIGHUP or `POST /api/v1/cluster/reload`.

Everything is loaded and validated first, so an invalid file changes nothing. `node.config.reload` lists the reloadable
settings. All lines of the secret file are reloaded; peer links keep their key until they reconnect. The `smtp` and `nats`
passwords come from the environment, which is fixed at start-up.
"""

import asyncio
import logging
import signal
from contextlib import suppress

from aiohttp import web

from deskraft.api.accounts.sso.upkeep import reseal
from deskraft.api.auth.handlers import require_admin
from deskraft.api.auth.key_upkeep import maintain_keys
from deskraft.api.auth.request_context import RequestContext
from deskraft.api.auth.services import Services
from deskraft.api.cluster.recorded_actions import RecordedAction, RecordedTarget, once
from deskraft.api.core.problems import ApiError
from deskraft.api.core.routing.bodies import EmptyBody
from deskraft.api.core.routing.routes import Routes
from deskraft.api.core.transport.cors import Origins
from deskraft.api.core.transport.responses import json_response
from deskraft.api.delivery.sinks.webhook_tools import WebhookTools
from deskraft.node.backup.locations import check_s3
from deskraft.node.config.cluster_file import ConfigError, load_config
from deskraft.node.config.delivery import with_passwords
from deskraft.node.config.keyring import Keyring, SecretError
from deskraft.node.config.reload import Reread, reread
from deskraft.node.config.sealing import unseal
from deskraft.node.config.yaml_source import ConfigValueError
from deskraft.node.delivery.transports.factory import transports_of
from deskraft.node.runtime import logs
from deskraft.node.transport.certificates import Certificates
from deskraft.wire.cluster import ReloadView

SECRET = "secret"  # noqa: S105 - the name under which a changed secret file is reported

log = logging.getLogger("deskraft.node")


ROUTES = Routes()


async def take_up(services: Services) -> ReloadView:
    """Reload cluster.yml and the secret file. If either is invalid, raise `ApiError` with a one-line reason and change nothing."""
    # Reloads are serialised so that the most recently read files take effect last.
    async with services.reloading:
        try:
            loaded, secret, certificates = await asyncio.to_thread(_read, services)
            outbox = with_passwords(loaded.config.outbox)
            transports = transports_of(
                loaded.config.cluster, outbox, services.secret, loaded.config.web.public_url
            )
        except (ConfigError, SecretError) as error:
            raise _refused(str(error)) from None
        except ConfigValueError as validation_error:
            raise _refused(f"cluster.yml: {validation_error.key}: {validation_error.text}") from None
        # Do not await until all settings are applied, so that no request sees a partial reload.
        if lost := _lost_by(services, secret):
            raise _refused(
                f"the secret file cannot decrypt the data keys {', '.join(lost)}: keep both the old and the "
                "new line until deskraft key list shows current. To abandon those keys, restart the node"
            )
        if certificates.peers is not None and (
            in_clear := services.replica.use_certificate(certificates.peers)
        ):
            text = f"not connected by TLS in both directions: {', '.join(in_clear)}. Keep mode: accept until they are"
            raise _refused(f"cluster.yml: peer_tls.mode: {text}")
        renewed = certificates.differing_from(services.certificates)
        services.certificates = certificates
        changed = sorted({*loaded.changed, *renewed})
        if not services.secret.backup_keys and set(services.secret.kids) - set(secret.kids):
            log.warning(
                "event=secret-removed: earlier backups may open only with the former secret file. Keep a copy of it"
            )
        changed += [SECRET] if services.secret.take_over(secret) else []
        services.config = loaded.config
        services.passwords.breached = loaded.config.web.authentication.breached_passwords
        services.access_log.config = loaded.config.web
        services.origins = Origins(services.replica, loaded.config)
        logs.configure(loaded.config.web, services.node_id)
        if services.backups is not None:
            services.backups.use(loaded.config.s3)
        if services.outbox is not None:
            # Replace the transports even if their settings are unchanged, because the files they refer to may have changed.
            services.outbox.replace(transports)
        log.info("event=reloaded changed=%s restart=%s", _listed(changed), _listed(loaded.restart))
        if "outbox.webhook_allow" in changed:
            former = services.features[WebhookTools]
            services.features[WebhookTools] = WebhookTools(
                services.secret, loaded.config.outbox.webhook_allow
            )
            await former.poster.close()
        # Reseal immediately, because the next step of a secret rotation may follow right away.
        await reseal(services)
        await maintain_keys(services)
    return ReloadView(services.node_id, changed, loaded.restart)


def _read(services: Services) -> tuple[Reread, Keyring, Certificates]:
    config = services.config
    secret = Keyring.load(config.secret_file)
    loaded = Reread(config, [], []) if config.source is None else reread(config, load_config(config.source))
    check_s3(loaded.config.s3)
    return loaded, secret, Certificates.load(loaded.config, services.node_id)


def _lost_by(services: Services, secret: Keyring) -> list[str]:
    """Return the ids of the data keys that the current secret can decrypt but the new `secret` cannot."""
    return [
        key.id
        for key in services.replica.state.data_keys.values()
        if unseal(services.secret, key.wrapped, key.id) and not unseal(secret, key.wrapped, key.id)
    ]


def _refused(why: str) -> ApiError:
    log.warning("event=reload-refused: %s", why)
    return ApiError("change-refused", f"Nothing was changed. {why}")


def _listed(names: list[str]) -> str:
    return ",".join(names) or "-"


def reload_on_signal(services: Services) -> None:
    """Install a SIGHUP handler that reloads the configuration."""
    tasks = set[asyncio.Task[None]]()

    async def reload() -> None:
        with suppress(ApiError):  # `take_up` has already logged the error.
            await take_up(services)

    def begin() -> None:
        task = asyncio.create_task(reload())
        tasks.add(task)
        task.add_done_callback(tasks.discard)

    asyncio.get_running_loop().add_signal_handler(signal.SIGHUP, begin)


@ROUTES.post(
    "/api/v1/cluster/reload",
    "Reload this node's configuration",
    {200: ReloadView},
    body=EmptyBody,
    problems=("change-refused", "forbidden"),
    step_up="node",
)
async def reload(context: RequestContext, body: EmptyBody) -> web.Response:
    await require_admin(context)

    async def carry_out(_: RecordedTarget) -> ReloadView:
        return await take_up(context.services)

    act = RecordedAction("asked-to-reload", "configuration-reloaded", context.services.node_id)
    view = await once(context, body, act, RecordedTarget(), carry_out, ReloadView)
    return json_response(view, context.index)
