"""The texts of the demo's sample data, in English and Russian. The page shows them in the visitor's language (`web/lib/sample_texts.js`)."""

DEMO = "demo"  # The name of the cluster that `deskraft demo` starts. Its page offers a tour.
# The id of the group of sample users. Sample texts are translated only if this group exists.
SAMPLE_GROUP = "sample"
SAMPLE_LOGIN = "sample-anna"  # The sample employee, a member of that group.
# The hourly customer as whom a local visitor tries the demo. The customer is in no group, which would count as a team.
SAMPLE_CUSTOMER = "sample-marta"
SAMPLE_TEXTS = (
    ("Myasnitskaya Coworking", "Коворкинг на Мясницкой"),
    ("Neva Coworking", "Коворкинг у Невы"),
    ("13 Myasnitskaya St", "Мясницкая, 13"),
    ("8 Nevsky Ave", "Невский, 8"),
    ("Open space", "Общий зал"),
    ("Quiet room", "Тихая комната"),
    ("Rooms", "Переговорные"),
    ("River view", "С видом на реку"),
    ("Booth 1", "Кабина 1"),
    ("Booth 2", "Кабина 2"),
    ("Meeting room", "Переговорная"),
    ("Boardroom", "Конференц-зал"),
    ("Sample people", "Вымышленные люди"),
    ("Design team", "Команда дизайна"),
    ("Design weekly", "Планёрка дизайнеров"),
    ("Sample booking", "Пример брони"),
    ("The lamp is broken", "Не работает лампа"),
    ("Deep cleaning", "Генеральная уборка"),
    ("Catering", "Угощение"),
    ("Tea and coffee", "Чай и кофе"),
    ("Sandwiches", "Сэндвичи"),
)


def in_language(text: str, language: str) -> str:
    """Translate a sample text to Russian ("ru") or English. Return any other text unchanged."""
    return next((pair[language == "ru"] for pair in SAMPLE_TEXTS if text in pair), text)
