"""The revocation table: the effect of each event, such as a password change, on each kind of access, such as a session.

`rules.py` applies the table, and the reference documentation prints it. A missing row or cell fails at import. The cells are
part of the state machine's rules, so the cells of a released version must not change.
"""

from enum import Enum
from functools import cache

from deskraft.statemachine import gates
from deskraft.statemachine.versions import VERSION


class Access(Enum):
    """A credential or grant that lets its holder read or act. The value is the description shown in the reference."""

    SESSION = "Session"
    STREAM = "Open event stream"
    TOKEN = "Access token"  # noqa: S105 - The value is a label, not a secret.
    RESET_LINK = "Mailed reset link"
    OWN_LINK = "Provider account that the user linked"
    PASSKEY = "Passkey"
    RECOVERY_CODE = "Recovery code"
    FEED = "Calendar feed"
    INVITATION = "Invitation that the user made"
    DEPUTY = "Deputy that the user named"
    FOLLOWER = "Follower of the user"
    PUSH = "Push subscription"
    SERVICE_SECRET = "Service account's secret that the user made"  # noqa: S105 - The value is a label, not a secret.
    PEOPLE_SECRET = "Such a secret with the scope `admin:people`"  # noqa: S105 - The value is a label, not a secret.
    KIOSK = "Kiosk that the user added"
    WEBHOOK = "Webhook that the user added"


class Cause(Enum):
    """An event that may revoke access, in the order of the table's columns. The value is the description shown in the reference."""

    PASSWORD_CHANGE = "Password change"  # noqa: S105 - The value is a label, not a secret.
    RESET = "Password reset, by mail or by an administrator"
    NOT_ME = '"This wasn\'t me"'
    LOG_OUT = "Log out everywhere, by the user or by an administrator"
    FACTORS = "First second factor, or `deskraft factor reset`"
    BLOCK = "Block"
    LIST_BLOCK = "Block by a staff list"
    DEMOTION = "Demotion"
    STAFF_LOSS = "Loss of a front desk"
    DEACTIVATION = "Deactivation by a provider"
    LAPSE = "Lapse of an unused account"
    ERASURE = "Erasure"
    LOG_OUT_ALL = "`deskraft user logout-all --tokens`"
    RESTORE = "Restore with `--keep-access`"
    REVOKE_ACCESS = "Restore"
    RECOVER = "Recovery from a lost majority"


class Effect(Enum):
    """The effect of an event on a kind of access. The value is the label shown in the reference."""

    STAYS = "stays"
    ENDS = "ends"
    NEW = "ends (3)"
    ORPHANED = "ends (11)"
    REVIEW = "review (3)"
    PAUSED = "paused"  # Not deleted; each use is checked against the account's status.
    NARROWS = "narrows"  # Not deleted; each use is checked against the user's current rights.
    DELETED = "deleted"  # The event's own rule deletes the record that grants the access.


_ = Effect.STAYS
END, NEW, ORP, REV, PAU, NAR, DEL = (
    Effect.ENDS, Effect.NEW, Effect.ORPHANED, Effect.REVIEW, Effect.PAUSED, Effect.NARROWS, Effect.DELETED,
)  # fmt: skip

# fmt: off
_ROWS = {
    #                       pass- re-  not- log- fac- block list  demo- staff deac- lapse era- out- keep  re-    re-
    #                       word  set  me   out  tors       block tion  loss  tiv.        sure all  acc.  store  cover
    Access.SESSION:        (END,  END, END, END, END, END,  END,  NAR,  NAR,  END,  END,  END, END, END,  END,   END),
    Access.STREAM:         (END,  END, END, END, END, END,  END,  END,  END,  END,  END,  END, END, END,  END,   END),
    Access.TOKEN:          (END,  END, END, END, END, END,  END,  NAR,  NAR,  END,  END,  END, END, END,  END,   END),
    Access.RESET_LINK:     (END,  END, END, END, END, END,  END,  _,    _,    END,  END,  END, END, END,  END,   END),
    Access.OWN_LINK:       (_,    END, _,   _,   _,   PAU,  PAU,  _,    _,    PAU,  DEL,  DEL, _,   _,    _,     _),
    Access.PASSKEY:        (_,    REV, REV, _,   DEL, PAU,  PAU,  _,    _,    PAU,  DEL,  DEL, _,   _,    _,     _),
    Access.RECOVERY_CODE:  (_,    _,   _,   _,   DEL, PAU,  PAU,  _,    _,    PAU,  DEL,  DEL, _,   _,    _,     _),
    Access.FEED:           (NEW,  NEW, END, NEW, _,   PAU,  PAU,  NAR,  NAR,  NEW,  DEL,  DEL, _,   _,    END,   _),
    Access.INVITATION:     (_,    NEW, NEW, _,   _,   NEW,  NEW,  NEW,  _,    NEW,  NEW,  NEW, _,   END,  END,   END),
    Access.DEPUTY:         (NEW,  NEW, NEW, _,   _,   NEW,  _,    _,    _,    NEW,  DEL,  DEL, _,   _,    _,     _),
    Access.FOLLOWER:       (_,    _,   _,   _,   _,   _,    _,    _,    _,    _,    DEL,  DEL, _,   _,    _,     _),
    Access.PUSH:           (NEW,  NEW, NEW, NEW, _,   NEW,  PAU,  _,    _,    NEW,  DEL,  DEL, _,   _,    _,     _),
    Access.SERVICE_SECRET: (_,    _,   _,   _,   _,   _,    _,    _,    _,    _,    _,    _,   END, END,  END,   END),
    Access.PEOPLE_SECRET:  (_,    _,   _,   _,   _,   ORP,  ORP,  ORP,  _,    ORP,  ORP,  ORP, END, END,  END,   END),
    Access.KIOSK:          (_,    _,   _,   _,   _,   _,    _,    _,    _,    _,    _,    _,   _,   _,    END,   _),
    Access.WEBHOOK:        (_,    _,   _,   _,   _,   _,    _,    _,    _,    _,    _,    _,   _,   _,    PAU,   _),
}
# fmt: on

TABLE = {access: dict(zip(Cause, _ROWS[access], strict=True)) for access in Access}


@cache
def ended_by(cause: Cause, version: int = VERSION) -> frozenset[Access]:
    """Return the kinds of access that `cause` revokes or marks for review under this rules version."""
    acting = [END, NEW, REV, ORP] if version >= gates.WIDER_REVOCATION else [END]
    return frozenset(access for access in Access if TABLE[access][cause] in acting)
