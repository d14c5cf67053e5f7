"""Validation and normalisation of logins.

Two logins that look alike on a screen must not belong to different people. So a login is normalised to NFKC, has letters of one
script only, and must have a unique **key**. The key is the case-folded login, in which Cyrillic letters that look like Latin
ones (in either case) are replaced by the Latin letters. "Alice", "ALICE" and a full-width "Ａｌｉｃｅ" have the same key, as do
Cyrillic "сор" and Latin "cop". Accents and digits are preserved: "0" and "o" are different keys, as people expect.

These functions are pure and do not read the state.
"""

import unicodedata

from deskraft.api.core.problems import ApiError

MIN_CHARACTERS = 3
MAX_CHARACTERS = 64
# Maximum length of a login before normalisation, which may shorten or lengthen it.
MAX_RAW_CHARACTERS = 4 * MAX_CHARACTERS

_MARKS = frozenset("0123456789._@+-")
_LATIN_FIRST, _LATIN_LAST = "\u00df", "\u017f"  # The range of the letters in Latin-1 and Latin Extended-A.
_CYRILLIC_FIRST, _CYRILLIC_LAST = "\u0430", "\u04ff"

# Maps case-folded Cyrillic and unusual Latin letters to the Latin letter that they resemble in upper or lower case.
_LOOK_ALIKES = str.maketrans(
    {
        "а": "a", "в": "b", "е": "e", "к": "k", "м": "m", "н": "h", "о": "o", "р": "p", "с": "c", "т": "t",
        "у": "y", "х": "x", "ѕ": "s", "і": "i", "ї": "ï", "ј": "j", "ё": "ë", "һ": "h", "ү": "y", "ӏ": "l",
        "ԛ": "q", "ԝ": "w", "қ": "k", "ң": "h", "ҳ": "x", "ҫ": "ç", "ı": "i", "ĸ": "k",
    }
)  # fmt: skip


def canonical_login(text: str) -> tuple[str, str]:
    """Return the login's display form and its unique key. Raises `ApiError("invalid-login")` with the reason."""
    if len(text) > MAX_RAW_CHARACTERS:
        raise _refuse(f"it has more than {MAX_CHARACTERS} characters")
    login = unicodedata.normalize("NFKC", text).strip()
    folded = unicodedata.normalize("NFKC", login.casefold())
    if not MIN_CHARACTERS <= len(login) <= MAX_CHARACTERS or len(folded) > MAX_CHARACTERS:
        raise _refuse(f"it must have {MIN_CHARACTERS} to {MAX_CHARACTERS} characters")
    scripts = {_script(character) for character in folded} - {""}
    if len(scripts) > 1:
        raise _refuse("its letters must be of one script: Latin or Cyrillic")
    return login, folded.translate(_LOOK_ALIKES)


def login_key_of(text: str) -> str:
    """Return the login's unique key, or an empty string if the text is not a valid login."""
    try:
        return canonical_login(text)[1]
    except ApiError:
        return ""


def _script(character: str) -> str:
    if character in _MARKS:
        return ""
    if "a" <= character <= "z":
        return "latin"
    if character.isalpha() and _LATIN_FIRST <= character <= _LATIN_LAST:
        return "latin"
    if character.isalpha() and _CYRILLIC_FIRST <= character <= _CYRILLIC_LAST:
        return "cyrillic"
    raise _refuse("it can only have Latin or Cyrillic letters, digits and . _ @ + -")


def _refuse(reason: str) -> ApiError:
    return ApiError("invalid-login", f"The login cannot be used: {reason}.", errors=[("/login", reason)])
