"""No module of the product or of `scripts/` assigns to an attribute of the consensus `Core`, except planted defects.

The check uses syntax, not types. An assignment to an attribute that only `Core` has is reported on any object. An attribute
that other classes also have, such as `state`, is reported only if `is_core` recognises the object.
"""

import ast
import re
from functools import cache
from pathlib import Path

import pytest

ROOT = Path(__file__).resolve().parents[2]
OWNER = "node/raft/core.py"
FOLDERS = ("api", "client", "deskraft", "node", "scripts", "statemachine")
PLANTED_DEFECTS = ("scripts/tools/planted_defects/", "scripts/tools/scenarios/controls.py")
MENTION = re.compile(r"Core|(?<![a-z])(?<!api[./])core")
DECLARATION = re.compile(r"(?:self\.|\n    )(\w+)(?::| = )")
CORE_NAME = re.compile(r"(^|_)core(_of)?$|Core$")


def assignments(nodes):
    """Yield (object, attribute, line) for every attribute assignment or deletion, including `setattr` and `delattr` calls."""
    for node in nodes:
        match node:
            case ast.Attribute(ctx=ast.Store() | ast.Del()):
                yield node.value, node.attr, node.lineno
            case ast.Call(ast.Name("setattr" | "delattr"), [owner, ast.Constant(name), *_]):
                yield owner, name, node.lineno


def is_core(node, aliases):
    """Return whether the expression looks like a `Core`: `core`, `driver.core`, `table.core("n1")`, `Core(…)` or a name in `aliases`."""
    match node:
        case ast.Call(inner) | ast.Subscript(inner):
            return is_core(inner, aliases)
        case ast.Name(name):
            return name in aliases or bool(CORE_NAME.search(name))
        case ast.Attribute(attr=name):
            return bool(CORE_NAME.search(name))
    return False


def aliases_in(nodes):
    aliases = set()
    for node in nodes:
        match node:
            case ast.arg(name, kind) | ast.AnnAssign(ast.Name(name), kind):
                if kind is not None and re.search(r"Core\b", ast.unparse(kind)):
                    aliases.add(name)
            case ast.Assign([ast.Name(name)], value) | ast.NamedExpr(ast.Name(name), value):
                if is_core(value, aliases):
                    aliases.add(name)
    return aliases


@cache
def sources():
    """Return the source text of every checked module, by path."""
    files = {file.resolve() for top in FOLDERS for file in (ROOT / top).rglob("*.py")}
    paths = sorted(file.relative_to(ROOT).as_posix() for file in files)
    return {
        path: (ROOT / path).read_text(encoding="utf-8")
        for path in paths
        if not path.startswith((OWNER, *PLANTED_DEFECTS))
    }


@cache
def core_attributes():
    """Return two sets: all attribute names of `Core`, and the subset that no other module declares."""
    tree = ast.parse((ROOT / OWNER).read_text(encoding="utf-8"))
    (core,) = (node for node in tree.body if isinstance(node, ast.ClassDef) and node.name == "Core")
    own = {node.name for node in core.body if isinstance(node, ast.FunctionDef)}
    own |= {name for owner, name, _ in assignments(ast.walk(core)) if ast.unparse(owner) == "self"}
    return own, own.difference(*map(DECLARATION.findall, sources().values()))


def outside_assignments(tree):
    own, unique = core_attributes()
    found = []
    for statement in tree.body:
        nodes = list(ast.walk(statement))
        aliases = aliases_in(nodes)
        is_subclass = any(is_core(base, ()) for base in getattr(statement, "bases", ()))
        for owner, name, line in assignments(nodes):
            if ast.unparse(owner) == "self":
                if is_subclass and name in own:
                    found.append(f"{line}: self.{name}")
            elif name in unique or is_core(owner, aliases):
                found.append(f"{line}: {ast.unparse(owner)}.{name}")
    return found


@pytest.mark.system
def test_no_other_module_assigns_to_core_attributes():
    found = [
        f"{path}:{each}"
        for path, text in sources().items()
        if MENTION.search(text)  # Skip modules that never mention a core, to save parsing time.
        for each in outside_assignments(ast.parse(text))
    ]
    assert not found, "add an input to Core instead:\n" + "\n".join(found)


@pytest.mark.parametrize(
    "source",
    [
        "core.draining = core.stopping = True",
        "core.entries_applied -= 1",
        "self._pipeline.core.rests = False",
        "count, self._core.state = 1, None",
        "table.core('n1').journal = None",
        "anything.linger_seconds = 0.0",
        "core.trim = print",
        "del core.clock",
        "setattr(core, 'busy', True)",
        "def f(old: Core | None):\n    old.state = None",
        "def f(driver):\n    leader = driver.core\n    leader.state = None",
        "class Other(Core):\n    def f(self):\n        self.queue = None",
    ],
)
def test_assignment_to_core_attribute_is_detected(source):
    assert outside_assignments(ast.parse(source))


@pytest.mark.parametrize(
    "source",
    [
        "self.core = make_core()",
        "member.stopping = core.stopping",
        "class Other(Core):\n    def f(self):\n        self._measurements = None",
    ],
)
def test_assignment_to_other_objects_is_allowed(source):
    assert not outside_assignments(ast.parse(source))
