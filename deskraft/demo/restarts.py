"""Reports the demo's nodes as they die and return. A dead node stays down, so that the user can watch the effect of a crash."""

import os
import select
import signal
from collections.abc import Callable

from deskraft.demo.processes import Child, LaunchError, log_progress, running_processes, tail
from deskraft.operating_system import shell_word
from deskraft.running_nodes import RunningNodes

_STDIN = 0
_LINE_BYTES = 4096


class NodeWatch:
    """Follows the node processes. With `start_node`, Enter restarts the dead nodes, and adds them to `children`."""

    def __init__(self, children: list[Child], start_node: Callable[[str], Child] | None = None) -> None:
        self._children = children
        self._start_node = start_node
        self._register = RunningNodes(children[0].log.parent)
        self._pids = {
            child.node_id: child.process.pid for child in children
        }  # The nodes that were last seen running.
        self._commands = {child.node_id: _command_of(child) for child in children}

    def check(self) -> None:
        """Report what has changed since the last call, and act on Enter. Raise `LaunchError` if no node is left."""
        running = running_processes(self._children, self._register)
        for child in self._children:
            child.reported = child.process.pid not in running
        for node_id, pid in list(self._pids.items()):
            if pid not in running:
                del self._pids[node_id]
                log_progress(f"{node_id} {self._ending(pid)}")
                if running and node_id not in running.values():
                    self._offer_restart(node_id)
        for pid, node_id in running.items():
            if node_id in self._commands and node_id not in self._pids:
                self._pids[node_id] = pid
                log_progress(f"{node_id} is starting again (process {pid})")
        if not running:
            raise LaunchError("no node is left; start the demo again, which keeps its data")
        if self._start_node and _was_enter_pressed():
            self._children.extend(
                self._start_node(node_id) for node_id in self._commands if node_id not in self._pids
            )

    def _ending(self, pid: int) -> str:
        child = next((child for child in self._children if child.process.pid == pid), None)
        if child is None:
            return f"has ended (process {pid})"
        if child.process.returncode in (0, -signal.SIGKILL):
            return child.ending()
        return f"{child.ending()}; the end of {child.log}:\n{tail(child.log)}"

    def _offer_restart(self, node_id: str) -> None:
        log_progress(f"it is not restarted automatically; to restart it: {self._commands[node_id]}")
        if self._start_node and _has_keyboard():
            log_progress("or press Enter here")


def _command_of(child: Child) -> str:
    assert isinstance(child.process.args, list)  # `start` passes a list.
    return " ".join(map(shell_word, child.process.args))


def _has_keyboard() -> bool:
    """Return whether the demo may read a terminal. A background job may not: the system would suspend it."""
    try:
        return os.tcgetpgrp(_STDIN) == os.getpgrp()
    except OSError:  # Standard input is not the controlling terminal, so job control does not apply.
        return os.isatty(_STDIN)


def _was_enter_pressed() -> bool:
    try:
        has_input = _has_keyboard() and bool(select.select([_STDIN], [], [], 0)[0])
        return has_input and b"\n" in os.read(_STDIN, _LINE_BYTES)
    except OSError:  # The terminal was closed.
        return False
