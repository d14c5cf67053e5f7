"""Tests for the web page's translation files.

English and Russian have the same keys and placeholders, and all required plural forms. Every key that the scripts use exists,
and no key is unused. Each additional language has its own file, whose missing texts are only reported.
"""

import json
import re
import zipfile
from collections.abc import Iterator
from pathlib import Path

import pytest

from deskraft.api.core.problems import KINDS
from deskraft.api.web_bundle import used_keys
from tests.api.support.page_files import WEB, Text, load_translations

# The plural forms that each language needs for integers. Russian also has "other", for fractions.
FORMS = {
    "ru": {"one", "few", "many"},
    "en": {"one", "other"},
    "de": {"one", "other"},
    "kk": {"one", "other"},
}

# These languages are bundled with the page; the others are fetched when the user selects them.
OWN = ("en", "ru")
# The key of an additional language's native name. The name is marked "unreviewed" until a speaker has reviewed the whole
# translation.
NAME = "language.name"

# The refusals that need no text. The page says of all with the status 503 that the service is unavailable.
UNSAID_PROBLEMS = {
    # The page's own requests cannot cause them.
    *("broken-json", "bad-request", "method-not-allowed", "unsupported-media-type", "expectation-failed"),
    *("malformed", "key-reused", "not-in-scope", "space-needed", "not-a-webhook"),
    # The page answers them with another request or a dialog.
    *("refresh-invalid", "refresh-reused", "factor-needed", "too-many-keys", "affected-changed"),
    "import-refused",
    # Only the command line makes these requests.
    *("not-applied-yet", "forgotten", "segment-not-lost", "would-lose-quorum", "already-born"),
    *("member-exists", "member-alive", "address-taken", "too-many-members", "too-many-voters"),
}

_PLACE = re.compile(r"\{(\w+)\}")
_USED_KEY = re.compile(r'\b(translate|knows|t)\(\s*"([\w.-]+)"')


def scripts() -> Iterator[tuple[str, str]]:
    for path in sorted(WEB.rglob("*.js")):
        yield path.relative_to(WEB).as_posix(), path.read_text(encoding="utf-8")


def texts(entry: Text) -> list[str]:
    return [entry] if isinstance(entry, str) else list(entry.values())


def test_english_and_russian_have_same_keys_in_same_order() -> None:
    assert list(load_translations("ru")) == list(load_translations("en"))
    assert {path.stem for path in (WEB / "locales").iterdir()} == set(FORMS), "name the plural forms of each"


@pytest.mark.parametrize("language", sorted(set(FORMS) - set(OWN)))
def test_additional_language_has_a_name_and_no_obsolete_text(language: str, record_property) -> None:
    words, english = load_translations(language), load_translations("en")
    assert isinstance(words[NAME], str)
    if missing := [key for key in english if key not in words]:
        print(*missing, sep="\n")
        record_property(
            "note", f"{language}.json lacks {len(missing)} of the texts; the page shows them in English"
        )
    assert words.keys() - english.keys() == {NAME}, "what nobody says any more"


def test_translations_have_all_plural_forms_and_same_placeholders() -> None:
    both = {language: load_translations(language) for language in FORMS}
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


@pytest.mark.slow
def test_every_key_used_by_scripts_has_a_translation() -> None:
    known = load_translations("en")
    named = 0
    for name, text in scripts():
        for function, key in _USED_KEY.findall(text):
            assert (f"admin.{key}" if function == "t" else key) in known, f"{name}: {key}"
            named += 1
    assert named > 300


def test_every_refusal_that_the_page_can_show_has_a_text() -> None:
    known = load_translations("en")
    codes = {code for code, kind in KINDS.items() if kind.status != 503}
    assert {code for code in codes if f"problem.{code}" not in known} == UNSAID_PROBLEMS


@pytest.mark.slow
def test_no_translation_key_is_unused() -> None:
    """Every key must appear in a script, either as a literal or as a match of a template string."""
    keys = load_translations("en").keys()
    unused = keys - used_keys(dict(scripts()), keys)
    assert not unused, sorted(unused)


@pytest.mark.parametrize("language", FORMS)
def test_csv_export_labels_match_previous_release(language: str) -> None:
    """External tools rely on the column and status labels in the history and front desk CSV files."""
    (wheel,) = (Path(__file__).parents[2] / "fixtures/a0419170").glob("*.whl")
    with zipfile.ZipFile(wheel) as archive:
        released = json.loads(archive.read(f"deskraft/api/web/locales/{language}.json"))
    statuses = ("confirmed", "completed", "cancelled", "released", "requested", "declined")
    former_keys = {
        **{key: key for key in released if key.startswith("history.column.")},
        **{f"history.column.{name}": f"desk.{name}" for name in ("who", "note")},
        **{f"history.csv.{status}": f"history.{status}" for status in statuses},
        **{f"desk.csv.{status}": f"desk.is.{status}" for status in (*statuses, "here", "late")},
    }
    words = load_translations(language)
    assert {key: words[key] for key in former_keys} == {
        key: released[former] for key, former in former_keys.items()
    }


@pytest.mark.slow
def test_scripts_send_only_supported_languages_to_api() -> None:
    """Requests must use `apiLanguage()`, because `language()` may return `de` or `kk`, which the API rejects."""
    sent = re.compile(r"\blanguage(: |=).*\b(language|locale)\(\)")
    assert [path for path in WEB.rglob("*.js") if sent.search(path.read_text(encoding="utf-8"))] == []


def test_every_audit_action_belongs_to_a_category() -> None:
    (source,) = [text for name, text in scripts() if name.endswith("audit.js")]
    patterns = re.findall(r"/(.+)/,\n", source[source.index("const GROUPS") : source.index("const READABLE")])
    acts = [key.removeprefix("admin.did.") for key in load_translations("en") if key.startswith("admin.did.")]
    assert [act for act in acts if not any(re.search(each, act) for each in patterns)] == []
