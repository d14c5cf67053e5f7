"""Deprecated: see `deskraft.demo.world`."""

from deskraft.client.deprecated import warn_moved
from deskraft.demo.world import *  # noqa: F403 - Every name keeps its old import path.

warn_moved(__name__, "deskraft.demo.world")
