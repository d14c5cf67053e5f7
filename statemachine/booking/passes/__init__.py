"""Passes: desk days, desk hours and room hours that bookings spend. `docs/integrating/passes.md` follows a worked ledger.

Theory of operation
===================

There are two sides, and the ledger records every transfer between them.

**What a holder has.** A user or a group has one *account* per unit. Its balance is a list of *lots*, each an amount with its own
dates. A lot is a *pack*, which was granted once, or the current month of a *plan*. For every account,

    granted + corrected = spent + expired + the sum of the lots

**What a booking owes.** A booking has one *payment*. It lists the *dues*, the time that must be paid for, and the passes that
have *paid* for them. Each `Paid` remembers its lot, so that a refund can return to it.

No rule adds or subtracts passes for a booking by itself. It states the new dues, and `settle` makes the payment match them:

    prices.py       the dues of a seat and a time, in the unit that `tariff.py` names
    replacements.py the time for which a fixed desk pays
    bills.py        the dues after a change, by `principles.py`. The payment with these dues is the *bill*
    settlement.py   keeps the passes that still fit the bill, and leaves the rest to the next two
    purchases.py    chooses lots for what is lacking. Each choice is a *purchase*
    refunds.py      returns what is spare. A *switch* first gives it to a later booking, and refunds that one's longer-lasting pack

`charging.py` is where the booking rules enter, and `rules.py` has the commands of staff. Both work on a `Transaction`, which
changes nothing until `commit`. So a preview, the check before a booking and the charge itself run the same code.

Later months
------------

A plan's later months have no lots yet. A booking for such a date is paid with *drawn* passes, and the account records that as an
*advance* for the date (`months.py`, `advances.py`). The ledger gets the lines `advanced` +n and `spent` -n, so the balance stays.

    What happens next                      The advance
    the month begins                       is paid from the month's new lot
    the booking is refunded                is lowered
    the booking moves within the month     moves to the new date
    the plan is stopped, lowered, paused   stays, and what the plan will not pay is *not covered*: month's end invoices it
    the group is deleted                   stays not covered, in an account under a `former_key`

A plan that starts on a later date is a plan that has only later months. A booking never draws more than a
month has left, unless its bill cannot be refused: after a hand-over, or at the end of a flat rate, an
*overdraft* draws what the balances lack.

Time
----

An account expires and renews whenever a transaction reads it (`Transaction.account`). Its timer only ensures that it is read.

Zeros
-----

    NO_DATE            as `valid_from`, the lot is a pack; as `expires_on` or `valid_until`, that limit never applies
    PAID_ELSEWHERE     as `account_number`, no account receives the refund: the booking was imported as paid, or the holder is deleted
    ELSEWHERE_EXPIRY   as `expires_ms`, the passes of such an imported booking, which it uses first. "Never" is NEVER_MS

Before a change
---------------

Released logs must replay unchanged, so a new behaviour needs a gate, and `charge_replay.py` keeps the rules
before version 4. `scripts/tools/model/passes.py` checks the invariants in any state, and
`tests/api/invariants` compares random calls with a model.
"""
