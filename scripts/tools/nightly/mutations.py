"""Generates mutants from the source: each changes one operator, constant, condition or statement of a function.

A mutant replaces a function's code object in a process that has already imported everything, so it costs only the test run and
no file is changed. The mutation operators are the classical ones (Offutt et al., "An experimental determination of sufficient
mutant operators", 1996), plus statement deletion, which imitates a common maintenance error.
"""

import ast
import gc
import inspect
import os
import tomllib
from collections import Counter
from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from functools import cache
from pathlib import Path
from types import CodeType, FunctionType

ROOT = Path(__file__).resolve().parents[3]
ROOMS = ("deskraft/statemachine", "deskraft/node")
EQUIVALENT = Path(__file__).with_name("equivalent_mutants.toml")
SWAPS: dict[type[ast.AST], type[ast.AST]] = {
    ast.Lt: ast.LtE, ast.LtE: ast.Lt, ast.Gt: ast.GtE, ast.GtE: ast.Gt, ast.Eq: ast.NotEq, ast.NotEq: ast.Eq,
    ast.In: ast.NotIn, ast.NotIn: ast.In, ast.Is: ast.IsNot, ast.IsNot: ast.Is, ast.And: ast.Or, ast.Or: ast.And,
    ast.Add: ast.Sub, ast.Sub: ast.Add, ast.BitOr: ast.BitAnd, ast.BitAnd: ast.BitOr,
}  # fmt: skip
QUIET = ("_log", "logging", "warnings")  # Calls on these names only log, so they are not mutated.


@dataclass(frozen=True)
class Mutant:
    """One mutation: the `number`-th possible change in the function `name` (its `__qualname__`) of `file`."""

    file: str
    name: str
    number: int
    line: int
    change: str
    occurrence: int  # The 1-based position among the function's mutations that have the same description.
    statement: range  # the lines of the innermost statement that contains the change

    @property
    def key(self) -> str:
        """Return an identifier for the mutant that stays stable when other lines of the file change."""
        suffix = f" #{self.occurrence}" if self.occurrence > 1 else ""
        return f"{self.file.removeprefix('deskraft/')} {self.name}: {self.change}{suffix}"

    def __str__(self) -> str:
        return f"{self.key} (line {self.line})"


@cache
def _source(file: str) -> str:
    return (ROOT / file).read_text(encoding="utf-8")


def _functions(
    node: ast.AST, prefix: str = ""
) -> Iterator[tuple[str, ast.FunctionDef | ast.AsyncFunctionDef]]:
    """Yield each module-level function and method with its qualified name. A nested function counts as part of its parent."""
    for child in ast.iter_child_nodes(node):
        if isinstance(child, ast.ClassDef):
            yield from _functions(child, f"{prefix}{child.name}.")
        elif isinstance(child, ast.FunctionDef | ast.AsyncFunctionDef):
            yield prefix + child.name, child


def _quiet(node: ast.AST) -> bool:
    """Return whether the node is exempt from mutation: an assert, raise, import, f-string, docstring or logging call."""
    if isinstance(node, ast.Assert | ast.Raise | ast.Import | ast.ImportFrom | ast.JoinedStr):
        return True
    if not isinstance(node, ast.Expr):
        return False
    call = node.value
    while isinstance(call, ast.Call | ast.Attribute):
        call = call.func if isinstance(call, ast.Call) else call.value
    return isinstance(call, ast.Constant) or (isinstance(call, ast.Name) and call.id in QUIET)


def _places(body: list[ast.stmt]) -> Iterator[tuple[ast.AST, str]]:
    """Yield each AST node that can be mutated, in source order, with a description of the mutation. Skip type annotations."""
    waiting: list[ast.AST] = list(reversed(body))
    while waiting:
        node = waiting.pop()
        if _quiet(node):
            continue
        match node:
            case ast.Compare(ops=[operator]) | ast.BoolOp(op=operator) | ast.BinOp(op=operator) if (
                type(operator) in SWAPS
            ):
                yield node, f"{type(operator).__name__} becomes {SWAPS[type(operator)].__name__}"
            case ast.UnaryOp(op=ast.Not()):
                yield node, "not is gone"
            case ast.Constant(value=bool() as value):
                yield node, f"{value} becomes {not value}"
            case ast.Constant(value=int() as value):
                yield node, f"{value} becomes {value + 1}"
            case ast.If():
                yield node, f"the condition {ast.unparse(node.test)[:60]!r} is turned round"
            case ast.Expr(value=ast.Call() | ast.Await()) | ast.AugAssign():
                yield node, f"{ast.unparse(node)[:70]!r} is gone"
            case ast.Assign(targets=[ast.Attribute() | ast.Subscript()]):
                yield node, f"{ast.unparse(node)[:70]!r} is gone"
            case ast.Break():
                yield node, "break becomes continue"
        annotations = getattr(node, "annotation", None), getattr(node, "returns", None)
        waiting += reversed([child for child in ast.iter_child_nodes(node) if child not in annotations])


