"""Installs the last release for a team with a job and a portal, and upgrades it by the steps of the changelog, as they are written."""

import argparse
import json
import pathlib
import re
import sys
import tempfile
from collections.abc import Callable

from journey import guide
from journey.__main__ import walk
from journey.database import HOST, Database
from journey.release import CHECKOUT, Release
from journey.repository import SHOP
from journey.shell import HELD, LATE, Shell, eventually, same, stop
from journey.steps import shop_with
from journey.team import steps as team_steps
from journey.team.company import Company, call
from journey.team.on_serve import DATABASE, TeamOnServe
from journey.team.site import RULES_FILE

GUEST = "gina@example.com"


class Upgrade(TeamOnServe):
    name = "upgrade"
    tokens: dict[str, str]
    waiting_grant: str
    proposal: str

    def __init__(self, old: pathlib.Path, new: pathlib.Path, folder: pathlib.Path) -> None:
        self.old = old
        self.new = new
        self.installed = folder / "muster"
        self.installed.symlink_to(old)
        super().__init__(Release(self.installed, CHECKOUT / "template.yaml", folder), Database(folder), Company(), folder)

    def block(self, start: str) -> str:
        """The last release needs its fence before it takes rules."""
        return super().block(start).replace("--serve-user", "--fence --serve-user")

    def job(self, program: pathlib.Path) -> Shell:
        variables = {"MUSTER_URL": self.url, "MUSTER_TOKEN": self.tokens["deploy-jobs"], "HOME": str(self.folder / "job")}
        return Shell(program, self.folder, variables)

    def portal_grants(self, person: str, target: str, status: int = 201, **more: str) -> dict[str, str]:
        body = {"action": "grant", "subject_id": person, "target_key": target, "attributes": {"role": "reader"}, **more}
        found, answer = call("POST", f"{self.url}/requests", self.tokens["portal"], body)
        assert found == status, answer
        return dict(answer)

    def run_steps(self, heading: str, shell: Shell) -> None:
        """Runs each command below this heading of the newest release, in their order."""
        steps = (CHECKOUT / "CHANGELOG.md").read_text().split(f"\n### {heading}\n")[1].split("\n#")[0]
        lines = re.findall(r"`muster ([^`]+)`", steps)
        assert lines, f"{heading} has no command"

        url = f"mysql://{self.database.root.netloc.rpartition('@')[0]}@{HOST}:{self.database.port}/{DATABASE}"
        for line in lines:
            if line != "serve":
                shell.muster(line.replace("URL", url).replace("NAME", "default"))


# The team's first steps run `setup` and `setup --team`, and sign the operator in.
ALL: list[Callable[[Upgrade], None]] = [*team_steps.FIRST[:3]]
step = ALL.append


@step
def a_job_and_a_portal_get_their_tokens_and_rules(site: Upgrade) -> None:
    made = {name: site.installer.answer(f"token {name}") for name in ("deploy-jobs", "portal")}
    site.tokens = {name: answer["token"] for name, answer in made.items()}
    site.settings().write_text(site.settings().read_text() + "".join(f"\n{answer['configuration']}\n" for answer in made.values()))

    rules = (site.installer.folder / RULES_FILE).read_text()
    site.replace_rules(rules.replace("\nrules:\n", f"\nrules:\n{guide.rules()}", 1))
    eventually("the rules of the portal", lambda: "portal-wiki" in site.operator.muster("rules show"))


@step
def the_last_release_has_a_hold_an_expiry_a_proposal_and_a_waiting_grant(site: Upgrade) -> None:
    for number in (2, 3):
        site.job(site.old).muster(f"set {SHOP} image.tag=v{number} --sequence {number} --wait")
    site.operator.muster(f"rollback {SHOP} image.tag --reason broken --yes")
    eventually("the rollback", lambda: site.repository.text(SHOP) == shop_with("v2"))

    site.operator.muster(f"watch {site.portal_grants(GUEST, 'wiki', expires_at='2037-01-01T00:00:00Z')['operation_id']}")
    site.proposal = site.portal_grants(GUEST, "billing-db", status=202)["proposal_id"]
    site.operator.muster("pause --reason upgrade")
    site.waiting_grant = site.portal_grants("hal@example.com", "wiki")["operation_id"]


@step
def the_steps_before_the_upgrade_pass_with_the_last_release(site: Upgrade) -> None:
    site.run_steps("Before the upgrade", site.operator)


@step
def the_last_release_serves_while_the_tables_are_new(site: Upgrade) -> None:
    site.installed.unlink()
    site.installed.symlink_to(site.new)
    site.run_steps("During the upgrade", site.installer)

    site.job(site.old).muster(f"set {SHOP} image.tag=v4 --sequence 4", exits=HELD)
    site.portal_grants("ida@example.com", "wiki")

    stop(site.server)
    site.serve()
    site.operator.muster("resume --reason upgraded")


@step
def the_steps_after_the_upgrade_pass(site: Upgrade) -> None:
    site.run_steps("After the upgrade", site.operator)


@step
def the_job_meets_its_hold_and_its_build_number_and_deploys_with_both_commands(site: Upgrade) -> None:
    site.job(site.old).muster(f"set {SHOP} image.tag=v4 --sequence 4", exits=HELD)
    site.operator.muster(f"release {SHOP} --reason mended")
    site.job(site.old).muster(f"set {SHOP} image.tag=v1 --sequence 1", exits=LATE)

    for number, program in ((5, site.old), (6, site.new)):
        site.job(program).muster(f"set {SHOP} image.tag=v{number} --sequence {number} --wait")
        same(site.repository.text(SHOP), shop_with(f"v{number}"))


@step
def the_requests_of_the_portal_land_and_its_expiry_stays(site: Upgrade) -> None:
    site.operator.muster(f"watch {site.waiting_grant}", says="MERGED")
    site.operator.muster(f"watch {site.portal_grants('jo@example.com', 'wiki')['operation_id']}", says="MERGED")

    bob = site.person("bob")
    bob.sign_in()
    shown = bob.api("GET", f"/proposals/{site.proposal}")[1]
    decision = {"verdict": "approve", "hash": shown["hash"]}
    status, decided = bob.api("POST", f"/proposals/{site.proposal}/decisions", decision)
    assert status < 300, decided
    site.operator.muster(f"watch {site.proposal}", says="MERGED")

    accesses = site.operator.answer("accesses --target wiki")
    same(sorted(access["subject_id"].partition("@")[0] for access in accesses), ["gina", "hal", "ida", "jo"])
    assert "2037-01-01" in json.dumps(accesses), accesses
    site.operator.muster("audit")


def main() -> int:
    parser = argparse.ArgumentParser(prog="journey.upgrade", description=__doc__)
    parser.add_argument("--release", type=pathlib.Path, required=True, help="the program of the last release")
    parser.add_argument("--muster", type=pathlib.Path, required=True, help="today's program")
    options = parser.parse_args()
    with tempfile.TemporaryDirectory() as name:
        site = Upgrade(options.release.resolve(), options.muster.resolve(), pathlib.Path(name))
        with site.running:
            return 0 if walk(site, ALL) else 1


if __name__ == "__main__":
    sys.exit(main())
