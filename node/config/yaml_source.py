"""Helpers for strict parsing of hand-written YAML, used by `cluster_file.py`.

The text is first composed into YAML nodes, where duplicate keys are still visible, and then built by the safe constructor. A
`Section` returns its keys one by one and, when closed, rejects any key that was not read. Every error is one line of bounded
length with the key's full name, such as `nodes.n2.api`.
"""

import difflib
import re
import reprlib
from collections.abc import Callable
from pathlib import Path
from typing import Any, Concatenate, NoReturn

import yaml

MAX_FILE_BYTES = 1024 * 1024
MAX_TEXT_CHARACTERS = 100


class ConfigValueError(Exception):
    """A configuration error and its key ("" for the whole file)."""

    def __init__(self, key: str, text: str) -> None:
        super().__init__(key, text)
        self.key = key
        self.text = text


class _Loader(yaml.SafeLoader):
    """A safe loader that reads 9:00 as a string, as YAML 1.2 does. YAML 1.1 reads it as the base-60 number 540."""

    def construct_yaml_int(self, node: yaml.ScalarNode) -> Any:
        """Construct an integer, but keep a value with a colon, such as 9:00, as a string."""
        return node.value if ":" in node.value else super().construct_yaml_int(node)


_Loader.add_constructor("tag:yaml.org,2002:int", _Loader.construct_yaml_int)


def read_document(path: Path) -> object:
    """Parse the YAML file into plain values. Unlike `yaml.safe_load`, reject duplicate keys."""
    loader: yaml.SafeLoader | None = None
    try:
        with path.open("rb") as file:
            data = file.read(MAX_FILE_BYTES + 1)
        if len(data) > MAX_FILE_BYTES:
            raise ConfigValueError("", f"larger than {MAX_FILE_BYTES} bytes")
        loader = _Loader(data.decode("utf-8"))
        root = loader.get_single_node()
        if root is None:
            raise ConfigValueError("", "the file is empty")
        _refuse_repeated_keys(root, "", set())
        return loader.construct_document(root)
    except OSError as error:
        raise ConfigValueError("", f"cannot be read: {error.strerror}: {path}") from None
    except UnicodeDecodeError as error:
        raise ConfigValueError("", f"not UTF-8 (byte {error.start})") from None
    except yaml.YAMLError as error:
        raise ConfigValueError("", _yaml_error(error)) from None
    # ValueError comes from a date such as 2026-13-45, and RecursionError from very deep nesting.
    except (
        ValueError,
        RecursionError,
    ) as error:
        raise ConfigValueError("", f"not readable as YAML: {_one_line(str(error))}") from None
    finally:
        if loader is not None:
            loader.dispose()


def _yaml_error(error: yaml.YAMLError) -> str:
    if not isinstance(error, yaml.MarkedYAMLError):
        return f"not readable as YAML: {_one_line(str(error))}"
    mark = error.problem_mark or error.context_mark
    where = "" if mark is None else f"line {mark.line + 1}, column {mark.column + 1}: "
    return f"{where}not readable as YAML: {_one_line(error.problem or error.context or 'syntax error')}"


def _one_line(text: str) -> str:
    return " ".join(text.split())


def _refuse_repeated_keys(node: yaml.Node, key: str, seen: set[int]) -> None:
    if id(node) in seen:  # This node is an alias, and was already checked at its anchor.
        return
    seen.add(id(node))
    if isinstance(node, yaml.SequenceNode):
        for position, item in enumerate(node.value):
            _refuse_repeated_keys(item, f"{key}[{position}]", seen)
    elif isinstance(node, yaml.MappingNode):
        names: set[str] = set()
        for name_node, value_node in node.value:
            name = str(name_node.value) if isinstance(name_node, yaml.ScalarNode) else "?"
            inner = f"{key}.{name}" if key else name
            if name in names:
                raise ConfigValueError(
                    inner, f"the key is given twice (line {name_node.start_mark.line + 1})"
                )
            names.add(name)
            _refuse_repeated_keys(value_node, inner, seen)


def shown(value: object) -> str:
    """Return a one-line repr of bounded length. YAML aliases can make a small file huge when printed in full."""
    return _one_line(reprlib.repr(value))


