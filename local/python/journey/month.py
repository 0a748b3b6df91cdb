"""One month of a team with twelve services, on `muster serve` with its own MySQL. A backup and a restore lie in its middle.

Olga is an operator, Bob approves for production, and Rita is an auditor. Ann promotes, Omar needs a role for two hours, and Dana leaves.
"""

import contextlib
import datetime
import os
import pathlib
import shutil
import subprocess
import time
from collections.abc import Callable
from typing import Any

from cloud.issuer import Issuer
from journey.deployment import DOMAIN, GROUPS, OPERATORS
from journey.on_serve import start_server
from journey.release import CHECKOUT
from journey.repository import Repository
from journey.shell import HELD, LATE, NOT_ALLOWED, REFUSED, Shell, eventually, same, stop

SERVICES = ["auth", "billing", "cart", "checkout", "email", "ledger", "orders", "payments", "search", "shipping", "shop", "users"]
TEAM = "teams/billing-db.yaml"
FIRST_MEMBERS = "members:\n  bob@example.com: admin\n  dana@example.com: reader\n  omar@example.com: reader\n"
LAYOUT = """\
environments: [staging, prod]
services:
  - files: ["apps/{environment}/{service}.yaml"]
"""
RULES = """\
readers: ["group:auditors"]
rules:
  - { name: jobs, callers: ["token:deploy-jobs"], paths: [apps/] }
  - { name: incident, callers: [operators], paths: [apps/], hold: true }
  - { name: promote, callers: [everyone], paths: [apps/], approvers: [bob@example.com] }
  - name: on-call
    actions: [grant]
    targets: [billing-db]
    callers: [everyone]
    roles: [admin]
    longest: 2h
    approvers: [bob@example.com]
"""


def values(version: str) -> str:
    return f"image:\n  tag: {version}\n"


class Month:
    name = "month"
    url: str
    server: subprocess.Popen[bytes]

    def __init__(self, muster: pathlib.Path, folder: pathlib.Path) -> None:
        self.home = folder / self.name
        self.home.mkdir()
        self.running = contextlib.ExitStack()
        self.log_file = self.home / "serve.log"
        self.log_file.touch()
        self.people = Issuer("muster")
        self.shell = Shell(muster, self.home, {"PATH": os.environ["PATH"], "HOME": str(self.home / "callers"), "USER": "nobody"})
        files = {f"apps/{environment}/{service}.yaml": values("1.0.0") for environment in ("staging", "prod") for service in SERVICES}
        files |= {TEAM: FIRST_MEMBERS, "teams/wiki.yaml": FIRST_MEMBERS, "muster-services.yaml": LAYOUT, "muster-rules.yaml": RULES}
        self.repository = Repository(self.name, files)
        cache = os.environ.get("MUSTER_CACHE", str(CHECKOUT / ".muster"))
        self.installer = self.repository.clone(self.shell).given(HOME=str(self.home), MUSTER_CACHE=cache)
        self.job_token = self.shell.answer("token deploy-jobs")
        self.running.enter_context(self.repository.with_ci())
        # The times about which the auditor asks.
        self.times: dict[str, str] = {}

    def data_folder(self) -> pathlib.Path:
        [settings] = self.home.glob(".local/share/muster/*/muster.toml")
        return settings.parent

    def serve(self) -> None:
        self.server, self.url = start_server(self.installer, [str(self.installer.program), "serve"], self.log_file, self.running)

    def person(self, name: str) -> Shell:
        token = self.people.token(f"id-of-{name}", email=f"{name}@{DOMAIN}", email_verified=True, hd=DOMAIN, groups=GROUPS.get(name, []))
        return self.shell.given(MUSTER_URL=self.url, MUSTER_TOKEN=token)

    def job(self) -> Shell:
        return self.shell.given(MUSTER_URL=self.url, MUSTER_TOKEN=self.job_token["token"])

    def note_time(self, name: str) -> None:
        """The dates of commits have whole seconds, so no commit may share its second with this time."""
        time.sleep(1.1)
        self.times[name] = datetime.datetime.now(datetime.timezone.utc).strftime("%Y-%m-%dT%H:%M:%S.%fZ")
        time.sleep(1.1)

    def log(self) -> list[str]:
        return self.log_file.read_text().splitlines()


ALL: list[Callable[[Month], None]] = []
step = ALL.append


def version_of_shop(month: Month) -> str:
    return month.repository.text("apps/prod/shop.yaml").split()[-1]


def rows(table: str) -> list[list[str]]:
    return [line.split("\t") for line in table.splitlines()]


def roles(month: Month, options: str = "") -> list[tuple[str, str]]:
    accesses: list[Any] = month.person("rita").answer(f"accesses --target billing-db {options}")
    return [(access["subject_id"].partition("@")[0], access["attributes"]["role"]) for access in accesses]


