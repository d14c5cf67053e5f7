"""Deprecated: see `deskraft.client.accounts`."""

from deskraft.client import accounts
from deskraft.client.accounts import MAIL_KINDS, AuditRecord, BlockingPeople, LogIn, Notifications, People

from ._constructors import former

__all__ = [
    "MAIL_KINDS",
    "AuditPage",
    "AuditRecord",
    "BlockingPeople",
    "Export",
    "LogIn",
    "Notifications",
    "People",
    "Profile",
]

Profile = former(accounts.Profile, "id login role created_at blocked_at password_change_needed sessions", "")
Export = former(accounts.Export, "profile sessions bookings", "next series waiting notifications")
AuditPage = former(accounts.AuditPage, "items forgotten", "next")
