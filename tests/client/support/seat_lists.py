"""Lists of seats as people type them. The command line and the page must read them alike."""

LISTS = {
    "Desk 1-Desk 3, Phone booth 1, Meeting room": [
        "Desk 1",
        "Desk 2",
        "Desk 3",
        "Phone booth 1",
        "Meeting room",
    ],
    "Desk 9 - desk 10\r\n\n  Board  room ,": ["Desk 9", "Desk 10", "Board room"],
    "Стол 1–3": ["Стол 1", "Стол 2", "Стол 3"],
    "А1-А2": ["А1", "А2"],
    "A09..A11": ["A09", "A10", "A11"],
    "A-1-A-2, B-1-2, C-1": ["A-1", "A-2", "B-1", "B-2", "C-1"],
    "2.01-2.02, 11-12": ["2.01", "2.02", "11", "12"],
    "1A-2A, Стол 1-2 у окна": ["1A", "2A", "Стол 1 у окна", "Стол 2 у окна"],
    '"B2-14", «Зал 2, левый», Room "Oslo"': ["B2-14", "Зал 2, левый", 'Room "Oslo"'],
    "Open-space; 2nd floor, Room 2 - quiet": ["Open-space; 2nd floor", "Room 2 - quiet"],
    "工位1-2，会议室": ["工位1", "工位2", "会议室"],
}
INVALID_INPUTS = ["A20-A1", "A1-B5", "1A-3B", "Desk 1-1001", "Desk 1-99999999999999999999999", "x" * 300]
