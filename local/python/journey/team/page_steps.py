"""The employee Ann, the owner Bob and the operator Olga use the page. It is the same in both deployments, so the steps run against one."""

import json
import pathlib
import re
from collections.abc import Callable

from playwright.sync_api import expect

from browser.chromium import look
from journey.shell import eventually
from journey.team.on_serve import DATABASE, TeamOnServe
from journey.team.review import the_owner_reviews_a_target

ALL: list[Callable[[TeamOnServe], None]] = []
step = ALL.append

ANN = "ann@example.com"
BOB = "bob@example.com"
ENTRY = "access/billing-db/ann%40example.com.json"
TICKET = "https://tickets.example.com/FIN-2041"
DESK = "room-4711"


@step
def the_employee_signs_in(team: TeamOnServe) -> None:
    ann = team.person("ann")
    ann.page.goto(ann.url)
    expect(ann.heading).to_have_text("Sign in")
    look(ann.page, "sign-in")
    ann.press_sign_in()
    expect(ann.page.get_by_role("banner")).to_contain_text(ANN)
    expect(ann.page.get_by_role("navigation", name="Tabs").get_by_role("link")).to_have_text(
        ["Queue", "Deploys", "Access", "Inbox", "Activity"]
    )
    expect(ann.main).to_contain_text("Muster knows no access of yours.")
    look(ann.page, "no accesses")


@step
def new_rules_apply_after_a_push(team: TeamOnServe) -> None:
    ann = team.person("ann")
    assert [offer["target_key"] for offer in ann.api("GET", "/offers")[1]["offers"]] == ["reports"]
    team.replace_rules(pathlib.Path(__file__).with_name("rules.yaml").read_text())
    team.operator.muster("rules check")
    eventually("the new rules", lambda: len(ann.api("GET", "/offers")[1]["offers"]) == 3)


@step
def the_employee_asks_by_keyboard(team: TeamOnServe) -> None:
    ann = team.person("ann")
    keyboard = ann.page.keyboard
    ann.visit("Access", "Ask for access")
    expect(ann.link("wiki")).to_be_visible()
    expect(ann.link("prod-root")).to_have_count(0)
    look(ann.page, "targets to ask for")
    ann.page.get_by_label("Target").fill(" BILL ")
    keyboard.press("Enter")
    expect(ann.link("wiki")).to_have_count(0)
    ann.link("billing-db").press("Enter")
    expect(ann.page.get_by_label("Role").locator("option")).to_have_text(["reader", "writer"])
    expect(ann.page.get_by_label("How long")).not_to_contain_text("No end")
    ann.page.get_by_label("How long").select_option(label="8 hours")
    ann.page.get_by_label("How long").press("Tab")
    keyboard.type(f"I check the invoices of November: {TICKET}")
    expect(ann.main.locator("form")).to_contain_text("bob@example.com or olga@example.com must approve.")
    look(ann.page, "ask")
    keyboard.press("Tab")
    keyboard.press("Enter")
    expect(ann.heading).to_have_text(f"Access to billing-db for {ANN} waits for approval")
    expect(ann.button("Approve")).to_have_count(0)
    look(ann.page, "own proposal")
    assert ann.api("GET", "/requests")[1]["requests"] == [], "a request must not wait for a round before its approval"


@step
def the_owner_follows_the_link_and_approves(team: TeamOnServe) -> None:
    bob = team.person("bob")
    bob.page.goto(team.person("ann").page.url)
    bob.press_sign_in()
    expect(bob.heading).to_have_text(f"Access to billing-db for {ANN} waits for approval")
    bob.visit("Inbox")
    expect(bob.page.get_by_role("navigation", name="Tabs")).to_contain_text("Inbox 1")
    look(bob.page, "decisions")
    bob.main.get_by_role("link", name="Decide").click()
    expect(bob.page.get_by_role("group", name="After the approval")).to_contain_text(re.compile("reader.*8 hours"))
    expect(bob.link(TICKET)).to_have_attribute("href", TICKET)
    expect(bob.button("Withdraw")).to_have_count(0)
    look(bob.page, "decision")
    bob.page.get_by_label("Comment").fill("Fine for today.")
    bob.button("Approve").click()
    expect(bob.heading).to_have_text(f"Access to billing-db for {ANN} approved")


