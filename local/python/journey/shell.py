"""Runs commands as one caller, and checks their results."""

import dataclasses
import json
import pathlib
import shlex
import subprocess
import time
from collections.abc import Callable
from typing import Any, TypeVar

# Only a defect reaches this limit. It has room for several sweeps of a stack, which run each minute.
LIMIT_S = 300
# Exit codes of `muster`.
REFUSED = 1
WRONG = 2
NOT_ALLOWED = 3
NOT_FOUND = 4
UNAVAILABLE = 5
LATE = 7
HELD = 8
NOT_APPLIED = 9

Found = TypeVar("Found")


def same(actual: object, expected: object) -> None:
    assert actual == expected, f"expected {expected!r}, but found {actual!r}"


def eventually(what: str, look: Callable[[], Found | None]) -> Found:
    until = time.monotonic() + LIMIT_S
    while not (found := look()):
        assert time.monotonic() < until, f"waited {LIMIT_S} s for {what}"
        time.sleep(0.2)
    return found


def stop(process: subprocess.Popen[bytes]) -> None:
    process.terminate()
    process.wait()


@dataclasses.dataclass(frozen=True)
class Shell:
    """It has only these variables. So a caller with a token has no AWS credentials."""

    program: pathlib.Path
    folder: pathlib.Path
    variables: dict[str, str]
    # All that this shell and its copies have printed.
    transcript: list[str] = dataclasses.field(default_factory=list)
    # `muster` gets them before each command.
    options: tuple[str, ...] = ()

    def given(self, **variables: str) -> "Shell":
        return dataclasses.replace(self, variables=self.variables | variables)

    def calling(self, url: str) -> "Shell":
        return dataclasses.replace(self, options=("--url", url))

    def inside(self, folder: pathlib.Path) -> "Shell":
        return dataclasses.replace(self, folder=folder)

    def run(self, *words: str, exits: int = 0, says: str = "", typed: str = "") -> str:
        """Returns the standard output. `says` may also be on standard error."""
        done = subprocess.run(words, cwd=self.folder, env=self.variables, input=typed, capture_output=True, text=True, timeout=LIMIT_S)
        printed = done.stdout + done.stderr
        self.transcript.append(printed)
        assert done.returncode == exits, f"$ {shlex.join(words)}\n{printed}It exits with {done.returncode}, and not with {exits}."
        assert says in printed, f"$ {shlex.join(words)}\n{printed}It does not say {says!r}."
        return done.stdout

    def muster(self, line: str, exits: int = 0, says: str = "") -> str:
        return self.run(str(self.program), *self.options, *shlex.split(line), exits=exits, says=says)

    def answer(self, line: str) -> Any:
        return json.loads(self.muster(f"{line} --json"))
