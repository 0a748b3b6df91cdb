"""Runs action.yml with act, and templates/set.yml with gitlab-ci-local, against Muster and the Gitea of `local with-gitea`.

usage: jobs_test.py MUSTER    MUSTER is the binary; `act`, `gitlab-ci-local`, `rsync` and `wget` must be on PATH

The jobs are those of docs/guides/DEPLOY_JOBS.md. They run in a shell, and sign in with a token of Muster.
"""

import base64
import json
import os
import pathlib
import re
import shutil
import subprocess
import sys
import tempfile
import urllib.request
from typing import Any

ROOT = pathlib.Path(__file__).resolve().parents[2]
FILE = "apps/shop.yaml"
DIRECT = urllib.request.build_opener(urllib.request.ProxyHandler({}))
# A shell would run a part of this text, if an input became a part of the script.
ODD_VALUE = "v1 ' \" ; touch {} #"


def expect(holds: bool, what: str, printed: str = "") -> None:
    if not holds:
        sys.exit(f"{printed}\nFAILED: {what}")
    print(f"ok: {what}", flush=True)


def block(start: str) -> str:
    guide = (ROOT / "docs/guides/DEPLOY_JOBS.md").read_text()
    blocks: list[str] = re.findall(r"^```yaml\n(.*?)^```$", guide, re.MULTILINE | re.DOTALL)
    return next(text for text in blocks if text.startswith(start))


class Site:
    """A repository on Gitea with its Muster, and the repository of an application."""

    def __init__(self, muster: str, home: pathlib.Path) -> None:
        self.muster = muster
        self.home = home
        self.gitea = json.loads(os.environ["TEST_GITEA"])
        self.variables = {"PATH": os.environ["PATH"], "HOME": str(home), "MUSTER_CACHE": str(ROOT / ".muster")}
        (home / ".gitconfig").write_text("[user]\nname = ann\nemail = ann@example.com\n[init]\ndefaultBranch = main\n")
        self.api("POST", "/orgs/acme/repos", {"name": "deploy", "auto_init": True, "readme": "Default", "default_branch": "main"})
        self.api("POST", f"/repos/acme/deploy/contents/{FILE}", {"content": base64.b64encode(b"image:\n  tag: v0\n").decode()})
        self.run(home, "git", "clone", f"{self.gitea['url']}/acme/deploy.git")
        self.run(home / "deploy", "env", f"FORGE_TOKEN={self.gitea['tokens']['Muster']}", muster, "setup", "--yes")
        made = json.loads(self.run(home, muster, "token", "jobs", "--json"))
        self.token: str = made["token"]
        [settings] = home.glob(".local/share/muster/*/muster.toml")
        settings.write_text(settings.read_text() + made["configuration"])
        log = (home / "serve.log").open("w+")
        self.server = subprocess.Popen([muster, "serve"], cwd=home / "deploy", env=self.variables, stdout=log, stderr=log)
        self.url = self.address_in(home / "serve.log")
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
        (self.app / path).write_text(text.replace("https://muster.example.com", self.url))
        self.run(self.app, "git", "add", ".")
        self.run(self.app, "git", "commit", "--message", "Build")
        return self.run(self.app, "git", "rev-parse", "HEAD").strip()

    def tag(self) -> str:
        return self.run(self.home / "deploy", self.muster, "get", FILE, "image.tag").removesuffix("\n")

    def github_job(self, number: int, value: str = "${{ github.sha }}", more: str = "") -> tuple[int, str, str]:
        workflow = block("# .github/workflows").replace("image.tag=${{ github.sha }}", json.dumps(f"image.tag={value}"))
        workflow = re.sub(r"- uses: .*", "- uses: actions/checkout@v4\n      - uses: ./", workflow)
        workflow += f"          token: ${{{{ secrets.MUSTER_TOKEN }}}}\n{more}"
        shutil.copy(ROOT / "action.yml", self.app)
        commit = self.commit(".github/workflows/deploy.yml", f"{workflow}# {number}\n")
        act = ["env", "ACT_DISABLE_VERSION_CHECK=1", "act", "push", "-P", "ubuntu-latest=-self-hosted", "--action-offline-mode"]
        local = ["--no-cache-server", "--container-daemon-socket", "-"]
        given = ["--secret", f"MUSTER_TOKEN={self.token}", "--env", f"GITHUB_RUN_NUMBER={number}"]
        return *self.attempt(self.app, *act, *local, *given), commit

    def gitlab_job(self, number: int, value: str = "$CI_COMMIT_SHORT_SHA", more: str = "") -> tuple[int, str, str]:
        pipeline = block("# .gitlab-ci.yml").replace("image.tag=$CI_COMMIT_SHORT_SHA", json.dumps(f"image.tag={value}"))
        self.commit("ci/muster-set.yml", (ROOT / "templates/set.yml").read_text() + f"# {number}\n")
        commit = self.commit(".gitlab-ci.yml", f"{pipeline}{more}# {number}\n")
        given = [f"MUSTER_TOKEN={self.token}", f"CI_PIPELINE_IID={number}", "CI_DEFAULT_BRANCH=main"]
        variables = [word for pair in given for word in ("--variable", pair)]
        return *self.attempt(self.app, "gitlab-ci-local", "--force-shell-executor", *variables), commit[:8]


def main(muster: str) -> None:
    with tempfile.TemporaryDirectory() as folder:
        site = Site(str(pathlib.Path(muster).resolve()), pathlib.Path(folder))
        trace = site.home / "trace"
        try:
            for name, job, first, indent in (("the action", site.github_job, 10, 10), ("the template", site.gitlab_job, 20, 6)):
                code, printed, commit = job(first)
                expect(code == 0 and site.tag() == commit, f"{name} sets the tag", printed)
                code, printed, _ = job(first - 1)
                expect(code != 0 and site.tag() == commit, f"{name} fails for an older build", printed)
                code, printed, _ = job(first + 1, more=f"{' ' * indent}sha256: '{'0' * 64}'\n")
                expect(code != 0 and site.tag() == commit, f"{name} refuses a program with another checksum", printed)
                odd = ODD_VALUE.format(trace) + name
                code, printed, _ = job(first + 2, odd)
                expect(code == 0 and site.tag() == odd and not trace.exists(), f"{name} takes a value as text", printed)
        finally:
            site.server.terminate()
            site.server.wait()


if __name__ == "__main__":
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    main(sys.argv[1])
