"""Runs the long checks, and records the counts and the commit of each part in tests/proof.json.

usage: proof.py           runs each part that has not passed on the present code
       proof.py PART...   runs these parts

With SINCE=COMMIT, the longest parts run only what proof_changes.py chooses. The record also keeps their last whole run.
A stopped run goes on with the part that it did not finish. A failed part does not stop the others.
Several runs with different parts can share a checkout. Give each run two cores: with less, long tests can reach their time limit.
"""

import fcntl
import json
import os
import re
import subprocess
import sys
import time
from typing import TypedDict

from release.proof_changes import CHECKOUT, CHOICES

RECORD = CHECKOUT / "tests/proof.json"
# A change of the results of the proof or of a benchmark, or of a picture, is no change of the code.
CODE = [
    ".",
    ":!tests/proof.json",
    ":!tests/tests/crashes/CRASH_MATRIX.md",
    ":!docs/benchmarks",
    ":!shared/COUNTERS.md",
    ":!docs/images",
]
# `make proof ARGS=PART` would pass its ARGS on to the parts.
MAKE = ["make", "--no-print-directory", "ARGS="]
# The arguments of `make` for each part, and what it tries. The short parts come first.
PARTS = {
    "close-races": ["close-races"],  # a close during a merge, on the stand-in for GitLab
    "tutorial": ["test-tutorial"],  # the tutorial on a real Gitea
    "jobs": ["test-jobs"],  # the deploy jobs for GitHub Actions and GitLab CI
    "oldest-mysql": ["test-oldest-mysql"],  # the main tests of the database on MySQL 8.0.19
    "local": ["test-local"],  # the commands of the README, and the sample events
    "stack-update": ["stack-install", "stack-update"],  # updates of stacks on a stand-in for AWS
    "slow": ["test-slow"],  # the end-to-end tests and the slow tests
    "storm": ["storm"],  # many rounds, admissions and settlements at once
    "deaths": ["sweeps", "SWEEPS=killed"],  # a killed process at each statement
    "faults": ["sweeps", "SWEEPS=fault_sweep"],  # a fault at each statement
    "soak": ["soak"],  # random transactions, compared with a model
    "renames": ["renames"],  # each kind of move in each state of an access or a key
    "histories": ["histories"],  # a random team on the stand-in for GitLab
    "histories-gitea": ["histories", "FORGE=gitea", f"SEED={os.environ.get('SEED', '0..11')}"],  # a random team on a real Gitea
    "growth": ["bench-growth", "ARGS=--counts"],  # rows and calls with a longer history and a larger repository
    "crowd": ["crowd"],  # thousands of requests for one file
    "failover": ["failover"],  # the loss of the primary database server
    "release": ["test-release"],  # the previous release on the new schema
    "fuzz": ["fuzz"],  # generated inputs for the readers of Git packs and of files
    "mariadb": ["test-mariadb"],  # the tests of the database on MariaDB 10.11
    "mutants": ["mutants"],  # the code without one guard, for each entry of tests/mutants.yaml
    "package": ["package"],  # the build of the release archive
    "plans": ["plans"],  # query plans and locks behind a long history
    "review-races": ["review-races"],  # an objection of a code owner just before a merge
    "gitea-races": ["gitea-races"],  # a close or a lost connection during a merge, on a real Gitea
    "interleavings": ["sweeps", "SWEEPS=interleavings"],  # a second command at each statement
    "crash-matrix": ["crash-matrix"],  # a killed function at each call of the forge or a queue
}
# A line with a result, such as `storm: 64 triggers, 500 rounds`, or the test runner's summary.
COUNT = re.compile(
    rf"\s*(?:counted: )?((?:{'|'.join(PARTS)}|locks|incidents|stack-install): .*\d.*)|\s*Summary \[.*\] (\d+ tests? run: \d+ passed)"
)
# These replacements make such a line into the words of the record.
WORDING = [
    (r"^\d+ tests? run: (\d+) passed", r"\1 tests passed"),
    (r"^mutants: (\d+), killed (\d+), equivalent (\d+)", r"\2 of \1 mutants fail a test, and \3 are equivalent"),
    (r"^histories: (\d+) with", r"\1 histories with"),
    (r"\. Plans that differ from .*", ""),
    (r"^[a-z-]+: ", ""),
]
# Ends the key of a run with SINCE.
PARTLY = ", partly"


