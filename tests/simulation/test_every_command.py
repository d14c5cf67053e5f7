"""Checks that the simulator's workloads send every command of the state machine."""

from typing import cast, get_args

from deskraft.statemachine.cluster.lost_segments.model import GiveUpSegment
from deskraft.statemachine.protocol import Command
from scripts.tools.simulator.workloads.housekeeping import Housekeeping
from scripts.tools.simulator.workloads.single_state import Alone
from scripts.tools.simulator.workloads.sso import Visitors
from scripts.tools.simulator.world import World

MAX_SEEDS = 120
FIRST_SEED = 32  # Few seeds carry out `SeedOrganisation`, so the search begins with one that does.
# The archive's checks need every segment, so the workload names one that does not exist.
ALWAYS_REFUSED = {GiveUpSegment}


def _run(seed: int) -> Alone:
    """Run the workloads on one state machine. The seed selects the features, because some exclude each other."""
    alone = Alone(
        seed,
        hurry=100.0 if seed % 3 == 2 else 1.0,
        front_desk=seed % 2 == 0,
        quotas=seed % 4 == 0,
        passes=seed % 4 == 1,
        meetings=seed % 2 == 1,
        programs=seed % 4 == 2,
        fixed_desks=seed % 4 == 3,
        second_factors=seed % 5 == 4,
        version_4=True,
        undo=True,
        desk_hours=True,
        no_shows=True,
        any_desks=True,
        restored_share=0.01,
    )
    Housekeeping(cast(World, alone)).start()
    if seed % 2:  # Once a provider exists, an imported account can no longer get a password by a reset link.
        Visitors(cast(World, alone), 0.05).start()
    alone.run(12.0)
    return alone


def test_every_command_is_carried_out_in_a_workload() -> None:
    missing = set(get_args(Command))
    for seed in sorted(range(MAX_SEEDS), key=lambda seed: seed != FIRST_SEED):
        alone = _run(seed)
        assert alone.parted == ""
        missing -= {
            type(operation.command)
            for operation in alone.operations
            if operation.outcome is not None
            and (operation.outcome.ok or type(operation.command) in ALWAYS_REFUSED)
        }
        if not missing:
            return
    names = sorted(command.__name__ for command in missing)
    assert not names, "add them to a workload in scripts/tools/simulator/workloads, such as `housekeeping`"
