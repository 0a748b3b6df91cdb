"""Runs the long checks, and records the counts and the commit of each part in tests/proof.json.

usage: proof.py           runs each part that has not passed on the present code
       proof.py PART...   runs these parts

A stopped run goes on with the part that it did not finish. A failed part does not stop the others.
Several runs with different parts can share a checkout. Give each run two cores: with less, long tests can reach their time limit.
"""

import fcntl
import json
import pathlib
import re
import subprocess
import sys
import time
from typing import TypedDict

CHECKOUT = pathlib.Path(__file__).resolve().parents[2]
RECORD = CHECKOUT / "tests/proof.json"
# A change of the results of the proof or of a benchmark, or of a picture, is no change of the code.
CODE = [
    ".",
    ":!tests/proof.json",
    ":!docs/internals/GUARANTEES.md",
    ":!docs/internals/CRASH_MATRIX.md",
    ":!docs/benchmarks",
    ":!docs/images",
]
# `make proof ARGS=PART` would pass its ARGS on to the parts.
MAKE = ["make", "--no-print-directory", "ARGS="]
# The arguments of `make` for each part, the short parts first.
PARTS = {
    "close-races": ["close-races"],
    "tutorial": ["test-tutorial"],
    "oldest-mysql": ["test-oldest-mysql"],
    "local": ["test-local"],
    "stack-update": ["stack-install", "stack-update"],
    "slow": ["test-slow"],
    "storm": ["storm"],
    "deaths": ["sweeps", "SWEEPS=killed"],
    "faults": ["sweeps", "SWEEPS=fault_sweep"],
    "soak": ["soak"],
    "histories": ["histories"],
    "crowd": ["crowd"],
    "failover": ["failover"],
    "release": ["test-release"],
    "mariadb": ["test-mariadb"],
    "mutants": ["mutants"],
    "plans": ["plans"],
    "review-races": ["review-races"],
    "gitea-races": ["gitea-races"],
    "interleavings": ["sweeps", "SWEEPS=interleavings"],
    "crash-matrix": ["crash-matrix"],
}
# A line with a result, such as `storm: 64 triggers, 500 rounds`, or the test runner's summary.
COUNT = re.compile(
    rf"\s*(?:counted: )?((?:{'|'.join(PARTS)}|locks|incidents|stack-install): .*\d.*)|\s*Summary \[.*\] (\d+ tests? run: \d+ passed)"
)


class Run(TypedDict):
    commit: str
    passed: bool
    counts: list[str]


def main(wanted: list[str]) -> int:
    if not set(wanted) <= set(PARTS):
        sys.exit(f"{__doc__}\nThe parts are: {', '.join(PARTS)}")
    if changed := git("status", "--short", "--", *CODE).stdout:
        sys.exit(f"the proof records a commit, so commit these changes first:\n{changed}")
    commit = git("rev-parse", "--short=8", "HEAD").stdout.strip()
    record = read()
    results = {}
    for part in wanted or PARTS:
        if not wanted and record[part]["passed"] and is_present_code(record[part]["commit"]):
            results[part] = f"passed before, on {record[part]['commit']}"
            continue
        started = time.monotonic()
        counts = run(part)
        if not is_present_code(commit):
            sys.exit(f"the code changed while {part} ran, so its result is not recorded")
        record[part] = Run(commit=commit, passed=counts is not None, counts=counts or [])
        write(part, record[part])
        results[part] = f"{'FAILED' if counts is None else 'passed'} in {time.monotonic() - started:.0f} s"
    print()
    for part, result in results.items():
        print(f"{part:15} {result}")
    return 0 if all(record[part]["passed"] for part in results) else 1


def run(part: str) -> list[str] | None:
    """Shows the output of a part. Returns its lines with results, or None if it failed."""
    print(f"\n=== {part}", flush=True)
    command = [*MAKE, *PARTS[part]]
    own: list[str] = []
    summaries: list[str] = []
    with subprocess.Popen(command, cwd=CHECKOUT, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, errors="replace") as process:
        for line in process.stdout or []:
            print(line, end="", flush=True)
            if found := COUNT.match(line):
                (own if found[1] else summaries).append(found[1] or found[2])
    return list(dict.fromkeys(own or summaries)) if process.returncode == 0 else None


def is_present_code(commit: str) -> bool:
    return git("diff", "--quiet", commit, "--", *CODE).returncode == 0


def git(*arguments: str) -> subprocess.CompletedProcess[str]:
    return subprocess.run(["git", *arguments], cwd=CHECKOUT, capture_output=True, text=True, check=False)


def read() -> dict[str, Run]:
    stored: dict[str, Run] = json.loads(RECORD.read_text())
    return {part: stored.get(part, Run(commit="", passed=False, counts=[])) for part in PARTS}


def write(part: str, result: Run) -> None:
    """Writes the result into the record, and the page that shows the record. A test compares the two."""
    unfinished = CHECKOUT / ".muster/proof.json"
    unfinished.parent.mkdir(exist_ok=True)
    with unfinished.with_suffix(".lock").open("w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        unfinished.write_text(json.dumps(read() | {part: result}, indent=2, sort_keys=True) + "\n")
        unfinished.replace(RECORD)
        subprocess.run([*MAKE, "accept-guarantees"], cwd=CHECKOUT, check=True)


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
