"""A model of an office whose staff list is imported every night with `sync`, and whose people use every link in their mailboxes.

The model knows who everybody is, and answers the import's questions truthfully. After each night, every password, link and
session must open only its own person's account, and nobody who works here may be blocked.
"""

from __future__ import annotations

import random
from collections import defaultdict
from dataclasses import dataclass, field

from deskraft.api.app import SERVICES
from deskraft.statemachine.accounts.password_recovery.model import ResetAsked
from deskraft.statemachine.accounts.registration.model import Invited
from deskraft.statemachine.accounts.users.rules import is_blocked
from deskraft.statemachine.delivery.notifications.model import NotificationsSet
from deskraft.statemachine.delivery.notifications.rules import addressee
from deskraft.statemachine.spaces.imports.updates import listing_of
from tests.api.test_registration import sends_mail

API = "/api/v1"
FIRST_NAMES = ("Anna", "Axel", "Ben", "Cora", "Ida", "Max")
LAST_NAMES = ("Berg", "Falk", "Holm", "Horn", "Lind")
TEAMS = ("Sales", "Design", "Legal")
# Columns that appear during the year. Their values say nothing about who has left.
NEW_COLUMNS = {"VPN enabled": ("Yes", "No"), "Badge status": ("Active", "Disabled"), "Floor": ("1", "2")}
STAFF_AT_START = 12


@dataclass(eq=False)
class Employee:
    employee_id: str
    name: str
    address: str
    team: str
    works_here: bool = True
    is_listed: bool = True  # A leaver's row may stay in the list.
    user_id: str = ""
    password: str = ""
    sessions: list[str] = field(default_factory=list)
    runs_front_desk: bool = False
    is_administrator: bool = False


