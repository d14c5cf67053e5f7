"""Tests of comparing members' state digests: agreement, divergence, unreachable members, and finding the first differing index."""

import pytest

from deskraft.client._async_client import Client
from deskraft.client.errors import NoNodeAnswers
from deskraft.client.models import Cluster, Member, Receipt
from deskraft.client.receipts import compare


class Members:
    """A fake client backed by each member's list of digests, by log index. A member whose list is None is unreachable."""

    def __init__(self, *histories: list[str] | None) -> None:
        self.histories = {f"http://n{number}:1": each for number, each in enumerate(histories, 1)}
        self.cluster_ids = dict.fromkeys(self.histories, "f")
        self.asked = 0

    @property
    def servers(self) -> tuple[str, ...]:
        return tuple(self.histories)

    def member_urls(self, cluster: Cluster) -> dict[str, str]:
        return {member.id: f"http://{member.api}" for member in cluster.members}

    def _cluster(self, server: str) -> Cluster:
        history = self.histories[server]
        if history is None:
            raise NoNodeAnswers({server: "no connection"})
        members = [Member(url[7:9], "r", url[7:], None, True, None) for url in self.histories]
        last = len(history) - 1
        return Cluster(
            "demo",
            server[7:9],
            "follower",
            None,
            1,
            last,
            last,
            history[last],
            members,
            founding=self.cluster_ids[server],
        )

    async def cluster(self) -> Cluster:
        return self._cluster("http://n1:1")

    async def cluster_as_seen_by(self, server: str) -> Cluster:
        return self._cluster(server)

    async def receipt(self, index: int, server: str) -> Receipt:
        self.asked += 1
        history = self.histories[server]
        assert history is not None
        return Receipt(server[7:9], index, history[index], 0, len(history) - 1)


def client(members: Members) -> Client:
    return members  # type: ignore[return-value]  # `Members` implements the client methods that `compare` uses.


HISTORY = [f"d{number}" for number in range(1000)]


async def test_members_with_equal_digests_are_verified_at_lowest_applied_index() -> None:
    compared = await compare(client(Members(HISTORY, HISTORY[:900], HISTORY[:990])))
    assert compared.proved and compared.index == 899
    assert set(compared.digests.values()) == {"d899"}


async def test_first_differing_index_is_found_by_binary_search() -> None:
    other = [*HISTORY[:400], *(f"e{number}" for number in range(400, 1000))]
    members = Members(HISTORY, HISTORY, other)
    compared = await compare(client(members))
    assert not compared.proved
    assert "first at entry 400" in compared.faults[0]
    assert members.asked < 60


@pytest.mark.parametrize(("digest", "proved"), [("d500", True), ("x", False)])
async def test_saved_index_and_digest_are_compared_with_digests_of_members(digest: str, proved: bool) -> None:
    compared = await compare(client(Members(HISTORY, HISTORY)), 500, digest)
    assert compared.proved is proved


async def test_verification_fails_if_member_is_unreachable_or_from_another_cluster() -> None:
    compared = await compare(client(Members(HISTORY, None)))
    assert not compared.proved and "n2 does not answer" in compared.faults[0]
    members = Members(HISTORY, HISTORY)
    members.cluster_ids["http://n2:1"] = "g"
    compared = await compare(client(members))
    assert "belongs to another cluster or has another cluster id" in compared.faults[0]
