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

# Only a defect reaches this limit.
LIMIT_S = 600
REASON = ("--reason", "a story")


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
        time.sleep(0.2)


class Demo:
    def __init__(self, program: pathlib.Path, folder: pathlib.Path, url: str, repository: str) -> None:
        self.program = program
        self.folder = folder
        self.url = url
        self.checkout = folder / "checkout"
        self.checkout.mkdir()
        self.git("clone", "--quiet", "--branch", "main", repository, ".")

    def muster(self, *words: str) -> Answer:
        command = [str(self.program), "--url", self.url, *words]
        done = subprocess.run(command, cwd=self.folder, env=variables(), capture_output=True, text=True, timeout=LIMIT_S, check=False)
        return Answer(done.returncode, done.stdout, done.stderr)

    def must(self, *words: str) -> Any:
        answer = self.muster(*words, "--json")
        if answer.code != 0:
            raise RuntimeError(f"muster {' '.join(words)} exits {answer.code}: {answer.text()}")
        return answer.json()

    def call(self, path: str, body: Any = None) -> Any:
        data = None if body is None else json.dumps(body).encode()
        request = urllib.request.Request(self.url + path, data, {"Content-Type": "application/json"})
        with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request, timeout=LIMIT_S) as answer:
            return json.load(answer)

    def git(self, *words: str, **more: str) -> None:
        author = ["-c", "user.name=Dora", "-c", "user.email=dora@example.com"]
        subprocess.run(["git", *author, *words], cwd=self.checkout, env=variables() | more, check=True)

    def read(self, paths: list[str]) -> dict[str, str]:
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
        self.read_commits()

    def read_commits(self) -> None:
        self.call("/ops", {"action": "plan_promotion", "target_key": "default"})

    def land(self) -> None:
        """Ends the pause until each request has ended."""
        self.must("resume", *REASON)
        wait_for("the end of all requests", self.is_idle)
        self.must("pause", *REASON)
        self.git("pull", "--quiet", "--ff-only")

    def is_idle(self) -> bool:
        [partition] = self.call("/status")["partitions"]
        return not partition["waiting"] and not partition["active_batch"]


def variables() -> dict[str, str]:
    """The user's profiles, tokens and settings of Git must not reach the demo."""
    kept = {name: value for name, value in os.environ.items() if name == "MUSTER_CACHE" or not name.startswith(("MUSTER_", "GIT_"))}
    return kept | {"MUSTER_PROFILES": os.devnull, "GIT_CONFIG_GLOBAL": os.devnull, "ROUND_EVERY_S": "1"}


@contextlib.contextmanager
def paused_demo(program: pathlib.Path, folder: pathlib.Path, listen: str) -> Iterator[Demo]:
    log = folder / "serve.log"
    with log.open("w") as file:
        command = [str(program), "serve", "--demo", "--listen", listen]
        server = subprocess.Popen(command, cwd=folder, env=variables(), stdin=subprocess.DEVNULL, stdout=file, stderr=file)

    try:
        wait_for("the demo", lambda: server.poll() is not None or "Press Ctrl-C" in log.read_text())
        announced = re.search(r"Muster serves (\S+).*merges requests into ([^\n]+)", log.read_text(), re.DOTALL)
        if not announced:
            raise RuntimeError(f"the demo has not started:\n{log.read_text()}")

        demo = Demo(program, folder, announced[1], announced[2])
        demo.must("partition", "set", "default", "--allow", "access/", "--allow", "apps/", *REASON)
        demo.must("pause", *REASON)
        demo.read_commits()
        yield demo
    finally:
        server.terminate()
        server.wait()
