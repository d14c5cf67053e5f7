"""Tests of email address validation and of address confirmation codes."""

import pytest

from deskraft.node.config.keyring import Keyring
from deskraft.node.delivery.mail.address_confirmation import AddressCodes, is_address

OLD, NEW = "an old secret of the tests, long enough", "a new secret of the tests, long enough"


@pytest.mark.parametrize(
    "text",
    [
        "ann@example.com",
        "a.b+c_d@sub.example.org",
        "x@localhost",
        "o'neil@example.com",
        "a@" + ("b" * 63 + ".") * 3 + "c",
    ],
)
def test_valid_email_address_is_accepted(text: str) -> None:
    assert is_address(text)


@pytest.mark.parametrize(
    "text",
    [
        "", "ann", "@example.com", "ann@", "a@b@c", ".ann@example.com", "a..b@example.com", "ann.@example.com", "ann@-x.org", "ann@x-.org",
        "ann@exa mple.com", "ann@example.com ", " ann@example.com", "ann@example.com\n", "ann@example.com\r\nBcc: eve@example.com",
        "<ann@example.com>", '"ann"@example.com', "ann(x)@example.com", "ann@[127.0.0.1]", "ann@example..com", "пётр@example.com",
        "ann@пример.рф", "a" * 65 + "@example.com", "a@" + "b" * 64 + ".org", "ann,eve@example.com", "ann@example.com\0", "a@" + ("b" * 63 + ".") * 4,
    ],
)  # fmt: skip
def test_invalid_email_address_is_rejected(text: str) -> None:
    assert not is_address(text)


def test_confirmation_code_is_bound_to_user_and_address() -> None:
    codes = AddressCodes(Keyring([OLD]))
    code = codes.code("u1", "ann@example.com")
    assert len(code) == 11 and code[5] == "-"
    assert code == codes.code("u1", "ann@example.com")
    assert codes.confirms(code, "u1", "ann@example.com")
    assert not codes.confirms(code, "u2", "ann@example.com")
    assert not codes.confirms(code, "u1", "bob@example.com")
    for wrong in ("", "-", code[:-1], code + "0", "00000-00000", "ü" * 10, "\udc80"):
        assert not codes.confirms(wrong, "u1", "ann@example.com")


def test_confirmation_code_tolerates_case_spaces_and_lookalikes() -> None:
    codes = AddressCodes(Keyring([OLD]))
    for number in range(200):
        code = codes.code(f"u{number}", "ann@example.com")
        loose = code.lower().replace("-", " ").replace("0", "o").replace("1", "l")
        assert codes.confirms(f"  {loose} ", f"u{number}", "ann@example.com")


def test_confirmation_code_survives_secret_rotation() -> None:
    code = AddressCodes(Keyring([OLD])).code("u1", "ann@example.com")
    assert AddressCodes(Keyring([NEW, OLD])).confirms(code, "u1", "ann@example.com")
    assert AddressCodes(Keyring([NEW, OLD])).code("u1", "ann@example.com") != code
    assert not AddressCodes(Keyring([NEW])).confirms(code, "u1", "ann@example.com")
