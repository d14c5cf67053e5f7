"""Bundling of the page's scripts into a few files at start-up, so that a browser makes one request instead of seventy.

The sources remain modules that a browser can load individually, as it does with `deskraft node --unbundled`. Each module
becomes a function that is called once, after the modules that it imports, and returns its exports:

    const lib_route = (() => { … return { go, hash }; })();

Only the formatter's output style is supported: an import or export starts and ends a line. Anything else raises `BundleError`,
so the first test that starts a node finds it. rJSmin and rCSSmin remove comments and spaces. Names are not minified: that needs
a parser, and compression achieves most of the saving.

A bundle may depend on earlier bundles, which run before it and store the modules that it needs in the first bundle's object `shared`. The
first bundle includes the translations that its scripts use. A later bundle gets the remaining translations, except those that
it defers to the next bundle.
"""

from __future__ import annotations

import json
import posixpath
import re
from collections import Counter
from collections.abc import Callable, Iterable, Mapping
from typing import Any

import rcssmin
import rjsmin

_IMPORT = re.compile(
    r'^import (?:\{(?P<names>[^}]*)\}|\* as (?P<whole>\w+)|(?P<default>\w+)) from "(?P<path>[^"]+)"(?: with \{[^}]*\})?;$',
    re.MULTILINE,
)
_EXPORT = re.compile(
    r"^export (?P<default>default )?(?P<what>(?:async )?(?:function|class|const) (?P<name>\w+))?",
    re.MULTILINE,
)
_MODULE_WORDS = re.compile(r"^(?:import|export)\b.*", re.MULTILINE)
_EXPORT_ALL = re.compile(r'^export \* from "(?P<path>[^"]+)";$', re.MULTILINE)
_FROM = re.compile(r' from "([^"]+)";')
# Matches a backtick or brace in JavaScript code, or a whole comment, string or regex, inside which those characters are ignored.
_CODE_TOKEN = re.compile(
    r"""
      //[^\n]* | /\*.*?\*/                                      # a comment
    | "(?:[^"\\\n]|\\.)*" | '(?:[^'\\\n]|\\.)*'                 # a string
    | (?:[(,=:\[!&|?;>]|\breturn|(?<=\{))\s*
      /(?![/*])(?:[^/\\\[\n]|\\.|\[(?:[^\]\\\n]|\\.)*\])+/      # a regular expression, where no division can be
    | [`{}]
    """,
    re.VERBOSE | re.DOTALL,
)
_TEMPLATE_TOKEN = re.compile(r"\\.|`|\$\{", re.DOTALL)
_HIDDEN = re.compile(r"`#(\d+)#`")
_QUOTED = re.compile(r'"([\w.-]+)"')
_NAMED_IMPORT = re.compile(r"const\{([\w,:]+)\}=(\w+);")  # Matches a rewritten named import in minified code.
# Names that a bundle must not declare: the bundler's own variables, and browser globals. A browser test detects missing globals.
_RESERVED = frozenset({"shared", "styles", "find", "origin"})
# Matches a translation key without its prefix, which `t` in screens/admin/forms.js adds.
_SHORT_KEY = re.compile(r'\bt\("([\w.-]+)"')
# Matches the prefix of a translation key that is built at run time, as in `app.${connection}`.
_TEMPLATE = re.compile(r"`([\w.-]+)\$\{")


class BundleError(Exception):
    """A module uses syntax or imports that the bundler does not support."""


