"""No module of the product or of `scripts/` assigns to an attribute of the consensus `Core`, except planted defects.

The check reads syntax, not types. An attribute that only `Core` has is found on any object. One that other classes
have too, such as `state`, is found where the object is recognisably a core: see `is_core`.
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
    """(object, attribute, line) of every assignment or deletion, in any form."""
    for node in nodes:
        match node:
            case ast.Attribute(ctx=ast.Store() | ast.Del()):
                yield node.value, node.attr, node.lineno
            case ast.Call(ast.Name("setattr" | "delattr"), [owner, ast.Constant(name), *_]):
                yield owner, name, node.lineno


def is_core(node, aliases):
    """`core`, `driver.core`, `table.core("n1")`, `Core(…)`, or a name that was bound to one or annotated as one."""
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
    """The text of every module that is checked, by path."""
    files = {file.resolve() for top in FOLDERS for file in (ROOT / top).rglob("*.py")}
    paths = sorted(file.relative_to(ROOT).as_posix() for file in files)
    return {
        path: (ROOT / path).read_text(encoding="utf-8")
        for path in paths
        if not path.startswith((OWNER, *PLANTED_DEFECTS))
    }


@cache
def core_attributes():
    """Those of `Core`, and those among them that no other module declares."""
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


def test_no_other_module_assigns_to_the_core():
    found = [
        f"{path}:{each}"
        for path, text in sources().items()
        if MENTION.search(text)  # parsing the others would only cost time
        for each in outside_assignments(ast.parse(text))
    ]
    assert not found, "add an input to Core instead:\n" + "\n".join(found)


@pytest.mark.parametrize(
    "source",
    [
        "core.draining = core.stopping = True",
        "core.bytes_since_snapshot -= 1",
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
def test_a_planted_assignment_is_found(source):
    assert outside_assignments(ast.parse(source))


@pytest.mark.parametrize(
    "source",
    [
        "self.core = make_core()",
        "member.stopping = core.stopping",
        "class Other(Core):\n    def f(self):\n        self._measurements = None",
    ],
)
def test_other_assignments_are_allowed(source):
    assert not outside_assignments(ast.parse(source))
