"""Instruments the state machine as it is imported, to measure coverage and to force version branches.

Recording asks of many thousand logs whether each reaches new code. coverage.py needs longer to answer that than a log takes to
replay, so a probe here is one `set.add`. The files on disk stay as they are.
"""

import ast
import sys
from collections.abc import Iterable, Iterator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass, field
from importlib import import_module
from importlib.machinery import ModuleSpec, PathFinder, SourceFileLoader
from pathlib import Path
from types import CodeType, ModuleType
from typing import Any

PACKAGE = "deskraft.statemachine"
EQUAL_NOTE = "Both sides are equal"  # in a comment on the branch's line, or on the lines above it


@dataclass(frozen=True)
class Branch:
    """A comparison of the rules version with a gate."""

    place: str  # file:line
    gate: str
    has_equal_note: bool


Side = tuple[int, bool]  # the number of a branch, and True for the side of the gate's version and later


@dataclass
class Probes:
    """The probes in the instrumented modules, and what they have observed."""

    statements: dict[int, str] = field(
        default_factory=dict
    )  # file:line by probe; other probes mark parts of conditions
    branches: list[Branch] = field(default_factory=list)
    count: int = 0
    hits: set[int] = field(default_factory=set)
    import_hits: frozenset[int] = frozenset()
    sides: set[Side] = field(default_factory=set)  # the sides that the rules version selected
    caches: list[Any] = field(default_factory=list)  # The cached functions of the modules that have branches.
    _inverted: frozenset[Side] = frozenset()

    def reset(self) -> None:
        """Clear the observations, and the cached results that would hide a branch from the next replay."""
        self.hits.clear()
        self.sides.clear()
        for function in self.caches:
            function.cache_clear()

    @contextmanager
    def inverting(self, sides: Iterable[Side]) -> Iterator[None]:
        """Force the branches to their other side wherever the rules version selects one of these sides."""
        self.reset()
        self._inverted = frozenset(sides)
        try:
            yield
        finally:
            self._inverted = frozenset()

    def branch(self, number: int, result: bool, result_on_new_side: bool) -> bool:
        """Note which side a comparison selects, and return its result, inverted if that side is forced."""
        side = (number, result == result_on_new_side)
        self.sides.add(side)
        return result != (side in self._inverted)


def install() -> Probes:
    """Import the whole state machine with probes. Call it before anything else imports the state machine."""
    assert PACKAGE not in sys.modules, "the state machine is imported already"
    probes = Probes()
    sys.meta_path.insert(0, _Finder(probes))
    folder = Path(import_module(PACKAGE).__path__[0])
    import_module(f"{PACKAGE}.state")
    for path in sorted(folder.rglob("*.py")):
        import_module(
            ".".join((PACKAGE, *path.relative_to(folder).with_suffix("").parts)).removesuffix(".__init__")
        )
    probes.import_hits = frozenset(probes.hits)
    return probes


class _Finder:
    def __init__(self, probes: Probes) -> None:
        self._probes = probes

    def find_spec(
        self, name: str, path: Sequence[str] | None, _: ModuleType | None = None
    ) -> ModuleSpec | None:
        spec = PathFinder.find_spec(name, path) if name.startswith(f"{PACKAGE}.") else None
        if spec is not None and spec.origin is not None:
            spec.loader = _Loader(name, spec.origin, self._probes)
        return spec


class _Loader(SourceFileLoader):
    def __init__(self, name: str, path: str, probes: Probes) -> None:
        super().__init__(name, path)
        self._probes = probes

    def get_code(self, fullname: str) -> CodeType:
        """Compile the instrumented source, bypassing the bytecode cache."""
        source = Path(self.path).read_text(encoding="utf-8")
        file = self.path[self.path.rindex("statemachine/") :]
        tree = _Instrumenter(self._probes, file, source.splitlines()).visit(ast.parse(source, fullname))
        return compile(ast.fix_missing_locations(tree), self.path, "exec", dont_inherit=True)

    def exec_module(self, module: ModuleType) -> None:
        vars(module).update(_probe_hit=self._probes.hits.add, _probe_branch=self._probes.branch)
        super().exec_module(module)
        if "gates" in vars(module):
            self._probes.caches += [value for value in vars(module).values() if hasattr(value, "cache_clear")]


class _Instrumenter(ast.NodeTransformer):
    def __init__(self, probes: Probes, file: str, lines: list[str]) -> None:
        self._probes, self._file, self._lines = probes, file, lines

    def visit(self, node: ast.AST) -> Any:
        """Put a probe before each statement, on each part of a condition and on each missing `else`."""
        self.generic_visit(node)
        if isinstance(node, ast.Compare):
            return self._with_branch_probe(node)
        if isinstance(node, ast.BoolOp):
            node.values[1:] = map(self._with_probe, node.values[1:])
        elif isinstance(node, ast.IfExp):
            node.body, node.orelse = self._with_probe(node.body), self._with_probe(node.orelse)
        elif isinstance(node, ast.If) and not node.orelse:
            node.orelse = [ast.Expr(self._probe())]
        if isinstance(node, ast.stmt) and not _needs_no_probe(node):
            self._probes.statements[self._probes.count] = f"{self._file}:{node.lineno}"
            return [ast.Expr(self._probe()), node]
        return node

    def _probe(self) -> ast.expr:
        self._probes.count += 1
        return _call("_probe_hit", ast.Constant(self._probes.count - 1))

    def _with_probe(self, value: ast.expr) -> ast.expr:
        return ast.BoolOp(ast.Or(), [self._probe(), value])

    def _with_branch_probe(self, node: ast.Compare) -> ast.expr:
        match node:
            case ast.Compare(
                ops=[ast.GtE() | ast.Lt() as op], comparators=[ast.Attribute(ast.Name("gates"), gate)]
            ):
                branches = self._probes.branches
                branches.append(
                    Branch(f"{self._file}:{node.lineno}", gate, self._has_equal_note(node.lineno))
                )
                return _call(
                    "_probe_branch",
                    ast.Constant(len(branches) - 1),
                    node,
                    ast.Constant(isinstance(op, ast.GtE)),
                )
        return node

    def _has_equal_note(self, line_number: int) -> bool:
        first = line_number - 1
        while self._lines[first - 1].lstrip().startswith("#"):
            first -= 1
        return any(EQUAL_NOTE in line for line in self._lines[first:line_number])


def _needs_no_probe(node: ast.stmt) -> bool:
    """Docstrings and `__future__` imports must stay first in their block."""
    is_docstring = isinstance(node, ast.Expr) and isinstance(node.value, ast.Constant)
    return is_docstring or (isinstance(node, ast.ImportFrom) and node.module == "__future__")


def _call(name: str, *args: ast.expr) -> ast.expr:
    return ast.Call(ast.Name(name, ast.Load()), list(args), [])
