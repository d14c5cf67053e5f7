"""Generated staff lists in Excel's plain CSV are read as typed, or cause a question that one answer ends."""

import random
from collections import Counter

import pytest

from deskraft.api.imports.reader.decoding import decode
from deskraft.api.imports.reader.errors import LineError

LISTS = 300
PLAIN = (
    "Ann Bea Dan Eve Hal Jon Kim Max Sam Tom John Mary Peter Susan David Emma Jack Priya Wei Omar",
    "Smith Jones Berg Taylor Brown Wilson Clark Patel Chen Khan Miller Davis Fischer Rossi Martin",
)
ACCENTED = (
    ("Jürgen Jörg Käthe Sören Bärbel Günther", "Müller Weiß Schäfer Köhler Krüger Böhm"),
    ("Hélène François Zoë Benoît Émilie Jérôme", "Lefèvre Lemaître Côté Noël Bézier Lebœuf"),
    ("José Tomás Inés Ángel Begoña Raúl", "Muñoz Díaz Pérez García Ibáñez Gómez"),
    ("Björn Åsa Søren Päivi Þóra Bjørn", "Ahlström Sørensen Mäkelä Åberg Kjær Sigurðsson"),
    ("João Conceição Estêvão Lúcia Niccolò", "Gonçalves Simões Araújo Magalhães Cantù"),
    ("Seán Siobhán Miloš Žiga Aleš", "O’Brien D’Angelo Šimek Kožar Novák"),
)
RUSSIAN = (
    "Иван Пётр Анна Мария Олег Юлия Алёна Артём Сергей Ольга Фёдор Наталья Дмитрий Яна",
    "Иванов Петрова Смирнов Кузнецова Ёлкин Семёнов Орлова Жуков Щербакова Юдин Соловьёв Ким",
)
HEADINGS = ("Employee ID", "Name", "Email", "Status")
RUSSIAN_HEADINGS = ("Табельный номер", "ФИО", "Почта", "Статус")


def name_of(rng, names):
    return " ".join(rng.choice(part.split()) for part in names)


def table_of(rng, headings, names, status):
    rows = [(f"E{at}", name, f"user{at}@example.org", status) for at, name in enumerate(names)]
    width, delimiter = rng.choice((3, 4)), rng.choice(",;")
    return "".join(delimiter.join(row[:width]) + "\r\n" for row in (headings, *rows))


def western_list(rng):
    """Return a list in which between one name and all names have accents, from one to all regions."""
    size = rng.choice((3, 10, 30, 100))
    accented = max(1, round(size * rng.choice((0, 0.1, 0.3, 1))))
    regions = rng.sample(ACCENTED, rng.choice((1, 1, 3, len(ACCENTED))))
    names = [name_of(rng, rng.choice(regions) if at < accented else PLAIN) for at in range(size)]
    rng.shuffle(names)
    return table_of(rng, HEADINGS, names, "Active")


def russian_list(rng):
    names = [name_of(rng, RUSSIAN) for _ in range(rng.choice((3, 10, 30, 100)))]
    if rng.random() < 0.2:
        names = [name.upper() for name in names]
    headings, status = rng.choice(((HEADINGS, "Active"), (RUSSIAN_HEADINGS, "Работает")))
    return table_of(rng, headings, names, status)


def outcome_of(text, encoding, answer=""):
    try:
        return "read" if decode(text.encode(encoding), answer=answer)[0] == text else "garbled"
    except LineError as error:
        return f"asks, {error.choices[0]} first" if error.question else error.code


def outcomes(make_list, encoding, answer=""):
    return Counter(outcome_of(make_list(random.Random(seed)), encoding, answer) for seed in range(LISTS))


def test_western_list_is_read_or_causes_a_question():
    found = outcomes(western_list, "windows-1252")
    assert all(outcome == "read" or outcome.startswith("asks") for outcome in found), found
    assert found["asks, windows-1250 first"] == 0
    assert found["read"] > LISTS / 3


@pytest.mark.slow
def test_central_european_list_is_never_read_as_western():
    czech = ("Marek Klement Pavel Jiří Zdeněk Tomáš", "Bláha Tůma Vacek Novák Dvořák Černý Kůrka")
    lists = [[name_of(random.Random(seed * 3 + at), czech) for at in range(3)] for seed in range(LISTS)]
    lists.append(["Marek Bláha", "Klement Tůma", "Pavel Vacek"])
    for names in lists:
        text = "name;email\r\n" + "".join(f"{name};user{at}@example.org\r\n" for at, name in enumerate(names))
        assert outcome_of(text, "windows-1250") in ("read", "asks, windows-1252 first"), names


@pytest.mark.slow
def test_saved_answer_reads_every_western_list():
    assert outcomes(western_list, "windows-1252", answer="windows-1252") == {"read": LISTS}


@pytest.mark.slow
def test_russian_list_is_read_without_a_question():
    assert outcomes(russian_list, "windows-1251") == {"read": LISTS}
