"""The index of all planted defects by name. `scripts/make_reference.py --all` writes them as a table.

The defects are implemented in `cluster_defects`, `rules`, `product_defects`, `outbox`, `directed` and `regressions`. Each `Control` listed here
states how its defect must be detected.
"""

from scripts.tools.planted_defects.planted_archive import ARCHIVE
from scripts.tools.planted_defects.planted_engine import ENGINE
from scripts.tools.planted_defects.planted_outbox import OUTBOX
from scripts.tools.planted_defects.planted_product import PRODUCT
from scripts.tools.planted_defects.planted_regressions import OWN
from scripts.tools.planted_defects.planted_rules import RULES
from scripts.tools.planted_defects.registry import Control

SECTIONS: dict[str, list[Control]] = {
    "The consensus library": ENGINE,
    "The rules and the design": RULES,
    "The promises of the product": PRODUCT,
    "The promises of the outbox": OUTBOX,
    "The archive": ARCHIVE,
    "Regressions of this project": OWN,
}
CONTROLS: dict[str, Control] = {
    control.name: control for controls in SECTIONS.values() for control in controls
}
