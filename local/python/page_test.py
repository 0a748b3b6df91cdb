"""Tests the operators' views of the page in headless Chromium, with a user's clicks and keys.

usage: page_test.py BUSY SAMPLES EMPTY    The addresses of three servers, which muster/tests/commands/quick/page.rs prepares:

BUSY       The partition `default` has the running batch 1 with a request for ann@example.com, and 10,000 waiting requests.
SAMPLES    `muster serve --demo --samples`
EMPTY      It has no partition.
"""

import functools
import re
import sys

from playwright.sync_api import Page, Route, expect

import chromium
from chromium import look

HOSTILE = "<img src=x onerror=document.title='hacked'>"


def main(arguments: list[str]) -> int:
    """Runs each step on a new page. The page must cause no script error and keep its content security policy."""
    if len(arguments) != 3:
        sys.exit(__doc__)
    busy, samples, empty = arguments
    with chromium.started() as browser:
        steps = [*((busy, step) for step in STEPS), *((samples, step) for step in SAMPLE_STEPS), (empty, learns_what_to_do_first)]
        for url, step in steps:
            page, errors = chromium.new_page(browser, url)
            page.goto(url)
            step(page)
            if errors:
                sys.exit(f"{step.__name__}: the browser reports errors: {errors}")
            page.context.close()
            print(f"passed: {step.__name__.replace('_', ' ')}", flush=True)
    return 0


def reads(page: Page) -> None:
    """Opens the partition's batch, then a request of the batch and its history."""
    card = page.get_by_role("article")
    expect(card.get_by_role("heading")).to_contain_text("default")
    expect(card).to_contain_text("10000 waiting, the oldest for ")
    expect(card.get_by_role("link", name="merge request !1")).to_have_attribute("href", re.compile("/-/merge_requests/1$"))
    look(page, "overview of an operator")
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
    page.get_by_role("navigation").get_by_role("link", name="Find requests").click()
    # Her request is older than the 10,000 others, so the search needs several calls.
    page.get_by_label("Person, target or file").fill("Ann@")
    page.get_by_role("button", name="Search").click()
    rows = page.locator("main li")
    expect(rows).to_have_text([re.compile("^Access to billing-db for ann@example.com")])
    page.get_by_label("Person, target or file").fill("nobody")
    page.get_by_role("button", name="Search").click()
    expect(page.locator("main")).to_contain_text("No requests found")
    page.get_by_role("link", name="Muster", exact=True).click()
    page.get_by_role("link", name="default", exact=True).click()
    expect(page.get_by_role("heading", level=1)).to_have_text("Partition default")
    expect(page.get_by_role("region", name="Requests today").or_(page.get_by_role("region", name="The last days"))).to_be_visible()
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
    batch.evaluate("link => link.dataset.old = ''")
    expect(page.locator("[data-old]")).to_have_count(0)
    expect(batch).to_be_focused()
    page.keyboard.press("Enter")
    heading = page.get_by_role("heading", level=1)
    expect(heading).to_have_text("Batch 1 running")
    expect(page.locator("main")).to_be_focused()
    page.locator(".skip").focus()
    page.keyboard.press("Enter")
    expect(page.locator("main")).to_be_focused()
    expect(heading).to_have_text("Batch 1 running")
    page.get_by_role("navigation").get_by_role("link", name="Find requests").press("Enter")
    page.get_by_label("Person, target or file").focus()
    page.keyboard.type("ann@example.com")
    page.keyboard.press("Enter")
    expect(page.locator("main li")).to_contain_text(["Access to billing-db for ann@example.com"])


