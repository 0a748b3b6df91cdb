"""Installs Muster as the guide says, with Gitea as sign-in provider and forge. Then an employee, an owner and an operator use the page.

usage: make test-sign-in
"""

import json
import pathlib
import re
import shutil
import sys
import tempfile
import time

from playwright.sync_api import Browser, expect

import chromium
from chromium import look
from company import EMPLOYEE, OPERATOR, OWNER, REPOSITORY, Company, Person
from install_guide import DATABASE, Installation, free_address, sql, wait_for
from intruders import Intruders
from review_story import review_a_target

ANN = f"{EMPLOYEE}@example.com"
BOB = f"{OWNER}@example.com"
ENTRY = "access/billing-db/ann%40example.com.json"
TICKET = "https://tickets.example.com/FIN-2041"
DESK = "room-4711"
# The browser reports each refusal as an error: the first call before the sign-in, and the refusals that the test asks for.
REFUSAL = re.compile("Failed to load resource: the server responded with a status of (401|404|409) ")


class Story:
    def __init__(self, browser: Browser, company: Company, installation: Installation) -> None:
        self.company = company
        self.installation = installation
        self.ann, self.bob, self.olga = (Person(browser, installation.url) for _ in range(3))
        self.proposal_url = ""
        self.intruders = Intruders(browser, company, installation)

    def the_operator_follows_the_guide(self) -> None:
        def log_in(address: str) -> None:
            self.olga.page.goto(address)
            self.company.sign_in(self.olga.page, OPERATOR)

        self.installation.follow(log_in)

    def the_employee_signs_in(self) -> None:
        ann = self.ann
        ann.page.goto(ann.url)
        expect(ann.heading).to_have_text("Sign in")
        look(ann.page, "sign-in")
        ann.button("Sign in").click()
        self.company.sign_in(ann.page, EMPLOYEE)
        expect(ann.page.get_by_role("banner")).to_contain_text(ANN)
        expect(ann.page.get_by_role("navigation").get_by_role("link")).to_have_text(
            ["Overview", "Deploys", "Ask for access", "My accesses", "My requests"]
        )
        expect(ann.main).to_contain_text("Muster knows no access of yours.")
        look(ann.page, "empty overview")

    def new_rules_apply_after_a_push(self) -> None:
        assert [offer["target_key"] for offer in self.ann.api("GET", "/offers")[1]["offers"]] == ["billing-db"]
        shutil.copy(pathlib.Path(__file__).with_name("sign_in_rules.yaml"), self.installation.checkout / "muster-rules.yaml")
        self.installation.run("muster rules check; git commit --all --message 'Add more rules'; git push")
        wait_for("the new rules apply", lambda: len(self.ann.api("GET", "/offers")[1]["offers"]) == 3)

    def the_employee_asks_by_keyboard(self) -> None:
        ann = self.ann
        keyboard = self.ann.page.keyboard
        ann.visit("Ask for access")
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
        self.proposal_url = ann.page.url
        assert ann.api("GET", "/requests")[1]["requests"] == [], "a request must not wait for a round before its approval"

    def the_owner_follows_the_link_and_approves(self) -> None:
        bob = self.bob
        bob.page.goto(self.proposal_url)
        bob.button("Sign in").click()
        self.company.sign_in(bob.page, OWNER)
        expect(bob.heading).to_have_text(f"Access to billing-db for {ANN} waits for approval")
        bob.visit("Overview")
        look(bob.page, "overview of an owner")
        bob.visit("Decisions 1", "Waiting for my decision")
        look(bob.page, "decisions")
        bob.main.get_by_role("link", name="Review").click()
        expect(bob.page.get_by_role("group", name="After the approval")).to_contain_text(re.compile("reader.*8 hours"))
        expect(bob.link(TICKET)).to_have_attribute("href", TICKET)
        expect(bob.button("Withdraw")).to_have_count(0)
        look(bob.page, "decision")
        bob.page.get_by_label("Comment").fill("Fine for today.")
        bob.button("Approve").click()
        expect(bob.heading).to_have_text(f"Access to billing-db for {ANN} approved")

    def the_pull_request_merges_and_names_both(self) -> None:
        wait_for("the entry is on the target branch", lambda: ENTRY in self.company.files())
        [pull] = self.company.api("GET", f"{REPOSITORY}/pulls?state=all")
        described = pull["body"].replace("\\", "")
        assert described.count(ANN) >= 2 and BOB in described, f"it must name subject, requester and approver: {described}"
        wait_for("the access is active", lambda: self.ann.api("GET", "/accesses")[1]["accesses"])
        self.ann.visit("My requests")
        expect(self.ann.rows).to_have_text([re.compile(f"Access to billing-db.*approved by {BOB}.*merged")])
        expect(self.ann.link("pull request #1")).to_have_attribute("href", pull["html_url"])
        self.ann.link("Access to billing-db").click()
        expect(self.ann.heading).to_contain_text("merged")
        look(self.ann.page, "merged request")

    def the_owner_sees_who_has_the_target(self) -> None:
        bob = self.bob
        bob.visit("Who has access")
        look(bob.page, "own targets")
        bob.link("billing-db").click()
        expect(bob.main.locator("tbody tr")).to_have_text([re.compile(f"{ANN}.*reader.*ends in 8 hours")])
        look(bob.page, "who has a target")
        with bob.page.expect_download() as download:
            bob.button("Download CSV").click()
        assert f'"{ANN}","billing-db","ACTIVE","role: reader"' in pathlib.Path(download.value.path()).read_text()

    def four_misuses_are_refused(self) -> None:
        own = {"action": "grant", "subject_id": BOB, "target_key": "wiki", "attributes": {"role": "editor", "desk": DESK}}
        assert self.bob.api("POST", "/requests", own)[0] == 201
        wait_for("the owner has an access", lambda: self.bob.api("GET", "/accesses?target=wiki")[1]["accesses"])
        before = self.ann.api("GET", "/requests")
        for misuse in (
            {"action": "grant", "subject_id": ANN, "target_key": "prod-root", "attributes": {"role": "admin"}, "approval_ref": "CHG-1"},
            {"action": "revoke", "subject_id": BOB, "target_key": "wiki"},
            {"action": "grant", "subject_id": ANN, "target_key": "billing-db", "expires_at": "never"},
            {"action": "grant", "subject_id": BOB, "target_key": "wiki", "expires_at": "2099-01-01T00:00:00Z"},
        ):
            status, answer = self.ann.api("POST", "/requests", misuse)
            assert (status, answer.get("type")) == (403, "/problems/not-allowed"), f"{misuse}: {answer}"
            assert DESK not in json.dumps(answer), answer
        assert self.ann.api("GET", "/requests") == before
        assert self.ann.api("GET", f"/accesses?subject={BOB}")[1]["accesses"] == []
        self.ann.page.goto(f"{self.ann.url}/#/ask/prod-root")
        expect(self.ann.main).to_contain_text("No rule allows you to ask for this target")
        look(self.ann.page, "target that is not allowed")

    def an_owner_cannot_approve_his_own_request(self) -> None:
        bob = self.bob
        own = {"action": "grant", "subject_id": BOB, "target_key": "billing-db", "attributes": {"role": "writer"}, "duration_s": 3600}
        path = f"/proposals/{bob.api('POST', '/requests', own)[1]['proposal_id']}"
        status, answer = bob.api("POST", f"{path}/decisions", {"verdict": "approve", "hash": bob.api("GET", path)[1]["hash"]})
        assert (status, answer.get("type")) == (403, "/problems/not-allowed"), answer
        self.ann.page.goto(f"{bob.url}/#{path}")
        expect(self.ann.heading).to_have_text("This page cannot be shown")
        look(self.ann.page, "proposal of another person")
        bob.page.goto(f"{bob.url}/#{path}")
        expect(bob.main).to_contain_text("You cannot decide on your own request.")
        expect(bob.button("Approve")).to_have_count(0)
        bob.button("Withdraw").click()
        look(bob.page, "dialog")
        bob.confirm("Withdraw")
        expect(bob.heading).to_contain_text("withdrawn")

    def an_owner_cannot_approve_a_request_for_his_login(self) -> None:
        bob = self.bob
        login = "bob-gh"
        # The operator asks, so only the link tells Muster that the subject is the owner.
        self.installation.run(f"muster grant {login} deploy-keys --role user")
        [proposal] = bob.api("GET", "/proposals?view=inbox")[1]["proposals"]
        self.installation.run(f"muster link {BOB} {login} --reason 'login on GitHub'")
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

    def the_operator_denies_an_extension(self) -> None:
        ann = self.ann
        olga = self.olga
        for _ in range(2):
            ann.visit("My accesses")
            look(ann.page, "my accesses")
            ann.link("Extend billing-db").click()
            ann.page.get_by_label("Reason").fill("The audit takes longer.")
            ann.button("Send request").click()
            expect(ann.main.get_by_role("alert").locator("p").or_(ann.button("Withdraw"))).to_be_visible()
        # The second request is refused, and the form keeps its text.
        expect(ann.page.get_by_label("Reason")).to_have_value("The audit takes longer.")
        look(ann.page, "refused form")
        olga.page.goto(olga.url)
        olga.button("Sign in").click()
        # Gitea knows her from `muster login`. Some versions ask for her consent again.
        consent = olga.page.locator("#authorize-app")
        expect(consent.or_(olga.button("Sign out"))).to_be_visible()
        if consent.is_visible():
            consent.click()
        expect(olga.page.get_by_role("region", name="Partitions")).to_contain_text("acme/access")
        look(olga.page, "overview of an operator")
        olga.main.get_by_role("link", name="Review").click()
        expect(olga.page.get_by_role("group", name="Now")).to_contain_text("reader")
        look(olga.page, "decision on an extension")
        olga.page.get_by_label("Comment").fill("One day is enough.")
        olga.button("Deny").click()
        expect(olga.heading).to_contain_text("denied")
        ann.visit("My requests")
        expect(ann.rows.first).to_contain_text("denied by olga@example.com: One day is enough.")
        look(ann.page, "my requests")

    def the_owner_reviews_a_target(self) -> None:
        review_a_target(self.company, self.bob, self.olga)

    def the_access_expires(self) -> None:
        assert ENTRY in self.company.files()
        sql(f"UPDATE {DATABASE}.binding SET expires_at = expires_at - INTERVAL 8 HOUR")
        wait_for("the entry is gone", lambda: ENTRY not in self.company.files())
        wait_for("the access has ended", lambda: not self.ann.api("GET", "/accesses")[1]["accesses"])
        self.ann.visit("My accesses")
        expect(self.ann.main).to_contain_text("Muster knows no access of yours.")

    def an_emergency_needs_no_approval(self) -> None:
        ann = self.ann
        ann.page.goto(f"{ann.url}/#/ask/billing-db")
        ann.page.get_by_label("emergency").check()
        expect(ann.page.get_by_label("Role").locator("option")).to_have_text(["admin"])
        ann.page.get_by_label("Reason").fill("Payments fail.")
        ann.button("Send request").click()
        expect(ann.main).to_contain_text("billing-emergency, as an emergency without approval")
        wait_for("the access is active", lambda: ann.api("GET", "/accesses")[1]["accesses"])

    def the_employee_gives_up_and_signs_out(self) -> None:
        ann = self.ann
        ann.visit("Overview")
        look(ann.page, "overview of an employee")
        ann.button("Give up billing-db").click()
        ann.confirm("Give up")
        expect(ann.page.get_by_role("status")).to_contain_text("Muster removes your access to billing-db.")
        wait_for("the entry is gone", lambda: ENTRY not in self.company.files())
        ann.page.goto(f"{ann.url}/#/partition/default")
        expect(ann.heading).to_have_text("Partition default")
        expect(ann.button("Pause rounds")).to_have_count(0)
        ann.button("Sign out").click()
        expect(ann.heading).to_have_text("Sign in")
        expect(ann.page.get_by_role("banner")).not_to_contain_text(ANN)

    def tell(self) -> None:
        for step in (
            self.the_operator_follows_the_guide,
            self.the_employee_signs_in,
            self.new_rules_apply_after_a_push,
            self.the_employee_asks_by_keyboard,
            self.the_owner_follows_the_link_and_approves,
            self.the_pull_request_merges_and_names_both,
            self.the_owner_sees_who_has_the_target,
            self.four_misuses_are_refused,
            self.an_owner_cannot_approve_his_own_request,
            self.an_owner_cannot_approve_a_request_for_his_login,
            self.the_operator_denies_an_extension,
            self.the_access_expires,
            self.an_emergency_needs_no_approval,
            self.the_owner_reviews_a_target,
            self.the_employee_gives_up_and_signs_out,
            self.intruders.an_own_organization_gives_no_right,
            self.intruders.an_offboarded_owner_can_do_nothing,
            self.intruders.an_address_without_email_verified_names_no_person,
            self.intruders.another_address_makes_no_owner,
        ):
            begun = time.monotonic()
            step()
            errors = [error for person in (self.ann, self.bob, self.olga) for error in person.errors if not REFUSAL.match(error)]
            assert not errors, f"the browser reports errors: {errors}"
            print(f"passed in {time.monotonic() - begun:.0f} s: {step.__name__.replace('_', ' ')}", flush=True)


def main() -> None:
    address = free_address()
    company = Company(f"http://{address}")
    with tempfile.TemporaryDirectory() as folder, chromium.started() as browser:
        installation = Installation(pathlib.Path(folder), address, company)
        try:
            Story(browser, company, installation).tell()
        except BaseException:
            if installation.log.exists():
                print("The end of the server's log:", *installation.log.read_text().splitlines()[-20:], sep="\n", file=sys.stderr)
            raise
        finally:
            installation.stop()
            company.has_ended.set()


if __name__ == "__main__":
    main()
