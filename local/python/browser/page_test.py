"""Tests the operators' views of the page in headless Chromium, with a user's clicks and keys.

usage: page_test.py BUSY SAMPLES EMPTY    The addresses of three servers, which muster/tests/commands/quick/page.rs prepares:

BUSY       The partition `default` has the running batch 1 with a request for ann@example.com, and 10,000 waiting requests.
SAMPLES    `muster serve --demo --samples`
EMPTY      It has no partition.
"""

import re
import sys

from playwright.sync_api import Page, Route, expect

from browser import chromium, page_deploys, page_past, page_queue
from browser.chromium import answer, api, look, open_view, read_again, read_until

SEARCH = "Id, value, file or person"
HOSTILE = "<img src=x onerror=document.title='hacked'>"


def main(arguments: list[str]) -> int:
    """Runs each step on a new page. The page must cause no script error and keep its content security policy."""
    if len(arguments) != 3:
        sys.exit(__doc__)
    busy, samples, empty = arguments
    with chromium.started() as browser:
        steps = [*((samples, step) for step in SAMPLE_STEPS), *((busy, step) for step in STEPS), (empty, learns_what_to_do_first)]
        # The pipelines of the burst have run during the other steps.
        steps.append((samples, page_queue.sees_that_only_the_bad_change_of_the_burst_fails))
        for url, step in steps:
            page, errors = chromium.new_page(browser, url)
            page.goto(url)
            step(page)
            # The browser also reports an expected refusal as an error.
            if any("status of 409 " not in error for error in errors):
                sys.exit(f"{step.__name__}: the browser reports errors: {errors}")
            page.context.close()
            print(f"passed: {step.__name__.replace('_', ' ')}", flush=True)
    return 0


def reads(page: Page) -> None:
    """Opens the partition's batch, then a request of the batch and its history."""
    card = page.get_by_role("article")
    expect(card.get_by_role("heading", level=2)).to_contain_text("default")
    expect(card.get_by_role("group", name="Waiting")).to_contain_text(re.compile("10000, the oldest for .*and 9993 more"))
    expect(card.get_by_role("group", name="Running")).to_contain_text("ann@example.com gets access to billing-db")
    expect(card.get_by_role("link", name="merge request !1")).to_have_attribute("href", re.compile("/-/merge_requests/1$"))
    look(page, "long queue")
    card.get_by_role("link", name="Batch 1", exact=True).click()
    expect(page.get_by_role("heading", level=1)).to_have_text("Batch 1 running")
    expect(page.locator("ol.timeline")).to_contain_text("Started with 1 request")
    look(page, "batch")
    page.get_by_role("link", name="Access to billing-db for ann@example.com").click()
    expect(page.get_by_role("heading", level=1)).to_have_text("Access to billing-db for ann@example.com in a batch")
    expect(page.locator("ol.timeline li")).to_contain_text(["Requested", "Taken into batch 1", "Now "])
    # The page must show text from users as text, not as HTML.
    expect(page.get_by_text(HOSTILE, exact=True)).to_be_visible()
    expect(page.locator("main img")).to_have_count(0)
    expect(page).to_have_title(re.compile("^Access to billing-db for ann@example.com"))
    look(page, "request in a batch")


def searches(page: Page) -> None:
    open_view(page, "Activity")
    # Her request is older than the 10,000 others, so the search needs several calls.
    page.get_by_label(SEARCH).fill("Ann@")
    page.get_by_role("button", name="Search").click()
    rows = page.locator("main li")
    expect(rows).to_have_text([re.compile("^Access to billing-db for ann@example.com")])
    page.get_by_role("link", name="Muster", exact=True).click()
    page.get_by_role("link", name="default", exact=True).click()
    expect(page.get_by_role("heading", level=1)).to_have_text("Partition default")
    page.get_by_role("link", name="Requests that wait").click()
    expect(page.get_by_label("State")).to_have_value("WAITING")
    first = rows.first
    expect(first).to_contain_text("waiting")
    look(page, "found requests")
    newest = first.inner_text()
    page.get_by_role("link", name="Older requests").click()
    expect(rows.first).not_to_have_text(newest)
    expect(rows.first).to_contain_text("waiting")


def uses_the_keyboard(page: Page) -> None:
    batch = page.get_by_role("link", name="Batch 1", exact=True)
    batch.focus()
    # The page replaces its content every few seconds. A link must keep the keyboard focus.
    read_again(page)
    expect(batch).to_be_focused()
    page.keyboard.press("Enter")
    heading = page.get_by_role("heading", level=1)
    expect(heading).to_have_text("Batch 1 running")
    expect(page.locator("main")).to_be_focused()
    page.locator(".skip").focus()
    page.keyboard.press("Enter")
    expect(page.locator("main")).to_be_focused()
    expect(heading).to_have_text("Batch 1 running")


