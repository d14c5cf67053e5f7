"""The secrets in the URLs of calendar feeds and kiosks."""

from deskraft.node.config.derived_secrets import DerivedSecrets, hash_of
from deskraft.node.config.keyring import Keyring

__all__ = ["FeedSecrets", "hash_of"]

_PURPOSE = b"calendar feed"


class FeedSecrets(DerivedSecrets):
    """Derives the secrets in calendar feed and kiosk URLs from the cluster secret."""

    def __init__(self, secret: Keyring) -> None:
        super().__init__(secret, _PURPOSE)