def follows_a_link_that_is_pressed_during_a_read(page: Page) -> None:
    page.get_by_role("link", name="default", exact=True).hover()
    page.mouse.down()
    with page.expect_response(re.compile(r"/batches\?limit=100$")) as answer:
        page.evaluate("document.dispatchEvent(new Event('visibilitychange'))")
    answer.value.finished()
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
    expect(card).to_contain_text(f"Paused by developer@localhost: {HOSTILE}")
    expect(page.locator("main img")).to_have_count(0)
    look(page, "paused partition")
    page.get_by_role("button", name="Resume rounds…").click()
    dialog.get_by_label("Reason").fill("the freeze is over")
    dialog.get_by_role("button", name="Resume").click()
    expect(page.get_by_role("button", name="Pause rounds…")).to_be_visible()
    expect(card).not_to_contain_text("Paused by")


def asks_without_rules_and_withdraws(page: Page) -> None:
    page.get_by_role("navigation").get_by_role("link", name="Ask for access").click()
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
    expect(page.get_by_role("region", name="Holds")).to_contain_text("image.tag in apps/search.yaml")
    look(page, "overview of the samples")
    page.get_by_role("button", name="requester").click()
    expect(page.locator("#account")).to_have_text("ann@example.com")
    page.get_by_role("link", name="apps/reports.yaml").click()
    expect(page.locator("main")).to_contain_text("apps/reports.yaml: the role superuser is forbidden")
    expect(page.locator("main")).to_contain_text("To give it up, press Withdraw.")
    expect(page.locator("dt")).to_contain_text(["File", "Key", "Value"])
    expect(page.locator("dd")).to_contain_text(["apps/reports.yaml", "database.role", "superuser"])
    expect(page.locator("main")).not_to_contain_text(re.compile("subject|target|place|DELETE", re.IGNORECASE))
    look(page, "failed request")
    page.go_back()
    page.get_by_role("listitem").filter(has_text="waits for approval").get_by_role("link").click()
    expect(page.locator("main")).to_contain_text("You cannot decide on your own request.")
    page.get_by_role("button", name="approver").click()
    page.set_viewport_size(chromium.TELEPHONE)
    approve = page.get_by_role("button", name="Approve", exact=True)
    for part in (approve, page.get_by_role("group", name="After the approval")):
        expect(part).to_be_in_viewport(ratio=1)
    assert page.evaluate("scrollY") == 0
    approve.click()
    expect(page.locator("ol.timeline")).to_contain_text("bob@example.com approved")


def rolls_back_releases_and_holds(page: Page) -> None:
    """Staging and production stand side by side. The operator rolls production back, and the requester can only read that."""
    page.get_by_role("navigation").get_by_role("link", name="Deploys").click()
    cart = page.get_by_role("table", name="Values: staging, production").get_by_role("row").filter(has_text="apps/*/cart.yaml")
    expect(cart.get_by_role("link")).to_have_text(["v13", "v12"])
    look(page, "deploys")
    cart.get_by_role("link", name="v12").click()
    now = page.get_by_role("region", name="Now")
    history = page.get_by_role("region", name="History")
    dialog = page.get_by_role("dialog")
    expect(history.get_by_role("link")).to_have_text(["v11 → v12", "v10 → v11"])
    now.get_by_role("button", name="Roll back").click()
    expect(dialog).to_contain_text("v12 → v11")
    expect(dialog).to_contain_text("If this change needs an approval, nothing is held before it is approved.")
    dialog.get_by_label("Reason").fill("the cart is empty")
    look(page, "rollback")
    dialog.get_by_role("button", name="Roll back").click()
    expect(now).to_contain_text("held by olga@example.com: the cart is empty")
    expect(history.get_by_role("link").first).to_have_text("v12 → v11")
    look(page, "history of a value")
    now.get_by_role("button", name="Release").click()
    dialog.get_by_role("button", name="Release").click()
    now.get_by_role("button", name="Hold").click()
    expect(dialog).to_contain_text("stays v11")
    dialog.get_by_label("Reason").fill("the audit")
    dialog.get_by_role("button", name="Hold").click()
    expect(now).to_contain_text("held by olga@example.com: the audit")
    page.get_by_role("button", name="requester").click()
    expect(page.locator("#account")).to_have_text("ann@example.com")
    expect(now).to_contain_text("v11")
    expect(page.locator("main").get_by_role("button")).to_have_count(0)


