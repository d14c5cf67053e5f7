"""Keeps `desks_by_hour` when a Python client or command line older than 0.8.0 writes policies.

The policies of groups and users are replaced whole, so an omitted switch is off. Those clients read all policies, drop the field
that they cannot decode, and write them all back, even to ban a user. Only the User-Agent distinguishes that from a switch-off.
"""

from __future__ import annotations

from msgspec import UNSET
from msgspec.structs import replace

from deskraft.api.auth.request_context import RequestContext
from deskraft.api.spaces.spaces.schemas import PolicyBody, SpaceChangeBody
from deskraft.statemachine.spaces.spaces.model import Policy, SpaceRules

_OLD_USER_AGENT = "deskraft-client/0.1"  # Sent by every release up to 0.7.0.


def drops_hourly_switch(context: RequestContext) -> bool:
    """Return whether the caller is a client whose policies have no `desks_by_hour`."""
    return context.request.headers.get("User-Agent") == _OLD_USER_AGENT


def with_stored_switch(body: PolicyBody, stored: Policy | None) -> PolicyBody:
    """Return the body with the stored policy's `desks_by_hour`, unless the body sets that field."""
    if stored is None or body.desks_by_hour is not UNSET:
        return body
    return replace(body, desks_by_hour=stored.desks_by_hour)


def with_stored_group_switches(body: SpaceChangeBody, rules: SpaceRules) -> SpaceChangeBody:
    """Return the body with the stored `desks_by_hour` in each group's policy."""
    if body.group_policies is UNSET:
        return body
    stored = {entry.group_id: entry.policy for entry in rules.group_policies}
    group_policies = [
        replace(entry, policy=with_stored_switch(entry.policy, stored.get(entry.group)))
        for entry in body.group_policies
    ]
    return replace(body, group_policies=group_policies)
