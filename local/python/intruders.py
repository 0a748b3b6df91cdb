"""The part of sign_in_test.py in which people try to get in who do not belong. They use the command, with real tokens of Gitea."""

import base64
import json
import re
import subprocess
from typing import Any

from playwright.sync_api import Browser

from company import Company, Person, call
from install_guide import ROOT, Installation, wait_for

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
NOT_ALLOWED = 3


def muster(variables: dict[str, str], line: str) -> tuple[int, str]:
    words = ["muster", "--url", variables["MUSTER_URL"], *line.split()]
    done = subprocess.run(words, env=variables, stdin=subprocess.DEVNULL, capture_output=True, text=True, check=False)
    return done.returncode, done.stdout + done.stderr


class Account:
    """A new user of Gitea, after `muster login`."""

    def __init__(self, browser: Browser, installation: Installation, name: str) -> None:
        self.name = name
        self.company = installation.company
        self.url = installation.url
        self.home = installation.folder / name
        self.variables = installation.variables | {"MUSTER_PROFILES": str(self.home / "profiles.toml")}
        account = {"username": name, "email": f"{name}@example.com", "password": self.company.password, "must_change_password": False}
        self.company.api("POST", "/admin/users", account)
        page = Person(browser, self.url).page
        with subprocess.Popen(["muster", "--url", self.url, "login"], env=self.variables, stderr=subprocess.PIPE, text=True) as login:
            try:
                page.goto(next(line.strip() for line in login.stderr or () if "/login/oauth/" in line))
                self.company.sign_in(page, name)
                assert login.wait(60) == 0
            finally:
                login.kill()
        # The page stays open: Chromium may never answer a close while the page loads.
        [self.session] = (self.home / "sessions").glob("*.json")

    def renewed(self, **changes: Any) -> dict[str, Any]:
        """Changes the account at Gitea, lets the command renew the session, and returns the claims of the new token."""
        self.company.api("PATCH", f"/admin/users/{self.name}", {"login_name": self.name, "source_id": 0} | changes)
        session = json.loads(self.session.read_text())
        session["tokens"]["expires_at"] = 0
        self.session.write_text(json.dumps(session))
        _, printed = muster(self.variables, "status")
        assert json.loads(self.session.read_text())["tokens"]["expires_at"] > 0, printed
        claims: dict[str, Any] = json.loads(base64.urlsafe_b64decode(self.token().split(".")[1] + "=="))
        return claims

    def token(self) -> str:
        return str(json.loads(self.session.read_text())["tokens"]["bearer"])

    def get(self, path: str) -> Any:
        return call("GET", self.url + path, self.token())[1]

    def is_refused(self, line: str, cause: str) -> None:
        code, printed = muster(self.variables, line)
        assert code == NOT_ALLOWED and cause in printed, f"{self.name}: {line}: exit {code}: {printed}"


class Intruders:
    dana: Account
    mallory: Account
    proposal: str

    def __init__(self, browser: Browser, company: Company, installation: Installation) -> None:
        self.browser = browser
        self.company = company
        self.installation = installation

    def an_own_organization_gives_no_right(self) -> None:
        installation = self.installation
        self.dana, self.mallory = (Account(self.browser, installation, name) for name in ("dana", "mallory"))
        [readers] = re.findall(r"^readers: .*$", (ROOT / "docs/reference/RULES.md").read_text(), re.MULTILINE)
        installation.run("git pull --rebase")
        (installation.checkout / "muster-rules.yaml").write_text(readers + RULES)
        installation.run("git commit --all --message 'Name other owners'; git push")
        wait_for("the new rules apply", lambda: self.dana.get("/me")["is_owner"])
        wait_for("Gitea has reported the push", lambda: re.search("hint_sent.*push|push.*hint_sent", installation.log.read_text()))
        for name in ("muster-operators", "operators", "auditors"):
            self.company.api("POST", "/orgs?sudo=mallory", {"username": name})
        assert "muster-operators" in self.mallory.renewed()["groups"]
        me = self.mallory.get("/me")
        assert (me["person"], me["is_operator"], me["is_reader"]) == (MALLORY, False, False), me
        for line in (f"rules check {installation.checkout}/muster-rules.yaml", "doctor"):
            _, printed = muster(installation.variables, line)
            assert re.findall(r"can join the group (\S+)", printed) == ["on-call"], printed

    def an_offboarded_owner_can_do_nothing(self) -> None:
        dana = self.dana
        mallory = self.mallory
        asked = {"action": "grant", "subject_id": MALLORY, "target_key": "billing-db"}
        status, answer = call("POST", f"{mallory.url}/requests", mallory.token(), asked)
        assert status == 202, answer
        self.proposal = answer["proposal_id"]
        assert muster(dana.variables, f"approve {self.proposal} --yes")[0] == 0
        assert mallory.get(f"/proposals/{self.proposal}")["given"] == 1
        code, printed = muster(self.installation.variables, f"offboard {DANA} --reason left")
        assert code == 0 and "is locked out, with the account" in printed, printed
        assert mallory.get(f"/proposals/{self.proposal}")["given"] == 0
        mallory.is_refused(f"grant {DANA} wiki", "only an operator")
        for changes in ({"prohibit_login": True}, {"email": "gus@example.com"}):
            dana.renewed(**changes)
            for line in (f"grant {DANA} wiki --for 1h", f"approve {self.proposal} --yes", "revoke bob@example.com wiki", "doctor"):
                dana.is_refused(line, "locked out")

    def an_address_without_email_verified_names_no_person(self) -> None:
        # Gitea sends the claim for each active account, and leaves it out for the others.
        claims = self.mallory.renewed(active=False)
        assert claims["email"] == MALLORY and "email_verified" not in claims, claims
        self.mallory.is_refused(f"grant {MALLORY} wiki", "ASSUME_EMAIL_VERIFIED")
        assert self.mallory.renewed(active=True)["email_verified"] is True

    def another_address_makes_no_owner(self) -> None:
        mallory = self.mallory
        claims = mallory.renewed(email="frank@example.com")
        mallory.is_refused(f"approve {self.proposal} --yes", "bound to another person")
        # Even after an operator has accepted the new address, the account cannot approve its own access.
        order = f"bind frank@example.com --issuer {claims['iss']} --sub {claims['sub']} --reason renamed"
        assert muster(self.installation.variables, order)[0] == 0
        path = f"/proposals/{self.proposal}"
        approval = {"verdict": "approve", "hash": mallory.get(path)["hash"]}
        status, answer = call("POST", f"{mallory.url}{path}/decisions", mallory.token(), approval)
        assert status == 403 and "the requester and the subject" in answer["detail"], answer
