"""Tests in headless Chromium how an employee extends an access, and what an owner and an operator read.

usage: owner_test.py URL TOKENS    TOKENS is a JSON object with a token for each person.

muster/tests/commands/quick/page.rs prepares the rules.
"""

import json
import re
import sys

from playwright.sync_api import expect

from browser import chromium
from browser.chromium import look
from browser.story import Story
from journey.shell import eventually

DAY_S = 86_400


class OwnerStory(Story):
    def accesses_are_granted_and_adopted(self) -> None:
        self.grant("ann", "bob", "reader", duration_s=10 * DAY_S, reason="I check the invoices of November.")
        self.grant("ann", "dee", "reader", duration_s=80 * DAY_S, reason="The audit takes longer.")
        self.grant("cy", None, "admin", duration_s=3600, break_glass=True, reason="Payments fail.")
        self.call("olga", "/ops", {"action": "adopt", "partition": "default", "reason": "they were there"})

    def an_extension_does_not_shorten_unless_the_person_chooses_so(self) -> None:
        page = self.open("ann", "accesses")
        page.get_by_role("link", name="Extend prod-db").click()
        length = page.get_by_label("How long")
        form = page.locator("form")
        expect(length).to_have_value(str(90 * DAY_S))
        expect(form).to_contain_text(re.compile(r"If it is approved now, it ends on \d"))
        expect(form).not_to_contain_text("shortens")
        expect(page.get_by_label("Reason")).to_have_attribute("required", "")
        look(page, "extension")
        page.get_by_label("Role").select_option("admin")
        expect(length).to_have_value(str(30 * DAY_S))
        page.get_by_label("Role").select_option("reader")
        expect(length).to_have_value(str(90 * DAY_S))
        length.select_option(label="30 days")
        expect(form).to_contain_text("This shortens your access.")
        look(page, "extension that shortens")
        page.get_by_label("Reason").fill("One month is enough.")
        page.get_by_role("button", name="Send request").click()
        expect(page.locator("main")).to_contain_text("An approval shortens the access")

    def open_proposals_come_first_and_adoptions_are_no_requests(self) -> None:
        asked = self.call("ann", "/requests", {"action": "grant", "subject_id": "ann@example.com", "target_key": "payroll"})
        page = self.open("bob", f"proposals/{asked['proposal_id']}")
        page.get_by_role("button", name="Deny").click()
        look(page, "denial without a comment")
        page.get_by_role("dialog").get_by_role("button", name="Deny").click()
        expect(page.get_by_role("heading", level=1)).to_contain_text("denied")
        page = self.open("ann", "requests")
        expect(page.locator("main li")).to_contain_text(["waits for approval", "denied", "merged", "merged"])
        expect(page.locator("main")).not_to_contain_text("wiki")
        look(page, "my requests with an open one")
        page = self.open("olga", "decisions")
        expect(page.get_by_role("region", name="Waiting for approval")).to_contain_text("which shortens the access")
        look(page, "inbox with open proposals")

    def a_problem_is_said_once_in_the_words_of_the_form(self) -> None:
        page = self.open("ann", "ask/prod-db")
        page.get_by_label("How long").select_option(label="1 hour")
        page.get_by_label("Reason").fill("Once more.")
        page.get_by_role("button", name="Send request").click()
        alert = page.locator("form").get_by_role("alert")
        expect(alert).to_have_text(re.compile("^Another request for this access waits for approval; .* or withdraw it.$"))
        self.forget_refusals()

    def tabs_share_the_sign_in(self) -> None:
        first = self.open("ann", "accesses")
        expect(first.get_by_role("banner")).to_contain_text("ann@example.com")
        second = first.context.new_page()
        second.goto(f"{self.url}/#/accesses")
        expect(second.get_by_role("heading", level=1)).to_have_text("My accesses")
        third = first.context.new_page()
        third.goto(f"{self.url}/#/accesses")
        expect(third.get_by_role("heading", level=1)).to_have_text("My accesses")
        # The first tab would get its token again at each load.
        first.close()
        second.get_by_role("button", name="Sign out").click()
        for page in (second, third):
            expect(page.get_by_role("heading", level=1)).to_have_text("Sign in")

    def an_expired_token_of_another_tab_does_not_win(self) -> None:
        page = self.open("ann", "accesses").context.new_page()
        self.page.close()
        page.goto(f"{self.url}/#/accesses")
        expect(page.get_by_role("heading", level=1)).to_have_text("Sign in")
        answer_as_tabs = "tokens => tokens.forEach((token) => new BroadcastChannel('muster /').postMessage({ token }))"
        page.evaluate(answer_as_tabs, ["expired", self.tokens["ann"]])
        expect(page.get_by_role("heading", level=1)).to_have_text("My accesses")

    def the_owner_sees_only_a_persons_accesses_to_own_targets(self) -> None:
        page = self.open("bob", "targets/prod-db")
        expect(page.locator("main")).to_contain_text("3 persons · owners: bob@example.com, dee@example.com")
        page.get_by_role("link", name="ann@example.com").click()
        expect(page.get_by_role("region", name="Accesses").get_by_role("listitem")).to_have_text([re.compile("^prod-db.*Remove")])
        expect(page.get_by_role("region", name="Requests").get_by_role("listitem")).to_have_count(2)

    def the_owner_reviews_and_removes(self) -> None:
        page = self.open("bob", "ask/payroll")
        expect(page.locator("main")).to_contain_text("cannot approve your own request")
        page = self.open("bob", "")
        expect(page.get_by_role("region", name="Break-glass to review")).to_contain_text("Payments fail.")
        look(page, "inbox with break-glass")
        page.get_by_role("link", name="Decide").click()
        expect(page.locator("main")).to_contain_text("An approval shortens the access")
        look(page, "decision that shortens")
        page = self.open("bob", "targets/prod-db")
        expect(page.locator("tbody tr")).to_have_text(
            [
                re.compile("ann@.*dee@example.com.*earlier: bob@example.com.*takes longer.*earlier: I check the invoices"),
                re.compile("cy@.*break-glass.*Payments fail"),
                re.compile("eve@.*before .*adopted"),
            ]
        )
        look(page, "who has a target with its approvers")
        page.get_by_role("button", name="Remove cy@example.com from prod-db").click()
        page.get_by_role("dialog").get_by_label("Reason").fill("The outage is over.")
        look(page, "removal")
        page.get_by_role("dialog").get_by_role("button", name="Remove").click()
        eventually("the end of the access", lambda: not self.call("cy", "/accesses")["accesses"])


def main(arguments: list[str]) -> None:
    if len(arguments) != 2:
        sys.exit(__doc__)
    with chromium.started() as browser:
        story = OwnerStory(browser, arguments[0], json.loads(arguments[1]))
        story.tell(
            story.accesses_are_granted_and_adopted,
            story.an_extension_does_not_shorten_unless_the_person_chooses_so,
            story.open_proposals_come_first_and_adoptions_are_no_requests,
            story.a_problem_is_said_once_in_the_words_of_the_form,
            story.tabs_share_the_sign_in,
            story.an_expired_token_of_another_tab_does_not_win,
            story.the_owner_sees_only_a_persons_accesses_to_own_targets,
            story.the_owner_reviews_and_removes,
        )


if __name__ == "__main__":
    main(sys.argv[1:])
