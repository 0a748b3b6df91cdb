"""Several persons use one server with rules, each in a browser of their own. Olga is the operator."""

import contextlib
import json
import re
import uuid
from collections.abc import Callable, Iterator
from typing import Any

from playwright.sync_api import Browser, Page

from browser import chromium
from journey.shell import eventually


class Story:
    def __init__(self, browser: Browser, url: str, tokens: dict[str, str]) -> None:
        self.browser = browser
        self.url = url
        self.tokens = tokens
        self.page, errors = chromium.new_page(browser, url)
        self.errors = [errors]

    def call(self, name: str, path: str, body: dict[str, Any] | None = None) -> dict[str, Any]:
        headers = {"authorization": f"Bearer {self.tokens[name]}", "idempotency-key": str(uuid.uuid4())}
        answer = self.page.request.fetch(self.url + path, method="POST" if body else "GET", headers=headers, data=body)
        assert answer.ok, f"{path}: {answer.text()}"
        return dict(answer.json())

    def grant(self, name: str, approver: str | None, role: str, **more: object) -> None:
        body = {"action": "grant", "subject_id": f"{name}@example.com", "target_key": "prod-db", "attributes": {"role": role}, **more}
        answer = self.call(name, "/requests", body)
        if approver:
            answer = self.decide(approver, answer["proposal_id"], "approve")
        self.wait_for(answer["operation_id"], "MERGED")

    def decide(self, name: str, proposal: str, verdict: str, comment: str = "") -> dict[str, Any]:
        path = f"/proposals/{proposal}"
        return self.call(name, f"{path}/decisions", {"verdict": verdict, "hash": self.call(name, path)["hash"], "comment": comment})

    def wait_for(self, request: str, status: str) -> None:
        eventually(f"the status {status}", lambda: self.call("olga", f"/requests/{request}")["status"] == status)

    @contextlib.contextmanager
    def without_rounds(self) -> Iterator[None]:
        self.call("olga", "/ops", {"action": "pause", "partition": "default", "reason": "a test"})
        yield
        self.call("olga", "/ops", {"action": "resume", "partition": "default", "reason": "the test goes on"})

    def forget_refusals(self) -> None:
        """The browser reports each refusal as an error."""
        self.errors[-1][:] = [error for error in self.errors[-1] if not re.search("status of (400|401|409) ", error)]

    def tell(self, *steps: Callable[[], None]) -> None:
        for step in steps:
            step()
            assert not any(self.errors), f"the browser reports errors: {self.errors}"
            print(f"passed: {step.__name__.replace('_', ' ')}", flush=True)

    def open(self, name: str, view: str) -> Page:
        """Shows a view in a new tab of this person."""
        self.page.context.close()
        self.page, errors = chromium.new_page(self.browser, self.url)
        self.errors.append(errors)
        self.page.add_init_script(f"sessionStorage.setItem('muster-token', {json.dumps(self.tokens[name])})")
        self.page.goto(f"{self.url}/#/{view}")
        return self.page