@step
def the_team_installs_muster(month: Month) -> None:
    month.installer.given(FORGE_TOKEN=month.repository.muster_token).muster("setup --yes", says="Recorded 6 accesses")
    settings = {
        "jwt_issuer": month.people.url,
        "jwt_audience": month.people.audience,
        "member_claims": f"hd={DOMAIN}",
        "person_claim": "email",
        "operator_claim": "groups",
        "operator_value": OPERATORS,
    }
    file = month.data_folder() / "muster.toml"
    lines = "".join(f'{name} = "{value}"\n' for name, value in settings.items())
    file.write_text(file.read_text() + lines + month.job_token["configuration"])
    month.serve()
    month.person("olga").muster("rules on -m 'owners approve'")


@step
def jobs_deploy_by_name(month: Month) -> None:
    job = month.job()
    for request in [job.answer(f"set {service} --env staging 1.1.0 --sequence 811")["operation_id"] for service in SERVICES]:
        job.muster(f"watch {request}", says="MERGED")
    same({month.repository.text(f"apps/staging/{service}.yaml") for service in SERVICES}, {values("1.1.0")})


@step
def one_approval_promotes_twelve_services_in_one_pull_request(month: Month) -> None:
    before = len(month.repository.pull_requests())
    promotion = month.person("ann").answer("promote --all --from staging --to prod -m 'release 1' --yes")["promotion_id"]
    month.person("bob").muster(f"approve {promotion} --yes")
    month.person("ann").muster(f"watch {promotion}")
    same({month.repository.text(f"apps/prod/{service}.yaml") for service in SERVICES}, {values("1.1.0")})
    same(len(month.repository.pull_requests()), before + 1)
    month.installer.muster("backup ../monday")


@step
def a_bad_version_is_rolled_back_and_held(month: Month) -> None:
    for environment in ("staging", "prod"):
        month.job().muster(f"set shop --env {environment} 1.2.0 --sequence 820 --wait")
    month.note_time("incident")
    month.person("olga").muster("rollback shop --env prod -m incident --yes --wait")
    month.job().muster("set shop --env prod 1.2.1 --sequence 821", exits=HELD)
    same(version_of_shop(month), "1.1.0")


@step
def omar_is_an_admin_for_two_hours_and_dana_leaves(month: Month) -> None:
    omar = month.person("omar")
    proposal = omar.answer("grant omar@example.com billing-db --role admin --for 2h -m incident")["proposal_id"]
    month.person("bob").muster(f"approve {proposal} --yes")
    omar.muster(f"watch {proposal}", says="MERGED")
    month.note_time("on call")
    month.person("olga").muster("offboard dana@example.com -m 'has left'")
    month.note_time("after the offboard")
    same(roles(month), [("bob", "admin"), ("omar", "admin")])


@step
def a_backup_under_another_name_is_restored(month: Month) -> None:
    [before] = month.person("omar").answer("accesses --target billing-db")
    stop(month.server)
    folder = month.data_folder()
    shutil.rmtree(folder)
    (month.home / "monday").rename(folder.with_name("monday"))
    month.serve()

    olga = month.person("olga")
    eventually("the pause", lambda: "the database has lost" in olga.muster("status") or None)
    olga.muster("doctor", exits=REFUSED, says="1.2.0")
    olga.muster("offboard dana@example.com -m 'has left'")
    olga.muster("adopt -m restored")
    assert "unrestored" not in olga.answer("resume default -m restored"), "Muster has not recorded all commits"
    month.person("dana").muster("whoami", exits=NOT_ALLOWED)

    [after] = month.person("omar").answer("accesses --target billing-db")
    same((after["expires_at"], after["afterwards"]), (before["expires_at"], before["afterwards"]))


@step
def the_hold_the_build_number_and_the_rollback_have_survived(month: Month) -> None:
    olga = month.person("olga")
    month.job().muster("set shop --env prod 1.2.1 --sequence 821", exits=HELD, says="olga@example.com")
    month.job().muster("set shop --env staging 1.1.9 --sequence 819", exits=LATE)
    history = [row[2:5] for row in rows(olga.muster("history shop --env prod"))]
    same(history[:2], [["1.2.0", "1.1.0", "olga@example.com"], ["1.1.0", "1.2.0", "deploy-jobs"]])

    olga.muster("release shop --env prod")
    olga.muster("promote shop --from staging --to prod --dry-run", exits=REFUSED, says="1.2.0 was rolled back in prod")
    month.job().muster("set shop --env prod 1.2.1 --sequence 821 --wait")
    same(version_of_shop(month), "1.2.1")


@step
def the_auditor_sees_the_true_past(month: Month) -> None:
    rita = month.person("rita")
    deploys = [row[:3] for row in rows(rita.muster(f"deploys --at {month.times['incident']}"))]
    same([row for row in deploys if row[2] != "1.1.0"], [["shop", "staging", "1.2.0"], ["shop", "prod", "1.2.0"]])
    same(len(deploys), 2 * len(SERVICES))
    same(roles(month, f"--at {month.times['incident']}"), [("bob", "admin"), ("dana", "reader"), ("omar", "reader")])
    same(roles(month, f"--at {month.times['on call']}"), [("bob", "admin"), ("dana", "reader"), ("omar", "admin")])
    same(roles(month, f"--at {month.times['after the offboard']}"), [("bob", "admin"), ("omar", "admin")])
    same(roles(month, "--since 1d"), [("bob", "admin"), ("dana", "reader"), ("omar", "reader"), ("omar", "admin")])
