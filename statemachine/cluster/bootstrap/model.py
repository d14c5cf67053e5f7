"""The bootstrap of a cluster: command and event."""

from deskraft.statemachine.record import Record
from deskraft.statemachine.spaces.spaces.model import NewSpace


class BirthCluster(Record, frozen=True, tag=1):
    """Bootstrap the cluster: create the first administrator and the first spaces. Applied once."""

    admin_id: str
    admin_login: str
    admin_login_key: str
    admin_password_hash: str
    spaces: tuple[NewSpace, ...]


class ClusterBorn(Record, frozen=True, tag="cluster-born"):
    """The cluster was bootstrapped with its first administrator and spaces."""

    admin_id: str
    at_ms: int


BootstrapCommand = BirthCluster
BootstrapEvent = ClusterBorn
