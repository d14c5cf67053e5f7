"""The optional Hashcash-style proof of work for registration.

A challenge is a timestamp with a MAC that binds it to one login or email address, so any node can check it and nothing is stored.
"""

from hashlib import sha256
from typing import Annotated, Any

from msgspec import Meta

from deskraft.api.auth.request_context import RequestContext
from deskraft.api.core.problems import ApiError
from deskraft.api.core.routing.bodies import Body

CHALLENGE_MS = 15 * 60 * 1000


def require_proof(context: RequestContext, proof: str | None, subject: str) -> None:
    """Raise `ApiError("proof-needed")` with a new challenge if a proof of work is required and `proof` is not valid."""
    replica, macs = context.services.replica, context.services.browser_cookies
    bits = replica.state.registration.rule.proof_bits
    if not bits:
        return
    kind = "work-" + sha256(subject.encode()).hexdigest()
    if proof and int.from_bytes(sha256(proof.encode()).digest()) >> (256 - bits) == 0:
        issued_ms = macs.unseal(kind, proof.rpartition(":")[0])
        if issued_ms is not None and abs(replica.now_ms() - int(issued_ms)) <= CHALLENGE_MS:
            return
    raise ApiError(
        "proof-needed", extra_fields={"challenge": macs.seal(kind, str(replica.now_ms())), "bits": bits}
    )


class ProvenBody(Body, frozen=True, kw_only=True):
    """A body that may need a proof of work."""

    proof: Annotated[
        Annotated[str, Meta(max_length=200)] | None,
        Meta(description="The proof of work that a 403 `proof-needed` response asked for."),
    ] = None

    @property
    def sent(self) -> Any:
        """Return the sent JSON without `proof`, so that a retry with another proof has the same idempotency fingerprint."""
        return {name: value for name, value in super().sent.items() if name != "proof"}