def follows_a_link_that_is_pressed_during_a_read(page: Page) -> None:
    page.get_by_role("link", name="default", exact=True).hover()
    page.mouse.down()
    with page.expect_response(re.compile(r"/status\?")) as status:
        page.evaluate("document.dispatchEvent(new Event('visibilitychange'))")
    status.value.finished()
    # Each call lets the page do what it has to do with the answer.
    for _ in range(20):
        page.evaluate("new Promise((done) => setTimeout(done))")
    page.mouse.up()
    expect(page.get_by_role("heading", level=1)).to_have_text("Partition default")


def pauses_and_resumes(page: Page) -> None:
    page.get_by_role("link", name="default", exact=True).click()
    page.get_by_role("button", name="Pause rounds…").click()
    dialog = page.get_by_role("dialog")
    expect(dialog.get_by_label("Reason")).to_be_focused()
    page.keyboard.press("Escape")
    expect(dialog).to_have_count(0)
    page.get_by_role("button", name="Pause rounds…").click()
    dialog.get_by_label("Reason").fill(HOSTILE)
    page.keyboard.press("Enter")
    card = page.get_by_role("article").first
    expect(card).to_contain_text(f"An operator must resume the rounds. Paused by developer@localhost: {HOSTILE}")
    expect(page.locator("main img")).to_have_count(0)
    look(page, "paused partition")
    page.get_by_role("button", name="Resume rounds…").click()
    dialog.get_by_label("Reason").fill("the freeze is over")
    dialog.get_by_role("button", name="Resume").click()
    expect(page.get_by_role("button", name="Pause rounds…")).to_be_visible()
    expect(card).not_to_contain_text("Paused by")


def asks_without_rules_and_withdraws(page: Page) -> None:
    open_view(page, "Access")
    open_view(page, "Ask for access")
    page.get_by_role("link", name="billing-db", exact=True).click()
    page.get_by_label("Person").fill(" zoe@example.com ")
    page.get_by_label("Role").fill("any role")
    expect(page.locator("form")).to_contain_text("No approval is needed.")
    page.get_by_role("button", name="Send request").click()
    heading = page.get_by_role("heading", level=1)
    expect(heading).to_have_text("Access to billing-db for zoe@example.com waiting")
    page.get_by_role("button", name="Withdraw").click()
    page.get_by_role("dialog").get_by_role("button", name="Withdraw").click()
    expect(heading).to_have_text("Access to billing-db for zoe@example.com withdrawn")
    expect(page.get_by_role("button", name="Withdraw")).to_have_count(0)


def switches_between_persons(page: Page) -> None:
    """The operator sees the hold. The requester reads the error of the CI, and cannot decide her proposal. The approver can."""
    expect(page.get_by_role("button", name="operator", pressed=True)).to_be_visible()
    expect(page.get_by_role("button", name="End the hold: apps/search.yaml image.tag")).to_be_visible()
    page.get_by_role("button", name="requester").click()
    expect(page.locator("#account")).to_have_text("ann@example.com")
    expect(page.get_by_role("heading", level=1)).to_have_text("Deploys")
    open_view(page, "Queue")
    lane = page.get_by_role("article", name="default")
    expect(lane).to_contain_text(re.compile("7 requests.*ann@example.com gets access to dashboards.*and 4 more"))
    expect(lane).not_to_contain_text("greta")
    expect(page.get_by_role("button", name=re.compile("End the hold|Pause"))).to_have_count(0)
    failed = page.get_by_role("region", name="Needs attention").get_by_role("link", name="reports · database.role · reader → superuser")
    read_until(page, failed)
    failed.click()
    expect(page.locator("main")).to_contain_text("apps/reports.yaml: the role superuser is forbidden")
    expect(page.locator("main")).to_contain_text("To give it up, press Withdraw.")
    expect(page.locator("dt")).to_contain_text(["File", "Key", "Value"])
    expect(page.locator("dd")).to_contain_text(["apps/reports.yaml", "database.role", "superuser"])
    expect(page.locator("main")).not_to_contain_text(re.compile("subject|target|place|DELETE", re.IGNORECASE))
    look(page, "failed request")
    open_view(page, "Inbox")
    page.get_by_role("link", name="Access to warehouse").click()
    expect(page.locator("main")).to_contain_text("You cannot decide on your own request.")
    page.get_by_role("button", name="approver").click()
    page.set_viewport_size(chromium.TELEPHONE)
    approve = page.get_by_role("button", name="Approve", exact=True)
    for part in (approve, page.get_by_role("group", name="After the approval")):
        expect(part).to_be_in_viewport(ratio=1)
    assert page.evaluate("scrollY") == 0
    approve.click()
    expect(page.locator("ol.timeline")).to_contain_text("bob@example.com approved")
    page.get_by_role("link", name="Muster", exact=True).click()
    expect(page.get_by_role("navigation").locator("[aria-current=true]")).to_have_text(["Inbox 2"])
    expect(page.get_by_role("region", name="Accesses to review")).to_contain_text("2 accesses")
    look(page, "inbox")


