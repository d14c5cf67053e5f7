"""Generates the command-line reference from the click commands.

It avoids click's help formatter, whose output depends on the terminal width and the click version.
"""

import inspect
import re
import textwrap
from collections.abc import Iterator

import click

from deskraft.client.cli import context
from deskraft.client.cli.commands.accounts.users import NEW_PASSWORD_ENV
from deskraft.client.cli.main import SECTIONS
from deskraft.console import main
from scripts.tools.reference.source import prose, table

VARIABLES = {
    context.SERVER_ENV: "The nodes to connect to, unless `--server` is given.",
    context.TOKEN_ENV: "An [access token](../../integrating/api.md#access-tokens) to use instead of the stored session.",
    context.PASSWORD_ENV: "The password, instead of a prompt or a line of standard input.",
    NEW_PASSWORD_ENV: "The new password, for commands that set one.",
    context.CODE_ENV: "The code of a second factor, or a recovery code, instead of a prompt.",
    "DESKRAFT_ADMIN_PASSWORD": "The first administrator's password, read by `node` and `demo` at a cluster's first start. "
    "`bootstrap.admin.password_env` in cluster.yml can name another variable.",
    "XDG_CONFIG_HOME": "The session is stored in `deskraft/session.json` in this directory (default: `~/.config`), "
    "readable only by you.",
    "SSL_CERT_FILE": "Certificate authorities to trust besides the host's, as a PEM file.",
    "SSL_CERT_DIR": "A folder of hashed certificates that replaces the host's. "
    "To trust the authorities in `SSL_CERT_FILE` alone, set it to `/dev/null`.",
    "REQUESTS_CA_BUNDLE": "The only certificate authorities to trust for a node's export of traces, as a PEM file.",
    "NO_COLOR": "If not empty, the output has no colours.",
    "COLUMNS": "The width of tables.",
}
EXIT_CODES = (
    (0, "Success", "Stopped on request, or removed from the cluster"),
    (
        context.EXIT_REFUSED,
        "The cluster refused the request, a verification failed, or the doctor found a problem",
        "A fatal error, a disk that is not the registered one, or data or ports that cannot be opened",
    ),
    (
        context.EXIT_USAGE,
        "Wrong usage",
        "Invalid cluster.yml, secret, id or first password, or the node has not been added yet",
    ),
    (context.EXIT_NO_NODE, "No node answered, or the outcome of a write is unknown (see `--key`)", ""),
)
COMMON_OPTIONS = ("--server", "--json", "--key")

_DEFAULT_IN_HELP = re.compile(r"\s*\[(?:env: \w+; )?default: (.*)\]", re.IGNORECASE)


def subcommands(command: click.Command) -> dict[str, click.Command]:
    """Return a group's subcommands by name, or an empty dict if the command is not a group."""
    if not isinstance(command, click.Group):
        return {}
    ctx = click.Context(command)
    return {name: child for name in command.list_commands(ctx) if (child := command.get_command(ctx, name))}


def walk(path: str, command: click.Command) -> Iterator[tuple[str, click.Command]]:
    """Yield the command and all its nested subcommands, each with its full command path."""
    yield path, command
    for name, child in subcommands(command).items():
        yield from walk(f"{path} {name}", child)


def _options(command: click.Command) -> list[click.Option]:
    return [param for param in command.params if isinstance(param, click.Option) and not param.hidden]


def _is_common(option: click.Option) -> bool:
    return option.opts[0] in COMMON_OPTIONS and not option.expose_value


def _metavar(param: click.Parameter) -> str:
    if param.metavar:
        return param.metavar
    if isinstance(param.type, click.Choice):
        return "|".join(map(str, param.type.choices))
    if isinstance(param, click.Argument):
        return str(param.name).upper()
    return " ".join([param.type.name.strip("<>").split()[0].upper()] * param.nargs)


def _argument(argument: click.Argument) -> str:
    text = _metavar(argument)
    if text.startswith("["):
        return text
    if argument.nargs != 1 and not text.endswith("…"):
        text += "…"
    if not argument.required:
        return f"[{text}]"
    return f"{{{text}}}" if "|" in text else text


def _spelling(option: click.Option) -> str:
    names = " / ".join(", ".join(names) for names in (option.opts, option.secondary_opts) if names)
    return names if option.is_flag else f"{names} {_metavar(option)}"


