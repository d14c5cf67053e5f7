"""Describes the CLI's declared commands, arguments and flags for the compatibility check."""

from typing import Any

import click

from scripts.tools.release.surface.model import Node


def describe(command: click.Command) -> Node:
    """Return a tree of the command's options (under each spelling), arguments (by position) and subcommands."""
    node = Node()
    arguments = [each for each in command.params if isinstance(each, click.Argument)]
    for position, argument in enumerate(arguments, 1):
        node.children[f"argument {position}"] = _parameter(argument)
    for option in command.params:
        if isinstance(option, click.Option):
            node.children |= {name: _parameter(option) for name in (*option.opts, *option.secondary_opts)}
    if isinstance(command, click.Group):
        context = click.Context(command)
        for name in sorted({*command.list_commands(context), *command.commands}):
            if (inner := command.get_command(context, name)) is not None:
                node.children[name] = describe(inner)
    return node


def _parameter(parameter: click.Parameter) -> Node:
    info: dict[str, Any] = parameter.to_info_dict()
    kind = info["type"]
    node = Node(required=parameter.required)
    if "choices" in kind:
        node.accepts = [f"={word}" for word in kind["choices"]]
    elif isinstance(parameter.type, click.types.IntParamType | click.types.FloatParamType):
        node.accepts = ["integer" if isinstance(parameter.type, click.types.IntParamType) else "number"]
    node.lower = {"minimum": kind["min"]} if kind.get("min") is not None else {}
    node.upper = {"maximum": kind["max"]} if kind.get("max") is not None else {}
    if parameter.multiple or parameter.nargs < 0:
        node.children["(repeated)"] = Node()
    node.fixed["number of values"] = "0" if info.get("is_flag") else str(abs(parameter.nargs))
    if isinstance(info["default"], str | int | float) and info["default"]:
        node.fixed["default"] = str(info["default"])
    return node