def refuse_type(key: str, expected: str, value: object) -> NoReturn:
    """Raise `ConfigValueError` naming the expected and the actual type, with a hint to add quotes if a string was expected."""
    if value is None:
        raise ConfigValueError(key, f"{expected} expected, but it is empty")
    kind = {dict: "a mapping", list: "a list", str: "a string", bool: "true or false", int: "a number"}.get(
        type(value)
    )
    hint = (
        "; write it in quotes"
        if expected.startswith("a string") and not isinstance(value, dict | list)
        else ""
    )
    raise ConfigValueError(
        key, f"{expected} expected, not {kind or type(value).__name__} ({shown(value)}){hint}"
    )


def take_text(key: str, value: object, pattern: re.Pattern[str] | None = None, rule: str = "") -> str:
    """Validate and return a short printable string. It must fully match `pattern`, if given; `rule` describes the pattern in the error."""
    if not isinstance(value, str):
        refuse_type(key, "a string", value)
    if not value.strip() or len(value) > MAX_TEXT_CHARACTERS or not value.isprintable():
        raise ConfigValueError(
            key, f"1 to {MAX_TEXT_CHARACTERS} printable characters expected, not {shown(value)}"
        )
    if pattern is not None and pattern.fullmatch(value) is None:
        raise ConfigValueError(key, f"{shown(value)} is not allowed: {rule}")
    return value


def take_choice[T: str](key: str, value: object, choices: tuple[T, ...]) -> T:
    """Validate and return one of `choices`."""
    for choice in choices:
        if value == choice:
            return choice
    expected = f"{', '.join(choices[:-1])} or {choices[-1]}"
    raise ConfigValueError(key, f"{shown(value)} is not allowed: {expected} expected")


def take_flag(key: str, value: object) -> bool:
    """Validate and return a boolean."""
    if not isinstance(value, bool):
        refuse_type(key, "true or false", value)
    return value


def take_whole(key: str, value: object, low: int, high: int) -> int:
    """Validate and return an integer between `low` and `high`, inclusive. Booleans are rejected."""
    if not isinstance(value, int) or isinstance(value, bool):
        refuse_type(key, "a whole number", value)
    if not low <= value <= high:
        raise ConfigValueError(key, f"{shown(value)} is not between {low} and {high}")
    return value


def take_items(key: str, value: object) -> list[object]:
    """Return the value if it is a list; otherwise raise `ConfigValueError`."""
    if not isinstance(value, list):
        refuse_type(key, "a list", value)
    return value


class Section:
    """A YAML mapping whose keys are consumed one by one. `close` rejects any key that was not consumed."""

    def __init__(self, key: str, value: object) -> None:
        if not isinstance(value, dict):
            refuse_type(key, "a mapping", value)
        for name in value:
            if not isinstance(name, str):
                raise ConfigValueError(key, f"the key {shown(name)} is not a string; write it in quotes")
        self._key = key
        self._left: dict[str, Any] = dict(value)
        self._known: list[str] = []

    def key(self, name: str) -> str:
        """Return the full dotted name of a key in this mapping, for error messages."""
        return f"{self._key}.{name}" if self._key else name

    def take(self, name: str) -> tuple[str, object]:
        """Consume a required key, and return its full name and value."""
        self._known.append(name)
        if name not in self._left:
            self._refuse_unknown_like(name)
            raise ConfigValueError(self.key(name), "the key is missing")
        return self.key(name), self._left.pop(name)

    def optional[T, **P](
        self,
        name: str,
        default: T,
        read: Callable[Concatenate[str, object, P], T],
        *rules: P.args,
        **more: P.kwargs,
    ) -> T:
        """Consume an optional key and return `read(full_name, value, *rules)`, or `default` if the key is absent."""
        self._known.append(name)
        return read(self.key(name), self._left.pop(name), *rules, **more) if name in self._left else default

    def close(self) -> None:
        """Raise `ConfigValueError` for the first key that was not consumed, suggesting a similar known key."""
        for name in self._left:
            close = difflib.get_close_matches(name, self._known, n=1)
            hint = f"; did you mean {close[0]}?" if close else f"; known keys: {', '.join(self._known)}"
            raise ConfigValueError(self.key(_one_line(name)[:MAX_TEXT_CHARACTERS]), f"unknown key{hint}")

    def _refuse_unknown_like(self, missing: str) -> None:
        """If a remaining key resembles the missing one, report it as an unknown key, which is the more useful error for a typo."""
        for name in difflib.get_close_matches(missing, self._left, n=1):
            raise ConfigValueError(self.key(_one_line(name)), f"unknown key; did you mean {missing}?")
