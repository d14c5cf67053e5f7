"""The `AsyncClient` methods for cluster members, leadership, snapshots, backups and receipts."""

import contextlib
import time
from collections.abc import Callable, Mapping, Sequence
from urllib.parse import quote

import msgspec

from deskraft.client._session import LEARN_TIMEOUT_SECONDS, BaseClient, decoded
from deskraft.client._transport import ATTEMPT_SECONDS, NO_ROOM, Answer, Call
from deskraft.client.errors import DeskraftError, NoNodeAnswers, OutcomeUnknown, Refused
from deskraft.client.models import (
    BackupSchedule,
    Changed,
    Cluster,
    Diagnosis,
    GivenUpSegment,
    Leader,
    Receipt,
    Reloaded,
    Settings,
    Sightings,
    Snapshot,
    Upgrade,
    Verdict,
)

FIRST_BYTES_SECONDS = 3.0  # The timeout for an event stream's first bytes, which a node sends immediately.
BACKUP_IDLE_SECONDS = 30.0  # The idle timeout of a backup download. The download has no total timeout.


class Membership(BaseClient):
    """Client methods for cluster administration."""

    async def cluster(self) -> Cluster:
        """Return the cluster status from the first node that responds. Administrators get more detail (see `Member` and `Cluster`)."""
        if self._session is not None:
            # If the session cannot be renewed, request the public status instead.
            with contextlib.suppress(DeskraftError):
                await self._live_session(time.monotonic() + LEARN_TIMEOUT_SECONDS)
        answer = await self._caller.call(self._who(), self._deadline_seconds)
        return self._learned(answer)

    async def add_member(self, member_id: str, raft: str, api: str, *, key: str | None = None) -> Changed:
        """Add a node to the cluster as a learner, before it is started. `raft` and `api` are "host:port". For administrators.

        Raises Refused: "member-exists", "address-taken", "too-many-members", "change-pending", or a code for an invalid address.
        """
        body = {"id": member_id, "raft": raft, "api": api}
        return await self._write("/api/v1/cluster/members", body, Changed, signed=True, key=key)

    async def promote_member(self, member_id: str, *, key: str | None = None) -> Changed:
        """Promote a learner to a voter. Raises Refused: "not-caught-up", "too-many-voters", "change-pending"."""
        return await self._write(f"{_member_path(member_id)}/promote", {}, Changed, signed=True, key=key)

    async def remove_member(self, member_id: str, *, moves_to: str = "", key: str | None = None) -> Changed:
        """Remove a node from the cluster. Raises Refused: "would-lose-quorum", "change-pending", "unknown-member" (also if it
        was already removed).

        If you will add the node again, give its new addresses as `moves_to`, "RAFT,API". A backup from between then has the node.
        """
        query = {"moves_to": moves_to} if moves_to else {}
        return await self.send("DELETE", _member_path(member_id), None, Changed, query=query, key=key)

    async def replace_member(
        self, member_id: str, incarnation: str = "", *, key: str | None = None
    ) -> Changed:
        """Revoke a node's lost disk, so that it can rejoin with an empty one. If `incarnation`, the disk's id, is given and the node
        already has another disk, nothing changes.
        """
        body = {"incarnation": incarnation} if incarnation else {}
        return await self._write(f"{_member_path(member_id)}/replace", body, Changed, signed=True, key=key)

    async def transfer_leadership(self, to: str | None = None, *, key: str | None = None) -> Leader:
        """Transfer leadership to the voter `to`, or to the most up-to-date one."""
        body = {} if to is None else {"to": to}
        return await self._write("/api/v1/cluster/transfer", body, Leader, signed=True, key=key)

    async def hold_upgrades(self, held: bool = True, *, key: str | None = None) -> Upgrade:
        """Hold the rules version, so that an upgrade can be rolled back. With `held=False` it may rise again."""
        return await self._write("/api/v1/cluster/upgrade", {"held": held}, Upgrade, signed=True, key=key)

    async def give_up_segment(
        self, segment: int, *, force: bool = False, key: str | None = None
    ) -> GivenUpSegment:
        """Permanently delete the past bookings in a damaged archive file, so that snapshots, backups and new nodes work again.

        Raises Refused: "segment-not-lost" if a node has an intact copy or, without `force`, if an unreachable node may have one.
        """
        body = {"segment": segment, "force": force}
        return await self._write(
            "/api/v1/cluster/archive/give-up", body, GivenUpSegment, signed=True, key=key
        )

    async def settings(self) -> Settings:
        """Return the cluster-wide settings."""
        return await self._read("/api/v1/admin/settings", Settings, signed=True)

    async def schedule_backups(
        self, schedule: BackupSchedule | Mapping[str, object] | None, *, key: str | None = None
    ) -> Settings:
        """Set the backup schedule; None turns scheduled backups off. Raises Refused: "not-yet" during an
        upgrade.

        A mapping may omit `keep`, so that no fewer backups are kept than before.
        """
        return await self.send("PATCH", "/api/v1/admin/settings", {"backups": schedule}, Settings, key=key)

    async def set_directory(self, directory: str, *, key: str | None = None) -> Settings:
        """Set whom a member can find by name: "everyone", or only people who are "known" to them."""
        return await self.send("PATCH", "/api/v1/admin/settings", {"directory": directory}, Settings, key=key)

    async def set_organisation(
        self,
        name: str | None = None,
        *,
        logo: bytes | None = None,
        logo_has_name: bool | None = None,
        key: str | None = None,
    ) -> Settings:
        """Set the name and logo in emails and on the page. None leaves a value unchanged, and an empty value removes it.

        `logo` is a PNG or JPEG of at most 192 KiB. With `logo_has_name`, it is shown in place of the name.
        Raises Refused: "invalid-body"; "not-yet" during an upgrade.
        """
        body: dict[str, str | bytes | bool | None] = {} if name is None else {"organisation": name}
        if logo is not None:
            body["logo"] = logo or None
        if logo_has_name is not None:
            body["logo_has_name"] = logo_has_name
        return await self.send("PATCH", "/api/v1/admin/settings", body, Settings, key=key)

    async def set_registration(
        self,
        who: str | None = None,
        *,
        mail_domains: Sequence[str] | None = None,
        confirm_by_mail: bool | None = None,
        registrations_per_network: int | None = None,
        proof_of_work_bits: int | None = None,
        lapse_days: int | None = None,
        default_shown_to: str | None = None,
        organisation_kind: str | None = None,
        key: str | None = None,
    ) -> Settings:
        """Set who may register: "open", "invitation", "domain" or "closed". None leaves a setting unchanged. Raises Refused: "no-mail"."""
        changes = {
            "registration": who,
            "mail_domains": mail_domains,
            "confirm_by_mail": confirm_by_mail,
            "registrations_per_network": registrations_per_network,
            "proof_of_work_bits": proof_of_work_bits,
            "lapse_days": lapse_days,
            "default_shown_to": default_shown_to,
            "organisation_kind": organisation_kind,
        }
        body = {name: value for name, value in changes.items() if value is not None}
        return await self.send("PATCH", "/api/v1/admin/settings", body, Settings, key=key)

    async def write_snapshot(self, server: str, *, key: str | None = None) -> Snapshot:
        """Make one server write a snapshot.

        Raises NoNodeAnswers if the server does not respond or the snapshot outlasts the request: repeat the call with the same
        `key`. Raises Refused for an error that a retry cannot fix.
        """
        return decoded(await self._asked_of(server, "/api/v1/cluster/snapshot", key), Snapshot)

    async def reload(self, server: str, *, key: str | None = None) -> Reloaded:
        """Make one server reload its cluster.yml and its secret file.

        Raises Refused ("change-refused" describes the error in the file), or NoNodeAnswers.
        """
        return decoded(await self._asked_of(server, "/api/v1/cluster/reload", key), Reloaded)

    async def _asked_of(self, server: str, path: str, key: str | None) -> Answer:
        """Send an authenticated POST to one specific server, without failover, and return its response."""
        key = key or self.make_key()

        async def attempt() -> Answer:
            session = await self._live_session(self._gives_up_at())
            return await self._caller.ask_one(
                server, Call("POST", path, token=session.access_token, key=key), ATTEMPT_SECONDS
            )

        answer = await self._with_step_up(attempt)
        if answer.status == 503:
            raise NoNodeAnswers({server: answer.problem().detail})
        if answer.status in (500, NO_ROOM):
            raise Refused(answer.problem(), answer.retry_after_seconds)
        if answer.status > 500:  # A gateway has failed, perhaps after the node acted.
            raise OutcomeUnknown({server: answer.problem().detail}, key)
        return self._accepted(answer)

    async def stream_backup(self, server: str, write: Callable[[bytes], None]) -> int:
        """Download a backup from one server, passing each chunk to `write`, and return the last log index that it includes. Use
        `deskraft.client.backups.fetch` to also verify the checksum.

        Raises Refused, or NoNodeAnswers if the server does not respond or stops before the end.
        """

        async def attempt() -> Answer:
            session = await self._live_session(self._gives_up_at())
            call = Call(
                "GET", "/api/v1/cluster/backup", token=session.access_token, min_index=self._min_index
            )
            return await self._caller.stream(server, call, write, BACKUP_IDLE_SECONDS)

        answer = await self._with_step_up(attempt)
        if answer.status >= 500:
            raise NoNodeAnswers({server: answer.problem().detail})
        return self._accepted(answer).index

    async def receipt(self, index: int, server: str | None = None) -> Receipt:
        """Return the state digest at a log index, from `server` or from the first node that responds.

        Raises Refused: "forgotten", "not-applied-yet".
        """
        return decoded(await self._get_from(server, f"/api/v1/cluster/receipts/{index}"), Receipt)

    async def sightings(self, server: str | None = None) -> Sightings:
        """Return the cluster events observed by `server`, or by the first node that responds. Other nodes
        may have observed different events.

        For administrators, and for clients on the node's machine. Raises Refused, or NoNodeAnswers.
        """
        path = "/api/v1/cluster/sightings"
        if server is not None:
            return decoded(await self._get_restricted(server, path), Sightings)
        try:  # Try first without refreshing the token, because this call must work without a leader.
            answer = await self._decided(msgspec.structs.replace(self._who(), path=path), signed=False)
        except Refused:
            if self._session is None:
                raise
            answer = await self._decided(Call("GET", path), signed=True)
        return decoded(answer, Sightings)

    async def verdict(self, server: str) -> Verdict:
        """Return one server's verdict on the cluster. Raises NoNodeAnswers."""
        return decoded(await self._get_restricted(server, "/api/v1/cluster/verdict"), Verdict)

    async def diagnosis(self, server: str) -> Diagnosis:
        """Return a server's diagnostic report about its machine. For administrators, and for clients on the node's machine.

        Raises Refused, or NoNodeAnswers. The call must work without a leader, so it does not refresh the session.
        """
        return decoded(await self._get_restricted(server, "/api/v1/cluster/diagnosis"), Diagnosis)

    async def metrics(self, server: str) -> str:
        """Return one server's metrics in the Prometheus text format. For administrators, and for clients on the node's machine.

        Raises Refused: "not-found" if the node serves its metrics on a separate address.
        """
        return (await self._get_restricted(server, "/metrics")).body.decode()

    async def check_stream(self, url: str) -> None:
        """Check that events arrive without buffering through `url`, such as a proxy's. Raises NoNodeAnswers with the reason if they do
        not.
        """
        await self._caller.first_bytes(url, Call("GET", "/api/v1/events"), FIRST_BYTES_SECONDS)

    async def _get_restricted(self, server: str, path: str) -> Answer:
        call = msgspec.structs.replace(self._who(), path=path)
        answer = await self._caller.ask_one(server, call, LEARN_TIMEOUT_SECONDS)
        if answer.status >= 500:
            raise NoNodeAnswers({server: answer.problem().detail})
        return self._accepted(answer)

    async def _get_from(self, server: str | None, path: str) -> Answer:
        call = Call("GET", path)
        if server is None:
            return await self._decided(call, signed=False)
        return self._accepted(await self._caller.ask_one(server, call, LEARN_TIMEOUT_SECONDS))


def _member_path(member_id: str) -> str:
    return f"/api/v1/cluster/members/{quote(member_id, safe='')}"
