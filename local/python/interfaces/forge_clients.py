"""Calls the GitLab stand-in with clients of other projects: python-gitlab, and GitLab's own glab.

Prints a transcript. Checks every answer to python-gitlab and every webhook with gitlab_schemas.json.
"""

import hashlib
import http.server
import json
import os
import pathlib
import signal
import subprocess
import tempfile
import threading
import time
from collections.abc import Callable
from typing import Any

import gitlab
import requests

from interfaces.answers import Checked

TOKEN = "clients-token"
PROJECT = "acme/access"
ROOT = pathlib.Path(__file__).resolve().parents[3]
checked = Checked()


def say(text: str) -> None:
    print(text, flush=True)


def must(what: str, holds: object, seen: object = None) -> None:
    if not holds:
        raise SystemExit(f"FAILED: {what}: {seen!r}")
    say(f"    {what}")


def until(what: str, look: Callable[[], Any], seconds: float = 30) -> Any:
    deadline = time.monotonic() + seconds
    while time.monotonic() < deadline:
        found = look()
        if found:
            return found
        time.sleep(0.05)
    raise SystemExit(f"FAILED: {what} did not happen within {seconds} s")


class Hook(http.server.BaseHTTPRequestHandler):
    """Receives the stand-in's webhooks."""

    def do_POST(self) -> None:
        checked.event(json.loads(self.rfile.read(int(self.headers["content-length"]))))
        self.send_response(200)
        self.end_headers()

    def log_message(self, *_args: object) -> None:
        pass


def start(webhook: str, repository: str) -> tuple[subprocess.Popen[str], str]:
    command = [
        "cargo",
        "run",
        "--quiet",
        "--bin",
        "local",
        "--",
        "gitlab",
        "--project",
        PROJECT,
        "--token",
        TOKEN,
        "--repository",
        repository,
        "--webhook",
        webhook,
    ]
    standin = subprocess.Popen(command, cwd=ROOT, stdout=subprocess.PIPE, text=True)
    url = standin.stdout.readline().strip() if standin.stdout else ""
    if not url:
        raise SystemExit("FAILED: the stand-in did not start")
    return standin, url


