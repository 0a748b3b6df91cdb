"""Measures how fast each function starts. It runs as a separate process, with a copy of Lambda's runtime API and a real database.

usage: cold_start.py FOLDER [STARTS]    FOLDER/*/bootstrap are the binaries; DATABASE_URL names a migrated database

first poll      from the start of the process to its first call of the runtime API
first answer    from the first poll to the answer to a first event, which reads the database (webhook: checks a token)
second answer   the time for the same event again, as in a warm sandbox
ended           from SIGTERM to the end of the process, which was waiting for an event

It prints medians in ms. Exit status 1 if a median first poll takes longer than 15 ms, or an answer is wrong.
"""

import http.server
import json
import os
import pathlib
import queue
import signal
import socket
import statistics
import subprocess
import sys
import threading
import time
from collections.abc import Callable
from typing import Any

FIRST_POLL_LIMIT_MS = 15.0
PATIENCE_S = 30
Json = dict[str, Any]

API_EVENT: Json = {
    "version": "2.0",
    "rawQueryString": "",
    "headers": {"content-type": "application/json", "host": "api.example.com"},
    "isBase64Encoded": False,
}


def over_http(method: str, path: str, **more: str) -> Json:
    context = {"http": {"method": method, "path": path, "sourceIp": "192.0.2.1"}, "stage": "$default", "requestId": "r"}
    return API_EVENT | {"routeKey": f"{method} {path}", "rawPath": path, "requestContext": context} | more


def status_is(wanted: int) -> Callable[[Json], bool]:
    return lambda answer: answer.get("statusCode") == wanted


# The event for each function, and the check of its answer.
EVENTS: dict[str, tuple[Json, Callable[[Json], bool]]] = {
    "admit": (over_http("GET", "/status"), status_is(200)),
    "webhook": (over_http("POST", "/webhooks/gitlab", body="{}"), status_is(401)),
    "claim-round": ({"dry_run": True}, lambda answer: "rounds" in answer),
    "settle": (
        {"Records": [{"messageId": "m", "eventSource": "aws:sqs", "body": '{"v":1,"project_id":1,"mr_iid":1}'}]},
        lambda answer: "batchItemFailures" in answer,
    ),
    "sweep": ({}, lambda answer: answer.get("problems") == []),
    "ops": ({"action": "status"}, lambda answer: answer.get("action") == "status"),
    "orders": (over_http("POST", "/ops", body='{"action":"status"}'), status_is(200)),
}


class Runtime(http.server.ThreadingHTTPServer):
    """Lambda's runtime API for one process. It reports each call, and delivers two events."""

    daemon_threads = True

    def __init__(self, event: Json) -> None:
        super().__init__(("127.0.0.1", 0), Calls)
        self.event = json.dumps(event).encode()
        self.calls: queue.Queue[tuple[str, float, bytes]] = queue.Queue()
        self.handed_out = 0
        self.over = threading.Event()

    def next_call(self) -> tuple[str, float, bytes]:
        return self.calls.get(timeout=PATIENCE_S)


