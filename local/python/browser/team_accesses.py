"""Steps of team_test.py. Ann and Eve are writers of lab, which Bob and Dee own. The reviews of Fay and Gus in audit are due."""

import re

from playwright.sync_api import Locator, Page, Route, expect

from browser.chromium import look, open_view, read_again, read_until
from browser.story import Story
from browser.team_deploys import notice

UNFINISHED = "Requested, and not in Git"


def is_valid(control: Locator) -> bool:
    return bool(control.evaluate("control => control.checkValidity()"))


def send(page: Page) -> str:
    """Returns the id of the proposal."""
    page.get_by_role("button", name="Send request").click()
    expect(page.get_by_role("heading", level=1)).to_contain_text("waits for approval")
    return str(page.url.rpartition("/")[2])


class AccessStory(Story):
    proposal: str

    def the_form_marks_what_is_required_and_takes_any_length(self) -> None:
        page = self.open("ann", "ask/lab")
        form = page.locator("form")
        role = page.get_by_label("Role")
        role.fill("")
        for required in (role, page.get_by_label("Reason")):
            expect(required).to_have_attribute("required", "")
        role.fill("raeder")
        expect(form).to_contain_text("Check the spelling of the role raeder.")
        role.fill("admin")
        expect(form).not_to_contain_text("spelling")

        length = page.get_by_label("How long")
        length.select_option("day")
        page.get_by_label("Last day").fill("2001-01-01")
        expect(form.locator(".outlook")).to_have_text("This day is over. Choose a later one.")
        assert not is_valid(page.get_by_label("Last day"))
        length.select_option(label="Another length")
        page.get_by_label("Number").fill("1000")
        expect(form).to_contain_text("No rule allows this length of time.")
        page.get_by_label("Number").fill("90")
        page.get_by_label("Unit").select_option(label="minutes")
        expect(form.locator(".outlook")).to_contain_text(re.compile("must approve.*, then writer."))
        look(page, "form with another length")
        page.get_by_label("Reason").fill("The migration needs it.")
        self.proposal = send(page)
        expect(page.get_by_role("group", name="After the approval")).to_contain_text(re.compile("1 hour 30 minutes.*Thenwriter"))

    def the_requester_sees_her_approved_request_until_it_is_in_git(self) -> None:
        page = self.page
        unfinished = page.get_by_role("region", name=UNFINISHED)
        with self.without_rounds():
            self.decide("bob", self.proposal, "approve")
            for view in ("Inbox", "Access"):
                open_view(page, view)
                expect(unfinished).to_contain_text(re.compile("Access to lab.*approved by bob@example.com.*waiting"))
            look(page, "approved request that waits")
        read_until(page, page.get_by_role("listitem").filter(has_text=re.compile("admin · ends in .*, then writer")))
        read_again(page)
        expect(unfinished).to_have_count(0)
        look(page, "temporary role")

    def a_merge_between_two_reads_shows_no_request_beside_its_access(self) -> None:
        """The first read of the requests gets the state before the merge."""

        def before_the_merge(route: Route) -> None:
            page = route.fetch().json()
            page["requests"][0]["status"] = "IN_BATCH"
            route.fulfill(json=page)

        for view, tab in (("accesses", "My accesses"), ("persons/ann@example.com", "ann@example.com")):
            page = self.open("ann", "ask")
            page.route(re.compile(r"/requests\?.*adopted"), before_the_merge, times=1)
            page.evaluate(f"location.hash = '#/{view}'")
            expect(page.get_by_role("heading", level=1)).to_have_text(tab)
            shown = page.locator("main").inner_text()
            assert "then writer" in shown and "in a batch" not in shown, shown

    def an_extension_keeps_the_role_that_returns(self) -> None:
        page = self.open("ann", "accesses")
        page.get_by_role("link", name="Extend lab").click()
        length = page.get_by_label("How long")
        length.select_option(label="1 hour")
        expect(page.locator(".outlook")).to_contain_text("This role lasts longer already.")
        assert not is_valid(length)
        page.route("**/requests/batch", lambda route: route.fulfill(json={"results": [], "afterwards": []}))
        length.select_option(label="4 hours")
        expect(page.locator("form")).to_contain_text("This takes away what would return: writer.")
        expect(page.locator(".outlook")).not_to_contain_text("then writer")
        page.unroute_all(behavior="wait")
        page.route("**/requests/batch", lambda route: route.abort())
        with page.expect_event("requestfailed"):
            length.select_option(label="Another length")
            page.get_by_label("Number").fill("3")
        expect(page.locator("form")).to_contain_text("This may take away what would return: writer.")
        page.unroute_all(behavior="wait")
        length.select_option(label="2 hours")
        expect(page.locator(".outlook")).to_contain_text(", then writer.")
        expect(page.locator("form")).not_to_contain_text("away what would return")
        self.errors[-1][:] = [error for error in self.errors[-1] if error != "Failed to load resource: net::ERR_FAILED"]
        page.get_by_label("Reason").fill("The migration takes longer.")
        page = self.open("bob", f"proposals/{send(page)}")
        for side in ("Now", "After the approval"):
            expect(page.get_by_role("group", name=side)).to_contain_text(re.compile("admin.*Thenwriter"))
        look(page, "decision on a longer temporary role")
        page.get_by_role("button", name="Approve").click()
        read_until(page, page.locator("main p").filter(has_text=re.compile("The approved request.*merged")))
        page.get_by_role("link", name="lab", exact=True).click()
        expect(page.get_by_role("row").filter(has_text="ann@")).to_contain_text(re.compile("admin.*ends in 2 hours.*, then writer"))
        look(page, "who has a temporary role")

    def a_person_ends_only_her_temporary_role(self) -> None:
        page = self.open("ann", "accesses")
        dialog = page.get_by_role("dialog")
        page.get_by_role("button", name="Give up lab").click()
        expect(dialog).to_contain_text("This also removes what would return after admin: writer.")
        look(page, "giving up a temporary role")
        page.keyboard.press("Escape")
        page.get_by_role("button", name="End admin in lab").click()
        expect(dialog).to_contain_text("brings back writer")
        look(page, "ending a temporary role")
        dialog.get_by_role("button", name="End now").click()
        read_until(page, notice(page).filter(has_text="Merged: the end of admin in lab."))
        read_again(page)
        expect(page.locator("main li")).to_have_text([re.compile("^labwriter · no end")])
        notice(page).get_by_role("link").click()
        expect(page.get_by_role("heading", level=1)).to_contain_text("End of the temporary role in lab")
        expect(self.open("olga", "queue").locator("main")).to_contain_text("ann@example.com loses the temporary role in lab")

    def a_role_for_another_person_can_return_too(self) -> None:
        """Dee may read the access of Eve, and Ann may not."""
        page = self.open("dee", "ask/lab")
        page.get_by_label("Person").fill("eve@example.com")
        page.get_by_label("Role").fill("admin")
        expect(page.get_by_label("return to the present access as writer")).to_be_checked()
        expect(page.get_by_role("region", name="What eve@example.com has now")).to_contain_text("writer")
        look(page, "form for another person")

        page = self.open("ann", "ask/lab")
        expect(page.get_by_role("region", name="Your access now")).to_be_visible()
        page.get_by_label("Person").fill("eve@example.com")
        page.get_by_label("Role").fill("admin")
        page.get_by_label("How long").select_option(label="1 hour")
        expect(page.get_by_role("region", name="Your access now")).to_have_count(0)
        returns = page.get_by_label("return to the present access, if there is one")
        returns.uncheck()
        expect(page.locator("form")).to_contain_text("If the person has an access already, all of it ends then.")
        returns.check()
        page.get_by_label("Reason").fill("She helps me.")
        self.proposal = send(page)
        page = self.open("bob", f"proposals/{self.proposal}")
        expect(page.get_by_role("group", name="After the approval")).to_contain_text("Thenwriter")
        expect(page.locator("main")).to_contain_text("Nobody has the role admin in this target yet.")

    def a_denial_stays_in_view_and_a_refused_approval_is_not_green(self) -> None:
        page = self.page
        page.route("**/decisions", lambda route: route.fulfill(json={"status": "REFUSED"}), times=1)
        page.get_by_role("button", name="Approve").click()
        expect(notice(page)).to_have_class("notice bad")

        self.decide("bob", self.proposal, "deny", "Ask her owner.")
        for view in ("accesses", "inbox"):
            page = self.open("ann", view)
            expect(page.get_by_role("region", name=UNFINISHED)).to_contain_text("denied by bob@example.com: Ask her owner.")
        look(page, "inbox with a denial")

    def a_decision_on_a_withdrawn_request_shows_that_it_has_ended(self) -> None:
        page = self.open("ann", "ask/lab")
        page.get_by_label("Role").fill("admin")
        page.get_by_label("Reason").fill("For a moment.")
        proposal = send(page)

        page = self.open("bob", f"proposals/{proposal}")
        page.get_by_label("Comment").fill("Fine.")
        page.request.delete(f"{self.url}/proposals/{proposal}", headers={"Authorization": f"Bearer {self.tokens['ann']}"})
        page.get_by_role("button", name="Approve").click()
        expect(page.get_by_role("heading", level=1)).to_contain_text("withdrawn")
        expect(notice(page)).to_contain_text("nothing was done")
        expect(page.get_by_role("button", name="Approve")).to_have_count(0)
        self.forget_refusals()

    def the_second_owner_learns_that_the_first_has_decided(self) -> None:
        def keep(name: str) -> None:
            [due] = [one for one in self.call("bob", "/reviews")["reviews"] if one["access"]["subject_id"].startswith(name)]
            seen = {"subject_id": due["access"]["subject_id"], "target_key": "audit", "version": due["version"]}
            self.call("bob", "/reviews/decisions", {"verdict": "keep", "accesses": [seen]})

        page = self.open("dee", "reviews/audit")
        page.get_by_role("checkbox", name="fay@example.com").check()
        keep("fay")
        page.get_by_role("button", name="Remove…").click()
        page.get_by_role("dialog").get_by_role("button", name="Remove").click()
        expect(notice(page)).to_have_text("No decision for fay@example.com: bob@example.com has kept this access already.")
        expect(notice(page)).to_have_class("notice bad")
        look(page, "review that another owner has decided")

        open_view(page, "Inbox")
        expect(page.get_by_role("region", name="Accesses to review")).to_contain_text("1 access")
        keep("gus")
        # A read may have begun before the decision.
        read_again(page)
        read_again(page)
        assert page.get_by_role("region", name="Accesses to review").count() == 0
        assert page.get_by_role("navigation", name="Tabs").locator(".count").count() == 0

    def a_person_without_the_right_reads_that(self) -> None:
        for view in ("targets/audit", "reviews/audit", "edits"):
            page = self.open("cy", view)
            expect(page.locator("main")).to_contain_text("You may not see")
            expect(page.locator("main")).not_to_contain_text(re.compile("knows no access|No review"))
            look(page, f"forbidden {view.partition('/')[0]}")
        page = self.open("cy", "targets/%")
        expect(page.locator("main")).to_contain_text("This address is not complete.")

    def a_notice_ends_with_the_session(self) -> None:
        page = self.open("ann", "accesses")
        page.get_by_role("button", name="Give up lab").click()
        page.get_by_role("dialog").get_by_role("button", name="Give up").click()
        expect(notice(page)).to_contain_text("lab")
        page.evaluate("sessionStorage.setItem('muster-token', 'ended'); document.dispatchEvent(new Event('visibilitychange'))")
        expect(page.get_by_role("heading", level=1)).to_have_text("Sign in")
        expect(page.locator("body")).not_to_contain_text(re.compile(r"\blab\b|ann@"), use_inner_text=True)
        self.forget_refusals()