def by_python_gitlab(url: str) -> None:
    say(f"python-gitlab {gitlab.__version__}")
    session = requests.Session()
    session.hooks["response"].append(checked.answer)
    forge = gitlab.Gitlab(url, private_token=TOKEN, session=session, retry_transient_errors=False)
    forge.auth()
    must("returns the user of the token", forge.user.username == "muster-bot", forge.user.username)
    must("returns its version", forge.version()[0].startswith("19."), forge.version())
    project = forge.projects.get(PROJECT)
    must("returns the project", (project.id, project.default_branch) == (7, "main"), project.attributes)
    must("does not show the secret of a webhook", "token" not in project.hooks.list()[0].attributes)

    head = project.branches.get("main").commit["id"]

    def make(branch: str, path: str, text: str) -> Any:
        action = {"action": "create", "file_path": path, "content": text}
        return project.commits.create({"branch": branch, "start_sha": head, "commit_message": f"Add {path}", "actions": [action]})

    commit = make("round/1", "access/a.json", "{}\n")
    must("creates a branch with one commit", project.branches.get("round/1").commit["id"] == commit.id)
    refused(400, "refuses to create it again", lambda: make("round/1", "access/b.json", "{}\n"))

    # The pipeline hangs until the code below ends it. It cannot pass too early on a slow machine.
    requests.put(f"{url}/_standin/pipeline", json={"kind": "hang"}).raise_for_status()
    opened = project.mergerequests.create({"source_branch": "round/1", "target_branch": "main", "title": "A round", "labels": ["muster"]})
    must(
        "opens a merge request that is not prepared yet",
        opened.detailed_merge_status in ("preparing", "unchecked"),
        opened.detailed_merge_status,
    )
    refused(
        409, "opens only one", lambda: project.mergerequests.create({"source_branch": "round/1", "target_branch": "main", "title": "Again"})
    )

    def read(attribute: str = "state", value: str = "") -> Any:
        """Returns the merge request. If a value is given, returns it only if the attribute has this value."""
        found = project.mergerequests.get(opened.iid)
        return found if getattr(found, attribute) == value or not value else None

    running = until("a running pipeline", lambda: read("detailed_merge_status", "ci_still_running"))
    must(
        "lists it",
        [one.iid for one in project.mergerequests.list(state="opened", labels=["muster"], get_all=True)] == [opened.iid],
    )
    must("returns its pipeline", running.pipelines.list()[0].sha == commit.id)
    must("returns its commits", [one.id for one in running.commits()] == [commit.id])
    refused(409, "refuses to merge another head", lambda: running.merge(sha="0" * 40, merge_when_pipeline_succeeds=True))
    running.merge(sha=commit.id, merge_when_pipeline_succeeds=True)
    must("sets auto-merge", read().merge_when_pipeline_succeeds)
    running.cancel_merge_when_pipeline_succeeds()
    must("cancels auto-merge", not read().merge_when_pipeline_succeeds)
    running.merge(sha=commit.id, merge_when_pipeline_succeeds=True)
    pipeline = read().head_pipeline["id"]
    requests.put(f"{url}/_standin/pipelines/{pipeline}", json={"status": "success"}).raise_for_status()
    requests.put(f"{url}/_standin/pipeline", json={"kind": "pass", "after_ms": 100}).raise_for_status()
    merged = until("the merge", lambda: read("state", "merged"))
    must("merges it after its pipeline has passed", merged.merge_commit_sha == project.branches.get("main").commit["id"])
    base = project.repository_merge_base([commit.id, "main"])
    must("finds the commit on the target branch by its merge base", base["id"] == commit.id, base)
    ours = "access/a.json"
    theirs = "README.md"
    found = blobs_of(forge, merged.merge_commit_sha, [ours, "access/none.json", theirs])
    must("returns the blobs of a commit, and omits missing paths", sorted(found) == sorted([ours, theirs]), found)
    must("gives a blob the same id as Git", found[ours] == blob_id("{}\n"), found)
    refused(405, "refuses to merge it again", lambda: merged.merge(sha=commit.id))
    merged.state_event = "close"
    merged.save()
    must("does not close a merged merge request", read().state == "merged")

    make("round/2", "access/c.json", "{}\n")
    second = project.mergerequests.create({"source_branch": "round/2", "target_branch": "main", "title": "Another"})
    second.state_event = "close"
    second.save()
    must("closes a merge request", second.state == "closed", second.state)
    second.state_event = "reopen"
    second.save()
    must("reopens it", second.state == "opened", second.state)
    until("a prepared merge request", lambda: project.mergerequests.get(second.iid).prepared_at)
    project.branches.delete("round/2")
    refused(404, "no longer finds a deleted branch", lambda: project.branches.get("round/2"))
    second.state_event = "close"
    second.save()
    bad = gitlab.Gitlab(url, private_token="wrong", session=session)
    refused(401, "refuses another token", lambda: bad.projects.get(PROJECT))
    session.get(f"{url}/api/v4/personal_access_tokens/self", headers={"PRIVATE-TOKEN": TOKEN})


def blobs_of(forge: Any, commit: str, paths: list[str]) -> dict[str, str]:
    """Sends the query with which Muster compares the merged files."""
    query = (
        "query($project: ID!, $ref: String!, $paths: [String!]!) "
        "{ project(fullPath: $project) { repository { blobs(ref: $ref, paths: $paths) { nodes { path oid } } } } }"
    )
    asked = {"query": query, "variables": {"project": PROJECT, "ref": commit, "paths": paths}}
    answer = forge.http_post(f"{forge.url}/api/graphql", post_data=asked)
    nodes = answer["data"]["project"]["repository"]["blobs"]["nodes"]
    return {node["path"]: node["oid"] for node in nodes}


def blob_id(text: str) -> str:
    content = text.encode()
    return hashlib.sha1(b"blob %d\0" % len(content) + content).hexdigest()


def refused(status: int, what: str, call: Callable[[], object]) -> None:
    try:
        call()
    except gitlab.GitlabError as error:
        must(f"{what} ({status})", error.response_code == status, (error.response_code, error.error_message))
    else:
        raise SystemExit(f"FAILED: {what}: the call succeeded")