def _usage(path: str, command: click.Command) -> str:
    words = [path, *(_argument(param) for param in command.params if isinstance(param, click.Argument))]
    options = _options(command)
    words += [_spelling(option) for option in options if option.required]
    if any(not option.required and not _is_common(option) for option in options):
        words.append("[OPTIONS]")
    words += [
        f"[{_spelling(option)}]" for option in options if _is_common(option) and option.opts != ["--server"]
    ]
    if isinstance(command, click.Group):
        words.append("[COMMAND]" if command.invoke_without_command else "COMMAND")
    return " ".join(words)


def _bounds(param: click.Parameter) -> str:
    if not isinstance(param.type, click.IntRange | click.FloatRange):
        return ""
    low, high = param.type.min, param.type.max
    if high is None:
        return f"At least {low}." if low else ""
    return f"From {low or 0} to {high}."


def _option_row(option: click.Option) -> tuple[str, str, str]:
    text = option.help or ""
    value = option.to_info_dict()["default"]
    if described := _DEFAULT_IN_HELP.search(text):
        default, text = prose(described[1]), text.replace(described[0], "")
    elif option.required:
        default = "required"
    else:
        default = "" if value is None or value is False or value in ("", ()) else f"`{value}`"
    repeats = "Can be repeated." if option.multiple and "repeat" not in text.lower() else ""
    return f"`{_spelling(option)}`", f"{prose(text)} {_bounds(option)} {repeats}", default


def _description(command: click.Command) -> Iterator[str]:
    """Yield the paragraphs of the command's help as Markdown. A paragraph that click would not rewrap becomes a code block."""
    for paragraph in inspect.cleandoc(command.help or "").split("\n\n"):
        if paragraph.startswith("\b\n"):
            lines = textwrap.dedent(re.sub(r"^\x08\n(Examples?:\n)?", "", paragraph))
            yield f"```text\n{lines}\n```"
        else:
            yield prose(" ".join(paragraph.split()))


def _section(path: str, command: click.Command) -> Iterator[str]:
    yield f"{'###' if path.count(' ') == 1 else '####'} {path}"
    yield f"`{_usage(path, command)}`"
    yield from _description(command)
    for param in command.params:
        if isinstance(param, click.Argument) and (bounds := _bounds(param)):
            yield f"`{_metavar(param).strip('[]')}`: {bounds.lower()}"
    if rows := [_option_row(option) for option in _options(command) if not _is_common(option)]:
        yield table(("Option", "Meaning", "Default"), rows)
    if names := subcommands(command):
        yield "Commands: " + ", ".join(f"[{name}](#{path.replace(' ', '-')}-{name})" for name in names)


def command_line() -> Iterator[str]:
    """Yield the Markdown blocks of cli.md, the command-line reference."""
    commands = subcommands(main)
    listed = {name for names in SECTIONS.values() for name in names}
    sections = {**SECTIONS, "More": tuple(name for name in commands if name not in listed)}
    sections = {title: names for title, names in sections.items() if names}
    yield "# Command line"
    yield (
        "Every command of `deskraft`, with the text of its `--help`. "
        "`WHO` is a user's login or id, and `BOOKING` a booking's id or its last four or more characters. "
        "[The command line](../../user/command-line.md) has a tour."
    )
    yield table(
        ("For", "Commands"),
        [
            (title, ", ".join(f"[{name}](#deskraft-{name})" for name in names))
            for title, names in sections.items()
        ],
    )
    yield "## Common options"
    yield (
        "`deskraft --help` lists the everyday commands, and `deskraft --help-all` lists all of them. "
        "`deskraft --version` prints the release. Commands whose usage line has `[--json]` also take `--server`. "
        "With `--json`, the result or the error is one JSON document on standard output."
    )
    common = [option for option in _options(commands["book"]) if _is_common(option)]
    yield table(("Option", "Meaning", "Default"), map(_option_row, common))
    yield "## Environment variables"
    yield table(("Variable", "Meaning"), [(f"`{name}`", meaning) for name, meaning in VARIABLES.items()])
    yield "A node also reads the variables that [its configuration](../configuration.md) names."
    yield "## Exit codes"
    yield table(("Code", "Commands", "`deskraft node`"), EXIT_CODES)
    yield (
        "A node that fails prints [one line](../messages.md#exit-messages) on standard error. "
        "`deskraft demo` exits with 1 if a node failed or had to be killed, and with 2 for an invalid configuration."
    )
    for title, names in sections.items():
        yield f"## {title}"
        for name in names:
            for path, command in walk(f"deskraft {name}", commands[name]):
                yield from _section(path, command)
