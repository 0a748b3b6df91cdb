"""The team's Muster as one process. It is installed by the blocks of the guide, so its database user has the least rights."""

import os
import pathlib
import re
import secrets
import shlex
import subprocess

from journey.database import HOST, Database
from journey.on_serve import start_server
from journey.release import CHECKOUT, Release
from journey.repository import Repository
from journey.shell import Shell, same, stop
from journey.team.company import Company
from journey.team.site import FIRST_FILES, Team

PAGES = [CHECKOUT / "docs/guides/INSTALL.md", CHECKOUT / "docs/reference/SERVER.md"]
DATABASE = "journey_team"


class TeamOnServe(Team):
    name = "team on serve"
    setup = "setup"
    server: subprocess.Popen[bytes]

    def __init__(self, release: Release, database: Database, company: Company, folder: pathlib.Path) -> None:
        home = folder / "team"
        home.mkdir()
        shell = Shell(release.muster, home, {"PATH": f"{release.muster.parent}:{os.environ['PATH']}", "HOME": str(home)})
        repository = Repository("access", FIRST_FILES)
        super().__init__(company, repository, repository.clone(shell))
        self.database = database
        self.secret = secrets.token_hex(16)
        self.log_file = home / "serve.log"
        self.log_file.touch()

    def block(self, start: str) -> str:
        """The first block of these pages that begins with this text, with the values of this machine."""
        blocks = re.findall(r"^```\w+\n(.*?)^```$", "".join(page.read_text() for page in PAGES), re.MULTILINE | re.DOTALL)
        text: str = next((block for block in blocks if block.startswith(start)), "")
        assert text, f"no block of {PAGES} begins with {start}"
        here = {
            "ADMIN:PASSWORD": self.database.root.netloc.rpartition("@")[0],
            "PASSWORD": self.company.password,
            "db.example.com:3306/muster": f"{HOST}:{self.database.port}/{DATABASE}",
            "DATABASE muster ": f"DATABASE {DATABASE} ",
            "muster setup": "muster setup --yes",
            "/home/olga/.cargo/bin/muster": shlex.quote(str(self.installer.program)),
            "/home/olga": shlex.quote(str(self.folder)),
        }
        for written, right in here.items():
            text = text.replace(written, right)
        return text

    def settings(self) -> pathlib.Path:
        [file] = self.folder.glob(".local/share/muster/*/muster.toml")
        return file

    def start_for_one_person(self) -> Shell:
        for statement in filter(str.strip, self.block("CREATE DATABASE").split(";")):
            self.database.rows(statement)
        self.installer.given(FORGE_TOKEN=self.repository.muster_token).run("bash", "-ec", self.block("muster migrate"))
        self.settings().write_text(self.settings().read_text() + f'webhook_token = "{self.secret}"\n')
        self.serve()
        return self.operator

    def serve(self) -> None:
        """Runs the command of the guide's service unit, outside any checkout."""
        [command] = re.findall(r"^ExecStart=(.*)", self.block("[Unit]"), re.MULTILINE)
        # The defaults would make a step wait for the end of an access.
        service = self.installer.inside(pathlib.Path("/")).given(ROUND_EVERY_S="1", SWEEP_EVERY_S="1")
        words = shlex.split(command.replace("HOST+PROJECT", self.settings().parent.name))
        self.server, self.url = start_server(service, words, self.log_file, self.running)

    def prepare(self, shell: Shell, line: str) -> None:
        before = self.settings().read_text()
        shell.muster(f"{line} --dry-run")
        same(self.settings().read_text(), before)

    def use_new_settings(self, printed: str) -> None:
        assert "muster serve" in printed, printed
        public_url = self.url
        stop(self.server)
        self.serve()
        assert self.url == public_url, f"the server has moved from {public_url} to {self.url}"

    def sweep(self) -> None:
        """This server sweeps each second."""

    def webhook_secret(self) -> str:
        return self.secret

    def log(self) -> list[str]:
        return self.log_file.read_text().splitlines()
