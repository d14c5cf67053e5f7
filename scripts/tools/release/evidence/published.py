"""`docs/results/measured.json`: the steps that the newest release has passed, and the code that each ran on."""

import msgspec

from scripts.tools.product import ROOT

FILE = ROOT / "docs" / "results" / "measured.json"


class Measured(msgspec.Struct, omit_defaults=True):
    """The origin of one step's published result."""

    release: str
    command: str
    code: str  # The `product.digest` of the step's inputs when it ran.
    unaffected_code: str = ""  # The digest of later inputs, which `--unaffected` declared equivalent.


def load(release: str) -> dict[str, Measured]:
    """Return the origins of this release's results, by the name of the step."""
    results = msgspec.json.decode(FILE.read_bytes(), type=dict[str, Measured])
    return {name: result for name, result in results.items() if result.release == release}


def save(results: dict[str, Measured]) -> None:
    """Replace the stored origins."""
    FILE.write_bytes(msgspec.json.format(msgspec.json.encode(results), indent=1) + b"\n")