class Office:
    def __init__(self, node, seed):
        self.node, self.rng, self.count = node, random.Random(seed), 0
        self.state, self.services = node.replica.state, node.client.app[SERVICES]
        self.people: list[Employee] = []
        self.columns = ["Employee ID", "Name", "Email", "Department", "Status"]
        self.answers: dict[str, str] = {}
        # By address: (kind, code). A mailbox's next owner can read its old mail.
        self.mailboxes = defaultdict(list)
        self.mailed_until = (0, 0)
        self.touched: dict[str, None] = {}  # The addresses that changed hands since the last imported list.
        self.may_ask = False  # Something has happened that the list alone cannot explain.

    async def run(self, nights, days_between=1):
        await sends_mail(self.node)
        for _ in range(STAFF_AT_START):
            self.hire()
        for night in range(nights):
            self.admin = await self.node.admin()
            for _ in range(self.rng.choice((0, 1, 1, 2)) if night else 0):
                self.rng.choice(EVENTS)(self)
            if night and self.rng.random() < 0.15:
                await self.import_cut_list()
            else:
                await self.import_whole_list()
                await self.check_accounts()
                await self.use_mailboxes()
                await self.check_credentials()
                await self.give_a_role()
            self.node.replica.advance(days_between * 86_400)

    # --- what happens by day ---

    def number(self):
        self.count += 1
        return self.count

    def staff(self):
        return [person for person in self.people if person.works_here]

    def owner_of(self, address):
        return next((person for person in self.staff() if person.address == address), None)

    def fresh_address(self):
        """Return a new address or, as often, one that somebody had before."""
        free = [address for address in self.mailboxes if not self.owner_of(address)]
        is_reused = bool(free) and self.rng.random() < 0.5
        self.may_ask |= is_reused
        return self.rng.choice(free[-3:]) if is_reused else f"box{self.number()}@example.org"

    def move(self, person, address):
        self.touched.update(dict.fromkeys((person.address, address)))
        person.address = address

    def hire(self, name="", address=""):
        name = name or f"{self.rng.choice(FIRST_NAMES)} {self.rng.choice(LAST_NAMES)}"
        self.may_ask |= any(person.name == name for person in self.people)
        person = Employee(f"E{self.number()}", name, address or self.fresh_address(), self.rng.choice(TEAMS))
        self.people.append(person)
        self.move(person, person.address)

    def leave(self):
        # The model knows a person's account only after an import.
        person = self.rng.choice([person for person in self.staff() if person.user_id])
        if len(self.staff()) > STAFF_AT_START - 2:
            person.works_here, person.is_listed = False, self.rng.random() < 0.5
            self.move(person, person.address)
        return person

    def namesake_succeeds(self):
        """Hire somebody with a leaver's name and address."""
        leaver = self.leave()
        if not leaver.works_here:
            self.hire(leaver.name, leaver.address)

    def rehire(self):
        for person in [person for person in self.people if not person.works_here][-1:]:
            self.move(person, self.fresh_address() if self.owner_of(person.address) else person.address)
            person.works_here = person.is_listed = True
            # With a new id, the name or the address must be one that a list has shown, or nothing could identify the person.
            listing = listing_of(self.state, person.user_id)
            is_recognisable = person.name == listing.display_name or person.address == listing.address
            if self.rng.random() < 0.5 and is_recognisable:
                person.employee_id, self.may_ask = f"E{self.number()}", True

    def marry(self):
        person = self.rng.choice(self.staff())
        if person.address not in self.touched:
            person.name = f"{person.name.split()[0]} {self.rng.choice(LAST_NAMES)}"
            self.move(person, self.fresh_address())

    def swap_addresses(self):
        one, other = self.rng.sample(self.staff(), 2)
        if not {one.address, other.address} & self.touched.keys():
            address = one.address
            self.move(one, other.address)
            self.move(other, address)

    def change_columns(self):
        self.columns = list(dict.fromkeys((*self.columns, self.rng.choice(list(NEW_COLUMNS)))))
        self.rng.shuffle(self.columns)

    # --- the nightly import ---

    def table(self):
        people = [person for person in self.people if person.is_listed]
        self.rng.shuffle(people)
        lines = [",".join(self.columns)]
        for person in people:
            cells = {name: self.rng.choice(values) for name, values in NEW_COLUMNS.items()} | {
                "Employee ID": person.employee_id, "Name": person.name, "Email": person.address,
                "Department": person.team, "Status": "Active" if person.works_here else "Terminated",
            }  # fmt: skip
            lines.append(",".join(map(cells.get, self.columns)))
        return people, lines

    async def send(self, text, **answers):
        body = {"what": "people", "csv": text, "sync": True, "adopt": True, "answers": self.answers | answers}
        return await (await self.node.post(f"{API}/admin/import", body, self.admin)).json(content_type=None)

    async def import_whole_list(self):
        (people, lines), confirmed = self.table(), {}
        while errors := (await self.send("\n".join(lines) + "\n", **confirmed))["lines"]:
            for error in errors:
                if error["code"] == "many-leavers":
                    confirmed[error["question"]] = "block"
                    continue
                assert error["code"] == "ambiguous-match", f"needless error: {error}"
                person = people[error["line"] - 2]
                # No account ever gets the id of somebody who was rehired and left again between two lists.
                listed_id = listing_of(self.state, person.user_id).employee_id
                is_unknown_leaver = not person.works_here and person.employee_id != listed_id
                assert self.may_ask or is_unknown_leaver, f"needless question: {error}"
                user_id = self.state.accounts.users_by_login[error["value"].partition(",")[0]]
                is_same = person.user_id == user_id
                self.answers[error["question"]] = "same" if is_same else "new"
        self.may_ask = False
        assert (await self.node.post(f"{API}/admin/invitations/people", {}, self.admin)).ok

    async def import_cut_list(self):
        """Import a file that ends inside a row, which must be refused, or that lacks its last rows, which the next list repairs."""
        people, lines = self.table()
        if self.touched or self.rng.random() < 0.5:
            cut = "\n".join(lines[:-1])
            view = await self.send(cut[: cut.rindex(",") - self.rng.randrange(1, 9)])
            assert [error["code"] for error in view["lines"]] == ["file-cut"], "a cut file was imported"
        elif not (await self.send("\n".join(lines[:-2]) + "\n"))["lines"]:
            for person in people[-2:]:
                person.is_administrator = False

    # --- what must hold afterwards ---

    async def check_accounts(self):
        state = self.state
        by_id = {listing_of(state, user_id).employee_id: user_id for user_id in state.accounts.users}
        for person in self.staff():
            assert person.employee_id in by_id, f"{person} has no account"
            person.user_id = person.user_id or by_id[person.employee_id]
            assert sum(other.user_id == person.user_id for other in self.people) == 1, (
                f"{person} and a colleague share an account"
            )
            assert person.user_id == by_id[person.employee_id], f"{person} got a second account"
            assert not is_blocked(state, person.user_id), f"{person} works here and is blocked"
            status, user = state.accounts.statuses[person.user_id], state.accounts.users[person.user_id]
            assert (status.listing.address, user.display_name) == (person.address, person.name), (
                f"{person} is out of date"
            )
            assert bool(status.staff_of) == person.runs_front_desk, f"{person} lost the front desk"
            assert (user.role == "admin") == person.is_administrator, f"{person} has the wrong role"
        for person in self.people:
            if person.user_id and not person.works_here:
                assert is_blocked(state, person.user_id), f"{person} has left and is not blocked"
                person.is_administrator = False

    def deliver_mail(self):
        state, services = self.state, self.services
        for index, position, event in state.feed.after(self.mailed_until, 10_000):
            self.mailed_until = index, position
            if not isinstance(event, Invited | ResetAsked | NotificationsSet):
                continue
            if (to := addressee(state, (index, position), event)) is None:
                continue
            if isinstance(event, Invited):
                mail = "invitation", services.invitation_secrets.new(event.invitation_id)
            elif isinstance(event, ResetAsked):
                mail = "reset", services.reset_secrets.new(state.accounts.resets[event.user_id].id)
            else:
                mail = "code", services.address_codes.code(event.user_id, to.address)
            self.mailboxes[to.address].append(mail)

    async def use_mailboxes(self):
        """Let people read their mail. An address that changed hands is also tried with "Forgot password", even if it is nobody's."""
        addresses, self.touched = [*self.touched, self.rng.choice(self.staff()).address], {}
        for address in dict.fromkeys(addresses):
            owner = self.owner_of(address)
            if owner is None or self.rng.random() < 0.7:
                await self.node.post(f"{API}/auth/reset", {"login": address})
            self.deliver_mail()
            # Some people leave their mail unread, so that it is still there for the mailbox's next owner.
            while self.mailboxes[address] and (owner is None or self.rng.random() < 0.6):
                await self.use_mail(owner, *self.mailboxes[address].pop(0))

    async def use_mail(self, owner, kind, code):
        if kind == "code":
            if (
                owner
                and owner.password
                and (token := await self.log_in(owner, owner.address) or await self.log_in(owner))
            ):
                await self.node.post(f"{API}/me/notifications/confirm", {"code": code}, token)
            return
        password, users = f"a long pass phrase {self.number()}", dict(self.state.accounts.users)
        path, name = (
            ("invitation/accept", "password") if kind == "invitation" else ("reset/confirm", "new_password")
        )
        if (await self.node.post(f"{API}/auth/{path}", {"code": code, name: password})).ok:
            (opened,) = (
                key
                for key, user in users.items()
                if self.state.accounts.users[key].password_hash != user.password_hash
            )
            assert owner and opened == owner.user_id, f"a link let {owner} into {users[opened].login}"
            owner.password = password
            assert await self.log_in(owner), f"{owner} cannot log in"

    async def log_in(self, person, name=""):
        name = name or self.state.accounts.users[person.user_id].login
        response = await self.node.post(f"{API}/auth/login", {"login": name, "password": person.password})
        if not response.ok:
            return ""
        person.sessions = [*person.sessions[-1:], (await response.json())["access_token"]]
        await self.check_session(person, person.sessions[-1])
        return person.sessions[-1]

    async def check_session(self, person, token):
        if (response := await self.node.get(f"{API}/me", token)).ok:
            assert person.works_here and (await response.json())["id"] == person.user_id, (
                f"{person} is in the wrong account"
            )

    async def check_credentials(self):
        """Check every session in the state, and let the latest leaver and one other person try their passwords."""
        owners = {person.user_id: person for person in self.people}
        for user_id in self.state.accounts.sessions_by_user:
            assert user_id not in owners or owners[user_id].works_here, (
                f"{owners[user_id]} has left and has a session"
            )
        if joined := [person for person in self.people if person.password]:
            for person in [
                *[person for person in joined if not person.works_here][-1:],
                self.rng.choice(joined),
            ]:
                for token in person.sessions[-1:]:
                    await self.check_session(person, token)
                await self.log_in(person, person.address)
                assert bool(await self.log_in(person)) == person.works_here, f"{person} has the wrong access"

    async def give_a_role(self):
        person = self.rng.choice(self.staff())
        path = f"{API}/admin/users/{person.user_id}"
        if self.rng.random() < 0.5:
            person.runs_front_desk = (
                await self.node.post(f"{path}/staff", {"staff_of": ["hq"]}, self.admin)
            ).ok
        elif person.password and self.rng.random() < 0.5:
            person.is_administrator = (await self.node.post(f"{path}/promote", {}, self.admin)).ok


EVENTS = (
    Office.hire, Office.leave, Office.leave, Office.namesake_succeeds, Office.rehire, Office.marry, Office.swap_addresses,
    Office.change_columns,
)  # fmt: skip
