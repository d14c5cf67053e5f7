"""Renders a number according to its cell's Excel format (ECMA-376 part 1, 18.8.31), always with a decimal point regardless of locale.

openpyxl returns the format string but does not apply it. Fraction, exponent and conditional formats are rendered as plain numbers.
"""

import re
from decimal import ROUND_HALF_UP, Context, Decimal
from functools import lru_cache

_LONGEST = 255  # Excel's maximum length of a number format, in characters.
_TOKEN = re.compile(r'"[^"]*"|\\.|[_*].|\[[^\]]*\]|general|.', re.IGNORECASE | re.DOTALL)
_DIGITS = ("0", "#", "?")
_ROUNDING = Context(prec=1_000, rounding=ROUND_HALF_UP)


def plain(value: float) -> str:
    """Render a number without any format, using the 15 significant digits that spreadsheets keep."""
    return str(int(value)) if value == int(value) else f"{value:.15g}"


def shown(value: float, number_format: str) -> str:
    """Return the text that the sheet displays. For example, 2.1 with the format "0.00" is 2.10, and 7 with '"A"000' is A007."""
    tokens = _tokens(number_format)
    if (
        value < 0
        or {"/", "E", "e", "@"} & set(tokens)
        or any(token[:2] in ("[<", "[>", "[=") for token in tokens)
    ):
        return plain(value)
    places = [at for at, token in enumerate(tokens) if token in _DIGITS]
    if not places:
        text = "".join(plain(value) if token.lower() == "general" else _literal(token) for token in tokens)
        return text.strip() or plain(value)
    point = tokens.index(".") if "." in tokens else len(tokens)
    whole_places, decimal_places = [at for at in places if at < point], [at for at in places if at > point]
    number = Decimal(plain(value)).scaleb(2 * tokens.count("%"))
    rounded = number.quantize(Decimal(1).scaleb(-len(decimal_places)), context=_ROUNDING)
    whole, _, decimals = f"{rounded:f}".partition(".")
    parts = ["" if symbol == "," else _literal(symbol) for symbol in tokens]
    zeros = sum(tokens[at] == "0" for at in whole_places)
    whole = whole.lstrip("0").zfill(zeros)
    if whole_places and "," in tokens[whole_places[0] : whole_places[-1]]:
        whole = re.sub(r"(?<=\d)(?=(?:\d{3})+$)", ",", whole)
    for at in reversed(whole_places):
        parts[at], whole = whole[-1:], whole[:-1]
    first = whole_places[0] if whole_places else point
    parts[first] = whole + parts[first]
    decimals = decimals.rstrip("0")
    for position, at in enumerate(decimal_places):
        parts[at] = decimals[position : position + 1] or "0" * (tokens[at] == "0")
    return "".join(parts).strip()


def unit_of(number_format: str) -> str:
    """Return the literal text and currency signs in a number format, such as "h" in '0.0 "h"'."""
    return "".join(_literal(token) for token in _tokens(number_format) if token[0] in '"\\[$€£₽%').strip()


@lru_cache(maxsize=256)
def _tokens(number_format: str) -> tuple[str, ...]:
    """Tokenise the first section of a number format, which applies to positive numbers."""
    tokens = _TOKEN.findall(number_format[:_LONGEST])
    return tuple(tokens[: tokens.index(";")] if ";" in tokens else tokens)


def _literal(token: str) -> str:
    if token.startswith("["):  # A bracketed token is a colour, or a currency as in [$€-407].
        return token[2:-1].partition("-")[0] if token.startswith("[$") else ""
    if len(token) > 1 and token[0] in "_*":  # `_` and `*` tokens only add padding.
        return ""
    return token.strip('"') if token.startswith('"') else token.removeprefix("\\")