def by_glab(url: str, repository: str, folder: str) -> None:
    built = subprocess.run(
        ["cargo", "run", "--quiet", "--bin", "local", "--", "glab"], cwd=ROOT, stdout=subprocess.PIPE, text=True, check=True
    )
    program = built.stdout.strip()
    # glab ignores the port in a remote's URL, so only api_host contains the port.
    api_host = url.removeprefix("http://")
    host = api_host.partition(":")[0]
    config = pathlib.Path(folder, "glab")
    config.mkdir()
    lines = [
        "check_update: false",
        f"host: {host}",
        "no_prompt: true",
        "git_protocol: https",
        "hosts:",
        f"    {host}:",
        f"        token: {TOKEN}",
        "        api_protocol: http",
        f"        api_host: {api_host}",
        "        git_protocol: https",
        "",
    ]
    settings = config / "config.yml"
    settings.write_text("\n".join(lines))
    settings.chmod(0o600)
    keep = ("PATH", "HOME", "LANG")
    environment = {name: os.environ[name] for name in keep if name in os.environ}
    environment |= {"GLAB_CONFIG_DIR": str(config), "NO_COLOR": "1", "GIT_TERMINAL_PROMPT": "0"}
    work = pathlib.Path(folder, "work")

    def git(*words: str) -> None:
        subprocess.run(
            ["git", "-c", "user.name=Alice", "-c", "user.email=alice@example.test", *words], cwd=work, check=True, capture_output=True
        )

    def glab(*words: str) -> str:
        say(f"  $ glab {' '.join(words)}")
        done = subprocess.run([program, *words], cwd=work, env=environment, capture_output=True, text=True, timeout=60)
        for line in (done.stdout + done.stderr).strip().splitlines()[:12]:
            say(f"    | {line}")
        if done.returncode != 0:
            raise SystemExit(f"FAILED: glab ended with {done.returncode}")
        return done.stdout + done.stderr

    subprocess.run(["git", "clone", "--quiet", repository, str(work)], check=True)
    git("remote", "set-url", "origin", f"{url}/{PROJECT}.git")
    git("remote", "set-url", "--push", "origin", repository)
    say(subprocess.run([program, "--version"], capture_output=True, text=True, check=True).stdout.strip())
    git("checkout", "--quiet", "-b", "by-glab")
    (work / "by-glab.txt").write_text("glab\n")
    git("add", ".")
    git("commit", "--quiet", "-m", "Add a file")
    git("push", "--quiet", repository, "by-glab")
    glab("api", "version")
    about = ["--title", "By glab", "--description", "A cycle", "--yes"]
    glab("mr", "create", "--source-branch", "by-glab", "--target-branch", "main", *about, "-R", PROJECT)
    listed = glab("mr", "list", "-R", PROJECT)
    must("glab lists it", "By glab" in listed, listed)

    def shown(path: str) -> Any:
        command = [program, "api", f"projects/acme%2Faccess/merge_requests{path}"]
        return json.loads(subprocess.run(command, cwd=work, env=environment, capture_output=True, text=True, check=True).stdout)

    iid = shown("?source_branch=by-glab")[0]["iid"]
    glab("mr", "view", str(iid), "-R", PROJECT)
    glab("mr", "close", str(iid), "-R", PROJECT)
    glab("mr", "reopen", str(iid), "-R", PROJECT)
    until("a mergeable merge request", lambda: shown(f"/{iid}")["detailed_merge_status"] == "mergeable")
    glab("mr", "merge", str(iid), "--yes", "--sha", shown(f"/{iid}")["sha"], "-R", PROJECT)
    until("the merge by glab", lambda: shown(f"/{iid}")["state"] == "merged")
    say("    glab merged it")


def main() -> None:
    receiver = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Hook)
    threading.Thread(target=receiver.serve_forever, daemon=True).start()
    with tempfile.TemporaryDirectory() as folder:
        repository = str(pathlib.Path(folder, "access.git"))
        standin, url = start(f"http://127.0.0.1:{receiver.server_port}/hook", repository)
        try:
            by_python_gitlab(url)
            by_glab(url, repository, folder)
            log = subprocess.run(
                ["git", "--git-dir", repository, "log", "--oneline", "--graph", "main"], capture_output=True, text=True, check=True
            )
            say("git log of main\n" + log.stdout)
        finally:
            standin.send_signal(signal.SIGINT)
            standin.wait(10)
    for name, count in sorted(checked.counts.items()):
        say(f"checked {count:4} {name}")
    for kind in ("merge_request_event", "pipeline_event", "refusal", "blobs"):
        must(f"{kind} was checked at least once", checked.counts.get(kind))
    if checked.wrong:
        raise SystemExit("FAILED: these answers differ from GitLab's documentation:\n" + "\n".join(sorted(set(checked.wrong))))
    say(f"forge-clients: all steps of python-gitlab and glab passed; {sum(checked.counts.values())} answers and events are as documented")


if __name__ == "__main__":
    main()
