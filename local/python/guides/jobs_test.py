"""Runs action.yml with act, and templates/set.yml with gitlab-ci-local, against Muster and the Gitea of `local with-gitea`.

usage: jobs_test.py MUSTER    MUSTER is the binary; `act`, `gitlab-ci-local`, `rsync` and `wget` must be on PATH

The jobs are those of docs/guides/DEPLOY_JOBS.md. They run in a shell, and sign in with a token of Muster.
A proxy stands for a stack without CommandUrl. `make journey` runs the action's script against a deployed one.
"""

import base64
import hashlib
import http.client
import http.server
import json
import os
import pathlib
import re
import shutil
import subprocess
import sys
import tempfile
import textwrap
import threading
import urllib.request
from collections.abc import Callable
from typing import Any

ROOT = pathlib.Path(__file__).resolve().parents[3]
FILE = "apps/staging/cart.yaml"
DIRECT = urllib.request.build_opener(urllib.request.ProxyHandler({}))
# A shell would run a part of this text, if an input became a part of the script.
ODD_VALUE = "v1 ' \" ; touch {} #"
# It fails like a program whose C library is absent.
UNSTARTABLE = b"#!/no/such/loader\n"
PASSED: list[str] = []


def expect(holds: bool, what: str, printed: str = "") -> None:
    if not holds:
        sys.exit(f"{printed}\nFAILED: {what}")
    PASSED.append(what)
    print(f"ok: {what}", flush=True)


def block(start: str) -> str:
    guide = (ROOT / "docs/guides/DEPLOY_JOBS.md").read_text()
    blocks: list[str] = re.findall(r"^```yaml\n(.*?)^```$", guide, re.MULTILINE | re.DOTALL)
    return next(text for text in blocks if text.startswith(start))


def with_edit(job: str, edit: str | None) -> str:
    """The job of the guide names a service. With an edit, it names the file instead."""
    if edit is None:
        return job
    return re.sub(r"( +)service: .*\n.*\n.*\n", lambda found: f"{found[1]}file: {FILE}\n{found[1]}values: {json.dumps(edit)}\n", job)


class Stack(http.server.ThreadingHTTPServer):
    """Passes the API's calls to the server, but no download. It also serves `files`, by their paths."""

    def __init__(self, server_url: str) -> None:
        super().__init__(("127.0.0.1", 0), StackCall)
        self.behind = server_url.removeprefix("http://")
        self.url = f"http://127.0.0.1:{self.server_port}"
        self.files: dict[str, bytes] = {}
        # The first call of each of these paths gets the status 503.
        self.busy: set[str] = set()
        # The first download of each of these paths ends in the middle.
        self.broken: set[str] = set()
        self.authorizations: set[str | None] = set()
        threading.Thread(target=self.serve_forever, daemon=True).start()


