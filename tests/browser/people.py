"""Users who act through the HTTP API while a browser test observes the page."""

from datetime import datetime
from typing import Any

from scripts.tools.cluster.cluster import ADMIN_LOGIN, ADMIN_PASSWORD, NodeProcess, ProcessCluster

PASSWORD = "correct horse"


class Person:
    """A user who sends API requests to one node. Create instances with `registered` or `administrator`."""

    def __init__(self, cluster: ProcessCluster, login: str, node: NodeProcess | None) -> None:
        self._session = cluster.session
        self._url = (node or next(iter(cluster))).url
        self.login = login
        self.token = ""

    @classmethod
    async def registered(cls, cluster: ProcessCluster, login: str, node: NodeProcess | None = None) -> Person:
        """Register a new account and log it in."""
        person = cls(cluster, login, node)
        await person.call("POST", "/api/v1/auth/register", {"login": login, "password": PASSWORD})
        return await person._logged_in(PASSWORD)

    @classmethod
    async def administrator(cls, cluster: ProcessCluster, node: NodeProcess | None = None) -> Person:
        """Log in as the administrator created at cluster bootstrap."""
        return await cls(cluster, ADMIN_LOGIN, node)._logged_in(ADMIN_PASSWORD)

    async def _logged_in(self, password: str) -> Person:
        body = {"login": self.login, "password": password}
        self.token = (await self.call("POST", "/api/v1/auth/login", body))["access_token"]
        return self

    async def call(self, method: str, path: str, body: Any = None) -> Any:
        """Send an API request, assert that it succeeds, and return the JSON body (None for 204)."""
        headers = {"Authorization": f"Bearer {self.token}"} if self.token else {}
        async with self._session.request(method, self._url + path, json=body, headers=headers) as answer:
            assert answer.ok, f"{method} {path}: {answer.status} {await answer.text()}"
            return None if answer.status == 204 else await answer.json()

    async def book(
        self, seat_id: str, starts_at: datetime, slots: int = 1, space_id: str = "hq"
    ) -> dict[str, Any]:
        """Book a seat and return the booking's JSON."""
        body = {
            "space_id": space_id,
            "seat_id": seat_id,
            "starts_at": starts_at.isoformat(),
            "slots": slots,
        }
        booking: dict[str, Any] = await self.call("POST", "/api/v1/bookings", body)
        return booking
