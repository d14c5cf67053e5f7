"""The dictionaries of the page: English and Russian have the same keys, with the same places to fill in and all the plural forms they need;
every key that the scripts name is there, and none is there for nothing. Another language is a file beside them, and nearly complete.
"""

from __future__ import annotations

import json
import re
import zipfile
from collections.abc import Iterator
from pathlib import Path

import pytest

import deskraft.api.static_site

WEB = Path(deskraft.api.static_site.__file__).parent / "web"
ADMIN = "screens/admin/"  # its scripts name keys without the prefix, by their own `t`
# of whole numbers; Russian has "other" for parts
FORMS = {
    "ru": {"one", "few", "many"},
    "en": {"one", "other"},
    "de": {"one", "other"},
    "kk": {"one", "other"},
}

OWN = ("en", "ru")  # these come with the page; the others are fetched when somebody chooses them
NAME = "language.name"  # of another language, in itself, with "unreviewed" behind it until somebody who speaks it has read all of it
MAX_MISSING = (
    0.05  # so that whoever adds a text need not know all languages; the page says it in English then
)

Text = str | dict[str, str]

_PLACE = re.compile(r"\{(\w+)\}")
_LITERAL = re.compile(r"[\"'`]([\w.-]+)[\"'`]")
_TEMPLATE = re.compile(r"`((?:[\w.-]|\$\{[^{}`]*\})+)`")  # a key that is put together: `book.state.${state}`
_USED_KEY = re.compile(r'\b(translate|knows|t)\(\s*"([\w.-]+)"')


def dictionary(language: str) -> dict[str, Text]:
    """One of them; a key that stands there twice is an error."""

    def once(pairs: list[tuple[str, Text]]) -> dict[str, Text]:
        assert len(pairs) == len(dict(pairs)), [
            key for key, _ in pairs if [each for each, _ in pairs].count(key) > 1
        ]
        return dict(pairs)

    read: dict[str, Text] = json.loads(
        (WEB / "locales" / f"{language}.json").read_text(encoding="utf-8"), object_pairs_hook=once
    )
    return read


def scripts() -> Iterator[tuple[str, str]]:
    for path in sorted(WEB.rglob("*.js")):
        yield path.relative_to(WEB).as_posix(), path.read_text(encoding="utf-8")


def texts(entry: Text) -> list[str]:
    return [entry] if isinstance(entry, str) else list(entry.values())


def test_both_languages_have_the_same_keys_in_the_same_order() -> None:
    assert list(dictionary("ru")) == list(dictionary("en"))
    assert {path.stem for path in (WEB / "locales").iterdir()} == set(FORMS), "name the plural forms of each"


@pytest.mark.parametrize("language", sorted(set(FORMS) - set(OWN)))
def test_another_language_is_nearly_complete(language: str) -> None:
    words, english = dictionary(language), dictionary("en")
    assert isinstance(words[NAME], str)
    missing = [key for key in english if key not in words]
    assert len(missing) <= MAX_MISSING * len(english), missing
    assert words.keys() - english.keys() == {NAME}, "what nobody says any more"


def test_entries_are_whole_and_fill_in_the_same_places() -> None:
    both = {language: dictionary(language) for language in FORMS}
    for key in both["en"]:
        places = {}
        for language, forms in FORMS.items():
            if language not in OWN and key not in both[language]:
                continue
            entry = both[language][key]
            assert all(texts(entry)), f"{language} {key} is empty"
            assert isinstance(entry, str) or forms <= set(entry) <= forms | {"other"}, f"{language} {key}"
            places[language] = {place for text in texts(entry) for place in _PLACE.findall(text)} - {"count"}
        assert all(each == places["en"] for each in places.values()), (key, places)


def test_every_key_that_the_scripts_name_has_words() -> None:
    known = dictionary("en")
    named = 0
    for name, text in scripts():
        for function, key in _USED_KEY.findall(text):
            assert (f"admin.{key}" if function == "t" else key) in known, f"{name}: {key}"
            named += 1
    assert named > 300


def test_no_key_is_there_for_nothing() -> None:
    """A key stands somewhere in the scripts, whole or as a name that is put together."""
    whole: set[str] = set()
    patterns: set[str] = set()
    for name, text in scripts():
        prefixes = ("", "admin.") if name.startswith(ADMIN) else ("",)
        whole |= {prefix + key for prefix in prefixes for key in _LITERAL.findall(text)}
        for template in _TEMPLATE.findall(text):
            parts = [re.escape(part) for part in re.split(r"\$\{.*?\}", template)]
            if max(map(len, parts)) > 2:
                patterns |= {re.escape(prefix) + "[\\w.-]+".join(parts) for prefix in prefixes}
    patterns.remove(r"admin\.[\w.-]+")  # that of `t` itself
    put_together = re.compile("|".join(patterns))
    unused = {key for key in dictionary("en") if key not in whole and not put_together.fullmatch(key)}
    assert not unused, sorted(unused)


@pytest.mark.parametrize("language", FORMS)
def test_downloaded_tables_keep_their_released_words(language: str) -> None:
    """Programs find the columns and statuses of the history's and the front desk's CSV files by these words."""
    (wheel,) = (Path(__file__).parents[1] / "fixtures/a0419170").glob("*.whl")
    with zipfile.ZipFile(wheel) as archive:
        released = json.loads(archive.read(f"deskraft/api/web/locales/{language}.json"))
    statuses = ("confirmed", "completed", "cancelled", "released", "requested", "declined")
    former_keys = {
        **{key: key for key in released if key.startswith("history.column.")},
        **{f"history.column.{name}": f"desk.{name}" for name in ("who", "note")},
        **{f"history.csv.{status}": f"history.{status}" for status in statuses},
        **{f"desk.csv.{status}": f"desk.is.{status}" for status in (*statuses, "here", "late")},
    }
    words = dictionary(language)
    assert {key: words[key] for key in former_keys} == {
        key: released[former] for key, former in former_keys.items()
    }


def test_the_api_is_asked_only_for_languages_that_it_has() -> None:
    """`language()` may be `de` or `kk`, which the API refuses: requests take `apiLanguage()`."""
    sent = re.compile(r"\blanguage(: |=).*\b(language|locale)\(\)")
    assert [path for path in WEB.rglob("*.js") if sent.search(path.read_text(encoding="utf-8"))] == []


def test_every_act_of_the_audit_is_in_a_category() -> None:
    (source,) = [text for name, text in scripts() if name.endswith("audit.js")]
    patterns = re.findall(r"/(.+)/,\n", source[source.index("const GROUPS") : source.index("const READABLE")])
    acts = [key.removeprefix("admin.did.") for key in dictionary("en") if key.startswith("admin.did.")]
    assert [act for act in acts if not any(re.search(each, act) for each in patterns)] == []
