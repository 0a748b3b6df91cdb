"""Muster as one process."""

import base64
import contextlib
import pathlib
import re
import secrets
import shlex
import subprocess

from journey.chat import Chat
from journey.database import Database
from journey.deployment import DOMAIN, OPERATORS, Deployment
from journey.release import Release
from journey.shell import Shell, eventually, stop


def start_server(shell: Shell, words: list[str], log: pathlib.Path, running: contextlib.ExitStack) -> tuple[subprocess.Popen[bytes], str]:
    """Returns the process and its address."""
    with log.open("w") as file:
        server = subprocess.Popen(words, cwd=shell.folder, env=shell.variables, stdin=subprocess.DEVNULL, stdout=file, stderr=file)
    running.callback(stop, server)

    def announcement() -> re.Match[str] | None:
        assert server.poll() is None, "the server has ended"
        return re.search(r"Muster serves (\S+)\n", log.read_text())

    return server, eventually("the address of the server", announcement)[1]


class OnServe(Deployment):
    name = "serve"
    database_name = "journey_serve"

    def __init__(self, release: Release, database: Database, folder: pathlib.Path) -> None:
        super().__init__(release, database, folder)
        self.database_option = f"--database {shlex.quote(database.create(self.database_name))}"
        self.setup = f"setup {self.database_option}"
        self.log_file = self.folder / "serve.log"
        self.log_file.touch()
        self.chat = Chat()
        # The team is replacing its key.
        self.signing_keys = [f"whsec_{base64.b64encode(secrets.token_bytes(32)).decode()}" for _ in ("old", "new")]

    def open_to_team(self, callers: str) -> str:
        settings = {
            "jwt_issuer": self.people.url,
            "jwt_audience": self.people.audience,
            "member_claims": f"hd={DOMAIN}",
            "person_claim": "email",
            "operator_claim": "groups",
            "operator_value": OPERATORS,
            "notify_url": self.chat.url,
            "notify_form": "slack",
            "events_url": self.to_portal.url,
            "events_signing_key": ",".join(self.signing_keys),
            "webhook_token": secrets.token_hex(16),
        }
        [file] = self.folder.glob("installer/.local/share/muster/*/muster.toml")
        file.write_text(file.read_text() + "".join(f'{name} = "{value}"\n' for name, value in settings.items()) + callers)
        _, self.url = start_server(self.installer, [str(self.installer.program), "serve"], self.log_file, self.running)
        return settings["webhook_token"]

    def signing_key(self) -> str:
        return self.signing_keys[-1]

    def events(self) -> list[str]:
        return self.chat.messages

    def log(self) -> list[str]:
        return self.log_file.read_text().splitlines()
