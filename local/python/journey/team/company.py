"""Makes the local Gitea a small company's sign-in provider, and gives each person a browser."""

import base64
import copy
import json
import pathlib
import secrets
import subprocess
import urllib.error
import urllib.request
from typing import Any

from playwright.sync_api import Browser, Locator, Page, expect

from browser import chromium
from journey.repository import DIRECT, Gitea
from journey.shell import LIMIT_S, Shell

OPERATORS = "acme:operators"
TEAMS = {"operators": ["olga"], "staff": ["ann", "bob", "cy", "dana", "mallory"]}


def call(method: str, url: str, token: str, body: Any = None) -> tuple[int, Any]:
    """Calls Muster, and returns the status with the JSON of the answer."""
    headers = {"Authorization": f"Bearer {token}", "Content-Type": "application/json", "Idempotency-Key": secrets.token_hex(8)}
    request = urllib.request.Request(url, None if body is None else json.dumps(body).encode(), headers, method=method)
    try:
        with DIRECT.open(request, timeout=120) as answer:
            return answer.status, json.loads(answer.read() or "null")
    except urllib.error.HTTPError as refusal:
        return refusal.code, json.loads(refusal.read() or "null")


class Company(Gitea):
    def __init__(self) -> None:
        super().__init__()
        self.password = secrets.token_hex(16)
        for team, names in TEAMS.items():
            made = self.api("POST", "/orgs/acme/teams", {"name": team, "permission": "read", "units": ["repo.code"]})
            for name in names:
                account = {"username": name, "email": f"{name}@example.com", "password": self.password, "must_change_password": False}
                self.api("POST", "/admin/users", account)
                self.api("PUT", f"/teams/{made['id']}/members/{name}")


class Session:
    """What `muster login` has stored for a terminal."""

    def __init__(self, shell: Shell) -> None:
        self.shell = shell
        [self.file] = pathlib.Path(shell.variables["HOME"]).glob(".config/muster/sessions/*.json")

    def token(self) -> str:
        return str(json.loads(self.file.read_text())["tokens"]["bearer"])

    def renew(self, exits: int = 0) -> dict[str, Any]:
        """Ends the token, lets a command renew it, and returns the claims of the new one."""
        session = json.loads(self.file.read_text())
        session["tokens"] |= {"bearer": "ended", "expires_at": 0}
        self.file.write_text(json.dumps(session))
        self.shell.muster("whoami", exits=exits)
        return dict(json.loads(base64.urlsafe_b64decode(self.token().split(".")[1] + "==")))


class Person:
    """A tab of one person's browser."""

    def __init__(self, browser: Browser, company: Company, url: str, name: str) -> None:
        self.company = company
        self.url = url
        self.name = name
        self.page, self.errors = chromium.new_page(browser, f"{url}/")

    def in_tab(self, page: Page) -> "Person":
        other = copy.copy(self)
        other.page = page
        return other

    @property
    def heading(self) -> Locator:
        return self.page.get_by_role("heading", level=1)

    @property
    def main(self) -> Locator:
        return self.page.locator("main")

    @property
    def rows(self) -> Locator:
        return self.main.get_by_role("listitem")

    def answer_gitea(self, end: Locator) -> None:
        """Gitea asks for the password once. Some versions ask for the consent at each sign-in."""
        password, consent = self.page.locator("#password"), self.page.locator("#authorize-app")
        password.or_(consent).or_(end).wait_for()
        if password.is_visible():
            self.page.locator("#user_name").fill(self.name)
            password.fill(self.company.password)
            password.press("Enter")
            consent.or_(end).wait_for()
        if consent.is_visible():
            consent.click()
        end.wait_for()

    def press_sign_in(self) -> None:
        self.button("Sign in").click()
        self.answer_gitea(end=self.page.locator("#account").get_by_text(f"{self.name}@example.com"))

    def sign_in(self) -> None:
        self.page.goto(f"{self.url}/")
        self.press_sign_in()

    def log_in(self, shell: Shell) -> None:
        """Runs `muster login`, and opens the address that it prints. `true` opens no other browser."""
        words = [str(shell.program), "--url", self.url, "login"]
        variables = shell.variables | {"BROWSER": "true"}
        with subprocess.Popen(words, cwd=shell.folder, env=variables, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True) as login:
            printed = ""
            try:
                for line in login.stdout or ():
                    printed += line
                    if line.strip().startswith(f"{self.company.forge_url}/login/"):
                        self.page.goto(line.strip())
                        self.answer_gitea(end=self.page.get_by_text("You can close this tab."))
                assert login.wait(LIMIT_S) == 0, printed
            finally:
                login.kill()

    def token(self) -> str:
        return str(self.page.evaluate("sessionStorage.getItem('muster-token')"))

    def end_token(self) -> None:
        """The server answers 401 to the next call, as it does after the token's end."""
        self.page.evaluate("sessionStorage.setItem('muster-token', 'ended')")

    def leave(self) -> None:
        """The tab keeps its storage, but the page's scripts do not run."""
        self.page.goto(f"{self.url}/health")

    def visit(self, tab: str, view: str = "") -> None:
        self.page.get_by_role("navigation", name="Tabs").get_by_role("link", name=tab).click()
        if view:
            self.page.get_by_role("navigation", name="Views").get_by_role("link", name=view).click()
        expect(self.heading).to_have_text(view or tab)
        expect(self.main).not_to_have_attribute("aria-busy", "true")

    def link(self, name: str) -> Locator:
        return self.main.get_by_role("link", name=name, exact=True)

    def button(self, name: str) -> Locator:
        return self.page.get_by_role("button", name=name)

    def confirm(self, verb: str) -> None:
        self.page.get_by_role("dialog").get_by_role("button", name=verb).click()

    def api(self, method: str, path: str, body: Any = None) -> tuple[int, Any]:
        """Calls Muster with the token of the page, as a person can who avoids the page's forms."""
        return call(method, self.url + path, self.token(), body)