class Calls(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True
    server: Runtime

    def do_GET(self) -> None:
        self.server.calls.put(("next", time.perf_counter(), b""))
        self.server.handed_out += 1
        if self.server.handed_out > 2:
            self.server.over.wait(PATIENCE_S)
            self.close_connection = True
            return
        self.send_response(200)
        self.send_header("Lambda-Runtime-Aws-Request-Id", f"request-{self.server.handed_out}")
        self.send_header("Lambda-Runtime-Deadline-Ms", str(int(time.time() * 1000) + 60_000))
        self.send_header("Lambda-Runtime-Invoked-Function-Arn", "arn:aws:lambda:eu-west-1:000000000000:function:f")
        self.send_header("Content-Type", "application/json")
        self.send_header("Content-Length", str(len(self.server.event)))
        self.end_headers()
        self.wfile.write(self.server.event)

    def do_POST(self) -> None:
        arrived = time.perf_counter()
        body = self.rfile.read(int(self.headers.get("Content-Length") or 0)) if "Content-Length" in self.headers else self.chunks()
        self.server.calls.put((self.path.rsplit("/", 1)[-1], arrived, body))
        self.send_response(202)
        self.send_header("Content-Length", "0")
        self.end_headers()

    def chunks(self) -> bytes:
        body = b""
        while size := int(self.rfile.readline().split(b";")[0], 16):
            body += self.rfile.read(size)
            self.rfile.readline()
        self.rfile.readline()
        return body

    def log_message(self, *_: object) -> None:
        pass


def start(binary: pathlib.Path, name: str) -> list[float]:
    """Starts a function once. Returns the milliseconds for the first poll, the first and the second answer, and the end."""
    event, is_right = EVENTS[name]
    runtime = Runtime(event)
    threading.Thread(target=runtime.serve_forever, daemon=True).start()
    # Stands for GitLab and SQS. It does not listen, so it refuses each call, and no other program can have its port.
    refusing = socket.socket()
    refusing.bind(("127.0.0.1", 0))
    absent = f"http://127.0.0.1:{refusing.getsockname()[1]}"
    environment = {
        "PATH": os.environ["PATH"],
        "AWS_LAMBDA_RUNTIME_API": f"127.0.0.1:{runtime.server_port}",
        "AWS_LAMBDA_FUNCTION_NAME": name,
        "AWS_LAMBDA_FUNCTION_MEMORY_SIZE": "256",
        "AWS_LAMBDA_FUNCTION_VERSION": "1",
        "AWS_LAMBDA_LOG_LEVEL": "ERROR",
        "AWS_REGION": "eu-west-1",
        "AWS_ACCESS_KEY_ID": "test",
        "AWS_SECRET_ACCESS_KEY": "test",
        "STAGE": "local",
        "DEV_PRINCIPAL": "cold-start",
        "OPERATOR_CLAIM": "sub",
        "OPERATOR_VALUE": "cold-start",
        "DATABASE_URL": encrypted(os.environ["DATABASE_URL"]),
        "DATABASE_CA": "rds",
        "AWS_ENDPOINT_URL": absent,
        "GITLAB_URL": absent,
        "GITLAB_TOKEN": "none",
        "WEBHOOK_TOKEN": "none-of-the-callers",
        "MR_STATUS_QUEUE_URL": f"{absent}/000000000000/mr-status",
        "EVENTS_QUEUE_URL": f"{absent}/000000000000/events",
        "CLAIM_ROUND_FUNCTION": "claim-round",
    }
    began = time.perf_counter()
    process = subprocess.Popen([str(binary)], env=environment, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
    try:
        marks = [began]
        for wanted in ("next", "response", "next", "response", "next"):
            kind, at, body = runtime.next_call()
            if kind != wanted or (kind == "response" and not is_right(json.loads(body))):
                sys.exit(f"{name} called {kind!r} instead of {wanted!r}, or its answer is wrong: {body[:2000]!r}")
            marks.append(at)
        asked = time.perf_counter()
        process.send_signal(signal.SIGTERM)
        process.wait(timeout=PATIENCE_S)
        ended = time.perf_counter()
    except queue.Empty:
        process.kill()
        sys.exit(f"{name} does not call the runtime API: {process.communicate()[0][-2000:]!r}")
    finally:
        runtime.over.set()
        process.kill()
        process.communicate()
        runtime.shutdown()
        runtime.server_close()
        refusing.close()
    return [1000 * seconds for seconds in (marks[1] - marks[0], marks[2] - marks[1], marks[4] - marks[3], ended - asked)]


def encrypted(url: str) -> str:
    """Turns TLS on, as in production. It does not verify the certificate, because no authority signed that of a local server."""
    return f"{url}{'&' if '?' in url else '?'}require_ssl=true&verify_ca=false&verify_identity=false"


def main(arguments: list[str]) -> None:
    if not 1 <= len(arguments) <= 2:
        sys.exit(__doc__)
    folder = pathlib.Path(arguments[0])
    starts = int(arguments[1]) if len(arguments) == 2 else 20
    print(f"{starts} starts of each function in {folder}, medians in ms")
    print(f"{'function':<12} {'first poll':>10} {'first answer':>13} {'second answer':>14} {'ended':>6}")
    late = []
    for name in EVENTS:
        binary = binary_of(folder, name)
        medians = [statistics.median(times) for times in zip(*(start(binary, name) for _ in range(starts)), strict=True)]
        print(f"{name:<12} {medians[0]:>10.1f} {medians[1]:>13.1f} {medians[2]:>14.1f} {medians[3]:>6.1f}", flush=True)
        if medians[0] > FIRST_POLL_LIMIT_MS:
            late.append(name)
    if late:
        sys.exit(f"the first poll took more than {FIRST_POLL_LIMIT_MS:.0f} ms: {', '.join(late)}")


def binary_of(folder: pathlib.Path, name: str) -> pathlib.Path:
    """Finds the binary. SAM names folders by logical ids (ClaimRoundFunction), and `make run` by functions (claim-round)."""
    of_sam = "".join(word.title() for word in name.split("-")) + "Function"
    found = [folder / one / "bootstrap" for one in (name, of_sam) if (folder / one / "bootstrap").exists()]
    if not found:
        sys.exit(f"{folder} has no {name}: build it first")
    return found[0]


if __name__ == "__main__":
    main(sys.argv[1:])
