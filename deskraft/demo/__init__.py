"""`deskraft demo`: `launcher` runs the nodes, and `commands` breaks and grows the running cluster.

`world` adds the sample data, and `office` lists the desks on the floor plan.
"""

from deskraft.demo.launcher import *  # noqa: F403 - Programs import the launcher's names from `deskraft.demo`.
from deskraft.demo.processes import *  # noqa: F403 - as above
