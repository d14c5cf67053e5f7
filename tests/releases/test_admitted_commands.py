"""The last release's own code applies every command that today's code admits at that release's rules version.

The samples are derived from the commands' types, so a new command, field or literal value is covered without a new test.
"""

from typing import get_args

import pytest
from msgspec import inspect

from deskraft.statemachine import versions
from deskraft.statemachine.cluster.upgrades.model import RaiseVersion
from deskraft.statemachine.protocol import Command, decode_envelope
from scripts.tools.model.builders import World
from scripts.tools.release import fixtures
from scripts.tools.release.import_release import last_release, load

pytestmark = pytest.mark.system


def samples(kind):
    """Return values of a type, the emptiest first. Together they use every field, union member and literal value."""
    match kind:
        case inspect.StructType() | inspect.NamedTupleType():
            return [
                kind.cls(*values) for values in vary_each([field_samples(field) for field in kind.fields])
            ]
        case inspect.TupleType():
            return vary_each([samples(item) for item in kind.item_types])
        case inspect.VarTupleType():
            return [(), *((item,) for item in samples(kind.item_type))]
        case inspect.UnionType():
            return [value for member in kind.types for value in samples(member)]
        case inspect.LiteralType():
            return sorted(kind.values, key=lambda value: versions.SINCE.get(value, 1))
        case inspect.IntType():
            return [kind.ge or 0, 1]
    return {
        inspect.StrType: ["", "hq"],
        inspect.BytesType: [b"", b"x"],
        inspect.BoolType: [False, True],
        inspect.FloatType: [0.0, 1.0],
        inspect.NoneType: [None],
    }[type(kind)]


def field_samples(field):
    defaults = [] if field.required else [field.default]
    return list(dict.fromkeys(defaults + samples(field.type)))


def vary_each(choices):
    """Return the tuple of the first choices, and each tuple that differs from it in one position."""
    first = tuple(values[0] for values in choices)
    varied = [
        (*first[:at], value, *first[at + 1 :]) for at, values in enumerate(choices) for value in values[1:]
    ]
    return [first, *varied]


class MixedCluster(World):
    """Applies each entry with today's code and with a release's code, at the release's rules version."""

    def __init__(self, release):
        self.released_state = release.state.State()
        super().__init__(version=1)
        for version in release.versions.VERSIONS[1:]:
            assert self.do(RaiseVersion(version)).ok

    def raw(self, payload):
        self.released_applied = self.released_state.apply(self.state.index + 1, payload)
        return super().raw(payload)

    def agrees(self):
        """Return whether both decoded the last command, and have the same digest. An undecodable command has the request id 0."""
        request_ids = {applied.results[0][0] for applied in (self.applied, self.released_applied)}
        return request_ids == {self.requests} and self.state.digest == self.released_state.digest


def check_admitted_commands(release):
    """Fail at the first admitted command that the release treats differently. Return the names of the admitted commands."""
    admitted = set()
    for kind in inspect.multi_type_info(get_args(Command)):
        cluster = MixedCluster(release)
        version = cluster.state.version
        for command in samples(kind):
            if versions.needed(command, version) > version:
                continue
            envelope = cluster.envelope(command, session="s-root")
            assert decode_envelope(envelope).command == command, "the older format drops a value"
            cluster.batch(envelope)
            assert cluster.agrees(), f"the release differs at {command}"
            admitted.add(kind.cls.__name__)
    return admitted


def test_last_release_gives_same_answer_to_every_command_admitted_at_its_version():
    release = last_release()
    assert check_admitted_commands(release) == {kind.__name__ for kind in get_args(release.state.Command)}


def test_check_detects_literal_value_that_is_admitted_too_early(since):
    """The release 0.2.0 runs version 1, and has no push notifications."""
    release = load(fixtures.wheel_of(fixtures.KEPT / "0.2.0"))
    since("push", 1)
    with pytest.raises(AssertionError, match=r"the release differs at OpenSink\(.*'push'"):
        check_admitted_commands(release)
