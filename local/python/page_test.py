"""Tests the operators' views of the page in headless Chromium, with a user's clicks and keys.

usage: page_test.py BUSY SAMPLES EMPTY    The addresses of three servers, which muster/tests/commands/page.rs prepares:

BUSY       The partition `default` has the running batch 1 with a request for ann@example.com, and 10,000 waiting requests.
SAMPLES    `muster serve --demo --samples`
EMPTY      It has no partition.
"""

import re
import sys

from playwright.sync_api import Page, expect

import chromium
from chromium import look

HOSTILE = "<img src=x onerror=document.title='hacked'>"


def main(arguments: list[str]) -> int:
    """Runs each step on a new page. The page must cause no script error and keep its content security policy."""
    if len(arguments) != 3:
        sys.exit(__doc__)
    busy, samples, empty = arguments
    with chromium.started() as browser:
        for url, step in [*((busy, step) for step in STEPS), (samples, switches_between_persons), (empty, learns_what_to_do_first)]:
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
    expect(page.locator("ol.timeline")).to_contain_text("Claimed 1 request")
    look(page, "batch")
    page.get_by_role("link", name="grant ann@example.com on billing-db").click()
    expect(page.get_by_role("heading", level=1)).to_have_text("grant ann@example.com on billing-db in a batch")
    expect(page.locator("ol.timeline li")).to_contain_text(["Requested", "Claimed by batch 1", "Now "])
    # The page must show text from users as text, not as HTML.
    expect(page.get_by_text(HOSTILE, exact=True)).to_be_visible()
    expect(page.locator("main img")).to_have_count(0)
    expect(page).to_have_title(re.compile("^grant ann@example.com"))
    look(page, "request in a batch")


def searches(page: Page) -> None:
    page.get_by_role("navigation").get_by_role("link", name="Find requests").click()
    page.get_by_label("Person").fill("ann@example.com")
    page.get_by_label("Target").fill("billing-db")
    page.get_by_role("button", name="Find requests").click()
    rows = page.locator("tbody tr")
    expect(rows).to_have_count(1)
    expect(rows).to_contain_text("grant ann@example.com on billing-db")
    page.get_by_label("Person").fill("nobody@example.com")
    page.get_by_role("button", name="Find requests").click()
    expect(page.locator("main")).to_contain_text("No requests found")
    page.get_by_role("link", name="Muster", exact=True).click()
    page.get_by_role("link", name="default", exact=True).click()
    expect(page.get_by_role("heading", level=1)).to_have_text("Partition default")
    expect(page.get_by_role("img").first).to_be_visible()
    page.get_by_role("link", name="Requests that wait").click()
    first = page.locator("tbody tr").first
    expect(first).to_contain_text("waiting")
    look(page, "found requests")
    newest = first.inner_text()
    page.get_by_role("link", name="Older requests").click()
    expect(page.locator("tbody tr").first).not_to_have_text(newest)
    expect(page.locator("tbody tr").first).to_contain_text("waiting")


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
    page.get_by_label("Person").focus()
    page.keyboard.type("ann@example.com")
    page.keyboard.press("Enter")
    expect(heading).to_have_text("Requests: person ann@example.com")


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
    expect(heading).to_have_text("grant zoe@example.com on billing-db waiting")
    page.get_by_role("button", name="Withdraw").click()
    page.get_by_role("dialog").get_by_role("button", name="Withdraw").click()
    expect(heading).to_have_text("grant zoe@example.com on billing-db withdrawn")
    expect(page.get_by_role("button", name="Withdraw")).to_have_count(0)


def switches_between_persons(page: Page) -> None:
    """The operator sees the hold. The requester reads the error of the CI, and cannot decide her proposal. The approver can."""
    expect(page.get_by_role("button", name="operator", pressed=True)).to_be_visible()
    expect(page.get_by_role("region", name="Holds")).to_contain_text("apps/search.yaml image.tag")
    look(page, "overview of the samples")
    page.get_by_role("button", name="requester").click()
    expect(page.locator("#account")).to_have_text("ann@example.com")
    page.get_by_role("link", name="apps/reports.yaml").click()
    expect(page.locator("main")).to_contain_text("apps/reports.yaml: the role superuser is forbidden")
    look(page, "failed request")
    page.go_back()
    page.get_by_role("listitem").filter(has_text="waits for approval").get_by_role("link").click()
    expect(page.locator("main")).to_contain_text("You cannot decide on your own request.")
    page.get_by_role("button", name="approver").click()
    page.get_by_role("button", name="Approve", exact=True).click()
    expect(page.locator("ol.timeline")).to_contain_text("bob@example.com approved")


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

if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
