"""Shared helpers for the tests of organisation."""

from base64 import b64encode

from tests.api.support.pictures import SECRET, chunk, png

LOGO = b64encode(png(320, 40, chunk(b"tEXt", SECRET))).decode()
