"""Which members `cluster restore` and `cluster recover` create, and where their files go.

cluster.yml lists the members of the first day, and the data records all later changes. Where the two lists disagree in a way
that no operator is likely to want, the commands stop and ask which one counts.
"""

import secrets
import shutil
from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import replace
from pathlib import Path

import click
from msgspec import structs

from deskraft.client.cli import context
from deskraft.client.cli.commands.cluster.addresses import split_host
from deskraft.client.cli.commands.cluster.joining import FolderError
from deskraft.member_folder import ADDRESSES, HOW_TO_START, MemberFolder, list_addresses
from deskraft.node.backup.recovery import moved_members
from deskraft.node.config.cluster_file import Config, NodeAddress, joined, member_address
from deskraft.node.config.yaml_source import ConfigValueError
from deskraft.node.errors import StorageError
from deskraft.node.raft.membership import Configuration, ConfigurationAt
from deskraft.node.storage import delivered_data
from deskraft.offline.unfinished_moves import REMOVAL, with_moving_members
from deskraft.operating_system import sync_directory_of
from deskraft.statemachine.state import State
from deskraft.wire.learners import TWO_VOTERS, stays_learner

# The file beside the members' folders that lists the names under which the nodes will keep their earlier data.
# The runbook reads it, so that it undoes this restore and no other.
SET_ASIDE = "set-aside"


