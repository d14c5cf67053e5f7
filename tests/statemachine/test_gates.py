"""Every version branch of the state machine names a gate of `statemachine/gates.py`, and every gate is used."""

import ast
from pathlib import Path

import pytest

from deskraft.statemachine import gates
from deskraft.statemachine.versions import VERSION

ROOT = Path(__file__).resolve().parents[2]
GATES = {name: number for name, number in vars(gates).items() if name.isupper()}
# These comparisons handle versions in general, and select no rule.
GENERIC_FILES = {"versions.py", "rules_fingerprint.py"}
GENERIC_COMPARISONS = {
    "SINCE.get(name, 1) <= self.version",
    "beginning.version not in versions",
    "command.version != tables.version + 1",
    "command.version <= tables.version",
    "command.version not in tables.versions",
    "needed(envelope, self.version) > self.version",
}


def gate_name(node: ast.AST) -> str:
    """Return NAME for the expression `gates.NAME`, and an empty string for any other."""
    return node.attr if isinstance(node, ast.Attribute) and ast.unparse(node.value) == "gates" else ""


def is_version(node: ast.AST) -> bool:
    if isinstance(node, ast.BinOp):
        return is_version(node.left) or is_version(node.right)
    name = node.attr if isinstance(node, ast.Attribute) else node.id if isinstance(node, ast.Name) else ""
    return name == "version" or name.endswith("_version")


def violations(source: str) -> list[str]:
    """Return the version comparisons and the uses of gates that are not `x >= gates.NAME` or `x < gates.NAME`.

    Gates of different versions may also be the keys of `UPGRADE_STEPS`.
    """
    problems, compared_gates = [], set()
    for node in ast.walk(ast.parse(source)):  # The walk visits a comparison before its operands.
        if isinstance(node, ast.Compare):
            operator, right = node.ops[0], node.comparators[0]
            if len(node.ops) == 1 and isinstance(operator, ast.GtE | ast.Lt) and gate_name(right) in GATES:
                compared_gates.add(right)
            elif any(map(is_version, (node.left, *node.comparators))):
                problems.append(ast.unparse(node))
        elif isinstance(node, ast.Assign) and ast.unparse(node.targets[0]) == "UPGRADE_STEPS":
            keys = node.value.keys if isinstance(node.value, ast.Dict) else []
            compared_gates.update({GATES.get(gate_name(key)): key for key in keys if key}.values())
        elif isinstance(node, ast.Match) and is_version(node.subject):
            problems.append(f"match {ast.unparse(node.subject)}")
        elif (gate_name(node) and node not in compared_gates) or (
            isinstance(node, ast.ImportFrom) and node.module == gates.__name__
        ):
            problems.append(ast.unparse(node))
    return problems


@pytest.mark.system
def test_every_rules_version_check_uses_a_named_feature_gate() -> None:
    problems = [
        f"{path.relative_to(ROOT)}: {problem}"
        for path in sorted((ROOT / "statemachine").rglob("*.py"))
        if path.name not in GENERIC_FILES
        for problem in violations(path.read_text())
        if problem not in GENERIC_COMPARISONS
    ]
    assert problems == []


@pytest.mark.parametrize(
    "source",
    [
        "tables.version >= 2",
        "2 <= self.version",
        "tables.version - 1 < 3",
        "version in (2, 3)",
        "tables.version < _MY_ALIAS",
        "tables.version < policies.MY_VERSION",
        "tables.version == gates.ARCHIVE",
        "tables.version > gates.ARCHIVE",
        "tables.version >= gates.NO_SUCH_GATE",
        "gates.ARCHIVE <= tables.version < gates.LAZY_EXPIRY",
        "MY_ALIAS = gates.ARCHIVE",
        "MY_STEPS = {gates.ARCHIVE: ()}",
        "UPGRADE_STEPS = {gates.LAZY_EXPIRY: (), gates.AUTHOR_ERASURE: ()}",
        "from deskraft.statemachine.gates import ARCHIVE",
        "match tables.version:\n case 2: pass",
    ],
)
def test_nonstandard_version_comparison_is_reported(source: str) -> None:
    assert violations(source)


@pytest.mark.system
def test_every_feature_gate_is_used() -> None:
    used = {
        gate_name(node)
        for folder in ("statemachine", "node", "api")
        for path in (ROOT / folder).rglob("*.py")
        if "gates." in (source := path.read_text())
        for node in ast.walk(ast.parse(source))
    }
    assert GATES.keys() - used == set()


def test_feature_gates_are_ordered_by_rules_version_and_documented() -> None:
    numbers = list(GATES.values())
    assert numbers == sorted(numbers)
    assert all(1 < number <= VERSION for number in numbers)
    lines = Path(gates.__file__).read_text().splitlines()
    for name, number in GATES.items():
        assert lines[lines.index(f"{name}: Final = {number}") - 1].startswith("# "), name
