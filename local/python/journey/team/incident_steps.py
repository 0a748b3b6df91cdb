"""Steps of a bad day, which only the long journey has: commits by hand, a broken CI, and a temporary role that takes longer."""

import datetime
import json
import re
from collections.abc import Callable

from playwright.sync_api import Locator, expect

from browser.chromium import look, read_until
from journey.shell import eventually, same
from journey.team.company import Person
from journey.team.on_serve import DATABASE, TeamOnServe

ALL: list[Callable[[TeamOnServe], None]] = []
step = ALL.append

VERSIONS = "apps/versions.yaml"
SERVICES = ("cart", "mail", "pay", "search")
CY = "cy@example.com"
ENTRY = "access/lab/cy%40example.com.json"


def versions(**tags: str) -> str:
    return "".join(f"{service}:\n  image:\n    tag: {tags.get(service, '1.0.0')}\n" for service in SERVICES)


def let_time_pass(team: TeamOnServe, target: str, hours: int) -> None:
    """Moves all ends of the target's accesses. Those of the earlier states are in the contents. The sweep acts on the last update."""

    def earlier(end: re.Match[str]) -> str:
        return f"{datetime.datetime.fromisoformat(end[0]) - datetime.timedelta(hours=hours):%Y-%m-%dT%H:%M:%S}"

    contents = f"{DATABASE}.operation_content JOIN {DATABASE}.operation USING (operation_id)"
    for operation, content in team.database.rows(f"SELECT operation_id, content FROM {contents} WHERE target_key = %s", target):
        moved = re.sub(r'(?<="expires_at":")2[-0-9T:]+', earlier, content)
        team.database.rows(f"UPDATE {DATABASE}.operation_content SET content = %s WHERE operation_id = %s", moved, operation)
    for table in ("operation", "binding"):
        team.database.rows(f"UPDATE {DATABASE}.{table} SET expires_at = expires_at - INTERVAL {hours} HOUR WHERE target_key = %s", target)


def value(person: Person, service: str, tag: str) -> Locator:
    return person.main.get_by_role("link", name=re.compile(f"^{tag}: history of .* {service}.image.tag"))


@step
def activity_shows_the_commits_by_hand(team: TeamOnServe) -> None:
    olga = team.person("olga")
    team.repository.create(VERSIONS, versions())
    olga.visit("Deploys")
    read_until(olga.page, value(olga, "cart", "1.0.0"))
    team.repository.commit(VERSIONS, versions(cart="1.0.1-hotfix"))
    head = team.repository.api("GET", f"{team.repository.path}/branches/main")["commit"]
    line = re.compile(f"1.0.0 → 1.0.1-hotfix.*commit {head['id'][:8]} by {head['author']['name']}")

    olga.visit("Activity")
    commits = olga.page.get_by_role("region", name="Commits by hand").get_by_role("listitem")
    read_until(olga.page, commits.filter(has_text=line))
    look(olga.page, "commits by hand on Gitea")
    for text in (head["id"][:8], head["author"]["name"]):
        olga.page.goto(f"{olga.url}/#/find?search={text}")
        expect(olga.page.get_by_label("Id, value, file or person")).to_have_value(text)
        expect(commits.first).to_have_text(line)
    olga.visit("Activity", "Edits in Git")
    expect(olga.rows.first).to_have_text(line)
    look(olga.page, "edits on Gitea")


@step
def the_notice_of_an_outage_ends_with_the_repair(team: TeamOnServe) -> None:
    olga = team.person("olga")
    outage = olga.main.locator(".notice").filter(has_text="pipeline")

    def deploy(tag: str) -> None:
        for service in SERVICES:
            team.operator.muster(f"set {VERSIONS} {service}.image.tag={tag}")

    def has_landed() -> bool:
        team.database.rows(f"UPDATE {DATABASE}.merge_partition SET outage_trial_at = CURRENT_TIMESTAMP(6) WHERE outage_since IS NOT NULL")
        return team.repository.text(VERSIONS) != versions(cart="1.0.1-hotfix")

    olga.visit("Deploys")
    with team.repository.with_broken_ci():
        deploy("1.1.0")
        read_until(olga.page, outage.filter(has_text="must repair"))
        look(olga.page, "deploys in an outage")
        olga.visit("Queue")
        expect(outage.first).to_contain_text("must repair")
        look(olga.page, "queue in an outage")
        olga.visit("Deploys")

    deploy("1.2.0")
    eventually("the first merge after the repair", has_landed)
    read_until(olga.page, olga.main.get_by_role("link", name=re.compile("^1.[12].0: history")).first)
    same(outage.all_inner_texts(), [])
    for service in SERVICES:
        read_until(olga.page, value(olga, service, "1.2.0"))
    look(olga.page, "deploys after the repair")


@step
def a_temporary_role_is_extended_and_the_permanent_one_returns(team: TeamOnServe) -> None:
    cy, bob = team.person("cy"), team.person("bob")
    lab = cy.rows.filter(has_text=re.compile("^lab"))

    def ask_for_admin(link: str, length: str) -> None:
        cy.link(link).click()
        expect(cy.page.get_by_label("Role")).to_have_value("admin")
        cy.page.get_by_label("How long").select_option(label=length)
        expect(cy.main.locator("form")).to_contain_text(", then writer.")
        cy.button("Send request").click()
        expect(cy.heading).to_contain_text("waits for approval")
        bob.page.goto(cy.page.url)
        expect(bob.page.get_by_role("group", name="After the approval")).to_contain_text(re.compile(f"admin.*{length}.*Thenwriter"))
        bob.button("Approve").click()
        expect(bob.heading).to_contain_text("approved")
        cy.visit("Access", "My accesses")

    team.operator.muster(f"grant {CY} lab --role writer --wait")
    cy.sign_in()
    cy.visit("Access", "My accesses")
    ask_for_admin("Change lab", "1 hour")
    read_until(cy.page, lab.filter(has_text=re.compile(r"admin · ends in \d+ minutes.*, then writer")))
    ask_for_admin("Extend lab", "2 hours")
    read_until(cy.page, lab.filter(has_text=re.compile("admin · ends in 2 hours.*, then writer")))
    look(cy.page, "extended role")
    same(json.loads(team.repository.text(ENTRY))["attributes"], {"role": "admin"})

    let_time_pass(team, "lab", hours=2)
    eventually("the end of the role", lambda: json.loads(team.repository.text(ENTRY))["attributes"] != {"role": "admin"})
    same(json.loads(team.repository.text(ENTRY))["attributes"], {"role": "writer"})
    read_until(cy.page, lab.filter(has_text="writer · no end"))
    look(cy.page, "permanent role after the extended one")
