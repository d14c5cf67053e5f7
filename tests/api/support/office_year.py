"""A model of an office whose staff list is imported every night with `sync`, and whose people use every link in their mailboxes.

The model knows who everybody is, and answers the import's questions truthfully: at once, or every few weeks while `hold` lets the
rows wait. After each night, every password, link and session must open only its own person's account, every plain leaver must be
blocked, and "Forgot password" must send everybody who works here a link or advice.

The office reuses its leavers' ids and mailboxes. Between two lists, an administrator may import an old sheet or unblock a leaver.
"""

import random
from collections import defaultdict
from dataclasses import dataclass, field
from unittest.mock import patch

from deskraft.api.app import SERVICES
from deskraft.api.imports import plans
from deskraft.statemachine.accounts.addresses import pause_cause
from deskraft.statemachine.accounts.password_recovery.model import ResetAsked
from deskraft.statemachine.accounts.registration.model import Invited
from deskraft.statemachine.accounts.users.rules import is_blocked
from deskraft.statemachine.delivery.notifications.model import NotificationsSet
from deskraft.statemachine.delivery.notifications.rules import addressee
from deskraft.statemachine.imports.updates import listing_of
from tests.api.support.delivery import open_mail_sink

API = "/api/v1"
FIRST_NAMES = ("Anna", "Axel", "Ben", "Cora", "Ida", "Max")
LAST_NAMES = ("Berg", "Falk", "Holm", "Horn", "Lind")
# Without employee ids, nothing tells namesakes at one address apart, so such an office has enough surnames to avoid them.
MORE_LAST_NAMES = tuple(
    f"{name}{middle}{end}" for name in LAST_NAMES for middle in "aeiou" for end in ("n", "r", "s")
)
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
    sessions: list[str] = field(default_factory=list, repr=False)
    runs_front_desk: bool = False
    is_administrator: bool = False
    is_id_passed_on: bool = False
    is_unblocked: bool = False  # An administrator has let this leaver in again.
    unusual_status: str = ""  # A status that the import cannot know.
    applied: tuple = ()  # The `cells` of the last list that did not hold this person.

    @property
    def status(self):
        return self.unusual_status or ("Active" if self.works_here else "Terminated")

    @property
    def cells(self):
        return self.name, self.address, self.employee_id, self.status

    @property
    def traits(self):
        """The addresses and the words of the names by which a list can confuse this person with another."""
        return set(" ".join((self.name, self.address, *self.applied[:2])).split())


