"""The texts of the demo's sample data, in English and Russian. The page shows them in the visitor's language (`web/lib/sample_texts.js`)."""

from __future__ import annotations

SAMPLE_GROUP = "sample"  # of the sample people; without this group nothing is translated
SAMPLE_TEXTS = (
    ("Myasnitskaya Coworking", "Коворкинг на Мясницкой"),
    ("Neva Coworking", "Коворкинг у Невы"),
    ("Open space", "Общий зал"),
    ("Quiet room", "Тихая комната"),
    ("Rooms", "Переговорные"),
    ("River view", "С видом на реку"),
    ("Booth 1", "Кабина 1"),
    ("Booth 2", "Кабина 2"),
    ("Meeting room", "Переговорная"),
    ("Boardroom", "Конференц-зал"),
    ("Sample people", "Вымышленные люди"),
    ("Sample booking", "Пример брони"),
    ("The lamp is broken", "Не работает лампа"),
    ("Deep cleaning", "Генеральная уборка"),
)


def in_language(text: str, language: str) -> str:
    """A sample text in Russian ("ru") or English; any other text as it is."""
    return next((pair[language == "ru"] for pair in SAMPLE_TEXTS if text in pair), text)
