"""Turns the bytes of a text file into text, or asks for its encoding.

No detector reads every file: `O’Brien` can come back as `OíBrien` without any flag. So only intact Unicode,
and a guess of Russian or Western, need no question. A Western list is often taken for Windows-1250 or UTF-8.
"""

import codecs
import re

lazy from bs4.dammit import UnicodeDammit

from deskraft.api.imports.reader.errors import LineError, shortened

ENCODING_QUESTION = "encoding"
ENCODINGS = (
    *(f"windows-{number}" for number in range(1250, 1259)),
    *("cp874", "cp932", "cp936", "cp949", "cp950"),  # The Asian code pages of Windows.
    *("cp850", "cp866", "koi8-r", "mac-cyrillic", "mac-roman"),
    *("utf-8", "utf-16", "utf-16-be"),
)

_TRUSTED_GUESSES = ("windows-1251", "windows-1252")
_NO_CHARACTER_SETS = ("idna", "punycode", "unicode-escape", "raw-unicode-escape", "utf-7")
_SAMPLE_CHARACTERS = 64 * 1024
_NAME_CHARACTERS = 40  # The most characters of a name that the question quotes.
_BINARY = re.compile("[\x00-\x08\x0e-\x19]")
_CELL = re.compile(r'[^,;|"<>\t]+')


def decode(data: bytes, encoding: str = "", answer: str = "") -> tuple[str, str]:
    """Return the text of a file and the name of its encoding. Raises `LineError`.

    `encoding` always applies. `answer` may be saved from an earlier file, so it does not apply to Unicode.
    """
    encoding = encoding or _encoding_of(data, answer)
    try:
        text = data.decode(encoding)
    except UnicodeDecodeError as error:
        line = data[: error.start].decode(encoding, "replace").count("\n") + 1
        detail = f"this line is not valid {encoding}: save the file again as CSV in UTF-8"
        raise LineError(line, "wrong-encoding", detail, encoding) from None
    if _is_binary(text):
        raise unsupported_file()
    return text, encoding


def is_encoding(name: str) -> bool:
    """Return whether `name` is a character encoding that Python can use to decode a file."""
    try:
        return codecs.lookup(name).name not in _NO_CHARACTER_SETS and "a".encode(name).decode(name) == "a"
    except LookupError, ValueError:
        return False


def unsupported_file() -> LineError:
    """Return the error for a file that is neither CSV nor a readable workbook."""
    detail = "this is neither CSV nor an .xlsx workbook without a password: save it as one of them"
    return LineError(1, "unsupported-file", detail)


def _encoding_of(data: bytes, answer: str) -> str:
    result = UnicodeDammit(data, user_encodings=["utf-8"])
    guess = (result.detector.chardet_encoding or "").lower()
    if mark := result.detector.sniffed_encoding:
        return mark
    # UTF-16 without a mark can be valid UTF-8 that is full of control characters.
    text = result.unicode_markup or ""
    used = None if _is_binary(text) or result.contains_replacement_characters else result.original_encoding
    if not data or used == "utf-8" or (guess == "utf-8" and not data.decode(guess, "ignore").isascii()):
        return "utf-8"
    if is_encoding(answer):
        return answer
    if guess == "iso-8859-16":  # A Czech list in Windows-1250 and an Italian one can have the same bytes.
        raise _question(data, "")
    is_western = guess in ("iso-8859-1", "iso-8859-15") or text == data.decode("latin-1")
    if used == guess and (guess in _TRUSTED_GUESSES or (is_western and not re.search(b"[\x80-\x9f]", data))):
        return guess if guess in _TRUSTED_GUESSES else "windows-1252"
    raise _question(data, "" if guess in ("windows-1250", "utf-8") else guess)


def _is_binary(text: str) -> bool:
    sample = text[:_SAMPLE_CHARACTERS]
    return len(_BINARY.findall(sample)) * 50 > len(sample)


def _question(data: bytes, guess: str) -> LineError:
    """Return the question about the encoding, with the names that each choice would give."""
    texts = (data.decode(name, "replace") for name in ENCODINGS)
    if all(_is_binary(text) or "\ufffd" in text for text in texts):
        return unsupported_file()
    choices = sorted(ENCODINGS, key=lambda name: (name != guess, name != "windows-1252"))
    samples = [_first_and_last_name(data.decode(name, "replace")) for name in choices]
    detail = "the file's encoding is unclear: choose the one in which the names read correctly"
    error = LineError(1, "unclear-encoding", detail, samples[0]).asking(ENCODING_QUESTION, *choices)
    error.samples = samples
    return error


def _first_and_last_name(text: str) -> str:
    """Return the first and last cell that is not ASCII. The first line counts only if no other has one."""
    heading, *rows = text.splitlines() or [""]
    lines = [row for row in rows if not row.isascii()] or [heading]
    cells = [cell for line in (lines[0], lines[-1]) for cell in _CELL.findall(line) if not cell.isascii()]
    names = dict.fromkeys(_quoted(cell.strip()) for cell in cells[:1] + cells[-1:])
    return " … ".join(names)


def _quoted(cell: str) -> str:
    """Return a cell, or the part of a long one in which the encodings differ."""
    first = next((at for at, character in enumerate(cell) if not character.isascii()), 0)
    start = max(0, min(first - _NAME_CHARACTERS // 2, len(cell) - _NAME_CHARACTERS))
    return shortened(cell[start : start + _NAME_CHARACTERS])
