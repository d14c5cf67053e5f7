"""Checks that all members of a running cluster have the same history.

Each member reports the digest of its state at a log index (`GET /api/v1/cluster/receipts/{index}`), which is a hash of
everything applied up to that index. Equal digests at one index therefore prove that the histories up to it are equal. If the
digests differ, a binary search over the retained digests finds the first index at which they do.
"""

from msgspec import Struct

from deskraft.client._tasks import gather_or_cancel
from deskraft.client.errors import DeskraftError
from deskraft.client.models import Cluster, Receipt
lazy from deskraft.client._async_client import Client


class Compared(Struct, frozen=True):
    """The result of comparing the members' histories. `digests` maps member ids to their digest at `index`; no `faults` means all match."""

    cluster: str
    index: int
    digests: dict[str, str]
    faults: list[str]

    @property
    def proved(self) -> bool:
        """Whether every member responded and all digests match."""
        return not self.faults


async def compare(client: Client, index: int | None = None, digest: str | None = None) -> Compared:
    """Compare all members' digests at `index`, or at the highest index that all have applied.

    If `digest` is given, the members' digests must also equal it. Raises NoNodeAnswers if no node responds.
    """
    cluster = await client.cluster()
    # Behind a proxy, a member's URL differs from its registered address, so request the member id from every server.
    urls = list(dict.fromkeys([*client.servers, *client.member_urls(cluster).values()]))
    reported = dict(
        zip(
            urls,
            await gather_or_cancel(_request(client.cluster_as_seen_by(url)) for url in urls),
            strict=True,
        )
    )
    statuses: dict[str, Cluster] = {}
    servers: dict[str, str] = {}
    faults: list[str] = []
    for url, status in reported.items():
        if not isinstance(status, Cluster):
            continue
        if status.founding != cluster.founding and status.founding and cluster.founding:
            faults.append(f"{status.node_id} at {url} belongs to another cluster or has another cluster id")
        elif status.node_id not in statuses:
            statuses[status.node_id], servers[status.node_id] = status, url
    for id_, url in client.member_urls(cluster).items():
        if id_ not in statuses:
            faults.append(
                f"{id_} does not answer: {reported[url] if isinstance(reported[url], str) else 'a different node is running at that address'}"
            )
    if not statuses:
        return Compared(cluster.cluster, 0, {}, faults)
    compared_index = min(answer.applied_index for answer in statuses.values()) if index is None else index
    digests: dict[str, str] = {}
    for id_, receipt in (
        await _receipts(client, {id_: servers[id_] for id_ in statuses}, compared_index)
    ).items():
        if isinstance(receipt, Receipt):
            digests[id_] = receipt.digest
        else:
            faults.append(f"{id_} cannot report its digest at entry {compared_index}: {receipt}")
    if digest is not None:
        faults += [
            f"{id_} has {digests[id_]} at entry {compared_index}, not {digest}"
            for id_ in digests
            if digests[id_] != digest
        ]
    if len(set(digests.values())) > 1:
        first = await _first_difference(client, {id_: servers[id_] for id_ in digests}, compared_index)
        faults.append(
            f"nodes differ at entry {compared_index}" + (f", and first at entry {first}" if first else "")
        )
    return Compared(cluster.cluster, compared_index, digests, faults)


async def _request(question: object) -> object:
    try:
        return await question  # type: ignore[misc]  # `question` is always a coroutine of the client.
    except DeskraftError as error:
        return str(error)


async def _receipts(client: Client, servers: dict[str, str], index: int) -> dict[str, object]:
    results = await gather_or_cancel(_request(client.receipt(index, server)) for server in servers.values())
    return dict(zip(servers, results, strict=True))


async def _first_difference(client: Client, servers: dict[str, str], differs_at: int) -> int | None:
    """Binary-search for the lowest index at which the members' digests differ. Return None if it may precede their retained digests."""
    latest = await _receipts(client, servers, differs_at)
    oldest = max(
        (receipt.oldest for receipt in latest.values() if isinstance(receipt, Receipt)), default=differs_at
    )
    low, high = oldest, differs_at  # Invariant: the digests differ at `high`.
    while low < high:
        middle = (low + high) // 2
        receipts = await _receipts(client, servers, middle)
        digests = {receipt.digest for receipt in receipts.values() if isinstance(receipt, Receipt)}
        if len(digests) != 1:
            high = middle
        else:
            low = middle + 1
    return high if high > oldest else None
