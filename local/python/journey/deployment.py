"""What the steps know of a deployment: its address, its repository and its callers."""

import abc
import contextlib
import os
import pathlib
import re
from collections.abc import Iterator

from samtranslator.yaml_helper import yaml_parse

from cloud.issuer import Issuer
from cloud.local_cloud import free_port
from journey import guide
from journey.database import Database
from journey.gateway import Gateway
from journey.release import CHECKOUT, Release
from journey.repository import FILES, Repository
from journey.shell import Shell

OPERATORS = "muster-operators"
GROUPS = {"olga": [OPERATORS], "otto": [OPERATORS], "rita": ["auditors"]}
DOMAIN = "example.com"
OWNER_ID = "1234567"


class Deployment(abc.ABC):
    name: str
    url: str
    database_name: str
    # The line of `muster setup`, and the shell of the person who runs it.
    setup: str
    installer: Shell

    def __init__(self, release: Release, database: Database, folder: pathlib.Path) -> None:
        self.release = release
        self.database = database
        self.folder = folder / self.name
        self.folder.mkdir()
        # Closing it stops all that the deployment has started.
        self.running = contextlib.ExitStack()
        self.people = Issuer("muster")
        self.jobs = Issuer("muster-jobs")
        self.shell = Shell(
            release.muster, self.folder, {"PATH": os.environ["PATH"], "HOME": str(self.folder / "callers"), "USER": "nobody"}
        )
        rules = pathlib.Path(__file__).with_name("rules.yaml").read_text().replace("JOB_ISSUER", self.jobs.url) + guide.rules()
        self.repository = Repository(self.name, FILES | {"muster-rules.yaml": rules})
        self.installer = self.repository.clone(self.shell).given(HOME=str(self.folder / "installer"))
        # `muster setup` takes the address of the forge from the remote. So Muster calls the gateway, and the steps call Gitea itself.
        self.gateway = Gateway(self.repository.forge_url)
        self.remote = f"{self.gateway.url}/{self.repository.project}.git"
        self.installer.run("git", "remote", "set-url", "origin", self.remote)
        self.portal_token = self.shell.answer("token portal")
        # The portal listens only from its own step on. Until then, Muster works with a program that is down.
        self.portal_port = free_port()
        self.to_portal = Gateway(f"http://127.0.0.1:{self.portal_port}")
        self.running.enter_context(self.repository.with_ci())

    @abc.abstractmethod
    def open_to_team(self, callers: str) -> str:
        """After `muster setup`: accepts people, and these entries for tokens and jobs. Returns the secret of the webhook."""

    @abc.abstractmethod
    def log(self) -> list[str]:
        """The lines that the server or the functions have written."""

    @abc.abstractmethod
    def signing_key(self) -> str:
        """A key with which Muster signs its events."""

    def hurry_next_look(self) -> None:
        """Ends the pause that Muster makes between two looks at the checks that apply."""
        self.database.rows(f"UPDATE `{self.database_name}`.apply_look SET looked_at = looked_at - INTERVAL 1 HOUR")

    @contextlib.contextmanager
    def without_rounds(self) -> Iterator[None]:
        """No round takes a request meanwhile."""
        self.person("olga").muster("pause -m busy")
        yield
        self.person("olga").muster("resume -m free")

    def force_push(self, revision: str) -> None:
        """Moves the branch to a commit of the installer's checkout."""
        self.repository.push(self.installer, f"+{revision}:refs/heads/main")

    @abc.abstractmethod
    def events(self) -> list[str]:
        """The events or chat messages that have arrived so far."""

    def person(self, name: str, domain: str = DOMAIN) -> Shell:
        token = self.people.token(f"id-of-{name}", email=f"{name}@{domain}", email_verified=True, hd=domain, groups=GROUPS.get(name, []))
        return self.with_token(token)

    def portal(self) -> Shell:
        """A program with an API token."""
        return self.with_token(self.portal_token["token"])

    def with_token(self, token: str) -> Shell:
        return self.shell.given(MUSTER_URL=self.url, MUSTER_TOKEN=token)

    def job(self, owner_id: str = OWNER_ID) -> Shell:
        """A job of GitHub Actions, whose image has `muster`."""
        token = self.jobs.token("repo:acme/shop:ref:refs/heads/main", repository="acme/shop", repository_owner_id=owner_id)
        return self.shell.given(
            PATH=f"{self.release.muster.parent}:{os.environ['PATH']}",
            MUSTER_URL=self.url,
            MUSTER_AUDIENCE=self.jobs.audience,
            ACTIONS_ID_TOKEN_REQUEST_URL=self.jobs.request_url(token),
            ACTIONS_ID_TOKEN_REQUEST_TOKEN="of-the-runner",
            RUNNER_TEMP=str(self.folder),
            GITHUB_PATH=str(self.folder / "github-path"),
        )

    def run_action(self, job: Shell, given: dict[str, str]) -> None:
        """Runs the script of action.yml with these inputs, as a runner does."""
        action = yaml_parse((CHECKOUT / "action.yml").read_text())
        inputs = {name: one.get("default") for name, one in action["inputs"].items()} | {"url": self.url} | given
        [step] = action["runs"]["steps"]
        variables = {name: re.sub(r"\$\{\{ inputs\.(\S+) }}", lambda found: inputs[found[1]], text) for name, text in step["env"].items()}
        script = self.folder / "action.sh"
        script.write_text(step["run"])
        job.given(**variables).run("bash", "--noprofile", "--norc", "-eo", "pipefail", str(script))
