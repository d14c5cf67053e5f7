"""Bundling of the page's scripts into a few files at start-up, so that a browser makes one request instead of seventy.

The sources remain modules that a browser can load individually, as it does with `deskraft node --unbundled`. Each module
becomes a function that is called once, after the modules that it imports, and returns its exports:

    const lib_route = (() => { … return { go, hash }; })();

Only the formatter's output style is supported: an import or export starts and ends a line. Anything else raises `BundleError`,
so the first test that starts a node finds it. rJSmin and rCSSmin remove comments and spaces. Names are not minified: that needs
a parser, and compression achieves most of the saving.

A bundle may depend on earlier bundles, which run before it and store their modules in the first bundle's object `shared`. Each
translation goes into the first bundle whose scripts can ask for it.
"""

import json
import posixpath
import re
from collections.abc import Iterable, Mapping
from functools import cache
from typing import Any

import rcssmin
import rjsmin

# `re` finds a pattern that begins with a literal much faster, so these patterns check the line's start behind their first word.
_IMPORT = re.compile(
    r'import(?<=^import) (?:\{(?P<names>[^}]*)\}|\* as (?P<whole>\w+)|(?P<default>\w+)) from "(?P<path>[^"]+)"(?: with \{[^}]*\})?;$',
    re.MULTILINE,
)
_EXPORT = re.compile(
    r"export(?<=^export) (?P<default>default )?(?P<what>(?:async )?(?:function|class|const) (?P<name>\w+))?",
    re.MULTILINE,
)
_EXPORT_ALL = re.compile(r'export(?<=^export) \* from "(?P<path>[^"]+)";$', re.MULTILINE)
_MODULE_WORDS = re.compile(r"\n((?:import|export)\b.*)")
# Matches a backtick, brace or slash in JavaScript code, or a whole comment or string, inside which those characters are ignored.
# Each alternative begins with a literal, for the same reason.
_CODE_TOKEN = re.compile(
    r"""
      //[^\n]* | /\*.*?\*/
    | "[^"\\\n]*(?:\\.[^"\\\n]*)*"
    | '[^'\\\n]*(?:\\.[^'\\\n]*)*'
    | ` | \{ | \} | /
    """,
    re.VERBOSE | re.DOTALL,
)
_REGEX_LITERAL = re.compile(r"/(?:[^/\\\[\n]|\\.|\[(?:[^\]\\\n]|\\.)*\])+/", re.DOTALL)
# Matches the end of code that no division can follow.
_BEFORE_REGEX = re.compile(r"(?:[(,=:\[!&|?;>]|\breturn|(?<=\{))\s*\Z")
_TEMPLATE_TOKEN = re.compile(r"\\.|`|\$\{", re.DOTALL)
_HIDDEN = re.compile(r"`#(\d+)#`")
_QUOTED = re.compile(r'"([\w.-]+)"')
# Matches a translation key that is built at run time, as in `app.${connection}`.
_KEY_TEMPLATE = re.compile(r"`((?:[\w.-]|\$\{[^{}`]*\})+)`")
_PLACEHOLDER = re.compile(r"\$\{.*?\}")
# Scripts with these paths name their translations without the prefix, which `t` in forms.js adds.
_ADMIN_PATHS = ("screens/admin/", "lib/forms.js")
_ADMIN_PREFIX = "admin."


class BundleError(Exception):
    """A module uses syntax or imports that the bundler does not support."""


