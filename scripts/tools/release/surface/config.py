"""Discovers the keys of `cluster.yml` by passing variations of `every_key.yml` to the release's own parser."""

import copy
import json
import re
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

import trustme
import yaml

from scripts.tools.release.surface.model import Node

SAMPLE = Path(__file__).with_name("every_key.yml")
Key = tuple[str | int, ...]
_ABSENT = sentinel("_ABSENT")
_MODE, _DOMAINS = ("bootstrap", "registration"), ("bootstrap", "registration_domains")
_PAIRS: dict[Key, Key] = {_MODE: _DOMAINS, _DOMAINS: _MODE}
_RANGE = re.compile(r"between (\d+) and (\d+)$")


class Parser:
    """Validates documents with a release's `load_config`. It creates the files that the sample refers to in `folder`."""

    def __init__(self, load_config: Callable[[Path], object], error: type[Exception], folder: Path) -> None:
        self._load, self._error, self._path = load_config, error, folder / "cluster.yml"
        authority = trustme.CA()
        authority.cert_pem.write_to_path(folder / "ca.pem")
        certificate = authority.issue_cert("localhost")
        certificate.cert_chain_pems[0].write_to_path(folder / "cert.pem")
        certificate.private_key_pem.write_to_path(folder / "key.pem")
        (folder / "hashes.txt").write_text("A" * 40 + "\n", encoding="utf-8")

    def objection(self, document: Any) -> str:
        """Return the parser's error as `key: message`, or "" if the document is valid."""
        self._path.write_text(json.dumps(document), encoding="utf-8")
        try:
            self._load(self._path)
        except self._error as error:
            return str(error).removeprefix("cluster.yml: ")
        return ""


def describe(parser: Parser) -> tuple[Node, list[str]]:
    """Return a tree of the sample's keys that the release supports, and a list of supported keys that the sample lacks.

    Raise ValueError if the release rejects the sample for any reason other than an unknown key.
    """
    document, variants = yaml.safe_load_all(SAMPLE.read_text(encoding="utf-8"))
    while objection := parser.objection(document):
        name, _, error = objection.partition(": ")
        if not error.startswith("unknown key"):
            raise ValueError(f"{SAMPLE.name} is refused: {objection}")
        key = tuple(int(part) if part.isdigit() else part for part in re.findall(r"\w+", name))
        document = _with(document, key, _ABSENT)
    missing: list[str] = []

    def node_of(key: Key, value: Any) -> Node:
        node = Node()
        small = _reduced(document, key)
        if key and isinstance(key[-1], str):
            node.required = _is_required(parser, small, key)
        if isinstance(value, dict):
            objection = parser.objection(_with(small, (*key, "zzzz"), 1))
            # Releases up to 0.3.0 print "known here" instead of "known keys".
            known = objection.replace("known here: ", "known keys: ").partition("known keys: ")[2]
            missing.extend(_name((*key, each)) for each in known.split(", ") if each and each not in value)
        elif type(value) is int and (bounds := _RANGE.search(parser.objection(_with(small, key, -1)))):
            node.lower, node.upper = {"minimum": int(bounds[1])}, {"maximum": int(bounds[2])}
        for variant in variants.get(_name(key), []):
            if not parser.objection(_with(small, key, variant)):
                node.children[f"={json.dumps(variant)}"] = Node()
        # All entries of `nodes` have the same keys, so describe only the first.
        items = list(_items(value))[: 1 if key == ("nodes",) else None]
        node.children |= {str(name): node_of((*key, name), inner) for name, inner in items}
        return node

    return node_of((), document), missing


def _is_required(parser: Parser, document: Any, key: Key) -> bool:
    """Return whether the key is required. Two keys that depend on each other are optional if both can be omitted together."""
    without = _with(document, key, _ABSENT)
    if not parser.objection(without):
        return False
    partner = _PAIRS.get(key)
    return partner is None or bool(parser.objection(_with(without, partner, _ABSENT)))


def _items(value: Any) -> Iterator[tuple[str | int, Any]]:
    if isinstance(value, dict):
        yield from value.items()
    elif isinstance(value, list):
        yield from ((at, item) for at, item in enumerate(value) if isinstance(item, dict))


def _name(key: Key) -> str:
    return ".".join(map(str, key))


def _reduced(document: dict[str, Any], key: Key) -> dict[str, Any]:
    """Return the document without the smtp, nats and syslog sections, except the one under test. They load certificates, which is slow."""
    slow = {"smtp", "nats", "syslog"} - set(key[:1])
    return {name: value for name, value in document.items() if name not in slow} if key else document


def _with(document: Any, key: Key, value: object) -> Any:
    changed = parent = copy.deepcopy(document)
    for part in key[:-1]:
        parent = parent[part]
    if value is _ABSENT:
        del parent[key[-1]]
    else:
        parent[key[-1]] = value
    return changed
