"""What the team's steps know of a deployment."""

import abc
import contextlib
import functools
import pathlib

from playwright.sync_api import Browser

from browser import chromium
from journey.chat import Chat
from journey.repository import FILES, SHOP, Repository
from journey.shell import Shell
from journey.team.company import Company, Person

FIRST_FILES = {SHOP: FILES[SHOP]} | {f"access/reports/{name}%40example.com.json": '{"role": "reader"}\n' for name in ("otto", "rita")}
RULES_FILE = "muster-rules.yaml"


class Team(abc.ABC):
    name: str
    url: str
    # The line of `muster setup` for this deployment.
    setup: str
    second_repository: Repository
    second_checkout: pathlib.Path

    def __init__(self, company: Company, repository: Repository, installer: Shell) -> None:
        self.company = company
        self.repository = repository
        # Olga's terminal, in the checkout of the first repository.
        self.installer = installer
        self.folder = installer.folder.parent
        self.chat = Chat()
        self.running = contextlib.ExitStack()
        self.persons: dict[str, Person] = {}

    @abc.abstractmethod
    def start_for_one_person(self) -> Shell:
        """Returns the terminal of the only user, after a plain `muster setup`."""

    @abc.abstractmethod
    def prepare(self, shell: Shell, line: str) -> None:
        """What comes before this line of `muster setup --team`, on this kind of deployment."""

    @abc.abstractmethod
    def use_new_settings(self, printed: str) -> None:
        """Does what `muster setup --team` has printed for this kind of deployment."""

    @abc.abstractmethod
    def sweep(self) -> None:
        """Saves the wait for the next sweep, which sends events."""

    @abc.abstractmethod
    def webhook_secret(self) -> str: ...

    @abc.abstractmethod
    def log(self) -> list[str]: ...

    @property
    def operator(self) -> Shell:
        return self.installer.calling(self.url)

    @functools.cached_property
    def browser(self) -> Browser:
        return self.running.enter_context(chromium.started())

    def person(self, name: str) -> Person:
        if name not in self.persons:
            self.persons[name] = Person(self.browser, self.company, self.url, name)
        return self.persons[name]

    def connect(self, repository: Repository) -> None:
        """Gives the repository its CI and its webhook."""
        self.running.enter_context(repository.with_ci())
        repository.add_webhook(self.url, self.webhook_secret())

    def push(self, repository: Repository, checkout: pathlib.Path) -> None:
        """Brings all changes of a checkout to the main branch."""
        shell = self.installer.inside(checkout)
        git = ["git", "-c", "user.name=Olga", "-c", "user.email=olga@example.com"]
        shell.run(*git, "add", "--all")
        shell.run(*git, "commit", "--message", "Change the rules")
        shell.run(*git, "pull", "--rebase")
        repository.push(shell, "HEAD:main")

    def replace_rules(self, text: str) -> None:
        (self.installer.folder / RULES_FILE).write_text(text)
        self.push(self.repository, self.installer.folder)