class NewMembers:
    """The members of a new cluster. Call `choose`, create the data directories with its result, and then call `deliver`."""

    def __init__(self, config: Config, members: str | None, hosts: Sequence[str], out: Path | None) -> None:
        """Take the values of the options of `options.with_new_members`."""
        if hosts and (out is None or members == "listed"):
            raise click.UsageError("--host requires --out, and cannot be combined with --members listed")
        self._hosts = {id_: host for id_, _, host in (text.partition("=") for text in hosts)}
        if len(self._hosts) < len(hosts) or not all(self._hosts.values()):
            raise click.UsageError("--host takes ID=HOST, such as n1=10.0.1.1, once for each node")
        self._source = "stored" if hosts else members
        self._out = out
        self._listed = set(config.nodes)
        # With `out`, the data directories are made under a temporary name, and then moved into the members' folders.
        if out:
            config = replace(config, data_dir=out / f"new-{secrets.token_hex(4)}")
        self._config = config
        self._stored = Configuration(founding="", members=())
        self._folders: dict[str, MemberFolder] = {}

    def addresses(self, stored: Configuration, state: State) -> Mapping[str, NodeAddress]:
        """Return the new members' addresses by id. Exits with status 2 for an invalid `--host`."""
        if self._source != "stored":
            return self._config.nodes
        stored = with_moving_members(stored, state)
        if unknown := sorted(self._hosts.keys() - stored.by_id.keys()):
            context.fail(f"--host: there is no node {unknown[0]}; known: {', '.join(stored.by_id)}")
        try:
            nodes = {id_: self._at_new_host(id_, stored) for id_ in stored.by_id}
        except ConfigValueError as error:
            context.fail(f"--host: {error.text}")
        if len({address for node in nodes.values() for address in (node.raft, node.api)}) < 2 * len(nodes):
            context.fail("--host: two nodes would have the same address")
        return nodes

    def _at_new_host(self, node_id: str, stored: Configuration) -> NodeAddress:
        old = member_address(node_id, stored.by_id[node_id].raft, stored.by_id[node_id].api)
        if node_id not in self._hosts:
            return old
        host, api_port, raft_port = split_host(self._hosts[node_id])
        raft = joined(host, int(raft_port or old.raft_port))
        api = joined(host, int(api_port or old.api_port))
        return member_address(node_id, raft, api)

    def choose(self, stored: Configuration, state: State, survivors: Collection[str] = ()) -> Config:
        """Return the configuration with the new members and the place for their data. Raises StorageError; nothing is written."""
        nodes = dict(self.addresses(stored, state))
        stored = self._stored = with_moving_members(stored, state)
        if self._source is None:
            self._refuse_outdated_list(state, survivors)
        if self._source == "stored":
            entries = (
                structs.replace(old, raft=nodes[old.id].raft, api=nodes[old.id].api) for old in stored.members
            )
            members = ConfigurationAt(0, Configuration("", tuple(entries)))
            self._config = replace(self._config, nodes=nodes, joined_by=members)
        apis = {id_: node.api for id_, node in nodes.items()}
        path = self._config.source
        try:
            if self._out and path:
                self._folders = {
                    id_: MemberFolder(path, self._out / id_, id_, self._config.cluster, apis) for id_ in nodes
                }
            for folder in self._folders.values():
                folder.check_access()
        except FolderError as error:
            raise StorageError(str(error)) from None
        return self._config

    def _refuse_outdated_list(self, state: State, survivors: Collection[str]) -> None:
        listed = self._config.nodes.keys()
        removed = {record.subject for record in state.audit if record.what == REMOVAL}
        # Once the audit log has evicted records, any id that is not a member may be that of a removed one.
        is_complete = len(state.audit) == state.audit.count
        retired = listed - self._stored.by_id.keys()
        if is_complete:
            retired &= removed
        faults = []
        if retired:
            verb = "has" if is_complete else "may have"
            faults.append(f"lists {', '.join(sorted(retired))}, which the cluster {verb} removed")
        if survivors and listed.isdisjoint(survivors):
            faults.append(f"omits the survivor {', '.join(survivors)}")
        if faults:
            members = ", ".join(f"{member.id} ({member.api})" for member in self._stored.members)
            raise StorageError(
                f"cluster.yml {', and '.join(faults)}. Nothing was changed. The cluster's last nodes are {members}: "
                "to create these, repeat with --members stored --out members. Otherwise correct nodes in cluster.yml, "
                "or confirm that list with --members listed"
            )

    def _learners(self) -> set[str]:
        """Return the ids of the chosen members that never vote. Any other stored learner votes as soon as it runs."""
        configuration = self._config.initial_configuration.configuration
        roles = {id_: folder.was_learner for id_, folder in self._folders.items()}
        return {
            id_ for id_ in configuration.by_id if stays_learner(id_, configuration.voters, roles.get(id_))
        }

    def describe(self) -> Iterator[str]:
        """Yield lines that name the chosen members, how they differ from the stored ones, and the files that are replaced."""
        moved = moved_members(self._stored, self._config.nodes)
        members = self._config.initial_configuration.configuration.members
        learners = self._learners()
        for member in members:
            role = ""
            if not member.voter:
                role = (
                    ", a learner" if member.id in learners else ", a voter once it runs (stored as a learner)"
                )
            old = self._stored.by_id.get(member.id)
            if member.voter and old is not None and not old.voter:
                role = ", a voter, because cluster.yml lists it (stored as a learner)"
            change = ""
            if old is None:
                change = "; new"
            elif old.id in moved:
                change = f"; was at {old.raft} and {old.api}"
            yield f"NODE: {member.id} at {member.raft} (peers) and {member.api} (API){role}{change}"
        if left_out := sorted(self._stored.by_id.keys() - self._config.nodes.keys()):
            yield f"LEFT OUT: {', '.join(left_out)}, because cluster.yml does not list them. --members stored keeps them."
        if len(members) - len(learners) == 2:
            yield TWO_VOTERS
            for id_ in sorted(self._listed - self._config.nodes.keys()):
                yield f"If {id_} was being moved at that time, --members listed creates it too."
        yield from self._replaced_files()

    def _replaced_files(self) -> Iterator[str]:
        for id_, folder in self._folders.items():
            node = self._config.nodes[id_]
            for path in sorted(folder.replaced_certificates(node.raft, node.api)):
                yield f"REPLACES: {path}, the certificate of {id_}, and its key"
        if self._out and (self._out / ADDRESSES).exists():
            yield f"REPLACES: {self._out / ADDRESSES}, the list of the nodes' addresses"

    def half_written(self) -> str:
        """Return what a command says if it is interrupted while it writes the members' data into empty folders."""
        data_dir = self._config.data_dir
        written = data_dir if self._out else ", ".join(str(data_dir / id_) for id_ in self._config.nodes)
        return f"The new cluster may be incomplete, so start none of its nodes. Delete {written}, and repeat the command."

    def deliver(self) -> tuple[dict[str, object], list[str]]:
        """Write the members' folders if `--out` was given. Return the result for `--json`, and the lines for people.

        Raises StorageError or OSError.
        """
        config = self._config
        out = self._out
        if out is None:
            directories = [str(config.data_dir / id_) for id_ in sorted(config.nodes)]
            return {"members": sorted(config.nodes), "directories": directories}, [
                *(f"created {directory}" for directory in directories),
                "Copy each data folder to its machine and start the nodes. A node with a new address also needs "
                "it in its certificate and its ID.join.yml, if it has them.",
            ]
        directories = []
        lines = []
        learners = self._learners()
        try:
            list_addresses(out, config)
            set_aside = (
                delivered_data.set_aside_path(config.data_dir / id_, Path(id_)) for id_ in config.nodes
            )
            (out / SET_ASIDE).write_text("".join(f"{name}\n" for name in set_aside))
            for member in config.initial_configuration.configuration.members:
                written = self._folders[member.id].write(member.raft, member.api, member.id in learners)
                data = (config.data_dir / member.id).rename(delivered_data.path_in(written.path, member.id))
                sync_directory_of(written.path)
                directories.append(str(data))
                lines.append(f"wrote {written.path}")
                for name in written.lacking:
                    lines.append(f"  Its host also needs {name}.")
        except FolderError as error:
            raise StorageError(str(error)) from None
        finally:
            shutil.rmtree(config.data_dir, ignore_errors=True)
        lines += [
            HOW_TO_START,
            f"Then delete {out}/*/*.data here: it holds all users' data, and no node may start from it a second time.",
        ]
        folders = [str(out / id_) for id_ in sorted(config.nodes)]
        return {"members": sorted(config.nodes), "directories": directories, "folders": folders}, lines
