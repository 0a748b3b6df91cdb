"""Follows docs/TUTORIAL.md on a new Gitea, with Muster's own MySQL. It prints each command with its output.

usage: make test-tutorial

- A block `yaml` is the file that its first line names.
- A block `sh` runs in the terminal that its first line names. A command must succeed, unless its comment gives an exit code.
- A block `console` is a part of what the block before it has printed.
- The block `toml` has exactly the lines of the settings.
"""

import contextlib
import os
import pathlib
import re
import shlex
import socket
import sys
import tempfile

from browser import chromium
from journey.on_serve import start_server
from journey.release import CHECKOUT
from journey.repository import Repository
from journey.shell import Shell, eventually, same
from journey.team.company import Company, Person

ON_TERMINAL = "import os, pty, sys; sys.exit(os.waitstatus_to_exitcode(pty.spawn(sys.argv[1:])))"
# Omitted text, and the words that differ in each run: ids, times, paths and addresses.
VARYING = re.compile(r"…|^\d|^(s|min)$|[0-9a-f]{8}|://")


def settings_lines(text: str) -> list[str]:
    return sorted(line for line in text.splitlines() if line and not line.startswith("#"))


class Reader:
    def __init__(self, program: pathlib.Path, home: pathlib.Path, running: contextlib.ExitStack) -> None:
        self.home = home
        self.running = running
        self.company = Company()
        self.browser = running.enter_context(chromium.started())
        repository = Repository("practice", {"LICENSE": "none\n"})
        repository.api("DELETE", f"{repository.path}/branch_protections/main")
        (home / ".gitconfig").write_text(
            f"[user]\nname = Olga\nemail = olga@example.com\n[http]\nextraHeader = Authorization: token {repository.admin_token}\n"
        )
        cache = os.environ.get("MUSTER_CACHE", str(CHECKOUT / ".muster"))
        variables = {"PATH": os.environ["PATH"], "HOME": str(home), "MUSTER_CACHE": cache, "NO_COLOR": "1"}
        self.checkout = repository.clone(Shell(program, home, variables))
        self.terminals: dict[str, Shell] = {}
        self.printed = ""
        with socket.create_server(("127.0.0.1", 0)) as listener:
            address = f"127.0.0.1:{listener.getsockname()[1]}"
        self.url = f"http://{address}"
        self.values = {
            "127.0.0.1:8080": address,
            "https://gitea.example.com": repository.forge_url,
            "TOKEN_OF_MUSTERS_ACCOUNT": repository.muster_token,
            "YOUR_OWN_TOKEN": repository.admin_token,
            "$HOME": str(home),
        }

    def filled(self, text: str) -> str:
        for written, right in self.values.items():
            text = text.replace(written, right)
        return text

    def follow(self, language: str, text: str) -> None:
        name, _, rest = text.removeprefix("# ").partition("\n")
        if language == "yaml":
            file = self.checkout.folder / name
            file.parent.mkdir(exist_ok=True)
            file.write_text(rest)
        elif language == "sh":
            self.printed = ""
            for line in rest.splitlines():
                print(f"{name}$ {line}", flush=True)
                self.enter(name, self.filled(line))
        elif language == "toml":
            self.add_token(text)
        else:
            same(language, "console")
            unread = iter(self.printed.split())
            for word in text.split():
                assert VARYING.search(word) or word in unread, f"the output lacks {word!r} of:\n{text}"

    def enter(self, terminal: str, line: str) -> None:
        shell = self.terminals.get(terminal, self.checkout)
        words = shlex.split(line, comments=True)
        if words[0] == "export":
            shell = shell.given(**dict(word.split("=", 1) for word in words[1:]))
            self.terminals[terminal] = shell.calling(self.url) if "MUSTER_URL" in shell.variables else shell
        elif line == "muster serve":
            _, url = start_server(shell, [str(shell.program), "serve"], self.home / "serve.log", self.running)
            same(url, self.url)
            eventually("the rules", lambda: "on-call" in shell.calling(url).muster("rules show"))
        elif line == "muster login":
            Person(self.browser, self.company, self.url, terminal.lower()).log_in(shell)
        else:
            if "muster" in words:
                at = words.index("muster")
                words[at : at + 1] = [str(shell.program), *shell.options]
            printed = shell.run(sys.executable, "-c", ON_TERMINAL, "env", *words, exits=int(line.partition("# exits ")[2] or 0))
            print(printed, flush=True)
            self.printed += printed
            if line == "muster inbox":
                self.values[" ID"] = " " + re.findall(r"^[0-9a-f]{8}", printed, re.MULTILINE)[0]

    def add_token(self, shown: str) -> None:
        """Adds the entry that `muster token` has just printed, and compares the settings with the shown ones."""
        [file] = self.home.glob(".local/share/muster/*/muster.toml")
        settings = file.read_text() + self.printed[self.printed.index("[[token]]") :]
        file.write_text(settings)
        self.values["TOKEN_OF_STEP_4"] = self.printed.splitlines()[1]
        [self.values["CLIENT_ID"]] = re.findall(r'page_client_id = "(.*)"', settings)
        [self.values["HASH_OF_THE_TOKEN"]] = re.findall(r'sha256 = "(.*)"', settings)
        same(settings_lines(settings), settings_lines(self.filled(shown)))


def main(program: pathlib.Path) -> None:
    blocks = re.findall(r"^```(\w+)\n(.*?)^```$", (CHECKOUT / "docs/TUTORIAL.md").read_text(), re.MULTILINE | re.DOTALL)
    with tempfile.TemporaryDirectory() as home, contextlib.ExitStack() as running:
        reader = Reader(program, pathlib.Path(home), running)
        for language, text in blocks:
            reader.follow(language, text)
    print(f"tutorial: {len(blocks)} blocks followed")


if __name__ == "__main__":
    main(pathlib.Path(sys.argv[1]).resolve())