def finds_a_person(page: Page) -> None:
    """Ann's access to the wiki is adopted. It is among her accesses, and is no request."""
    navigation = page.get_by_role("navigation")
    main = page.locator("main")
    navigation.get_by_role("link", name="Who has access").click()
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
    navigation.get_by_role("link", name="Find requests").click()
    page.get_by_label("Person, target or file").fill("wik")
    page.keyboard.press("Enter")
    expect(main.get_by_role("listitem")).to_have_text([re.compile("^Access to wiki for greta@example.com")])
    navigation.get_by_role("link", name="My requests").click()
    expect(main).to_contain_text("Change of image.tag in apps/search.yaml")


def opens_the_menu_on_a_telephone(page: Page) -> None:
    page.set_viewport_size(chromium.TELEPHONE)
    expect(page.get_by_role("navigation")).to_be_hidden()
    page.get_by_role("button", name="Menu").click()
    look(page, "menu")
    page.set_viewport_size(chromium.TELEPHONE)
    page.get_by_role("navigation").get_by_role("link", name="My accesses").click()
    expect(page.get_by_role("heading", level=1)).to_have_text("My accesses")
    expect(page.get_by_role("navigation")).to_be_hidden()


def reads_problems_in_the_words_of_the_page(page: Page) -> None:
    """The test answers for the server, so that the page gets each form of a problem and of a wait."""
    request = page.request.get(f"{page.url}requests?search=reports").json()["requests"][0]
    path = f"requests/{request['operation_id']}"
    waits = {"reason": "paused", "about_s": None, "paused_by": "olga@example.com", "pause_reason": "release freeze", "position": 3}
    missing = 'apps/reports.yaml: the file does not exist; send "create" to make it'
    superseded = {"code": "superseded", "explanation": "a newer request sets the same places", "message": "the newer request 1 sets …"}
    withdrawn = {"status": "WITHDRAWN", "message": "the job of another request failed", "failed_job": None}
    for members, words in (
        ({"status": "WAITING", "waits": waits}, "Paused by olga@example.com: release freeze. It is number 3 in the queue."),
        ({"status": "WAITING", "waits": {**waits, "warning": "a key of this change is held"}}, "freeze. A key of this change is"),
        ({"status": "REJECTED", "code": "edit_refused", "message": missing}, "the file does not exist"),
        ({"status": "CLOSED", **superseded}, re.compile(r"^A newer request sets the same keys\.$")),
        ({**withdrawn, "code": "target_red", "explanation": "the branch is broken"}, re.compile(r"^The branch is broken\.$")),
        ({**withdrawn, "code": "pipeline_failed", "explanation": "a job of the pipeline failed"}, None),
    ):
        answer = {**request, "code": None, "explanation": None, "message": None, **members}
        page.route(f"**/{path}", functools.partial(answer_with, answer))
        page.goto(f"{page.url.split('#')[0]}#/{path.replace('requests', 'request')}")
        page.reload()
        if words:
            expect(page.locator("main .notice")).to_contain_text(words)
        else:
            expect(page.get_by_role("heading", level=1)).to_contain_text("withdrawn")
            expect(page.locator("main .notice")).to_have_count(0)


def answer_with(body: object, route: Route) -> None:
    route.fulfill(json=body)


def learns_what_to_do_first(page: Page) -> None:
    expect(page.get_by_role("region", name="Partitions")).to_contain_text("muster partition set")
    expect(page.get_by_role("region", name="Newest requests")).to_contain_text("They need a partition.")
    expect(page.get_by_role("complementary", name="Demo")).to_have_count(0)
    look(page, "overview without a partition")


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
    opens_the_menu_on_a_telephone,
    reads_problems_in_the_words_of_the_page,
    switches_between_persons,
    rolls_back_releases_and_holds,
)

if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