def _change(node: ast.AST) -> ast.AST:
    """Mutate the AST node and return its replacement."""
    match node:
        case ast.Compare():
            node.ops = [SWAPS[type(node.ops[0])]()]  # type: ignore[list-item]  # SWAPS maps a comparison to a comparison.
        case ast.BoolOp() | ast.BinOp():
            node.op = SWAPS[type(node.op)]()  # type: ignore[assignment]  # SWAPS keeps the operator's category.
        case ast.UnaryOp():
            return node.operand
        case ast.Constant(value=bool() as value):
            node.value = not value
        case ast.Constant(value=int() as value):
            node.value = value + 1
        case ast.If():
            node.test = ast.UnaryOp(ast.Not(), node.test)
        case ast.Break():
            return ast.Continue()
        case _:
            return ast.Pass()
    return node


def mutants(paths: Iterable[str]) -> list[Mutant]:
    """Return the mutants of the given files and directories, such as `node/raft`. Raise ValueError for a path outside the package."""
    package = ROOT / "deskraft"
    files: set[Path] = set()
    for name in paths:
        # Modules are imported through the package's symbolic links, so their code has those file names.
        relative = os.path.relpath((ROOT / name).resolve(), ROOT)
        path = package / relative.removeprefix("deskraft").lstrip("/")
        if relative.startswith(".") or not (path.is_dir() or (path.is_file() and path.suffix == ".py")):
            raise ValueError(f"{name} is not a Python file or a folder of the package")
        files.update(path.rglob("*.py") if path.is_dir() else [path])
    return [mutant for file in sorted(files) for mutant in mutants_of(str(file.relative_to(ROOT)))]


def mutants_of(file: str) -> Iterator[Mutant]:
    """Yield the mutants of one file, whose path is relative to the repository root."""
    for name, function in _functions(ast.parse(_source(file))):
        occurrences: Counter[str] = Counter()
        # ast.walk visits inner statements later, so each node maps to its innermost statement.
        statements = {
            node: range(statement.lineno, (statement.end_lineno or statement.lineno) + 1)
            for statement in ast.walk(function)
            if isinstance(statement, ast.stmt)
            for node in ast.walk(statement)
        }
        for number, (node, change) in enumerate(_places(function.body)):
            occurrences[change] += 1
            line = getattr(node, "lineno", function.lineno)
            yield Mutant(file, name, number, line, change, occurrences[change], statements[node])


def equivalent() -> dict[str, str]:
    """Return the keys of the mutants that do not change behaviour, each with the reason."""
    return tomllib.loads(EQUIVALENT.read_text(encoding="utf-8"))


class _Replace(ast.NodeTransformer):
    def __init__(self, target: ast.AST) -> None:
        self._target = target

    def visit(self, node: ast.AST) -> ast.AST:
        return ast.copy_location(_change(node), node) if node is self._target else self.generic_visit(node)


def code_of(mutant: Mutant) -> CodeType:
    """Compile and return the code object of the mutated function."""
    tree = ast.parse(_source(mutant.file))
    function = dict(_functions(tree))[mutant.name]
    target = [node for node, _ in _places(function.body)][mutant.number]
    _Replace(target).visit(function)
    module = compile(ast.fix_missing_locations(tree), str(ROOT / mutant.file), "exec", dont_inherit=True)
    return next(code for code in _codes(module) if code.co_qualname == mutant.name)


def _codes(code: CodeType) -> Iterator[CodeType]:
    for constant in code.co_consts:
        if isinstance(constant, CodeType):
            yield constant
            yield from _codes(constant)


def plant(mutant: Mutant) -> bool:
    """Apply the mutant permanently in this process. Return False if no loaded function matches it."""
    code, file = code_of(mutant), str(ROOT / mutant.file)
    planted = False
    gc.unfreeze()  # The tests call gc.freeze() after their imports, and `get_objects` omits frozen objects.
    for function in gc.get_objects():
        if type(function) is FunctionType and function.__code__.co_qualname == mutant.name:
            function = inspect.unwrap(function)
            if function.__code__.co_filename == file and function.__code__.co_freevars == code.co_freevars:
                function.__code__ = code
                planted = True
    return planted