class Bundle:
    """One script that contains the module `entry` and its dependencies. `sources` maps paths to scripts and translation files."""

    def __init__(
        self,
        sources: Mapping[str, str],
        entry: str,
        earlier: Bundle | None = None,
        url: str = "",
        *,
        is_late: Callable[[str], bool] = lambda _: False,
        with_words: bool = True,
        leaves: str = "",
        only_named: bool = False,
    ) -> None:
        """Build the bundle. `url` is where the first bundle is served.

        - `is_late` selects the translation keys, among those built at run time, that are deferred to the next bundle.
        - `leaves` is a key prefix. A later bundle defers keys with this prefix, unless its scripts name them in full or through `t`.
        - `only_named` takes every key that is not late, whatever its prefix. A later bundle takes a late key only if its scripts name it.
        - `with_words=False` leaves the bundle's dictionaries empty, and the caller must deliver `words` separately.
        """
        self._is_late = is_late
        self._sources = sources
        self._leaves = leaves
        self._only_named = only_named
        self._earlier: tuple[Bundle, ...] = () if earlier is None else (*earlier._earlier, earlier)
        self._shared = [path for bundle in self._earlier for path in bundle._bodies]
        self._bodies: dict[str, str] = {}  # The transformed code of each module, in execution order.
        self._dictionaries: dict[str, dict[str, Any]] = {}  # The imported translation files, by path.
        self._waiting: list[str] = []
        self._add(entry)
        scripts = "\n".join(self._bodies.values())
        self.words = {path: self._used_texts(path, scripts) for path in self._dictionaries}
        parts = _dictionaries({path: words if with_words else {} for path, words in self.words.items()})
        bodies = {_name(path): body for path, body in self._bodies.items()}
        parts += _modules(bodies, [_name(path) for path in self._shared])
        imported = [path for path in self._shared if _name(path) in scripts]
        wanted_later = {
            _resolved(path, relative)
            for path in sources.keys() - {*self._bodies, *self._shared}
            for relative in _FROM.findall(sources[path])
        }
        own, shared = (
            ", ".join(map(_name, paths))
            for paths in ([path for path in self._bodies if path in wanted_later], imported)
        )
        if earlier is None:
            parts.append(f"export const shared = {{ {own} }};")
        else:
            parts.insert(0, f'import {{ shared }} from "{url}";\nconst {{ {shared} }} = shared;')
            parts.append(f"Object.assign(shared, {{ {own} }});")
        self.text = "\n".join(parts)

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
        if left := _MODULE_WORDS.search(body):
            raise BundleError(f"{path}: {left[0]}")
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

    def _used_texts(self, path: str, scripts: str) -> dict[str, Any]:
        words = self._dictionaries[path]
        used_keys, key_prefixes = frozenset(_QUOTED.findall(scripts)), tuple(_TEMPLATE.findall(scripts))
        if self._earlier:
            stems = tuple(prefix for prefix in key_prefixes if prefix != self._leaves)

            short_keys = frozenset(_SHORT_KEY.findall(scripts))

            def is_wanted(key: str) -> bool:
                if self._only_named or self._is_late(key):
                    return key in used_keys or not self._is_late(key)
                short = key.removeprefix(self._leaves)
                return short == key or short in short_keys or key in used_keys or key.startswith(stems)

            taken = {key for bundle in self._earlier for key in bundle.words[path]}
            return {key: text for key, text in words.items() if key not in taken and is_wanted(key)}
        return {
            key: text
            for key, text in words.items()
            if key in used_keys or (key.startswith(key_prefixes) and not self._is_late(key))
        }


def _modules(bodies: Mapping[str, str], earlier: list[str]) -> list[str]:
    """Return a `const` declaration for each module. A name that several modules import is declared once, right after its module."""
    modules = {*bodies, *earlier}
    imports = Counter(
        (name, module)
        for body in bodies.values()
        for names, module in _NAMED_IMPORT.findall(body)
        for name in names.split(",")
        if module in modules and name.isidentifier() and name not in modules | _RESERVED
    )
    source_of: dict[str, str] = {}
    for (name, module), count in imports.most_common():
        if count > 1:
            source_of.setdefault(name, module)

    def declaration(names: list[str], module: str) -> str:
        return f"const{{{','.join(names)}}}={module};" if names else ""

    def own_import(match: re.Match[str]) -> str:
        return declaration(
            [name for name in match[1].split(",") if source_of.get(name) != match[2]], match[2]
        )

    def common(module: str) -> str:
        return declaration([name for name, source in source_of.items() if source == module], module)

    return [
        *filter(None, map(common, earlier)),
        *(
            f"const {module} = (()=>{{{_NAMED_IMPORT.sub(own_import, body)}}})();{common(module)}"
            for module, body in bodies.items()
        ),
    ]


def _dictionaries(words: Mapping[str, dict[str, Any]]) -> list[str]:
    """Return a `const` declaration for each translation dictionary.

    A dictionary with the same keys as the first lists only its values, because the keys would be too far apart for gzip to deduplicate.
    """
    first = next(iter(words), "")
    lines = []
    for path, texts in words.items():
        value = _json(texts)
        if path != first and texts and texts.keys() == words[first].keys():
            values = _json([texts[key] for key in words[first]])
            value = f"(v=>Object.fromEntries(Object.keys({_name(first)}).map((k,i)=>[k,v[i]])))({values})"
        lines.append(f"const {_name(path)} = {value};")
    return lines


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
    while token := _CODE_TOKEN.search(script, position):
        position = token.end()
        if token[0] == "`":
            position = _end_of_template(script, position)
            code.append(f"{script[copied : token.start()]}`#{len(templates)}#`")
            templates.append(script[token.start() : position])
            copied = position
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
    raise BundleError(f"a template literal does not end: `{script[start : start + 40]}")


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


def _name(path: str) -> str:
    """Return the JavaScript variable name for the module at `path`."""
    return re.sub(r"\W", "_", path.partition(".")[0])


def _json(value: object) -> str:
    return json.dumps(value, ensure_ascii=False, separators=(",", ":"))