@step
def the_pull_request_merges_and_names_both(team: TeamOnServe) -> None:
    ann = team.person("ann")
    eventually("the entry on the main branch", lambda: ENTRY in team.repository.paths())
    [pull] = [one for one in team.repository.pull_requests() if "billing" in one["body"]]
    described = pull["body"].replace("\\", "")
    assert described.count(ANN) >= 2 and BOB in described, f"it must name subject, requester and approver: {described}"
    eventually("the active access", lambda: ann.api("GET", "/accesses")[1]["accesses"])
    ann.visit("Activity", "My requests")
    expect(ann.rows).to_have_text([re.compile(f"Access to billing-db.*approved by {BOB}.*merged")])
    expect(ann.link(f"pull request #{pull['number']}")).to_have_attribute("href", pull["html_url"])
    ann.link("Access to billing-db").click()
    expect(ann.heading).to_contain_text("merged")
    look(ann.page, "merged request")


@step
def the_owner_sees_who_has_the_target(team: TeamOnServe) -> None:
    bob = team.person("bob")
    bob.visit("Access", "Who has access")
    look(bob.page, "own targets")
    bob.link("billing-db").click()
    expect(bob.main.locator("tbody tr")).to_have_text([re.compile(f"{ANN}.*reader.*ends in 8 hours")])
    look(bob.page, "who has a target")
    with bob.page.expect_download() as download:
        bob.button("Download CSV").click()
    assert f'"{ANN}","billing-db","ACTIVE","role: reader"' in pathlib.Path(download.value.path()).read_text()


@step
def four_misuses_are_refused(team: TeamOnServe) -> None:
    ann = team.person("ann")
    bob = team.person("bob")
    own = {"action": "grant", "subject_id": BOB, "target_key": "wiki", "attributes": {"role": "editor", "desk": DESK}}
    assert bob.api("POST", "/requests", own)[0] == 201
    eventually("the owner's access", lambda: bob.api("GET", "/accesses?target=wiki")[1]["accesses"])
    before = ann.api("GET", "/requests")
    for misuse in (
        {"action": "grant", "subject_id": ANN, "target_key": "prod-root", "attributes": {"role": "admin"}, "approval_ref": "CHG-1"},
        {"action": "revoke", "subject_id": BOB, "target_key": "wiki"},
        {"action": "grant", "subject_id": ANN, "target_key": "billing-db", "expires_at": "never"},
        {"action": "grant", "subject_id": BOB, "target_key": "wiki", "expires_at": "2099-01-01T00:00:00Z"},
    ):
        status, answer = ann.api("POST", "/requests", misuse)
        assert (status, answer.get("type")) == (403, "/problems/not-allowed"), f"{misuse}: {answer}"
        assert DESK not in json.dumps(answer), answer
    assert ann.api("GET", "/requests") == before
    assert ann.api("GET", f"/accesses?subject={BOB}")[1]["accesses"] == []
    ann.page.goto(f"{ann.url}/#/ask/prod-root")
    expect(ann.main).to_contain_text("No rule allows you to ask for this target")
    look(ann.page, "target that is not allowed")


@step
def an_owner_cannot_approve_his_own_request(team: TeamOnServe) -> None:
    ann = team.person("ann")
    bob = team.person("bob")
    own = {"action": "grant", "subject_id": BOB, "target_key": "billing-db", "attributes": {"role": "writer"}, "duration_s": 3600}
    path = f"/proposals/{bob.api('POST', '/requests', own)[1]['proposal_id']}"
    status, answer = bob.api("POST", f"{path}/decisions", {"verdict": "approve", "hash": bob.api("GET", path)[1]["hash"]})
    assert (status, answer.get("type")) == (403, "/problems/not-allowed"), answer
    ann.page.goto(f"{bob.url}/#{path}")
    expect(ann.heading).to_have_text("This page cannot be shown")
    look(ann.page, "proposal of another person")
    bob.page.goto(f"{bob.url}/#{path}")
    expect(bob.main).to_contain_text("You cannot decide on your own request.")
    expect(bob.button("Approve")).to_have_count(0)
    bob.button("Withdraw").click()
    look(bob.page, "dialog")
    bob.confirm("Withdraw")
    expect(bob.heading).to_contain_text("withdrawn")