class Bundle:
    """One script that contains the module `entry` and its dependencies. `sources` maps paths to scripts and translation files."""

    def __init__(
        self, sources: Mapping[str, str], entry: str, earlier: Bundle | None = None, url: str = ""
    ) -> None:
        """Build the bundle. A later bundle names the bundle that runs before it, and the `url` of the first bundle.

        The first bundle's dictionaries stay empty: the caller delivers `words` separately, in the reader's language only.
        """
        self._sources = sources
        self._earlier: tuple[Bundle, ...] = () if earlier is None else (*earlier._earlier, earlier)
        self._shared = [path for bundle in self._earlier for path in bundle._bodies]
        self._bodies: dict[str, str] = {}  # The transformed code of each module, in execution order.
        self._dictionaries: dict[str, dict[str, Any]] = {}  # The imported translation files, by path.
        self._waiting: list[str] = []
        self._add(entry)
        self.words = self._new_words()
        modules = [f"const {_name(path)} = (()=>{{{body}}})();" for path, body in self._bodies.items()]
        own_names = ", ".join(map(_name, self._bodies))
        if earlier is None:
            lines = [
                *(f"const {_name(path)} = {{}};" for path in self.words),
                *modules,
                f"export const shared = {{ {own_names} }};",
            ]
        else:
            lines = [
                f'import {{ shared }} from "{url}";',
                f"const {{ {', '.join(map(_name, self._shared))} }} = shared;",
                *(f"const {_name(path)} = {_json(words)};" for path, words in self.words.items()),
                *modules,
                f"Object.assign(shared, {{ {own_names} }});",
            ]
        self.text = "\n".join(lines)

    def _add(self, path: str) -> None:
        """Add a module to the bundle, after the modules that it imports."""
        if path in self._bodies or path in self._shared:
            return
        if path in self._waiting:
            raise BundleError(f"modules import each other in a circle: {' -> '.join([*self._waiting, path])}")
        self._waiting.append(path)
        body, templates = _hide_templates(self._sources[path])
        body = _IMPORT.sub(lambda found: self._imported(path, found), body)
        reexports = [f"...{self._needed(path, other)}" for other in _EXPORT_ALL.findall(body)]
        exported: dict[str, str] = {}
        body = _EXPORT.sub(lambda found: _exported(found, exported), _EXPORT_ALL.sub("", body))
        if left := _MODULE_WORDS.search(f"\n{body}"):
            raise BundleError(f"{path}: {left[1]}")
        pairs = (name if name == value else f"{name}: {value}" for name, value in exported.items())
        self._bodies[path] = _minified(f"{body}\nreturn {{ {', '.join([*reexports, *pairs])} }};", templates)
        self._waiting.pop()

    def _needed(self, path: str, relative: str) -> str:
        """Add the module that the module at `path` imports as `relative`, and return its variable name."""
        other = _resolved(path, relative)
        self._add(other)
        return _name(other)

    def _imported(self, path: str, found: re.Match[str]) -> str:
        other = _resolved(path, found["path"])
        if other.endswith(".json"):
            self._dictionaries[other] = json.loads(self._sources[other])
            return f"const {found['default']} = {_name(other)};"
        self._add(other)
        if found["whole"]:
            return f"const {found['whole']} = {_name(other)};"
        names = " ".join((found["names"] or f"default as {found['default']}").split()).rstrip(",")
        return f"const {{ {names.replace(' as ', ': ')} }} = {_name(other)};"

    def _new_words(self) -> dict[str, dict[str, Any]]:
        """Return, by file, the translations that this bundle can ask for and that no earlier bundle has."""
        keys = {key for words in self._dictionaries.values() for key in words}
        for bundle in self._earlier:
            keys.difference_update(*bundle.words.values())
        keys = used_keys(self._bodies, keys)
        return {
            path: {key: text for key, text in words.items() if key in keys}
            for path, words in self._dictionaries.items()
        }


