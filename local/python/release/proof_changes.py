"""Chooses what the longest parts of the proof run, if only the changes since a commit are wanted."""

import pathlib
import re
import subprocess
from collections.abc import Callable
from typing import NamedTuple

CHECKOUT = pathlib.Path(__file__).resolve().parents[3]
TRANSACTIONS = pathlib.Path("shared/src/transactions")
# The transactions in each of these folders share their code.
SHARED_FOLDERS = [TRANSACTIONS / "admit", TRANSACTIONS / "access/forget", TRANSACTIONS / "access/names"]


class Choice(NamedTuple):
    variable: str
    """The variable of `make` that takes the values."""
    values: list[str]
    scope: str
    """Tells the reader of the record what has run."""


def mutants(since: str) -> Choice:
    def entries(text: str) -> set[str]:
        # A moved file or test does not change a mutant.
        text = re.sub(r"^(#|  file:|  what:).*\n", "", text, flags=re.MULTILINE)
        text = re.sub(r"^  killers:.*", lambda line: re.sub(r"\w+::", "", line[0]), text, flags=re.MULTILINE)
        return {entry.strip() for entry in text.split("- id: ")[1:]}

    changed = entries(git("show", "HEAD:tests/mutants.yaml")) - entries(git("show", f"{since}:tests/mutants.yaml"))
    return Choice("ARGS", sorted(entry.split()[0] for entry in changed), f"only mutants that are new or changed since {since}")


def commands(since: str) -> Choice:
    changed = [pathlib.Path(line) for line in git("diff", "--name-only", since, "--", str(TRANSACTIONS)).splitlines()]
    names: set[str] = set()
    for file in (CHECKOUT / TRANSACTIONS).rglob("*.rs"):
        path = file.relative_to(CHECKOUT)
        own = path.with_suffix("")
        folder = next((shared for shared in SHARED_FOLDERS if path.is_relative_to(shared)), own)
        if any(one == path or one.is_relative_to(folder) for one in changed):
            names.update(re.findall(r"const NAME: &'static str = \"(\w+)\"", file.read_text()))
    chosen = {command for command, name in catalog().items() if name in names} | set(pairs(since).values)
    return Choice("COMMANDS", sorted(chosen), f"only commands whose transaction has a new or changed file since {since}")


def pairs(since: str) -> Choice:
    changed = re.findall(r"^\+(\w+)", git("diff", since, "--", "tests/points.txt", "tests/locks.txt"), re.MULTILINE)
    scope = f"only pairs with a command that is new since {since}, or has another number of statements or locks"
    return Choice("COMMANDS", sorted(catalog().keys() & changed), scope)


def crashes(_since: str) -> Choice:
    # The stories share most of their code, so a change seldom belongs to one story.
    return Choice("CRASH_EVERY", ["3"], "only a sample: a third of the forge's faults, and a third of their cells")


def plans(_since: str) -> Choice:
    # All statements share one stored history, so fewer statements would save little.
    return Choice("ARGS", ["only_audit_statements"], "only the plans, of all statements")


CHOICES: dict[str, Callable[[str], Choice]] = {
    "mutants": mutants,
    "faults": commands,
    "deaths": commands,
    "interleavings": pairs,
    "crash-matrix": crashes,
    "plans": plans,
}


def catalog() -> dict[str, str]:
    """The name of the transaction of each command."""
    return dict(re.findall(r'^ +(\w+): "(\w+)",$', (CHECKOUT / "tests/src/catalog.rs").read_text(), re.MULTILINE))


def git(*arguments: str) -> str:
    return subprocess.run(["git", *arguments], cwd=CHECKOUT, stdout=subprocess.PIPE, text=True, check=True).stdout
