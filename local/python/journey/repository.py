"""A repository on the Gitea of `local with-gitea`, with a protected branch and a CI."""

import base64
import contextlib
import json
import os
import pathlib
import threading
import urllib.parse
import urllib.request
from collections.abc import Iterator
from typing import Any

from journey.shell import Shell

DIRECT = urllib.request.build_opener(urllib.request.ProxyHandler({}))
CHECK = "ci/files"
SHOP = "apps/shop.yaml"
BILLING = "teams/billing-db.yaml"
VAULT = "apps/vault.yaml"
FILES = {
    ".gitattributes": "*.key.yaml filter=git-crypt diff=git-crypt\n",
    VAULT: pathlib.Path(__file__).with_name("vault.yaml").read_text(),
    SHOP: "image:\n  tag: v1  # set by jobs\n",
    BILLING: "members:\n  bob@example.com: admin\n  otto@example.com: reader\n",
    "teams/wiki.yaml": "members:\n  bob@example.com: reader\n  rita@example.com: admin\n",
}


class Gitea:
    def __init__(self) -> None:
        gitea = json.loads(os.environ["TEST_GITEA"])
        self.forge_url: str = gitea["url"]
        self.admin_token: str = gitea["tokens"]["Admin"]
        self.muster_token: str = gitea["tokens"]["Muster"]

    def api(self, method: str, path: str, body: Any = None) -> Any:
        headers = {"Authorization": f"token {self.admin_token}", "Content-Type": "application/json"}
        content = None if body is None else json.dumps(body).encode()
        with DIRECT.open(urllib.request.Request(f"{self.forge_url}/api/v1{path}", content, headers, method=method), timeout=120) as answer:
            return json.loads(answer.read() or "null")


class Repository(Gitea):
    def __init__(self, name: str, texts: dict[str, str]) -> None:
        super().__init__()
        self.name = name
        self.project = f"acme/{name}"
        self.clone_url = f"{self.forge_url}/acme/{name}.git"
        self.path = f"/repos/acme/{name}"
        self.ci_lock = threading.Lock()
        self.ci_result = "success"
        self.api("POST", "/orgs/acme/repos", {"name": name, "auto_init": True, "readme": "Default", "default_branch": "main"})
        files = [{"operation": "create", "path": path, "content": base64.b64encode(text.encode()).decode()} for path, text in texts.items()]
        self.api("POST", f"{self.path}/contents", {"files": files})
        self.protect()

    def protect(self) -> None:
        protection = {"rule_name": "main", "enable_status_check": True, "status_check_contexts": [CHECK]}
        self.api("POST", f"{self.path}/branch_protections", protection)

    def clone(self, shell: Shell) -> Shell:
        """Returns the shell inside the new checkout."""
        shell.run("git", "clone", self.clone_url, self.name)
        return shell.inside(shell.folder / self.name)

    def push(self, checkout: Shell, refspec: str) -> None:
        with self.unprotected():
            checkout.run("git", "-c", f"http.extraHeader=Authorization: token {self.admin_token}", "push", self.clone_url, refspec)

    def paths(self) -> list[str]:
        return [entry["path"] for entry in self.api("GET", f"{self.path}/git/trees/main?recursive=true")["tree"]]

    def text(self, path: str) -> str:
        return base64.b64decode(self.api("GET", f"{self.path}/contents/{urllib.parse.quote(path)}")["content"]).decode()

    @contextlib.contextmanager
    def unprotected(self) -> Iterator[None]:
        self.api("DELETE", f"{self.path}/branch_protections/main")
        yield
        self.protect()

    def commit(self, path: str, text: str) -> None:
        route = f"{self.path}/contents/{path}"
        with self.unprotected():
            self.api("PUT", route, {"sha": self.api("GET", route)["sha"], "content": base64.b64encode(text.encode()).decode()})

    def create(self, path: str, text: str, instead_of: str | None = None) -> None:
        """With `instead_of`, the same commit deletes that file."""
        files = [{"operation": "create", "path": path, "content": base64.b64encode(text.encode()).decode()}]
        if instead_of is not None:
            files.append({"operation": "delete", "path": instead_of, "sha": self.api("GET", f"{self.path}/contents/{instead_of}")["sha"]})
        with self.unprotected():
            self.api("POST", f"{self.path}/contents", {"files": files})

    def report_on_head(self, check: str, state: str) -> None:
        [head] = self.api("GET", f"{self.path}/git/refs/heads/main")
        self.api("POST", f"{self.path}/statuses/{head['object']['sha']}", {"context": check, "state": state})

    def pull_requests(self, state: str = "all") -> list[Any]:
        return list(self.api("GET", f"{self.path}/pulls?state={state}"))

    def add_webhook(self, muster_url: str, secret: str) -> None:
        hook = {"url": f"{muster_url}/webhooks/gitea", "content_type": "json", "secret": secret}
        events = ["pull_request", "push", "status"]
        self.api("POST", f"{self.path}/hooks", {"type": "gitea", "active": True, "events": events, "config": hook})

    @contextlib.contextmanager
    def with_ci(self) -> Iterator[None]:
        has_ended = threading.Event()
        threading.Thread(target=self.run_ci, args=[has_ended], daemon=True).start()
        try:
            yield
        finally:
            has_ended.set()

    @contextlib.contextmanager
    def with_stopped_ci(self) -> Iterator[None]:
        """No pull request passes meanwhile."""
        with self.ci_lock:
            yield

    @contextlib.contextmanager
    def with_broken_ci(self) -> Iterator[None]:
        """Each pull request fails meanwhile."""
        self.ci_result = "failure"
        yield
        self.ci_result = "success"

    def run_ci(self, until: threading.Event) -> None:
        """Reports on every pull request. It tries again after an error, because Muster may delete a branch at any time."""
        checked: set[str] = set()
        while not until.wait(0.3):
            try:
                with self.ci_lock:
                    for commit in {one["head"]["sha"] for one in self.pull_requests("open")} - checked:
                        self.api("POST", f"{self.path}/statuses/{commit}", {"context": CHECK, "state": self.ci_result})
                        checked.add(commit)
            except OSError as error:
                print(f"the CI tries again: {error}", flush=True)