def used_keys(scripts: Mapping[str, str], keys: Iterable[str]) -> set[str]:
    """Return the translation keys that the scripts, given by path, name in a string or can build from a template."""
    literals: set[str] = set()
    patterns: set[str] = set()
    for path, script in scripts.items():
        prefixes = ("", _ADMIN_PREFIX) if path.startswith(_ADMIN_PATHS) else ("",)
        literals.update(prefix + key for prefix in prefixes for key in _QUOTED.findall(script))
        for template in _KEY_TEMPLATE.findall(script):
            parts = _PLACEHOLDER.split(template)
            # A template without a word, and the template in `t` itself, would match nearly every key.
            if max(map(len, parts)) <= 1 or parts == [_ADMIN_PREFIX, ""]:
                continue
            pattern = ".+".join(map(re.escape, parts))
            patterns.update(re.escape(prefix) + pattern for prefix in prefixes)
    built = re.compile("|".join(patterns))
    return {key for key in keys if key in literals or built.fullmatch(key)}


def joined_styles(sheets: Iterable[str]) -> str:
    """Concatenate style sheets and minify the result."""
    return str(rcssmin.cssmin("\n".join(sheets)))


def minified(script: str) -> str:
    """Remove comments and needless spaces from a script. Template literals are kept unchanged."""
    return _minified(*_hide_templates(script))


def _minified(script: str, templates: list[str]) -> str:
    return _HIDDEN.sub(lambda found: templates[int(found[1])], rjsmin.jsmin(script))


def _hide_templates(script: str) -> tuple[str, list[str]]:
    """Replace each template literal with a numbered placeholder, and return the script and the literals.

    rJSmin cannot parse nested template literals, and a line inside a literal may look like an import.
    """
    code: list[str] = []
    templates: list[str] = []
    copied = position = 0
    last_backtick = script.rfind("`")
    while position <= last_backtick and (token := _CODE_TOKEN.search(script, position)):
        position = token.end()
        if token[0] == "`":
            position = _end_of_template(script, position)
            code.append(f"{script[copied : token.start()]}`#{len(templates)}#`")
            templates.append(script[token.start() : position])
            copied = position
        elif token[0] == "/":
            position = _end_of_slash(token)
    return "".join([*code, script[copied:]]), templates


def _end_of_template(script: str, start: int) -> int:
    """Return the position after the closing backtick of the template literal whose text begins at `start`."""
    position, braces = start, 0
    while token := (_CODE_TOKEN if braces else _TEMPLATE_TOKEN).search(script, position):
        position = token.end()
        if token[0] == "`":
            if not braces:
                return position
            position = _end_of_template(script, position)
        elif token[0] in ("${", "{"):
            braces += 1
        elif token[0] == "}":
            braces -= 1
        elif token[0] == "/":
            position = _end_of_slash(token)
    raise BundleError(f"a template literal does not end: `{script[start : start + 40]}")


def _end_of_slash(slash: re.Match[str]) -> int:
    """Return the position after the regular expression that this slash begins, or after the slash if it divides."""
    literal = _REGEX_LITERAL.match(slash.string, slash.start())
    if literal and _BEFORE_REGEX.search(slash.string, slash.pos, slash.start()):
        return literal.end()
    return slash.end()


def with_styles(script: str, styles: str) -> str:
    """Prepend code that installs `styles` as a constructed style sheet, to which the `style-src` policy does not apply."""
    return (
        f"const styles = new CSSStyleSheet();\nstyles.replaceSync({_json(styles)});\n"
        f"document.adoptedStyleSheets.push(styles);\n{script}"
    )


def _exported(found: re.Match[str], exported: dict[str, str]) -> str:
    name = found["name"]
    if found["default"]:
        exported["default"] = name or "exported"
        return found["what"] or "const exported = "
    if name is None:
        return found[0]  # Leave an unsupported export unchanged, so that the caller raises `BundleError`.
    exported[name] = name
    return found["what"]


def _resolved(path: str, relative: str) -> str:
    return posixpath.normpath(posixpath.join(posixpath.dirname(path), relative))


@cache
def _name(path: str) -> str:
    """Return the JavaScript variable name for the module at `path`."""
    return re.sub(r"\W", "_", path.partition(".")[0])


def _json(value: object) -> str:
    return json.dumps(value, ensure_ascii=False, separators=(",", ":"))