class Run(TypedDict):
    commit: str
    passed: bool
    counts: list[str]
    scope: str
    # The run before it had the same scope, and failed.
    # The run repeats a failed one. So its count does not say how often a new run finds a fault.
    is_rerun: bool


def main(wanted: list[str]) -> int:
    if not set(wanted) <= set(PARTS):
        sys.exit(f"{__doc__}\nThe parts are: {', '.join(PARTS)}")
    if changed := git("status", "--short", "--", *CODE).stdout:
        sys.exit(f"the proof records a commit, so commit these changes first:\n{changed}")
    commit = git("rev-parse", "--short=8", "HEAD").stdout.strip()
    since = os.environ.get("SINCE", "")
    if since and not (since := git("rev-parse", "--verify", "--short=8", f"{since}^{{commit}}").stdout.strip()):
        sys.exit("SINCE must name a commit of this repository")
    record = read()
    results = {}
    failures = 0
    for part in wanted or PARTS:
        key = part
        arguments = PARTS[part]
        scope = f"seeds {os.environ['SEED']}" if "histories" in arguments and "SEED" in os.environ else ""
        if since and part in CHOICES:
            choice = CHOICES[part](since)
            if not choice.values:
                results[part] = [f"not run: no change since {since}"]
                continue
            key = part + PARTLY
            arguments = [*arguments, f"{choice.variable}={' '.join(choice.values)}"]
            scope = choice.scope
        last = record.get(key)
        if not wanted and last and last["passed"] and last["scope"] == scope and is_present_code(last["commit"]):
            results[key] = [f"passed before, on {last['commit']}", *last["counts"]]
            continue
        print(f"\n=== {key}", flush=True)
        started = time.monotonic()
        counts = run(arguments)
        if not is_present_code(commit):
            sys.exit(f"the code changed while {part} ran, so its result is not recorded")
        is_rerun = last is not None and not last["passed"] and last["scope"] == scope
        write(key, Run(commit=commit, passed=counts is not None, counts=counts or [], scope=scope, is_rerun=is_rerun))
        failures += counts is None
        results[key] = [f"{'FAILED' if counts is None else 'passed'} in {time.monotonic() - started:.0f} s", *(counts or [])]
    print()
    for key, result in results.items():
        print(f"{key:22} {'; '.join(result)}")
    return 1 if failures else 0


def run(arguments: list[str]) -> list[str] | None:
    """Shows the output of a part. Returns its results, or None if it failed."""
    command = [*MAKE, *arguments]
    own: list[str] = []
    summaries: list[str] = []
    with subprocess.Popen(command, cwd=CHECKOUT, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, errors="replace") as process:
        for line in process.stdout or []:
            print(line, end="", flush=True)
            if found := COUNT.match(line):
                (own if found[1] else summaries).append(found[1] or found[2])
    return [worded(line) for line in dict.fromkeys(own or summaries)] if process.returncode == 0 else None


def worded(line: str) -> str:
    for pattern, replacement in WORDING:
        line = re.sub(pattern, replacement, line)
    return line


def is_present_code(commit: str) -> bool:
    return git("diff", "--quiet", commit, "--", *CODE).returncode == 0


def git(*arguments: str) -> subprocess.CompletedProcess[str]:
    return subprocess.run(["git", *arguments], cwd=CHECKOUT, capture_output=True, text=True, check=False)


def read() -> dict[str, Run]:
    stored: dict[str, Run] = json.loads(RECORD.read_text())
    return stored


def write(key: str, result: Run) -> None:
    """Writes the result into the record. A whole run also replaces the last run with SINCE."""
    unfinished = CHECKOUT / ".muster/proof.json"
    unfinished.parent.mkdir(exist_ok=True)
    with unfinished.with_suffix(".lock").open("w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        record = read() | {key: result}
        record.pop(key + PARTLY, None)
        unfinished.write_text(json.dumps(record, indent=2, sort_keys=True) + "\n")
        unfinished.replace(RECORD)


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