class SyncedOffice:
    def __init__(self, node, seed, *, has_ids=True, answers_every=1):
        self.has_ids = has_ids
        self.answers_every = answers_every  # In lists. Above 1, the lists are imported with `hold`.
        self.waiting: list[Employee] = []  # The people whose rows the last list held.
        self.held_rows = 0  # In all lists.
        self.old_sheets = 0  # Those that applied.
        self.names: set[str] = set()
        self.node = node
        self.rng = random.Random(seed)
        self.count = 0
        self.state = node.replica.state
        self.services = node.client.app[SERVICES]
        self.people: list[Employee] = []
        self.columns = ["Employee ID", "Name", "Email", "Department", "Status"]
        if not has_ids:
            self.columns.remove("Employee ID")
        self.answers: dict[str, str] = {}
        # By address: (kind, code). A mailbox's next owner can read its old mail.
        self.mailboxes = defaultdict(list)
        self.mailed_until = (0, 0)
        self.touched: dict[str, None] = {}  # The addresses that changed hands since the last imported list.
        self.may_ask = False  # Something has happened that the list alone cannot explain.

    async def run(self, nights, days_between=1):
        await open_mail_sink(self.node)
        for _ in range(STAFF_AT_START):
            self.hire()
        for night in range(nights):
            self.admin = await self.node.admin()
            for _ in range(self.rng.choice((0, 1, 1, 2)) if night else 0):
                self.rng.choice(EVENTS)(self)
            if night and self.rng.random() < 0.15:
                await self.import_cut_list()
            else:
                await self.import_whole_list(is_answered=night % self.answers_every == 0)
                await self.check_accounts()
                if self.rng.random() < 0.3:
                    await self.unblock_by_hand()
                if self.rng.random() < 0.3:
                    await self.import_old_sheet()
                await self.use_mailboxes()
                await self.check_credentials()
                await self.check_everybody_is_told_how_to_get_in()
                await self.give_a_role()
            await self.end_day(days_between)

    async def end_day(self, days):
        self.node.replica.advance(days * 86_400)

    # --- what happens by day ---

    def number(self):
        self.count += 1
        return self.count

    def staff(self):
        return [person for person in self.people if person.works_here]

    def owner_of(self, address):
        return next((person for person in self.staff() if person.address == address), None)

    def possible_owner_of(self, address):
        """Return the leaver who keeps this address, because of an unblocking by hand or a status that no list has explained."""
        unexplained = [person for person in self.waiting if person.unusual_status and self.has_access(person)]
        for person in self.people:
            settings = self.state.notifications.settings.get(person.user_id)
            if person.is_unblocked and settings and settings.address == address:
                return person
        return next((person for person in unexplained if person.address == address), None)

    def fresh_address(self):
        """Return a new address or, as often, one that somebody had before."""
        free = [address for address in self.mailboxes if not self.owner_of(address)]
        is_reused = bool(free) and self.rng.random() < 0.5
        self.may_ask |= is_reused
        return self.rng.choice(free[-3:]) if is_reused else f"box{self.number()}@example.org"

    def move(self, person, address):
        self.touched.update(dict.fromkeys((person.address, address)))
        person.address = address

    def name_for(self, first_name="", last_name=""):
        """Return a name with this first or last name. Without employee ids, it is one that nobody has had."""
        first_names = [first_name] if first_name else FIRST_NAMES
        last_names = LAST_NAMES if self.has_ids else MORE_LAST_NAMES
        names = [f"{first} {last}" for first in first_names for last in last_names]
        if not self.has_ids:
            self.may_ask = True
            names = [name for name in names if name not in self.names]
        name = self.rng.choice([name for name in names if name.endswith(last_name)] or names)
        self.names.add(name)
        return name

    def hire(self, name="", address=""):
        name = name or self.name_for()
        self.may_ask |= any(person.name == name for person in self.people)
        person = Employee(f"E{self.number()}", name, address or self.fresh_address(), self.rng.choice(TEAMS))
        self.people.append(person)
        self.move(person, person.address)

    def leave(self):
        # The model knows a person's account only after an import.
        person = self.rng.choice([person for person in self.staff() if person.user_id])
        if len(self.staff()) > STAFF_AT_START - 2:
            person.works_here = False
            person.unusual_status = ""
            person.is_listed = self.rng.random() < 0.5
            self.move(person, person.address)
        return person

    def namesake_succeeds(self):
        """Hire somebody with a leaver's address and name or, without employee ids, surname."""
        leaver = self.leave()
        if not leaver.works_here:
            name = leaver.name if self.has_ids else self.name_for(last_name=leaver.name.split()[1])
            self.hire(name, leaver.address)

    def reuse_id(self):
        """Give a leaver's id, and sometimes the mailbox, to a newcomer with the same first name. A list has seen the leaver go."""
        leavers = [person for person in self.people if not person.works_here and self.is_id_free(person)]
        if not leavers:
            return
        leaver = leavers[-1]
        name = self.name_for(first_name=leaver.name.split()[0])
        if name in self.names_under(leaver.employee_id):
            return
        takes_mailbox = not self.owner_of(leaver.address) and self.rng.random() < 0.5
        self.hire(name, leaver.address if takes_mailbox else "")
        self.people[-1].employee_id = leaver.employee_id
        leaver.is_listed = False
        leaver.is_id_passed_on = True
        self.may_ask = True

    def is_id_free(self, leaver):
        was_blocked = is_blocked(self.state, leaver.user_id) or leaver.is_unblocked
        return was_blocked and not leaver.is_id_passed_on

    def names_under(self, employee_id):
        """Return the names that accounts have with this id. Nothing can tell apart two people who share both id and name."""
        listings = (listing_of(self.state, user_id) for user_id in self.state.accounts.users)
        return {listing.display_name for listing in listings if listing.employee_id == employee_id}

    def get_unusual_status(self):
        person = self.rng.choice([person for person in self.people if person.is_listed])
        person.unusual_status = f"Code {self.number()}"

    def rehire(self):
        leavers = [person for person in self.people if not (person.works_here or person.is_id_passed_on)]
        for person in leavers[-1:]:
            self.move(person, self.fresh_address() if self.owner_of(person.address) else person.address)
            person.works_here = True
            person.is_listed = True
            person.unusual_status = ""
            # With a new id, the name or the address must be one that a list has shown, or nothing could identify the person.
            listing = listing_of(self.state, person.user_id)
            is_recognisable = person.name == listing.display_name or person.address == listing.address
            self.may_ask |= person.name != listing.display_name
            if not self.has_ids:
                person.name = listing.display_name
                self.may_ask = True
            elif self.rng.random() < 0.5 and is_recognisable:
                person.employee_id = f"E{self.number()}"
                self.may_ask = True

    def is_recognisable_after_a_change(self, person):
        """Return False for a returner whom no list has unblocked yet: only the old name or address may identify that account."""
        is_returning = is_blocked(self.state, person.user_id) or person.is_unblocked
        return person.address not in self.touched and not is_returning

    def marry(self):
        person = self.rng.choice(self.staff())
        if self.is_recognisable_after_a_change(person):
            name = self.name_for(first_name=person.name.split()[0])
            if name not in self.names_under(person.employee_id):
                person.name = name
            self.move(person, self.fresh_address())

    def swap_addresses(self):
        one, other = self.rng.sample(self.staff(), 2)
        if self.is_recognisable_after_a_change(one) and self.is_recognisable_after_a_change(other):
            self.may_ask |= not self.has_ids
            address = one.address
            self.move(one, other.address)
            self.move(other, address)

    def change_columns(self):
        self.columns = list(dict.fromkeys((*self.columns, self.rng.choice(list(NEW_COLUMNS)))))
        self.rng.shuffle(self.columns)

    async def unblock_by_hand(self):
        """Unblock a leaver: one whom a held row may mean or, more rarely, any other."""
        leavers = [
            person
            for person in self.people
            if not person.works_here and is_blocked(self.state, person.user_id)
        ]
        if self.rng.random() < 0.8:
            leavers = list(filter(self.may_be_meant_by_held_row, leavers))
        for person in leavers[-1:]:
            assert (await self.node.post(f"{API}/admin/users/{person.user_id}/unblock", {}, self.admin)).ok
            await self.node.post(f"{API}/admin/users/{person.user_id}/demote", {}, self.admin)
            person.is_unblocked = True

    async def import_old_sheet(self):
        """Import a team's sheet without `sync`. It has recent leavers too, and predates the changes in the held rows."""
        team = self.rng.choice(TEAMS)
        lines = ["Name,Email,Employee ID"]
        for person in self.people:
            if (
                person.team == team
                and person.applied
                and (person.works_here or self.may_be_meant_by_held_row(person))
            ):
                name, address, employee_id, _ = person.applied
                lines.append(f"{name},{address},{employee_id if self.has_ids else ''}")
        body = {"what": "people", "csv": "\n".join(lines)}
        self.old_sheets += (await self.node.post(f"{API}/admin/import", body, self.admin)).ok

    # --- the nightly import ---

    def table(self):
        people = [person for person in self.people if person.is_listed]
        self.rng.shuffle(people)
        lines = [",".join(self.columns)]
        for person in people:
            cells = {name: self.rng.choice(values) for name, values in NEW_COLUMNS.items()} | {
                "Employee ID": person.employee_id, "Name": person.name, "Email": person.address,
                "Department": person.team, "Status": person.status,
            }  # fmt: skip
            lines.append(",".join(cells.get(name, "") for name in self.columns))
        return people, lines

    async def send(self, text, query="", **answers):
        body = {"what": "people", "csv": text, "sync": True, "answers": self.answers | answers}
        body["hold"] = self.answers_every > 1
        # The model reads the held rows from the preview, so that must list them all.
        with patch.object(plans, "MAX_ROWS_SHOWN", len(self.people)):
            response = await self.node.post(f"{API}/admin/import{query}", body, self.admin)
        return await response.json(content_type=None)

    async def import_whole_list(self, *, is_answered):
        people, lines = self.table()
        confirmed = {}
        self.blocked_before = {
            person.user_id for person in self.people if is_blocked(self.state, person.user_id)
        }
        text = "\n".join(lines) + "\n"
        if self.answers_every == 1:
            await self.answer_preview(people, text)
        while True:
            view = await self.send(text, **confirmed)
            errors = view["lines"]
            if is_answered and not errors:
                errors = [doubt for doubt in view["held"] if doubt["question"]]
            if not errors:
                break
            for error in errors:
                if error["code"] == "many-leavers":
                    confirmed[error["question"]] = "block"
                else:
                    assert is_answered, f"one row stopped the list: {error}"
                    self.answers[error["question"]] = self.answer(people[error["line"] - 2], error)
        self.waiting = [people[row["line"] - 2] for row in view["preview"] if row["reason"] == "held"]
        self.held_rows += len(self.waiting)
        assert not (is_answered and self.waiting), f"no answer releases {view['held']}"
        for person in self.waiting:
            changed = [other for other in self.waiting if self.has_changed(other)]
            assert any(person.traits & other.traits for other in changed), f"{person} waits needlessly"
        self.may_ask = bool(self.waiting)
        await self.invite_newcomers()

    async def invite_newcomers(self):
        """Invite everybody, and then name those of the skipped people who do work here at that address."""
        path = f"{API}/admin/invitations/people"
        skipped = (await (await self.node.post(path, {}, self.admin)).json())["skipped"]
        owners = {person.address: person.user_id for person in self.staff()}
        if user_ids := [line["user_id"] for line in skipped if owners.get(line["email"]) == line["user_id"]]:
            assert (await self.node.post(path, {"user_ids": user_ids}, self.admin)).ok

    def has_changed(self, person):
        """Return whether the row is new, or is a returner's whose unblocked account had to give up its address."""
        has_only_name = person.is_unblocked and not listing_of(self.state, person.user_id).address
        return person.cells != person.applied or has_only_name

    async def answer_preview(self, people, text):
        """Answer a dry run, as a terminal does. Without `hold`, the import would otherwise assume some of the answers."""
        while True:
            view = await self.send(text, "?dry_run=true")
            lines = [*view["lines"], *view["held"], *view["warnings"]]
            questions = [line for line in lines if line["question"] and line["code"] != "many-leavers"]
            if not questions:
                return
            assert not any(line["question"] in self.answers for line in questions), (
                f"no answer releases {questions}"
            )
            for line in questions:
                self.answers[line["question"]] = self.answer(people[line["line"] - 2], line)

    def answer(self, person, error):
        if error["code"] == "ambiguous-leaver" and person.unusual_status:
            return "stays" if person.works_here else "left"
        assert error["code"] == "ambiguous-match", f"needless error: {error}"
        assert self.may_ask or self.has_left_unrecognisably(person), f"needless question: {error}"
        user_id = self.state.accounts.users_by_login[error["value"].partition(",")[0]]
        return "same" if person.user_id == user_id else "new"

    def has_left_unrecognisably(self, person):
        """Return whether the person got a new id or name, and left before a list gave it to the account."""
        if person.works_here or not person.user_id:
            return False
        listing = listing_of(self.state, person.user_id)
        has_new_id = self.has_ids and person.employee_id != listing.employee_id
        return has_new_id or person.name != listing.display_name

    async def import_cut_list(self):
        """Import a file that ends inside a row, which must be refused, or that lacks its last rows, which the next list repairs."""
        people, lines = self.table()
        if self.touched or self.waiting or self.rng.random() < 0.5:
            cut = "\n".join(lines[:-1])
            view = await self.send(cut[: cut.rindex(",") - self.rng.randrange(1, 9)])
            assert [error["code"] for error in view["lines"]] == ["file-cut"], "a cut file was imported"
        elif not (await self.send("\n".join(lines[:-2]) + "\n"))["lines"]:
            held_ids = {user_id for row in self.state.held_rows.by_key.values() for user_id in row.user_ids}
            for person in people[-2:]:
                # A missing person is not blocked while a held row may mean the account.
                if person.user_id not in held_ids:
                    person.is_administrator = False

    # --- what must hold afterwards ---

    async def check_accounts(self):
        state = self.state
        listings = {user_id: listing_of(state, user_id) for user_id in state.accounts.users}
        by_key = {
            (listing.employee_id, listing.display_name): user_id for user_id, listing in listings.items()
        }
        for person in self.staff():
            if person in self.waiting:
                continue
            key = (person.employee_id if self.has_ids else "", person.name)
            assert key in by_key, f"{person} has no account"
            person.applied = person.cells
            person.is_unblocked = False
            person.user_id = person.user_id or by_key[key]
            assert sum(other.user_id == person.user_id for other in self.people) == 1, (
                f"{person} and a colleague share an account"
            )
            assert person.user_id == by_key[key], f"{person} got a second account"
            assert not is_blocked(state, person.user_id), f"{person} works here and is blocked"
            status = state.accounts.statuses[person.user_id]
            user = state.accounts.users[person.user_id]
            assert (status.listing.address, user.display_name) == (person.address, person.name), (
                f"{person} is out of date"
            )
            assert bool(status.staff_of) == person.runs_front_desk, f"{person} lost the front desk"
            assert (user.role == "admin") == person.is_administrator, f"{person} has the wrong role"
        for person in self.people:
            if not person.works_here and person.user_id in self.blocked_before:
                assert is_blocked(state, person.user_id), f"a list has reopened the account of {person}"
            if is_blocked(state, person.user_id):
                person.is_administrator = False
                person.is_unblocked = False
            elif not (person.works_here or person.is_unblocked):
                assert self.may_be_meant_by_held_row(person), f"{person} has left and is not blocked"
        for person in self.waiting:
            is_blocked_now = is_blocked(state, person.user_id) and person.user_id not in self.blocked_before
            assert not (is_blocked_now and person.works_here), f"{person} waits and is blocked"

    def may_be_meant_by_held_row(self, person):
        # An account keeps its earlier address until its owner confirms the listed one.
        settings = self.state.notifications.settings.get(person.user_id)
        traits = person.traits | {settings and settings.address}
        return any(traits & other.traits for other in self.waiting)

    def has_access(self, person):
        """Return whether the person's password should work. An account that a held row may mean stays as it is."""
        if self.may_be_meant_by_held_row(person):
            return not is_blocked(self.state, person.user_id)
        return person.works_here or person.is_unblocked

    async def check_everybody_is_told_how_to_get_in(self):
        self.deliver_mail()
        for person in self.staff():
            mailbox = self.mailboxes[person.address]
            unread = len(mailbox)
            await self.node.post(f"{API}/auth/reset", {"login": person.address})
            self.deliver_mail()
            assert len(mailbox) == unread + 1, f"{person} is locked out in silence"
            if mailbox.pop()[0] == "reset":
                opened = next(reversed(self.state.accounts.resets))
                assert opened == person.user_id, f"a link let {person} into another account"

    def deliver_mail(self):
        state = self.state
        services = self.services
        for index, position, event in state.feed.after(self.mailed_until, 10_000):
            self.mailed_until = index, position
            if not isinstance(event, Invited | ResetAsked | NotificationsSet):
                continue
            if (to := addressee(state, (index, position), event)) is None:
                continue
            if isinstance(event, Invited):
                mail = "invitation", services.invitation_secrets.new(event.invitation_id)
            elif isinstance(event, ResetAsked) and event.advice:
                mail = "advice", ""
            elif isinstance(event, ResetAsked):
                mail = "reset", services.reset_secrets.new(state.accounts.resets[event.user_id].id)
            else:
                mail = "code", services.address_codes.code(event.user_id, to.address, to.code_epoch)
            self.mailboxes[to.address].append(mail)

    async def use_mailboxes(self):
        """Let people read their mail. An address that changed hands is also tried with "Forgot password", even if it is nobody's."""
        addresses = [*self.touched, self.rng.choice(self.staff()).address]
        self.touched = {}
        for address in dict.fromkeys(addresses):
            owner = self.owner_of(address) or self.possible_owner_of(address)
            if owner is None or self.rng.random() < 0.7:
                await self.node.post(f"{API}/auth/reset", {"login": address})
            if owner is not None:
                await self.ask_for_code(owner)
            self.deliver_mail()
            # Some people leave their mail unread, so that it is still there for the mailbox's next owner.
            while self.mailboxes[address] and (owner is None or self.rng.random() < 0.6):
                await self.use_mail(owner, *self.mailboxes[address].pop(0))

    async def ask_for_code(self, person):
        """Log in and request a code, as the page asks a person to do whose emails are paused."""
        if (
            person.password
            and pause_cause(self.state, person.user_id)
            and (token := await self.log_in(person))
        ):
            await self.node.post(f"{API}/me/notifications/code", {}, token)

    async def use_mail(self, owner, kind, code):
        if kind == "advice":
            return
        if kind == "code":
            if (
                owner
                and owner.password
                and (token := await self.log_in(owner, owner.address) or await self.log_in(owner))
            ):
                await self.node.post(f"{API}/me/notifications/confirm", {"code": code}, token)
            return
        password = f"a long pass phrase {self.number()}"
        users = dict(self.state.accounts.users)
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
            assert self.has_access(person) and (await response.json())["id"] == person.user_id, (
                f"{person} is in the wrong account"
            )

    async def check_credentials(self):
        """Check every session in the state, and let the latest leaver and one other person try their passwords."""
        owners = {person.user_id: person for person in self.people}
        for user_id in self.state.accounts.sessions_by_user:
            assert user_id not in owners or self.has_access(owners[user_id]), (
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
                assert bool(await self.log_in(person)) == self.has_access(person), (
                    f"{person} has the wrong access"
                )

    async def give_a_role(self):
        person = self.rng.choice(self.staff())
        if person in self.waiting:
            return
        path = f"{API}/admin/users/{person.user_id}"
        if self.rng.random() < 0.5:
            person.runs_front_desk = (
                await self.node.post(f"{path}/staff", {"staff_of": ["hq"]}, self.admin)
            ).ok
        elif person.password and self.rng.random() < 0.5:
            person.is_administrator = (await self.node.post(f"{path}/promote", {}, self.admin)).ok


EVENTS = (
    SyncedOffice.hire,
    SyncedOffice.leave,
    SyncedOffice.leave,
    SyncedOffice.namesake_succeeds,
    SyncedOffice.rehire,
    SyncedOffice.marry,
    SyncedOffice.swap_addresses,
    SyncedOffice.change_columns,
    SyncedOffice.get_unusual_status,
    SyncedOffice.reuse_id,
)
