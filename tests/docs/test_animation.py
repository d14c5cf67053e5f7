"""Checks of the README's animation and the guide's pictures, which `./scripts/screenshots` makes."""

from PIL import Image

from tests.docs.support.repository import DOCS, PAGES, ROOT

ANIMATION = "docs/pictures/demo.webp"


def test_animation_moves_and_is_under_one_megabyte() -> None:
    assert (ROOT / ANIMATION).stat().st_size < 1_000_000
    with Image.open(ROOT / ANIMATION) as animation:
        assert getattr(animation, "n_frames", 1) > 50


def test_readme_shows_first_command_and_then_animation() -> None:
    first_screen = (ROOT / "README.md").read_text(encoding="utf-8").partition("\n## ")[0]
    assert first_screen.index("./scripts/run") < first_screen.index(f"]({ANIMATION})")


def test_every_picture_is_shown_on_a_page() -> None:
    text = "".join(page.read_text(encoding="utf-8") for page in PAGES)
    assert [file.name for file in (DOCS / "pictures").iterdir() if f"pictures/{file.name})" not in text] == []
