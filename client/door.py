"""The `AsyncClient` methods for current seat availability, kiosk screens and seat QR codes."""

from urllib.parse import quote

from deskraft.client._session import BaseClient
from deskraft.client.models import Kiosk, KioskNow, Kiosks, QrCode, SpaceNow


class Door(BaseClient):
    """Client methods for kiosks (public screens that show free seats) and QR codes."""

    async def now(self, space_id: str) -> SpaceNow:
        """Return which seats of a space are free now, and until when. Raises Refused with status 404 for an unknown space."""
        return await self._read(f"{_path(space_id)}/now", SpaceNow, signed=self._session is not None)

    async def qr_code(self, space_id: str, seat_id: str | None = None) -> QrCode:
        """Return the QR code that opens a seat, or the space, in the web app. Raises Refused with status 404 if either is unknown."""
        return await self._read(
            f"{_path(space_id)}/qr", QrCode, {"seat_id": seat_id}, signed=self._session is not None
        )

    async def kiosks(self, space_id: str) -> list[Kiosk]:
        """Return a space's kiosks; for its staff and administrators. Raises Refused: "forbidden"."""
        return (await self._read(f"{_path(space_id)}/kiosks", Kiosks, signed=True)).items

    async def add_kiosk(
        self,
        space_id: str,
        name: str,
        seat_id: str | None = None,
        *,
        initials: bool = False,
        key: str | None = None,
    ) -> Kiosk:
        """Create a kiosk, a public screen for a space or one seat. With `initials`, for administrators only, it shows the occupants'
        initials.

        Raises Refused: "forbidden", "unknown-space", "unknown-seat", "too-many-kiosks".
        """
        body = {"name": name, "seat_id": seat_id, "initials": initials}
        return await self._write(f"{_path(space_id)}/kiosks", body, Kiosk, key=key, signed=True)

    async def remove_kiosk(self, space_id: str, kiosk_id: str, *, key: str | None = None) -> None:
        """Remove a kiosk, if it exists."""
        path = f"{_path(space_id)}/kiosks/{quote(kiosk_id, safe='')}"
        await self.send_no_content("DELETE", path, None, key=key)

    async def kiosk(self, key: str) -> KioskNow:
        """Return the content that a kiosk displays, authorised by the kiosk's secret `key`. Raises Refused with status 404 for
        an unknown key.
        """
        return await self._read(f"/api/v1/kiosks/{quote(key, safe='')}", KioskNow)


def _path(space_id: str) -> str:
    return f"/api/v1/spaces/{quote(space_id, safe='')}"
