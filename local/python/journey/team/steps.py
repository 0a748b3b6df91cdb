"""The team's steps that run against both deployments. Olga has installed Muster, and is in the team acme:operators. Cy is her colleague."""

import json
import re
from collections.abc import Callable

from playwright.sync_api import expect

from browser.chromium import look
from journey.repository import SHOP, Repository
from journey.shell import NOT_ALLOWED, REFUSED, WRONG, eventually, same
from journey.steps import shop_with
from journey.team.company import OPERATORS, Session
from journey.team.site import RULES_FILE, Team

FIRST: list[Callable[[Team], None]] = []
LAST: list[Callable[[Team], None]] = []
first = FIRST.append
last = LAST.append

CY = "cy@example.com"
REPORTS = "teams/reports.yaml"
SECOND_FILES = {
    SHOP: shop_with("v30"),
    REPORTS: "members:\n  otto@example.com: reader\n  rita@example.com: admin\n",
    "teams/vpn.yaml": "members:\n  otto@example.com: admin\n  rita@example.com: reader\n",
}
# The browser reports each refusal as an error: a call without a valid token, and the refusals that the steps ask for.
REFUSAL = re.compile("Failed to load resource: the server responded with a status of (401|404|409) ")


@first
def one_person_uses_muster(team: Team) -> None:
    team.start_for_one_person().muster("partition list", says=team.repository.project)
    team.connect(team.repository)


@first
def setup_opens_it_to_the_team(team: Team) -> None:
    """Steps 1 to 4 of SIGN_IN.md. Step 3 is done already: this Gitea allows CORS, and an address of this machine needs no TLS."""
    token = team.repository.admin_token
    installer = team.installer.given(FORGE_TOKEN=token, NOTIFY_URL=team.chat.url)
    line = f"{team.setup} --team --public-url '{team.url}' --members acme --operators {OPERATORS} --chat slack --yes"
    team.prepare(installer, line)
    same(installer.run("git", "status", "--short"), "")
    printed = installer.muster(line)
    assert RULES_FILE in printed and token not in printed and team.chat.url not in printed, printed
    team.push(team.repository, team.installer.folder)
    team.use_new_settings(printed)


@first
def the_operator_signs_in_and_doctor_agrees(team: Team) -> None:
    olga = team.person("olga")
    olga.log_in(team.operator)
    team.operator.muster("whoami", says="olga@example.com")
    olga.sign_in()
    eventually("the first rules", lambda: olga.api("GET", "/me")[1]["is_owner"])
    assert "sign_in.cors" in json.dumps(team.operator.answer("doctor"))


@first
def a_colleague_asks_and_the_operators_team_approves(team: Team) -> None:
    cy, olga = team.person("cy"), team.person("olga")
    cy.sign_in()
    expect(cy.page.get_by_role("banner")).not_to_contain_text("operator")
    cy.visit("Access", "Ask for access")
    cy.link("reports").click()
    cy.page.get_by_label("Reason").fill("I write the annual report.")
    expect(cy.main.locator("form")).to_contain_text(OPERATORS)
    # Her token ends while she fills in the form.
    cy.end_token()
    cy.button("Send request").click()
    expect(cy.heading).to_have_text(f"Access to reports for {CY} waits for approval")
    expect(cy.button("Approve")).to_have_count(0)
    link = cy.page.url
    team.sweep()
    eventually("the link in the chat", lambda: any(link.removeprefix(team.url) in message for message in team.chat.messages))
    olga.page.goto(link)
    expect(olga.main).to_contain_text("I write the annual report.")
    olga.button("Approve").click()
    expect(olga.heading).to_contain_text("approved")
    team.operator.muster(f"watch {link.rpartition('/')[2]}", says="MERGED")
    assert "access/reports/cy%40example.com.json" in team.repository.paths()


@first
def the_command_renews_its_sign_in_and_the_first_rules_allow_a_deploy(team: Team) -> None:
    Session(team.operator).renew()
    team.operator.muster(f"set {SHOP} image.tag=v2 -m release --wait")
    same(team.repository.text(SHOP), shop_with("v2"))


@last
def a_second_repository_joins_and_is_closed_until_it_has_rules(team: Team) -> None:
    second = team.second_repository = Repository(f"{team.repository.name}-infra", SECOND_FILES)
    installer = second.clone(team.installer.inside(team.folder))
    team.second_checkout = installer.folder
    printed = installer.muster(f"{team.setup} --yes", says=f"{second.project} joins the Muster of {team.repository.project}")
    # Both repositories have the target `reports`.
    assert f"the prefix {second.name}-" in printed and "Recorded 4 accesses" in printed, printed
    team.connect(second)
    operator = installer.calling(team.url)
    for line in (f"set {SHOP} image.tag=v31", f"grant olga@example.com {second.name}-vpn --role admin --for 1h"):
        operator.muster(line, exits=NOT_ALLOWED, says="has no rules yet")
    installer.muster(f"{team.setup} --team --yes", says=RULES_FILE)
    team.push(second, installer.folder)
    eventually("its rules", lambda: "on-call" in operator.muster(f"rules show --partition {second.name}"))


@last
def a_command_acts_on_the_repository_of_its_checkout(team: Team) -> None:
    second = team.second_repository
    inside = team.operator.inside(team.second_checkout)
    for option in ("--dry-run", "--wait"):
        inside.muster(f"set {SHOP} image.tag=v31 -m release {option}", says=second.project)
    same((team.repository.text(SHOP), second.text(SHOP)), (shop_with("v2"), shop_with("v31")))
    get = f"get {SHOP} image.tag"
    named = [team.operator.muster(f"{get} --repo {repository.project}") for repository in (team.repository, second)]
    same([inside.muster(get), *named], ["v31\n", "v2\n", "v31\n"])
    inside.muster(f"set {SHOP} image.tag=v32 --repo acme/unknown", exits=WRONG, says=second.project)
    inside.muster("revoke otto@example.com reports -m moved", exits=WRONG, says=team.repository.project)


@last
def the_page_and_drift_cover_both_repositories(team: Team) -> None:
    olga = team.person("olga")
    olga.visit("Deploys")
    # An open page keeps its list of repositories for a minute.
    olga.page.reload()
    for repository, tag in ((team.repository, "v2"), (team.second_repository, "v31")):
        row = olga.main.locator("li, tr").filter(has=olga.page.get_by_text(tag, exact=True))
        expect(row).to_contain_text(re.compile(f"{repository.project}(?!-)"))
    look(olga.page, "deploys of two repositories")
    team.operator.muster("drift")
    team.second_repository.commit(REPORTS, SECOND_FILES[REPORTS] + "  eve@example.com: admin\n")
    team.operator.muster("drift", exits=REFUSED, says="eve@example.com")


@last
def no_browser_has_reported_an_error(team: Team) -> None:
    same([(person.name, error) for person in team.persons.values() for error in person.errors if not REFUSAL.match(error)], [])