@step
def an_owner_cannot_approve_a_request_for_his_login(team: TeamOnServe) -> None:
    bob = team.person("bob")
    login = "bob-gh"
    # The operator asks, so only the link tells Muster that the subject is the owner.
    team.operator.muster(f"grant {login} deploy-keys --role user")
    [proposal] = bob.api("GET", "/proposals?view=inbox")[1]["proposals"]
    team.operator.muster(f"link {BOB} {login} --reason 'login on GitHub'")
    path = f"/proposals/{proposal['proposal_id']}"
    status, answer = bob.api("POST", f"{path}/decisions", {"verdict": "approve", "hash": proposal["hash"]})
    assert status == 403 and "the subject of a proposal cannot decide" in answer["detail"], answer
    assert bob.api("GET", "/proposals?view=inbox")[1]["proposals"] == []
    bob.page.goto(f"{bob.url}/#{path}")
    bob.page.reload()
    expect(bob.main).to_contain_text("You cannot decide on your own request.")
    expect(bob.button("Approve")).to_have_count(0)
    bob.button("Withdraw").click()
    bob.confirm("Withdraw")
    expect(bob.heading).to_contain_text("withdrawn")


@step
def the_operator_denies_an_extension(team: TeamOnServe) -> None:
    ann = team.person("ann")
    olga = team.person("olga")
    for _ in range(2):
        ann.visit("Access", "My accesses")
        look(ann.page, "my accesses")
        ann.link("Extend billing-db").click()
        ann.page.get_by_label("Reason").fill("The audit takes longer.")
        ann.button("Send request").click()
        expect(ann.main.get_by_role("alert").locator("p").or_(ann.button("Withdraw"))).to_be_visible()
    # The second request is refused, and the form keeps its text.
    expect(ann.page.get_by_label("Reason")).to_have_value("The audit takes longer.")
    look(ann.page, "refused form")
    olga.page.goto(olga.url)
    expect(olga.page.get_by_role("article", name="default")).to_contain_text("acme/access")
    look(olga.page, "queue of an operator")
    olga.visit("Inbox")
    olga.main.get_by_role("link", name="Decide").click()
    expect(olga.page.get_by_role("group", name="Now")).to_contain_text("reader")
    look(olga.page, "decision on an extension")
    olga.page.get_by_label("Comment").fill("One day is enough.")
    olga.button("Deny").click()
    expect(olga.heading).to_contain_text("denied")
    ann.visit("Activity", "My requests")
    expect(ann.rows.first).to_contain_text("denied by olga@example.com: One day is enough.")
    look(ann.page, "my requests")


@step
def the_access_expires(team: TeamOnServe) -> None:
    ann = team.person("ann")
    assert ENTRY in team.repository.paths()
    team.database.rows(f"UPDATE {DATABASE}.binding SET expires_at = expires_at - INTERVAL 8 HOUR")
    eventually("the removal of the entry", lambda: ENTRY not in team.repository.paths())
    eventually("the end of the access", lambda: not ann.api("GET", "/accesses")[1]["accesses"])
    ann.visit("Access", "My accesses")
    expect(ann.main).to_contain_text("Muster knows no access of yours.")


@step
def an_emergency_needs_no_approval(team: TeamOnServe) -> None:
    ann = team.person("ann")
    ann.page.goto(f"{ann.url}/#/ask/billing-db")
    ann.page.get_by_label("emergency").check()
    expect(ann.page.get_by_label("Role").locator("option")).to_have_text(["admin"])
    ann.page.get_by_label("Reason").fill("Payments fail.")
    ann.button("Send request").click()
    expect(ann.main).to_contain_text("billing-emergency, as an emergency without approval")
    eventually("the active access", lambda: ann.api("GET", "/accesses")[1]["accesses"])


step(the_owner_reviews_a_target)


@step
def the_employee_gives_up_and_signs_out(team: TeamOnServe) -> None:
    ann = team.person("ann")
    ann.visit("Access", "My accesses")
    ann.button("Give up billing-db").click()
    ann.confirm("Give up")
    expect(ann.page.get_by_role("status")).to_contain_text("your access to billing-db.")
    eventually("the removal of the entry", lambda: ENTRY not in team.repository.paths())
    ann.page.goto(f"{ann.url}/#/partition/default")
    expect(ann.heading).to_have_text("Partition default")
    expect(ann.button("Pause rounds")).to_have_count(0)
    ann.button("Sign out").click()
    expect(ann.heading).to_have_text("Sign in")
    expect(ann.page.get_by_role("banner")).not_to_contain_text(ANN)
