"""Does what the README, DEVELOP.md and ROUNDS.md tell a developer to do, and checks the results.

usage: local_test.py LOCAL [PART...]    LOCAL is the program `local`

run       the commands of the README and of DEVELOP.md on `make run`
watch     the samples in events/ on `make watch`
rounds    the commands of docs/guides/ROUNDS.md on `make watch`
gitea     Gitea's webhooks on `make watch FORGE=gitea`
plain     an invocation of each function under `cargo lambda watch` without settings

sample_answers.json has each sample's function, and texts that its answer must contain. The samples are sent in its order.
"""

import contextlib
import json
import os
import pathlib
import re
import signal
import socket
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterator

from guides import rounds_guide

CHECKOUT = pathlib.Path(__file__).resolve().parents[3]
ANSWERS: dict[str, list[str]] = json.loads(pathlib.Path(__file__).with_name("sample_answers.json").read_text())
# A start or a first call can include a whole build.
PATIENCE_S = 1800
# The last line that `make run` and `make watch` print at their start.
READY = "\n    muster round\n"
# These variables would name servers of the developer.
OWN_SERVERS = ("DATABASE_", "AWS_ENDPOINT_URL", "FORGE", "GITLAB_", "WEBHOOK_", "STAGE")
ENVIRONMENT = {name: value for name, value in os.environ.items() if not name.startswith(OWN_SERVERS)}
# The pages and headings whose commands run, in this order.
SECTIONS = [("README.md", "Try it"), ("docs/internals/DEVELOP.md", "Run the whole stack")]
# A text that each of these commands prints.
PRINTED = [
    '"status":"WAITING"',
    "default",
    "MERGED",
    "v42",
    "v41\tv42",
    "v42 → v41",
    "deploy/pay has passed",
    "developer@localhost",
    "bob@example.com",
    "prod-cluster",
    "chen@example.com",
]
# Without a terminal, these commands need --yes.
ASKING = ("muster rollback", "muster approve")


@contextlib.contextmanager
def running(command: list[str], ready: str, **variables: str) -> Iterator[str]:
    """Starts a server, and gives its output up to the text `ready`. Stops it as Ctrl-C does."""
    with tempfile.NamedTemporaryFile() as file:
        log = pathlib.Path(file.name)
        server = subprocess.Popen(
            command, cwd=CHECKOUT, env=ENVIRONMENT | variables, stdin=subprocess.DEVNULL, stdout=file, stderr=file, start_new_session=True
        )
        try:
            until = time.monotonic() + PATIENCE_S
            while ready not in (output := log.read_text(errors="replace")):
                if server.poll() is not None or time.monotonic() > until:
                    sys.exit(f"{' '.join(command)} did not start:\n{output[-8000:]}")
                time.sleep(0.5)
            yield output
        finally:
            with contextlib.suppress(ProcessLookupError):
                os.killpg(server.pid, signal.SIGINT)
            server.wait(PATIENCE_S)


def shell(script: str) -> subprocess.CompletedProcess[str]:
    return subprocess.run(
        ["sh", "-ec", script], cwd=CHECKOUT, env=ENVIRONMENT, input="", capture_output=True, text=True, timeout=PATIENCE_S, check=False
    )


def invoke(port: str, function: str, sample: str) -> str:
    """The answer as JSON, in which an HTTP body is no longer a quoted text; or the error."""
    done = shell(f"cargo lambda invoke -A 127.0.0.1 -P {port} {function} --data-file events/{sample}.json")
    if done.returncode != 0:
        # cargo lambda wraps the lines of an error.
        return "error: " + " ".join(done.stderr.replace("│", " ").split())
    answer = json.loads(done.stdout)
    if "statusCode" in answer:
        answer = {"statusCode": answer["statusCode"], "body": json.loads(answer["body"])}
    return json.dumps(answer).replace('"', "")


def check(name: str, found: str, wanted: list[str]) -> bool:
    missing = [text for text in wanted if text not in found]
    print(f"FAILED {name}: {missing} not in\n{found}" if missing else f"ok     {name}", flush=True)
    return not missing


def commands_of(page: str, heading: str) -> list[str]:
    section = (CHECKOUT / page).read_text().split(f"\n## {heading}\n")[1].split("\n## ")[0]
    lines = section.replace("\\\n", " ").splitlines()
    return [line.split("#")[0].strip() for line in lines if line.startswith(("curl ", "muster ", "MUSTER_TOKEN="))]


def readme_commands(local: str) -> Iterator[bool]:
    commands = [command for page, heading in SECTIONS for command in commands_of(page, heading)]
    with running([local, "run"], READY):
        for command, printed in zip(commands, PRINTED, strict=True):
            done = shell(f". .muster/env; {command}{' --yes' if command.startswith(ASKING) else ''}")
            yield check(command, f"{done.stdout}{done.stderr}exit status {done.returncode}", [printed, "exit status 0"])


def port_of_watch(output: str) -> str:
    return str(re.findall(r"lambda invoke -A 127.0.0.1 -P (\d+)", output)[0])


def commands_of_rounds(local: str) -> Iterator[bool]:
    with running([local, "watch"], READY, FORGE="gitlab") as output:
        for example in rounds_guide.examples("On your machine"):
            done = shell(example.text.replace("-P 9000", f"-P {port_of_watch(output)}"))
            if done.returncode == 0 and example.shows(done.stdout):
                print("ok     ROUNDS.md", flush=True)
                yield True
            else:
                print(f"FAILED ROUNDS.md shows\n{example.answer}\nbut its commands print\n{done.stdout}{done.stderr}", flush=True)
                yield False


def samples(local: str, forge: str) -> Iterator[bool]:
    if differing := {path.stem for path in (CHECKOUT / "events").glob("*.json")} ^ set(ANSWERS):
        sys.exit(f"events/ and sample_answers.json differ in {sorted(differing)}")
    with running([local, "watch"], READY, FORGE=forge) as output:
        port = port_of_watch(output)
        for sample, (function, *wanted) in ANSWERS.items():
            if ("gitea" in sample) == (forge == "gitea"):
                yield check(sample, invoke(port, function, sample), wanted)


def without_settings(_local: str) -> Iterator[bool]:
    with socket.create_server(("127.0.0.1", 0)) as free:
        port = str(free.getsockname()[1])
    a_sample_of = {answer[0]: sample for sample, answer in ANSWERS.items()} | {"migrate": "claim-round-empty", "notify": "sqs-mr-status"}
    with running(["cargo", "lambda", "watch", "-A", "127.0.0.1", "-P", port], "starting Runtime server"):
        for function, sample in a_sample_of.items():
            yield check(f"{function} without settings", invoke(port, function, sample), ["make watch"])


PARTS: dict[str, Callable[[str], Iterator[bool]]] = {
    "run": readme_commands,
    "watch": lambda local: samples(local, "gitlab"),
    "rounds": commands_of_rounds,
    "gitea": lambda local: samples(local, "gitea"),
    "plain": without_settings,
}

if __name__ == "__main__":
    if len(sys.argv) < 2 or not set(sys.argv[2:]) <= set(PARTS):
        sys.exit(__doc__)
    results = [result for part in sys.argv[2:] or PARTS for result in PARTS[part](sys.argv[1])]
    print(f"local: {sum(results)} of {len(results)} commands and samples do what they say")
    sys.exit(0 if all(results) else 1)
