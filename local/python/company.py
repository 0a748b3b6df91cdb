"""Makes the local Gitea a small company's forge and sign-in provider: three accounts, a protected repository, and its CI."""

import json
import os
import secrets
import threading
import urllib.error
import urllib.request
from typing import Any

from playwright.sync_api import Browser, Locator, Page, expect

import chromium

EMPLOYEE = "ann"
OWNER = "bob"
OPERATOR = "olga"
REPOSITORY = "/repos/acme/access"
CHECK = "ci/files"
DIRECT = urllib.request.build_opener(urllib.request.ProxyHandler({}))


def call(method: str, url: str, token: str, body: Any = None) -> tuple[int, Any]:
    """Calls Gitea or Muster, and returns the status with the JSON of the answer."""
    headers = {"Authorization": f"Bearer {token}", "Content-Type": "application/json", "Idempotency-Key": secrets.token_hex(8)}
    request = urllib.request.Request(url, None if body is None else json.dumps(body).encode(), headers, method=method)
    try:
        with DIRECT.open(request, timeout=120) as answer:
            return answer.status, json.loads(answer.read() or "null")
    except urllib.error.HTTPError as refusal:
        return refusal.code, json.loads(refusal.read() or "null")


class Company:
    def __init__(self, muster_url: str) -> None:
        """Uses the Gitea of `local with-gitea`, and registers the Muster at this address."""
        gitea = json.loads(os.environ["TEST_GITEA"])
        self.url: str = gitea["url"]
        self.admin_token: str = gitea["tokens"]["Admin"]
        self.muster_token: str = gitea["tokens"]["Muster"]
        self.password = secrets.token_hex(16)
        self.webhook_secret = secrets.token_hex(16)
        for name in (EMPLOYEE, OWNER, OPERATOR):
            account = {"username": name, "email": f"{name}@example.com", "password": self.password, "must_change_password": False}
            self.api("POST", "/admin/users", account)
        operators = {"name": "operators", "permission": "write", "includes_all_repositories": True, "units": ["repo.code"]}
        self.api("PUT", f"/teams/{self.api('POST', '/orgs/acme/teams', operators)['id']}/members/{OPERATOR}")
        self.api("POST", "/orgs/acme/repos", {"name": "access", "auto_init": True, "readme": "Default", "default_branch": "main"})
        pushes = {"enable_push": True, "enable_push_whitelist": True, "push_whitelist_usernames": [OPERATOR]}
        checks = {"enable_status_check": True, "status_check_contexts": [CHECK]}
        self.api("POST", f"{REPOSITORY}/branch_protections", {"rule_name": "main"} | pushes | checks)
        hook = {"url": f"{muster_url}/webhooks/gitea", "content_type": "json", "secret": self.webhook_secret}
        events = ["pull_request", "push", "status"]
        self.api("POST", f"{REPOSITORY}/hooks", {"type": "gitea", "active": True, "events": events, "config": hook})
        application = {"name": "Muster", "confidential_client": False, "redirect_uris": [f"{muster_url}/", "http://127.0.0.1/"]}
        self.client_id: str = self.api("POST", "/user/applications/oauth2", application)["client_id"]
        self.has_ended = threading.Event()
        threading.Thread(target=self.pass_every_commit, daemon=True).start()

    def api(self, method: str, path: str, body: Any = None) -> Any:
        status, answer = call(method, f"{self.url}/api/v1{path}", self.admin_token, body)
        if status >= 300:
            raise RuntimeError(f"Gitea answers {method} {path} with {status}: {answer}")
        return answer

    def pass_every_commit(self) -> None:
        """The CI. It tries again after an error, because Muster may delete a branch at any time."""
        passed: set[str] = set()
        while not self.has_ended.wait(0.5):
            try:
                for commit in {head["object"]["sha"] for head in self.api("GET", f"{REPOSITORY}/git/refs/heads")} - passed:
                    self.api("POST", f"{REPOSITORY}/statuses/{commit}", {"context": CHECK, "state": "success"})
                    passed.add(commit)
            except (RuntimeError, OSError) as error:
                print(f"the CI tries again: {error}", flush=True)

    def files(self) -> list[str]:
        """The paths on the target branch."""
        return [entry["path"] for entry in self.api("GET", f"{REPOSITORY}/git/trees/main?recursive=true")["tree"]]

    def clone_url(self) -> str:
        return self.url.replace("://", f"://{OPERATOR}:{self.password}@") + "/acme/access.git"

    def sign_in(self, page: Page, name: str) -> None:
        """Fills in Gitea's form, which the page shows or is about to show, and agrees that Muster gets the person's name."""
        page.locator("#user_name").fill(name)
        page.locator("#password").fill(self.password)
        page.keyboard.press("Enter")
        page.locator("#authorize-app").click()


class Person:
    """One person's browser."""

    def __init__(self, browser: Browser, url: str) -> None:
        self.url = url
        self.page, self.errors = chromium.new_page(browser, f"{url}/")
        self.heading = self.page.get_by_role("heading", level=1)
        self.main = self.page.locator("main")
        self.rows = self.main.get_by_role("listitem")

    def visit(self, view: str, heading: str = "") -> None:
        self.page.get_by_role("navigation").get_by_role("link", name=view).click()
        expect(self.heading).to_have_text(heading or view)

    def link(self, name: str) -> Locator:
        return self.main.get_by_role("link", name=name, exact=True)

    def button(self, name: str) -> Locator:
        return self.page.get_by_role("button", name=name)

    def confirm(self, verb: str) -> None:
        self.page.get_by_role("dialog").get_by_role("button", name=verb).click()

    def api(self, method: str, path: str, body: Any = None) -> tuple[int, Any]:
        """Calls Muster with the token of the page, as a person can who avoids the page's forms."""
        return call(method, self.url + path, self.page.evaluate("sessionStorage.getItem('muster-token')"), body)
