"""Plays three months of a coworking through the public API, and checks that the books and the screens agree.

| Module | Job |
|---|---|
| `office` | the coworking: its set-up, its clock, its public reads and what staff remember |
| `actions` | what members and staff do |
| `paid_once`, `what_is_left`, `one_truth`, `repeating` | the properties |
| `terms` | the fixed desks and blocks that each date had |
| `one_date` | a change of one date of a series stays on that date |
| `pending_changes`, `waiting` | the actions and properties of pending changes, and of the waitlist |
| `runs` | turns a seed into steps, plays them, and shrinks a failing run |

Unlike `tests/api/invariants`, the audit predicts nothing: it accepts any refusal, and only compares public
reads. None of these modules imports the product. Every exception to a property is a sentence of the manual,
and goes through `Office.excuses`, which counts its uses.
"""
