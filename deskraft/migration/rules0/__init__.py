"""The state machine of release `a7b097a`. Frozen: a log must replay as it did then, so nothing here is ever corrected.

It is that commit's `statemachine/` without comments, and without the code that only served reads or wrote snapshots.
The entry points are `state.State.apply` and `state.restore`.
"""
