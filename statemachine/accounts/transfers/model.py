"""The command that hands one account's bookings and entitlements over to another account."""

from deskraft.statemachine.record import Record


class TransferHoldings(Record, frozen=True, tag=410):
    """Give a user's next batch of coming bookings to another user, with the fixed desks, passes and groups.

    With `meetings_only`, only room bookings are given. The new bookings and series take their ids from `new_ids`, so a batch has
    at most half as many bookings as there are ids.
    """

    user_id: str
    to_user_id: str
    meetings_only: bool
    new_ids: tuple[str, ...]


TransferCommand = TransferHoldings