def finds_a_person(page: Page) -> None:
    """Ann's access to the wiki is adopted. It is among her accesses, and is no request."""
    main = page.locator("main")
    open_view(page, "Access")
    expect(main.get_by_role("listitem")).to_have_text(
        [
            re.compile(r"^billing-db\d persons · owner: bob@example.com$"),
            re.compile(r"^dashboards\d persons · no owner$"),
            re.compile(r"^payroll.* · owner: olga@example.com$"),
            re.compile("^warehouse"),
            re.compile("^wiki"),
        ]
    )
    look(page, "targets")
    page.get_by_label("Target or person").fill("ANN")
    page.keyboard.press("Enter")
    page.get_by_role("region", name="Persons").get_by_role("link", name="ann@example.com").click()
    expect(page.get_by_role("heading", level=1)).to_have_text("ann@example.com")
    expect(page.get_by_role("region", name="Accesses")).to_contain_text("wiki")
    expect(page.get_by_role("region", name="Waiting for approval")).to_contain_text("warehouse")
    expect(page.get_by_role("region", name="Requests")).to_contain_text("dashboards")
    expect(page.get_by_role("region", name="Requests")).not_to_contain_text("wiki")
    look(page, "person")
    open_view(page, "Activity")
    page.get_by_label(SEARCH).fill("wik")
    page.keyboard.press("Enter")
    expect(main.get_by_role("listitem")).to_have_text([re.compile("^Access to wiki for greta@example.com")])
    open_view(page, "My requests")
    expect(main).to_contain_text("Rollback of search · v17 → v16")
    open_view(page, "Activity")
    rollback = main.get_by_role("listitem").filter(has_text="Rollback of pay · production · v6 → v5")
    expect(rollback).to_contain_text("INCIDENT-6: v6 does not start")
    look(page, "activity")


def finds_an_id_a_value_and_a_file(page: Page) -> None:
    [request] = api(page, "requests?text=v13")["requests"]
    page.get_by_role("banner").get_by_label("Search").fill(request["operation_id"][-8:])
    page.keyboard.press("Enter")
    expect(page.get_by_role("region", name="With this id")).to_contain_text("v12 → v13")
    page.get_by_label(SEARCH).fill(api(page, f"batches/{request['batch_id']}")["merge_sha"][:8])
    page.keyboard.press("Enter")
    expect(page.get_by_role("region", name="Merged by this commit")).to_contain_text(f"Batch {request['batch_id']}")
    for text, service, change in (("./apps/staging/mail", "mail", "v3 → v4"), ("V13", "cart", "v12 → v13")):
        page.get_by_label(SEARCH).fill(text)
        page.keyboard.press("Enter")
        expect(page.get_by_role("region", name="Values now").locator("tbody tr")).to_have_text([re.compile(f"^{service}")])
        expect(page.get_by_role("region", name="Requests").get_by_role("listitem")).to_have_text([re.compile(change)])
    look(page, "found value")
    page.get_by_label(SEARCH).fill("nobody")
    page.keyboard.press("Enter")
    expect(page.locator("main")).to_contain_text("No requests found")


def chooses_a_role_and_sees_an_entry_by_hand(page: Page) -> None:
    """The places of the samples take any role, and nobody edits their files. So the test adds both to real answers."""
    page.evaluate("location.hash = '#/ask/payroll'")
    expect(page.get_by_label("Role")).to_have_attribute("required", "")
    [offer] = api(page, "offers?target=wiki")["offers"]
    by_hand = {"commit": "1234abcd" * 5, "author": "finn", "confirmed": False}
    answer(page, r"/offers\?target=wiki$", {"offers": [{**offer, "roles": ["maintainers", "members"]}]})
    answer(page, r"/accesses\?target=wiki", {"accesses": [{**api(page, "accesses?target=wiki")["accesses"][0], "by_hand": by_hand}]})
    page.evaluate("location.hash = '#/ask/wiki'")
    expect(page.get_by_label("Role").locator("option")).to_contain_text(["maintainers", "members"])
    page.evaluate("location.hash = '#/targets/wiki'")
    expect(page.locator("tbody tr")).to_have_text([re.compile("by hand.*commit 1234abcd by finn")])
    look(page, "entry by hand")


