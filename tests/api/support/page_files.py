"""Finds the web page's files, and loads its translations."""

import json
from pathlib import Path

import deskraft.api.static_site

WEB = Path(deskraft.api.static_site.__file__).parent / "web"
Text = str | dict[str, str]


def load_translations(language: str) -> dict[str, Text]:
    """Load a language's translation file and assert that it has no duplicate keys."""

    def once(pairs: list[tuple[str, Text]]) -> dict[str, Text]:
        assert len(pairs) == len(dict(pairs)), [
            key for key, _ in pairs if [each for each, _ in pairs].count(key) > 1
        ]
        return dict(pairs)

    read: dict[str, Text] = json.loads(
        (WEB / "locales" / f"{language}.json").read_text(encoding="utf-8"), object_pairs_hook=once
    )
    return read
