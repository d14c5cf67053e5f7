"""Finds the encoding of a text file.

Unicode is recognised for certain. For the rest, statistical detection fails on the two or three names that a small table has, so the code
pages of Russian and Western offices are first tried by their spelling, and charset-normalizer decides if none of them fits.
"""

from __future__ import annotations

import codecs
import re
from itertools import islice

from deskraft.api.spaces.imports.reader.errors import LineError

_MARKS = (
    (codecs.BOM_UTF32_LE, "utf-32"),  # before UTF-16, whose mark it begins with
    (codecs.BOM_UTF32_BE, "utf-32"),
    (codecs.BOM_UTF16_LE, "utf-16"),
    (codecs.BOM_UTF16_BE, "utf-16"),
    (codecs.BOM_UTF8, "utf-8"),
)
# What Excel writes on Windows, for DOS and on a Mac. Of two that fit equally well, the earlier is taken.
_CODE_PAGES = (
    "windows-1251", "windows-1252", "cp866", "koi8-r", "mac-cyrillic", "windows-1250", "cp850", "mac-roman",
)  # fmt: skip

_NO_CHARACTER_SETS = ("idna", "punycode", "unicode-escape", "raw-unicode-escape", "utf-7")
_SAMPLE_BYTES = 64 * 1024
_SAMPLE_WORDS = 2000
_WORD = re.compile(rb"(?<![A-Za-z])[A-Za-z]*[\x80-\xff][A-Za-z\x80-\xff]*")
_PUNCTUATION = re.compile("[\xa0«»–—№…“”„’€°§²·•×]")
_LATIN = "A-Za-zÀ-ÖØ-öø-ſ"
_SPELLING = re.compile(f"(?![ЪЫЬъыь])[А-яЁё]+|(?=.*[A-Za-z])(?!.*[^A-Za-z]{{4}})[{_LATIN}]+|[{_LATIN}]")
_MISPLACED = re.compile(r"[^\W\d][«»“”„€°§•…][^\W\d]")
_UKRAINIAN = str.maketrans(
    "ІіЇїЄєЎўҐґ", "ИиИиЕеУуГг"
)  # and Belarusian, which only Windows' code page has in full
_BINARY = re.compile("[\x00-\x08\x0e-\x19]")


def decode(data: bytes, encoding: str = "") -> tuple[str, str]:
    """The text of a file and the name of its encoding, which is detected unless given. Raises `LineError`."""
    encoding = encoding or _detect(data)
    try:
        text = data.decode(encoding)
    except UnicodeDecodeError as error:
        line = data[: error.start].decode(encoding, "replace").count("\n") + 1
        detail = f"this line is not valid {encoding}: save the file again as CSV in UTF-8"
        raise LineError(line, "wrong-encoding", detail, encoding) from None
    if len(_BINARY.findall(text[:_SAMPLE_BYTES])) * 50 > min(len(text), _SAMPLE_BYTES):
        raise unsupported_file()
    return text, encoding


def is_encoding(name: str) -> bool:
    """Whether text can be decoded by this name."""
    try:
        return codecs.lookup(name).name not in _NO_CHARACTER_SETS and "a".encode(name).decode(name) == "a"
    except (LookupError, ValueError):
        return False


def unsupported_file() -> LineError:
    """The error for a file that is no table."""
    detail = "this is neither CSV nor an .xlsx workbook without a password: save it as one of them"
    return LineError(1, "unsupported-file", detail)


def _detect(data: bytes) -> str:
    for mark, encoding in _MARKS:
        if data.startswith(mark):
            return encoding
    # Without a mark, UTF-16 shows in the high bytes of Latin and Cyrillic letters.
    for high, encoding in ((data[1:200:2], "utf-16-le"), (data[0:200:2], "utf-16-be")):
        if (high.count(0) + high.count(4)) * 2 > len(high):
            return encoding
    text = data.decode("utf-8", "replace")
    broken = text.count("\ufffd") - data.count("\ufffd".encode())
    intact = len(text) - len(text.encode("ascii", "ignore")) - broken
    if intact >= broken:  # a damaged UTF-8 file is refused, not read as something else
        return "utf-8"
    return _code_page(data)


def _code_page(data: bytes) -> str:
    words = [found[0] for found in islice(_WORD.finditer(data), _SAMPLE_WORDS)]
    misspelt = {name: sum(not _is_plausible(word, name) for word in words) for name in _CODE_PAGES}
    best = min(_CODE_PAGES, key=misspelt.__getitem__)
    if misspelt[best] * 2 <= len(words):
        return best
    from charset_normalizer import from_bytes

    found = from_bytes(data).best()
    if found is None:
        raise unsupported_file()
    return found.encoding.replace("_", "-")


def _is_plausible(data: bytes, code_page: str) -> bool:
    """Whether these are words of one script each, with capitals where people put them."""
    text = data.decode(code_page, "replace")
    if code_page == "windows-1251":
        text = text.translate(_UKRAINIAN)
    return not _MISPLACED.search(text) and all(
        word.isascii()
        or (_SPELLING.fullmatch(word) and (word[1:] == word[1:].lower() or word.replace("ß", "").isupper()))
        for word in _PUNCTUATION.split(text)
    )
