"""Deprecated: see `deskraft.demo.office`."""

from deskraft.client.deprecated import warn_moved
from deskraft.demo.office import *  # noqa: F403 - Every name keeps its old import path.

warn_moved(__name__, "deskraft.demo.office")
