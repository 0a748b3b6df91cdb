"""People try to get rights that they do not have. They use the command, with real tokens of Gitea."""

import re
from collections.abc import Callable
from typing import Any

from journey.release import CHECKOUT
from journey.shell import NOT_ALLOWED, eventually, same
from journey.team.company import Session, call
from journey.team.site import Team

ALL: list[Callable[[Team], None]] = []
step = ALL.append

DANA = "dana@example.com"
MALLORY = "mallory@example.com"
RULES = """
rules:
  - name: billing
    actions: [grant]
    targets: [billing-db]
    callers: [everyone]
    approvals: 2
    approvers: [dana@example.com, frank@example.com, gus@example.com]
  - {name: wiki, actions: [grant, revoke], targets: [wiki], callers: [everyone, "group:on-call"], subjects: ["*"]}
"""


class Account:
    """A user of Gitea with a terminal."""

    def __init__(self, team: Team, name: str) -> None:
        self.team = team
        self.name = name
        self.shell = team.operator.inside(team.folder).given(HOME=str(team.folder / name))

    def renewed(self, exits: int = 0, **changes: Any) -> dict[str, Any]:
        """Changes the account at Gitea, and returns the claims of its next token."""
        self.team.company.api("PATCH", f"/admin/users/{self.name}", {"login_name": self.name, "source_id": 0} | changes)
        return Session(self.shell).renew(exits)

    def api(self, method: str, path: str, body: Any = None) -> tuple[int, Any]:
        return call(method, self.team.url + path, Session(self.shell).token(), body)

    def get(self, path: str) -> Any:
        return self.api("GET", path)[1]

    def is_refused(self, line: str, cause: str) -> None:
        self.shell.muster(line, exits=NOT_ALLOWED, says=cause)


@step
def an_own_organization_gives_no_right(team: Team) -> None:
    dana, mallory = (Account(team, name) for name in ("dana", "mallory"))
    for account in (dana, mallory):
        team.person(account.name).log_in(account.shell)
    [readers] = re.findall(r"^readers: .*$", (CHECKOUT / "docs/reference/RULES.md").read_text(), re.MULTILINE)
    team.replace_rules(readers + RULES)
    eventually("the new rules", lambda: dana.get("/me")["is_owner"])
    eventually("the webhook of a push", lambda: any("hint_sent" in line and "push" in line for line in team.log()))
    for name in ("muster-operators", "operators", "auditors"):
        team.company.api("POST", "/orgs?sudo=mallory", {"username": name})
    assert "muster-operators" in mallory.renewed()["groups"]
    me = mallory.get("/me")
    same((me["person"], me["is_operator"], me["is_reader"]), (MALLORY, False, False))
    for line in ("rules check", "doctor"):
        team.operator.muster(line)
        same(re.findall(r"can join the group (\S+)", team.operator.transcript[-1]), ["on-call"])


@step
def an_offboarded_owner_can_do_nothing(team: Team) -> None:
    dana, mallory = (Account(team, name) for name in ("dana", "mallory"))
    status, answer = mallory.api("POST", "/requests", {"action": "grant", "subject_id": MALLORY, "target_key": "billing-db"})
    assert status == 202, answer
    proposal = answer["proposal_id"]
    dana.shell.muster(f"approve {proposal} --yes")
    same(mallory.get(f"/proposals/{proposal}")["given"], 1)
    team.operator.muster(f"offboard {DANA} --reason left", says="is locked out, with the account")
    same(mallory.get(f"/proposals/{proposal}")["given"], 0)
    mallory.is_refused(f"grant {DANA} wiki", "must run `muster unlock`")
    for changes in ({"prohibit_login": True}, {"email": "gus@example.com"}):
        dana.renewed(NOT_ALLOWED, **changes)
        for line in (f"grant {DANA} wiki --for 1h", f"approve {proposal} --yes", "revoke bob@example.com wiki", "doctor"):
            dana.is_refused(line, "locked out")


@step
def an_address_without_email_verified_names_no_person(team: Team) -> None:
    mallory = Account(team, "mallory")
    # Gitea sends the claim for each active account, and leaves it out for the others.
    claims = mallory.renewed(active=False)
    assert claims["email"] == MALLORY and "email_verified" not in claims, claims
    mallory.is_refused(f"grant {MALLORY} wiki", "ASSUME_EMAIL_VERIFIED")
    assert mallory.renewed(active=True)["email_verified"] is True


@step
def another_address_makes_no_owner(team: Team) -> None:
    mallory = Account(team, "mallory")
    [proposal] = [one["proposal_id"] for one in mallory.get("/proposals?status=OPEN")["proposals"]]
    claims = mallory.renewed(NOT_ALLOWED, email="frank@example.com")
    mallory.is_refused(f"approve {proposal} --yes", "bound to another person")
    # Even after an operator has accepted the new address, the account cannot approve its own access.
    team.operator.muster(f"bind frank@example.com --issuer {claims['iss']} --sub {claims['sub']} --reason renamed")
    path = f"/proposals/{proposal}"
    status, answer = mallory.api("POST", f"{path}/decisions", {"verdict": "approve", "hash": mallory.get(path)["hash"]})
    assert status == 403 and "the requester and the subject" in answer["detail"], answer


@step
def an_account_outside_the_organization_is_refused(team: Team) -> None:
    mallory = Account(team, "mallory")
    team.company.api("DELETE", "/orgs/acme/members/mallory")
    mallory.renewed(NOT_ALLOWED)
    mallory.is_refused("grant frank@example.com wiki", "only members")
