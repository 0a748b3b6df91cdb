"""Steps of team_test.py. Production inherits 1.0.0 of four services, and staging has 1.2.0. Dora has changed mail by hand."""

import re
import time

from playwright.sync_api import Locator, Page, Route, expect

from browser.chromium import look, open_view, read_again, read_until
from browser.story import Story


def production(page: Page, service: str) -> Locator:
    return page.get_by_role("row").filter(has_text=service).get_by_role("cell").last


def notice(page: Page) -> Locator:
    return page.get_by_role("status").locator(".notice")


def search(page: Page, text: str) -> None:
    page.get_by_label("Id, value, file or person").fill(text)
    page.keyboard.press("Enter")
    expect(page).to_have_url(re.compile(f"search={text}"))
    expect(page.locator("main")).not_to_have_attribute("aria-busy", "true")


class DeployStory(Story):
    deployed: str

    def deploy(self, service: str, tag: str, **more: object) -> str:
        edit = {"path": f"envs/prod/{service}/values.yaml", "at": ["image", "tag"], "set": tag, "create": True}
        return str(self.call("olga", "/requests", {"action": "change", "change": {"edits": [edit]}, **more})["operation_id"])

    def promote(self, service: str) -> None:
        production(self.page, service).get_by_role("button", name="Promote").click()
        self.page.get_by_role("dialog").get_by_role("button", name="Promote").click()
        expect(notice(self.page)).to_have_text(f"Waiting for the merge: {service}.")

    def activity_lists_and_finds_a_commit_by_hand(self) -> None:
        [commit] = self.call("olga", "/values/commits?text=hotfix")["commits"]
        line = re.compile(f"^mail · prod · 2.0.0 → 2.0.1-hotfix.*commit {commit['commit'][:8]} by dora")
        page = self.open("olga", "find")
        commits = page.get_by_role("region", name="Commits by hand").get_by_role("listitem")
        expect(commits.first).to_have_text(line)
        look(page, "activity with a commit by hand")
        for text in (commit["commit"][:8], "Dora"):
            search(page, text)
            expect(commits.first).to_have_text(line)
        far_back = re.compile(r"/values/commits\?.*text=dora")
        page.route(far_back, lambda route: route.fulfill(json={"commits": [], "next_cursor": "2999-01-01T00:00:00Z_0_a_0"}))
        search(page, "dora")
        older = page.get_by_role("link", name="Search older commits")
        expect(older).to_be_visible()
        page.unroute(far_back)
        older.click()
        expect(page.get_by_role("region", name="Commits that match dora").get_by_role("listitem").first).to_have_text(line)
        open_view(page, "Edits in Git")
        page.get_by_role("link", name="2.0.0 → 2.0.1-hotfix").click()
        expect(page.get_by_role("region", name="History")).to_contain_text("by dora")

    def a_first_override_waits_in_its_cell_and_its_notice_follows_it(self) -> None:
        page = self.open("olga", "deploys")
        cell = production(page, "cart")
        with self.without_rounds():
            self.promote("cart")
            expect(notice(page)).not_to_have_class(re.compile("good"))
            expect(cell).to_contain_text(re.compile("^1.0.0inherited.*→ 1.2.0 waits"))
            expect(cell.get_by_role("button")).to_have_count(0)
            look(page, "first override that waits")
        read_until(page, cell.get_by_role("link", name=re.compile("^1.2.0: history")))
        assert notice(page).inner_text() == "Merged: cart."
        expect(notice(page)).to_have_class("notice good")
        notice(page).get_by_role("link").click()
        expect(page.get_by_role("heading", level=1)).to_contain_text("cart · prod · 1.0.0 → 1.2.0")
        expect(page.locator("dl")).to_contain_text(re.compile(r"1.0.0 \(inherited\) → 1.2.0.*envs/base/cart/values.yaml"))
        look(page, "request with an inherited value")

    def the_rollback_to_an_inherited_version_can_be_undone(self) -> None:
        page = self.open("olga", "deploys?path=envs/prod/cart/values.yaml")
        dialog = page.get_by_role("dialog")
        history = page.get_by_role("region", name="History")
        page.get_by_role("button", name="Roll back").click()
        reason = dialog.get_by_label("Reason")
        reason.fill("   ")
        dialog.get_by_role("button", name="Roll back").click()
        expect(reason).to_have_value("")
        reason.fill("the cart is empty")
        dialog.get_by_role("button", name="Roll back").click()
        read_until(page, history.get_by_role("link", name="1.2.0 → 1.0.0"))
        expect(history.get_by_role("listitem")).to_have_text([re.compile("rollback$"), re.compile(r"^1.0.0 \(inherited\) → 1.2.0")])
        expect(page.get_by_role("button", name="Undo the held change")).to_have_count(0)
        look(page, "history with an inherited value")
        page.get_by_role("button", name="Undo the rollback").click()
        expect(dialog).to_contain_text("1.0.0 → 1.2.0")

    def a_notice_does_not_outlast_a_rejection(self) -> None:
        page = self.open("olga", "deploys")
        with self.without_rounds():
            self.promote("pay")
            self.deploy("pay", "0.9.0", hold=True, reason="an incident")
        read_until(page, notice(page).filter(has_text="Rejected: pay."))
        expect(notice(page)).to_have_class("notice bad")
        look(page, "rejected promotion")
        notice(page).get_by_role("link").click()
        expect(page.locator("main .notice")).to_contain_text("A hold has stopped it.")
        look(page, "request that a hold has rejected")

    def an_owner_decides_once_for_a_promotion_of_two_services(self) -> None:
        page = self.open("ann", "deploys")
        page.get_by_role("button", name=re.compile("^Promote . services from staging to prod")).click()
        page.get_by_role("dialog").get_by_role("button", name="Promote").click()
        expect(notice(page)).to_have_text("Waiting for approval: search, shop.")

        page = self.open("bob", "inbox")
        waiting = page.get_by_role("region", name="Waiting for my decision").get_by_role("listitem")
        expect(waiting).to_have_text([re.compile("^Promotion from staging to prod.*search 1.0.0.* → 1.2.0.*shop 1.0.0.* → 1.2.0")])
        reviews = self.call("bob", "/reviews")["reviews"]
        expect(page.get_by_role("navigation", name="Tabs").locator(".count")).to_have_text(str(1 + len(reviews)))
        look(page, "inbox with a promotion")
        waiting.get_by_role("link", name="Decide").click()
        expect(page.locator("form")).to_contain_text("Your decision counts for search, shop.")
        look(page, "decision on a promotion")
        page.get_by_role("button", name="Approve 2 services").click()
        expect(notice(page)).to_have_text("Muster has recorded your approval of 2 services.")
        for service in ("search", "shop"):
            read_until(page, page.get_by_role("listitem", name=service).filter(has_text=re.compile("merged$")))
        look(page, "merged promotion")

    def a_withdrawal_names_the_older_value_and_keeps_its_title(self) -> None:
        with self.without_rounds():
            self.deploy("mail", "v60")
            page = self.open("olga", f"request/{self.deploy('mail', 'v61')}")
            page.get_by_role("button", name="Withdraw").click()
            expect(page.get_by_role("dialog")).to_contain_text(re.compile("merges that one instead.*→ v60"))
            look(page, "withdrawal that brings back a value")
            page.get_by_role("dialog").get_by_role("button", name="Withdraw").click()
            expect(page.get_by_role("heading", level=1)).to_contain_text("withdrawn")
        for tag in ("v62", "v63"):
            self.deployed = self.deploy("mail", tag)
            self.wait_for(self.deployed, "MERGED")
        open_view(page, "Activity")
        search(page, "v61")
        expect(page.locator("main li")).to_have_text([re.compile("^mail · prod · → v61.*withdrawn$")])

    def a_rollback_and_its_withdrawal_say_what_they_do_and_a_success_ends(self) -> None:
        with self.without_rounds():
            page = self.open("olga", f"request/{self.deployed}")
            dialog = page.get_by_role("dialog")
            page.get_by_role("button", name="Roll back").click()
            expect(dialog).to_contain_text("also those that wait now. A waiting promotion of the present version ends too.")
            dialog.get_by_label("Reason").fill("It crashes.")
            dialog.get_by_role("button", name="Roll back").click()
            expect(notice(page)).to_contain_text("waits for its merge")

            [hold] = self.call("olga", "/requests?status=WAITING")["requests"]
            page = self.open("olga", f"request/{hold['operation_id']}")
            page.get_by_role("button", name="Withdraw").click()
            expect(page.get_by_role("dialog")).to_contain_text("Its hold ends")
            page.get_by_role("dialog").get_by_role("button", name="Withdraw").click()
            expect(notice(page)).to_have_attribute("data-time", re.compile("[0-9]"))

        page.clock.set_system_time(time.time() + 120)
        read_again(page)
        expect(notice(page)).to_have_count(0)

    def the_notice_of_an_outage_is_as_new_as_the_values(self) -> None:
        """The journey has a real outage. Here the test adds one to the status."""

        def with_failures(route: Route) -> None:
            status = route.fetch().json()
            status["partitions"][0]["failed_pipelines"] = {"count": 5, "since": "2027-01-01T09:50:00Z"}
            route.fulfill(json=status)

        page = self.open("olga", "find")
        page.route("**/status", with_failures)
        open_view(page, "Deploys")
        expect(page.locator("main")).to_contain_text("5 pipelines")
        page.unroute_all(behavior="wait")
        read_again(page)
        assert "5 pipelines" not in page.locator("main").inner_text()
