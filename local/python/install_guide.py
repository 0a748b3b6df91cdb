"""Runs the blocks of the guides to installation and sign-in, with the addresses and secrets of this machine."""

import json
import os
import pathlib
import re
import socket
import subprocess
import sys
import time
import urllib.parse
from collections.abc import Callable

import pymysql

from company import OPERATOR, Company, call

ROOT = pathlib.Path(__file__).resolve().parents[2]
GUIDES = [ROOT / "docs/guides" / name for name in ("INSTALL.md", "SIGN_IN.md")]
# The local server already has a database `muster`.
DATABASE = "muster_guide"
# Much longer than any step takes on a busy machine.
LIMIT_S = 120
# The defaults would make the test wait a minute for a new rules file, and for the end of an access.
SCHEDULE = {"ROUND_EVERY_S": "1", "SWEEP_EVERY_S": "1"}


def free_address() -> str:
    with socket.create_server(("127.0.0.1", 0)) as listener:
        return f"127.0.0.1:{listener.getsockname()[1]}"


def wait_for(what: str, holds: Callable[[], object]) -> None:
    until = time.monotonic() + LIMIT_S
    while not holds():
        if time.monotonic() > until:
            sys.exit(f"FAILED: this did not happen within {LIMIT_S} s: {what}")
        time.sleep(0.2)


def sql(statements: str) -> None:
    """Runs statements as the database's administrator."""
    url = urllib.parse.urlsplit(os.environ["DATABASE_URL"])
    password = urllib.parse.unquote(url.password or "")
    with pymysql.connect(host=url.hostname, port=url.port, user=url.username, password=password, autocommit=True) as connection:
        for statement in filter(str.strip, statements.split(";")):
            connection.cursor().execute(statement)


def built_programs() -> pathlib.Path:
    about = subprocess.run(["cargo", "metadata", "--format-version=1", "--no-deps"], cwd=ROOT, stdout=subprocess.PIPE, check=True)
    return pathlib.Path(json.loads(about.stdout)["target_directory"]) / "debug"


class Installation:
    def __init__(self, folder: pathlib.Path, address: str, company: Company) -> None:
        self.folder = folder
        self.address = address
        self.company = company
        self.url = f"http://{address}"
        self.checkout = folder / "access"
        self.log = folder / "serve.log"
        self.server: subprocess.Popen[bytes] | None = None
        # The terminal has none of the settings of the user who runs the test. `true` opens no browser.
        self.variables = {"PATH": f"{built_programs()}:{os.environ['PATH']}", "HOME": str(folder), "BROWSER": "true"}
        (folder / ".gitconfig").write_text(f"[user]\nname = {OPERATOR}\nemail = {OPERATOR}@example.com\n")
        subprocess.run(["git", "clone", "--quiet", company.clone_url(), self.checkout], env=self.variables, check=True)

    def block(self, start: str) -> str:
        """The first block of the guides that begins with this text, with the values of this machine."""
        blocks = re.findall(r"^```\w+\n(.*?)^```$", "".join(guide.read_text() for guide in GUIDES), re.MULTILINE | re.DOTALL)
        text: str = next((block for block in blocks if block.startswith(start)), "")
        if not text:
            sys.exit(f"no block of the guides begins with {start}: update install_guide.py")
        administrator, _, database = urllib.parse.urlsplit(os.environ["DATABASE_URL"]).netloc.rpartition("@")
        here = {
            "ADMIN:PASSWORD": administrator,
            "PASSWORD": self.company.password,
            "db.example.com:3306/muster": f"{database}/{DATABASE}",
            "DATABASE muster ": f"DATABASE {DATABASE} ",
            "127.0.0.1:8080": self.address,
            "https://gitea.example.com": self.company.url,
            "https://muster.example.com": self.url,
            "CLIENT_ID": self.company.client_id,
            "WEBHOOK_SECRET": self.company.webhook_secret,
            "muster setup": f"FORGE_TOKEN={self.company.muster_token} muster setup --yes",
        }
        for written, right in here.items():
            text = text.replace(written, right)
        return text

    def follow(self, open_in_browser: Callable[[str], None]) -> None:
        # The local server leaves this off for speed, and `muster doctor` reports that.
        sql("SET GLOBAL innodb_flush_log_at_trx_commit = 1")
        sql(self.block("CREATE DATABASE"))
        self.run(self.block("muster migrate"))
        [settings] = self.folder.glob(".local/share/muster/*/muster.toml")
        settings.write_text(settings.read_text() + self.block("listen") + self.block("jwt_issuer"))
        self.serve()
        self.run(self.block("export MUSTER_URL"), open_in_browser)
        (self.checkout / "muster-rules.yaml").write_text(self.block("rules:"))
        # The branch's protection lets this operator push.
        self.run("muster rules check; git add muster-rules.yaml; git commit --message 'Add the rules'; git push")
        self.run(self.block("muster migrate --database mysql://ADMIN:PASSWORD@db.example.com:3306/muster --fence"))

    def run(self, commands: str, open_in_browser: Callable[[str], None] = print) -> None:
        """Runs commands as in one terminal: later commands get the variables that these export."""
        exported = self.folder / "variables"
        words = ["bash", "-exc", f"{commands}\nenv -0 > '{exported}'"]
        pipe = subprocess.PIPE
        both = subprocess.STDOUT
        shell = subprocess.Popen(
            words, cwd=self.checkout, env=self.variables, stdin=subprocess.DEVNULL, stdout=pipe, stderr=both, text=True
        )
        printed = ""
        try:
            for line in shell.stdout or ():
                printed += line
                if line.strip().startswith(f"{self.company.url}/login/"):
                    open_in_browser(line.strip())
            if shell.wait() != 0:
                sys.exit(f"{printed}FAILED: the last command exits with {shell.returncode}")
        finally:
            shell.kill()
        self.variables = dict(pair.split("=", 1) for pair in exported.read_text().split("\0") if pair)

    def serve(self) -> None:
        with self.log.open("w") as log:
            self.server = subprocess.Popen(
                ["muster", "serve"], cwd=self.checkout, env=self.variables | SCHEDULE, stdin=subprocess.DEVNULL, stdout=log, stderr=log
            )
        wait_for("the server answers", self.is_healthy)

    def is_healthy(self) -> bool:
        if self.server and self.server.poll() is not None:
            sys.exit(f"FAILED: the server has ended:\n{self.log.read_text()}")
        try:
            return call("GET", f"{self.url}/health", "")[0] == 200
        except OSError:
            return False

    def stop(self) -> None:
        if self.server:
            self.server.terminate()
            self.server.wait(LIMIT_S)
