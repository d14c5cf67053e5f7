"""The snapshot tables of passes and their ledger."""

from deskraft.statemachine.accounts.departures.model import Lockout
from deskraft.statemachine.booking.passes.model import LedgerLine, PassAccount, Payment
from deskraft.statemachine.booking.repricing.model import FlatRateReview, PaymentRound
from deskraft.statemachine.snapshot.frames import require
from deskraft.statemachine.snapshot.personal_data import DERIVED, NOT_PERSONAL, Erasure, PersonalData
from deskraft.statemachine.snapshot.tables.registry import table
from deskraft.statemachine.store.frozen_view import listed
from deskraft.statemachine.store.tables import Tables


@table(
    "pass_accounts",
    PassAccount,
    lambda tables, _: listed(tables.passes.accounts.values()),
    PersonalData("balances and monthly plans", Erasure.DELETED, "passes"),
)
def _load_pass_account(tables: Tables, account: PassAccount) -> None:
    key, amounts = account.key, [lot.amount for lot in account.lots]
    require(key not in tables.passes.accounts, "duplicate pass account")
    require(
        key.user_id in tables.accounts.users
        or key.group_id in tables.accounts.groups
        or account.former_group is not None,
        "pass account for an unknown holder",
    )
    require(
        sum(amounts) == account.balance and min(amounts, default=1) > 0,
        "pass lots do not add up to the balance",
    )
    tables.passes.put_account(account)


@table(
    "pass_payments",
    Payment,
    lambda tables, _: listed(tables.passes.payments.values()),
    PersonalData("which pass paid for a booking", Erasure.DELETED, "passes"),
)
def _load_payment(tables: Tables, payment: Payment) -> None:
    require(payment.booking_id in tables.bookings.by_id, "payment for an unknown booking")
    require(payment.booking_id not in tables.passes.payments, "duplicate payment")
    tables.passes.put_payment(payment)


@table(
    "pass_ledger",
    LedgerLine,
    lambda tables, _: listed(tables.passes.ledger.values()),
    PersonalData(
        "uses of passes; who granted them, and the reason that they typed", Erasure.ANONYMISED, "passes"
    ),
)
def _load_ledger_line(tables: Tables, line: LedgerLine) -> None:
    require(line.number > tables.passes.count, "ledger out of order")
    tables.passes.add_line(line)


@table("pass_ledger_count", int, lambda tables, _: listed(filter(None, [tables.passes.count])), NOT_PERSONAL)
def _load_ledger_count(tables: Tables, count: int) -> None:
    require(count >= tables.passes.count, "ledger has more lines than its counter")
    tables.passes.count = count


@table("pass_ledger_swept", int, lambda tables, _: listed(filter(None, [tables.passes.swept])), NOT_PERSONAL)
def _load_ledger_swept(tables: Tables, number: int) -> None:
    require(0 < number <= tables.passes.count, "ledger sweep position out of range")
    tables.passes.swept = number


@table("to_reprice", str, lambda tables, _: listed(tables.price_marks.to_reprice), NOT_PERSONAL)
def _load_mark(tables: Tables, booking_id: str) -> None:
    require(booking_id in tables.bookings.by_id, "new price for an unknown booking")
    tables.price_marks.mark(tables.bookings.by_id[booking_id])


@table(
    "flat_rate_reviews",
    FlatRateReview,
    lambda tables, _: listed(tables.reviews.by_number.values()),
    PersonalData("a flat rate that has just changed, for some seconds", Erasure.EXPIRES, DERIVED),
)
def _load_review(tables: Tables, review: FlatRateReview) -> None:
    require(review.number >= tables.reviews.next_number, "reviews of flat rates out of order")
    tables.reviews.put(review)


@table(
    "payment_rounds",
    PaymentRound,
    lambda tables, _: listed(tables.rounds.by_name.values()),
    PersonalData("passes that may pay for earlier bookings, for some minutes", Erasure.EXPIRES, DERIVED),
)
def _load_round(tables: Tables, payment_round: PaymentRound) -> None:
    require(payment_round.name not in tables.rounds.by_name, "duplicate round of payments")
    tables.rounds.put(payment_round)


@table("excused_bookings", str, lambda tables, _: listed(tables.price_marks.excused), NOT_PERSONAL)
def _load_excused(tables: Tables, booking_id: str) -> None:
    require(booking_id in tables.bookings.by_id, "excuse for an unknown booking")
    tables.price_marks.excused[booking_id] = None


@table(
    "lockouts",
    Lockout,
    lambda tables, _: listed(tables.departures.lockouts.values()),
    PersonalData("a block that has just been lifted, for some seconds", Erasure.EXPIRES, DERIVED),
)
def _load_lockout(tables: Tables, lockout: Lockout) -> None:
    require(lockout.user_id not in tables.departures.lockouts, "duplicate lockout")
    tables.departures.put_lockout(lockout)
