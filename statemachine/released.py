"""By released version, the fingerprint of its rules. Written by `./scripts/release`, never by hand."""

RELEASED: dict[int, str] = {
    1: "f09ff4be746eb716",
    2: "d41e427801474715",
    3: "c62186adf46f98d4",
    4: "cd8f3b2e288929a1",
    5: "e7768f83935f42ac",
    6: "cad08be6b9fcd29b",
    7: "02eb299e95cf77a1",
    8: "57973e67d986f195",
    9: "86203f580c92781e",
    10: "4036522a164c4819",
    11: "ba4d118d6b02f6f0",
    12: "d69cef02d27c5e87",
    13: "3daa60e8a85711a9",
    14: "26872e3f2f64688e",
}
