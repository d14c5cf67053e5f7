"""A stateful property test of the booking rules, through the HTTP API of a node in memory.

| Module | Job |
|---|---|
| `cluster` | the system under test: requests, the clock, and what it has stored |
| `model` | the settings and bookings as plain values |
| `manual` | the oracle: why a wish must be refused, as `docs/integrating/bookings.md` says |
| `machine` | runs a call, and passes each change of a booking to the features' checks |
| `features/` | one module for each feature: its random steps and its checks |

Only `cluster` imports from the product.

To add a feature, write a subclass of `Machine` in `features/` and list it in `BookingMachine`. It may add steps (`@rule`), checks
(`@invariant`, `check_change`), reasons for refusal (`refusals`) and initial data (`prepare`).
"""