def reads_the_edits_in_git(page: Page) -> None:
    """Nobody edits the files of the samples, so the test answers the second read."""
    open_view(page, "Activity")
    open_view(page, "Edits in Git")
    expect(page.locator("main")).to_contain_text("Muster has found none.")
    removed = {"action": "recover", "subject_id": "carl", "target_key": "core", "reason": "removed by hand in commit 1234abcd by finn"}
    moved = {"action": "file_moved", "reason": "envs/prod/pay/values.yaml has moved to envs/prod/payments/values.yaml"}

    def log(route: Route) -> None:
        record, day = (removed, 2) if "by_actor" in (route.request.post_data or "") else (moved, 1)
        route.fulfill(json={"outcome": "done", "records": [{**record, "at": f"2027-01-0{day}T00:00:00Z"}], "next_after": None})

    page.route("**/ops", log)
    read_again(page)
    edits = page.get_by_role("region", name="Accesses and moved files").get_by_role("listitem")
    expect(edits).to_have_text([re.compile("^carl in coreremoved by hand"), re.compile("has moved to.*moved$")])
    look(page, "edits in Git")
    page.evaluate("location.hash = '#/find?search=Finn'")
    expect(page.get_by_role("heading", level=1)).to_have_text("Activity")
    expect(edits).to_have_text([re.compile("^carl in coreremoved by hand")])


def sees_the_remove_button_on_a_small_screen(page: Page) -> None:
    """Between a telephone and a wide screen, the table has the least room."""
    page.evaluate("location.hash = '#/targets/billing-db'")
    expect(page.get_by_role("button", name="Remove").first).to_be_visible()
    for width in (900, 1024):
        page.set_viewport_size({"width": width, "height": 800})
        assert page.evaluate(chromium.CUT_OFF) == [], width


def reads_problems_in_the_words_of_the_page(page: Page) -> None:
    """The test answers for the server, so that the page gets each form of a reason and of a wait."""
    request = api(page, "requests?search=reports")["requests"][0]
    path = f"requests/{request['operation_id']}"
    pause = "olga has paused `apps` until 2027-01-01T09:50:00.000000Z: release freeze"
    waits = {"reason": pause, "about_s": None, "paused_by": "olga", "position": 3}
    failed = {"why": f"the pipeline failed: {request['merge_request']['url']}", "next_for_person": "The CI itself may be the cause."}
    for members, words in (
        ({"status": "WAITING", "waits": waits}, r"because olga has paused apps until [^T]*09:50.*freeze\. It is number 3 in the queue\.$"),
        ({"status": "WAITING", "waits": {**waits, "warning": "a key of this change is held"}}, "freeze. A key of this change is"),
        ({"status": "FAILED", **failed}, r"^The pipeline failed: merge request !\d+\.\s*The CI itself may be the cause\.$"),
        ({"status": "WITHDRAWN", "message": "the job of another request failed"}, None),
    ):
        answer(page, f"/{path}$", {**request, "why": None, "next_for_person": None, "failed_job": None, **members})
        page.goto(f"{page.url.split('#')[0]}#/{path.replace('requests', 'request')}")
        read_again(page)
        if words:
            expect(page.locator("main .notice")).to_contain_text(re.compile(words))
        else:
            expect(page.get_by_role("heading", level=1)).to_contain_text("withdrawn")
            expect(page.locator("main .notice")).to_have_count(0)


def learns_what_to_do_first(page: Page) -> None:
    expect(page.locator("main")).to_contain_text("Muster knows no repository. Run muster setup")
    expect(page.get_by_role("complementary", name="Demo")).to_have_count(0)
    look(page, "queue without a partition")


STEPS = (
    reads,
    searches,
    uses_the_keyboard,
    follows_a_link_that_is_pressed_during_a_read,
    pauses_and_resumes,
    asks_without_rules_and_withdraws,
)
SAMPLE_STEPS = (
    finds_a_person,
    page_past.sees_who_had_access_on_a_day,
    page_deploys.rolls_back_releases_and_holds,
    page_deploys.promotes_one_service_and_then_several,
    page_deploys.sees_a_rejected_change_until_it_is_sent_again,
    page_queue.sees_a_batch_and_sends_a_burst,
    page_queue.reads_who_must_act,
    page_deploys.finds_the_trouble_among_300_services,
    finds_an_id_a_value_and_a_file,
    chooses_a_role_and_sees_an_entry_by_hand,
    reads_the_edits_in_git,
    sees_the_remove_button_on_a_small_screen,
    reads_problems_in_the_words_of_the_page,
    page_past.sees_what_git_had_at_an_earlier_time,
    switches_between_persons,
)

if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