class StackCall(http.server.BaseHTTPRequestHandler):
    server: Stack

    def do_GET(self) -> None:
        if self.path in self.server.busy:
            self.server.busy.remove(self.path)
            self.answer(503, b"")
        elif self.path in self.server.broken:
            self.server.broken.remove(self.path)
            body = self.server.files[self.path]
            self.answer(200, body[: len(body) // 2], **{"Content-Length": str(len(body))})
        elif self.path in self.server.files:
            self.answer(200, self.server.files[self.path])
        elif self.path.startswith("/latest/"):
            self.answer(302, b"", Location=self.path.replace("/latest/", "/files/"))
        elif self.path.startswith(("/download/", "/files/")):
            self.answer(404, b'{"message":"Not Found"}')
        else:
            self.do_POST()

    def do_POST(self) -> None:
        self.server.authorizations.add(self.headers["Authorization"])
        server = http.client.HTTPConnection(self.server.behind)
        server.request(self.command, self.path, self.rfile.read(int(self.headers["Content-Length"] or 0)), dict(self.headers))
        with server.getresponse() as answer:
            self.answer(answer.status, answer.read())
        server.close()

    def answer(self, status: int, body: bytes, **headers: str) -> None:
        self.send_response(status)
        for name, value in ({"Content-Length": str(len(body))} | headers).items():
            self.send_header(name, value)
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, *_: object) -> None:
        pass


class Site:
    """A repository on Gitea with its Muster, and the repository of an application."""

    def __init__(self, muster: str, home: pathlib.Path) -> None:
        self.muster = muster
        self.home = home
        self.gitea = json.loads(os.environ["TEST_GITEA"])
        # The test decides whether the jobs find an installed command.
        self.installed = home / "bin/muster"
        self.installed.parent.mkdir()
        for tools in os.get_exec_path():
            for tool in pathlib.Path(tools).absolute().glob("*"):
                if tool.name != "muster" and not (home / "bin" / tool.name).is_symlink():
                    (home / "bin" / tool.name).symlink_to(tool)
        cache = os.environ.get("MUSTER_CACHE", str(ROOT / ".muster"))
        self.variables = {"PATH": str(home / "bin"), "HOME": str(home), "MUSTER_CACHE": cache}
        (home / ".gitconfig").write_text("[user]\nname = ann\nemail = ann@example.com\n[init]\ndefaultBranch = main\n")
        self.api("POST", "/orgs/acme/repos", {"name": "deploy", "auto_init": True, "readme": "Default", "default_branch": "main"})
        self.api("POST", f"/repos/acme/deploy/contents/{FILE}", {"content": base64.b64encode(b"note: a\nimage:\n  tag: v0\n").decode()})
        self.run(home, "git", "clone", f"{self.gitea['url']}/acme/deploy.git")
        self.run(home / "deploy", "env", f"FORGE_TOKEN={self.gitea['tokens']['Muster']}", muster, "setup", "--yes")
        made = json.loads(self.run(home, muster, "token", "jobs", "--json"))
        self.token: str = made["token"]
        [settings] = home.glob(".local/share/muster/*/muster.toml")
        settings.write_text(settings.read_text() + made["configuration"])
        log = (home / "serve.log").open("w+")
        self.server = subprocess.Popen([muster, "serve"], cwd=home / "deploy", env=self.variables, stdout=log, stderr=log)
        self.url = self.address_in(home / "serve.log")
        self.url_of_jobs = self.url
        self.token_variable = "MUSTER_TOKEN"
        self.app = home / "app"
        self.run(home, "git", "init", "app")
        self.run(self.app, "git", "remote", "add", "origin", f"{self.gitea['url']}/acme/app.git")

    def address_in(self, log: pathlib.Path) -> str:
        while not (found := re.search(r"Muster serves (\S+)\n", log.read_text())):
            try:
                self.server.wait(0.2)
                sys.exit(f"{log.read_text()}\nFAILED: the server has ended")
            except subprocess.TimeoutExpired:
                pass
        return found[1]

    def api(self, method: str, path: str, body: Any = None) -> Any:
        headers = {"Authorization": f"token {self.gitea['tokens']['Admin']}", "Content-Type": "application/json"}
        content = None if body is None else json.dumps(body).encode()
        with DIRECT.open(urllib.request.Request(f"{self.gitea['url']}/api/v1{path}", content, headers, method=method)) as answer:
            return json.load(answer)

    def attempt(self, folder: pathlib.Path, *words: str) -> tuple[int, str]:
        pipe = subprocess.PIPE
        both = subprocess.STDOUT
        done = subprocess.run(words, cwd=folder, env=self.variables, stdin=subprocess.DEVNULL, stdout=pipe, stderr=both, text=True)
        return done.returncode, done.stdout

    def run(self, folder: pathlib.Path, *words: str) -> str:
        code, printed = self.attempt(folder, *words)
        if code != 0:
            sys.exit(f"{printed}\nFAILED: {words[0]} exits with {code}")
        return printed

    def commit(self, path: str, text: str) -> str:
        """Writes a file of the application, and returns the id of the commit."""
        (self.app / path).parent.mkdir(parents=True, exist_ok=True)
        (self.app / path).write_text(text.replace("https://muster.example.com", self.url_of_jobs))
        self.run(self.app, "git", "add", ".")
        self.run(self.app, "git", "commit", "--allow-empty", "--message", "Build")
        return self.run(self.app, "git", "rev-parse", "HEAD").strip()

    def value(self, key: str) -> str:
        return self.run(self.home / "deploy", self.muster, "get", FILE, key, "--url", self.url).removesuffix("\n")

    def tag(self) -> str:
        return self.value("image.tag")

    def github_job(self, number: int, edit: str | None = None, more: str = "") -> tuple[int, str, str]:
        workflow = with_edit(block("# .github/workflows"), edit)
        workflow = re.sub(r"- uses: .*", "- uses: actions/checkout@v4\n      - uses: ./", workflow)
        workflow += f"          token: ${{{{ secrets.MUSTER_TOKEN }}}}\n{more}"
        shutil.copy(ROOT / "action.yml", self.app)
        commit = self.commit(".github/workflows/deploy.yml", f"{workflow}# {number}\n")
        act = ["env", "ACT_DISABLE_VERSION_CHECK=1", "act", "push", "-P", "ubuntu-latest=-self-hosted", "--action-offline-mode"]
        local = ["--no-cache-server", "--container-daemon-socket", "-"]
        given = ["--secret", f"MUSTER_TOKEN={self.token}", "--env", f"GITHUB_RUN_NUMBER={number}"]
        # act can lose the last lines of a step that fails, so the step's errors go to a file.
        errors = self.home / "errors"
        errors.write_text("")
        (self.home / "keep-errors").write_text(f"exec 2>>'{errors}'")
        code, printed = self.attempt(self.app, *act, *local, *given, "--env", f"BASH_ENV={self.home}/keep-errors")
        return code, printed + textwrap.indent(errors.read_text(), "step > "), commit

    def gitlab_job(self, number: int, edit: str | None = None, more: str = "") -> tuple[int, str, str]:
        pipeline = with_edit(block("# .gitlab-ci.yml"), edit)
        self.commit("ci/muster-set.yml", (ROOT / "templates/set.yml").read_text() + f"# {number}\n")
        commit = self.commit(".gitlab-ci.yml", f"{pipeline}{more}# {number}\n")
        given = [f"{self.token_variable}={self.token}", f"CI_PIPELINE_IID={number}", "CI_DEFAULT_BRANCH=main"]
        variables = [word for pair in given for word in ("--variable", pair)]
        return *self.attempt(self.app, "gitlab-ci-local", "--force-shell-executor", *variables), commit[:8]


Job = Callable[..., tuple[int, str, str]]


def check_with_server(site: Site, name: str, job: Job, first: int, indent: str) -> None:
    site.url_of_jobs = site.url
    site.installed.write_bytes(UNSTARTABLE)
    site.installed.chmod(0o755)
    code, printed, commit = job(first)
    expect(code == 0 and site.tag() == commit, f"{name} sets the tag with the server's program, although another is installed", printed)
    site.installed.unlink()
    code, printed, _ = job(first - 1)
    expect(code != 0 and site.tag() == commit, f"{name} fails for an older build", printed)
    code, printed, _ = job(first + 1, more=f"{indent}sha256: '{'0' * 64}'\n")
    expect(code != 0 and site.tag() == commit, f"{name} refuses a program with another checksum", printed)
    code, printed, _ = job(first + 1, more=f"{indent}repo: acme/unknown\n")
    expect(code != 0 and "--repo takes" in printed and site.tag() == commit, f"{name} refuses an unknown repository", printed)
    code, printed, _ = job(first + 1, more=f"{indent}image_name: worker\n")
    expect(code != 0 and "images of cart" in printed and site.tag() == commit, f"{name} refuses an unknown image", printed)
    code, printed, _ = job(first + 1, "image.tag=v2 note=b")
    expect(code != 0 and "its own line" in printed and site.tag() == commit, f"{name} refuses two keys on one line", printed)
    trace = site.home / "trace"
    odd = ODD_VALUE.format(trace) + name
    code, printed, _ = job(first + 2, f"note={odd}")
    expect(code == 0 and site.value("note") == odd and not trace.exists(), f"{name} takes a value as text", printed)


def check_with_stack(site: Site, stack: Stack, name: str, job: Job, first: int, indent: str) -> None:
    site.url_of_jobs = stack.url
    program = pathlib.Path(site.muster).read_bytes()
    right = hashlib.sha256(program).hexdigest()
    other = hashlib.sha256(UNSTARTABLE).hexdigest()
    stack.files = {f"/files/{file}": program for file in ("muster", "alone", "changed", "windows", "page", "busy", "broken")}
    stack.files |= {"/files/foreign": UNSTARTABLE, "/files/page.sha256": b"<!DOCTYPE html>"}
    stack.files |= {"/files/windows.sha256": f"{right.upper()}\r\n".encode()}
    stack.files |= {"/files/muster.sha256": f"{right}  muster\n".encode(), "/files/changed.sha256": other.encode()}
    stack.busy = {"/files/busy"}
    stack.broken = {"/files/broken"}
    files = f"{stack.url}/latest"
    # What the job does, whether the command is installed, the job's inputs, and its error.
    cases: list[tuple[str, bool, dict[str, str], str | None]] = [
        ("says how to get the command", False, {}, "its parameter CommandUrl"),
        ("uses an installed command", True, {}, None),
        ("accepts its checksum", True, {"sha256": right}, None),
        ("refuses it with another checksum", True, {"sha256": other}, f"has the checksum {right}"),
        ("downloads a program with its checksum", False, {"program": f"{files}/muster"}, None),
        ("downloads a program with a given checksum", False, {"program": f"{files}/alone", "sha256": right}, None),
        ("refuses a download without a checksum", True, {"program": f"{files}/alone"}, "Set the input sha256"),
        ("reads a checksum from Windows", False, {"program": f"{files}/windows"}, None),
        ("reads a pasted checksum", True, {"sha256": f"sha256:{right.upper()}"}, None),
        ("refuses half a checksum", True, {"sha256": right[:32] + "..."}, "64 hexadecimal digits"),
        ("takes no web page for a checksum", False, {"program": f"{files}/page"}, "Set the input sha256"),
        ("tries a download again", False, {"program": f"{files}/busy", "sha256": right}, None),
        ("repeats a download that breaks off", False, {"program": f"{files}/broken", "sha256": right}, None),
        ("refuses a changed download", True, {"program": f"{files}/changed"}, f"has the checksum {right}"),
        ("takes no other program than the named one", True, {"program": f"{files}/absent"}, "Check the input program"),
        ("explains a program that does not start", False, {"program": f"{files}/foreign", "sha256": other}, "does not start"),
    ]
    for number, (what, is_installed, inputs, error) in enumerate(cases, first):
        if is_installed:
            site.installed.symlink_to(site.muster)
        before = site.tag()
        code, printed, commit = job(number, more="".join(f"{indent}{key}: '{value}'\n" for key, value in inputs.items()))
        site.installed.unlink(missing_ok=True)
        # A runner may also print the script, which contains each error. So only the output of the job counts.
        said = "\n".join(re.findall(r"^(?:step|muster-set) > (.*)", printed, re.MULTILINE))
        holds = (code == 0 and site.tag() == commit) if error is None else (code != 0 and error in said and site.tag() == before)
        expect(holds, f"with a stack, {name} {what}", printed)


def check_token_of_gitlab(site: Site, stack: Stack, first: int) -> None:
    site.installed.symlink_to(site.muster)
    site.token_variable = "MUSTER_ID_TOKEN"
    for number, (mode, sent) in enumerate((("tokens", f"Bearer {site.token}"), ("iam", None)), first):
        stack.files = {"/stack": json.dumps({"name": "muster", "api_id": "a1", "callers_sign_in_with": mode}).encode()}
        stack.authorizations.clear()
        _, printed, _ = site.gitlab_job(number)
        expect(stack.authorizations == {sent}, f"with {mode}, the template sends {'its' if sent else 'no'} token", printed)


def main(muster: str) -> None:
    if missing := [tool for tool in ("act", "gitlab-ci-local", "rsync", "wget") if not shutil.which(tool)]:
        sys.exit(f"put these programs on PATH: {', '.join(missing)}")
    with tempfile.TemporaryDirectory() as folder:
        site = Site(str(pathlib.Path(muster).resolve()), pathlib.Path(folder))
        try:
            stack = Stack(site.url)
            for name, job, first, indent in (("the action", site.github_job, 100, 10), ("the template", site.gitlab_job, 200, 6)):
                check_with_server(site, name, job, first, " " * indent)
                check_with_stack(site, stack, name, job, first + 10, " " * indent)
            check_token_of_gitlab(site, stack, 300)
        finally:
            site.server.terminate()
            site.server.wait()
    print(f"jobs: {len(PASSED)} jobs end as expected")


if __name__ == "__main__":
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    main(sys.argv[1])
