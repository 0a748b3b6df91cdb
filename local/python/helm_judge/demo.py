"""A running `muster serve --demo`, its command, and a checkout of its repository."""

import contextlib
import dataclasses
import json
import os
import pathlib
import re
import subprocess
import time
import urllib.request
from collections.abc import Callable, Iterator
from typing import Any

from helm_judge.service import PARTITIONS

# Only a defect reaches this limit.
LIMIT_S = 600
# Each look costs the server as much as a request.
LOOK_EVERY_S = 0.1
REASON = ("--reason", "a story")
# The persons of the samples. A name is also a token.
OPERATOR = "olga@example.com"
PROPOSER = "ann@example.com"
APPROVER = "bob@example.com"
FOLDERS = json.dumps([f"{partition}/" for partition in PARTITIONS])
RULES = f"""\
rules:
  - {{name: on-call, paths: {FOLDERS}, callers: [operators], hold: true}}
  - {{name: proposed, paths: {FOLDERS}, callers: ["person:{PROPOSER}"], approvers: [{APPROVER}]}}
"""
# Stories share their batches. So the failed pipelines of several must not look like an outage.
SETTINGS = {"convictions": 1000, "content_attempts": 50, "job_retries": 0, "gather_ms": 0}
DIRECT = urllib.request.build_opener(urllib.request.ProxyHandler({}))


@dataclasses.dataclass(frozen=True)
class Answer:
    code: int
    out: str
    err: str

    def json(self) -> Any:
        return json.loads(self.out)

    def text(self) -> str:
        return (self.err + self.out).strip()


def wait_for(what: str, is_there: Callable[[], bool]) -> None:
    until = time.monotonic() + LIMIT_S
    while not is_there():
        if time.monotonic() > until:
            raise TimeoutError(f"waited {LIMIT_S} s for {what}")
        time.sleep(LOOK_EVERY_S)


def call(url: str, body: Any = None, method: str | None = None) -> Any:
    data = None if body is None else json.dumps(body).encode()
    with DIRECT.open(urllib.request.Request(url, data, {"Content-Type": "application/json"}, method=method), timeout=LIMIT_S) as answer:
        return json.load(answer)


class Demo:
    def __init__(self, program: pathlib.Path, folder: pathlib.Path, url: str, repository: str) -> None:
        self.program = program
        self.folder = folder
        self.url = url
        self.repository = repository
        self.checkout = folder / "checkout"
        self.checkout.mkdir()
        self.git("clone", "--quiet", "--branch", "main", repository, ".")
        # The last release may lack these options.
        self.takes_anyway = "--anyway" in self.muster("promote", "--help").out
        self.sets_by_name = "--env" in self.muster("set", "--help").out

    def muster(self, *words: str, person: str = OPERATOR) -> Answer:
        command = [str(self.program), "--url", self.url, *words]
        given = variables() | {"MUSTER_TOKEN": person}
        done = subprocess.run(command, cwd=self.folder, env=given, capture_output=True, text=True, timeout=LIMIT_S, check=False)
        return Answer(done.returncode, done.stdout, done.stderr)

    def must(self, *words: str) -> Any:
        answer = self.muster(*words, "--json")
        if answer.code != 0:
            raise RuntimeError(f"muster {' '.join(words)} exits {answer.code}: {answer.text()}")
        return answer.json()

    def get(self, path: str) -> Any:
        return call(self.url + path)

    def read(self, action: str, **members: Any) -> Any:
        answer = call(f"{self.url}/ops", {"action": action} | members)
        if answer.get("outcome") == "refused":
            raise RuntimeError(f"{action} is refused: {answer}")
        return answer

    def order(self, action: str, **members: Any) -> Any:
        return self.read(action, reason=REASON[1], **members)

    def git(self, *words: str, **more: str) -> str:
        author = ["-c", "user.name=Dora", "-c", "user.email=dora@example.com"]
        return subprocess.check_output(["git", *author, *words], cwd=self.checkout, env=variables() | more, text=True)

    def files(self, paths: list[str]) -> dict[str, str]:
        return {path: (self.checkout / path).read_text() for path in paths}

    def commit(self, files: dict[str, str]) -> None:
        """Pushes a commit by hand, and lets Muster read it."""
        for path, text in files.items():
            (self.checkout / path).parent.mkdir(parents=True, exist_ok=True)
            (self.checkout / path).write_text(text)

        # Git's dates have whole seconds. With this date, the commit is always later than the requests that wait.
        date = f"{int(time.time()) + 2} +0000"
        self.git("add", "--all")
        self.git("commit", "--quiet", "--message", "Edit values by hand", GIT_AUTHOR_DATE=date, GIT_COMMITTER_DATE=date)
        self.git("push", "--quiet")
        self.read("plan_promotion", target_key="default")

    def pull(self) -> None:
        self.git("pull", "--quiet", "--ff-only")

    def prepare(self) -> None:
        """Stops the samples, and adds the paused partitions of the stories."""
        self.order("pause", all=True)
        wait_for("the samples", lambda: not any(partition["active_batch"] for partition in self.get("/status")["partitions"]))
        self.pull()
        for name in PARTITIONS:
            where = {"project": "acme/access", "target_branch": "main", "allowed_prefixes": [f"{name}/"]}
            self.order("set_partition", partition=name, **where, **SETTINGS)
            self.order("pause", partition=name)

        self.commit({"muster-rules.yaml": RULES})
        self.order("set_rules", partition="default", on=True)


def variables() -> dict[str, str]:
    """The user's profiles, tokens and settings of Git must not reach the demo. The judge starts the rounds."""
    kept = {name: value for name, value in os.environ.items() if name == "MUSTER_CACHE" or not name.startswith(("MUSTER_", "GIT_"))}
    return kept | {"MUSTER_PROFILES": os.devnull, "GIT_CONFIG_GLOBAL": os.devnull, "ROUND_EVERY_S": "60", "SWEEP_EVERY_S": "10"}


@contextlib.contextmanager
def paused_demo(program: pathlib.Path, folder: pathlib.Path) -> Iterator[Demo]:
    """Only a demo with samples has several persons."""
    log = folder / "serve.log"
    with log.open("w") as file:
        command = [str(program), "serve", "--demo", "--samples", "--listen", "127.0.0.1:0"]
        server = subprocess.Popen(command, cwd=folder, env=variables(), stdin=subprocess.DEVNULL, stdout=file, stderr=file)

    try:
        wait_for("the demo", lambda: server.poll() is not None or "Press Ctrl-C" in log.read_text())
        announced = re.search(r"Muster serves (\S+).*merges requests into ([^\n]+)", log.read_text(), re.DOTALL)
        if not announced:
            raise RuntimeError(f"the demo has not started:\n{log.read_text()}")

        demo = Demo(program, folder, announced[1], announced[2])
        demo.prepare()
        yield demo
    finally:
        server.terminate()
        server.wait()
