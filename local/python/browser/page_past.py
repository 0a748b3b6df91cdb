"""Steps of page_test.py for the views of the past in the demo."""

import re
from datetime import datetime, timezone

from playwright.sync_api import Page, expect

from browser.chromium import look, open_view


def sees_who_had_access_on_a_day(page: Page) -> None:
    main = page.locator("main")
    page.goto(f"{page.url.split('#')[0]}#/targets/billing-db")
    page.get_by_role("link", name="Who had it on an earlier day").click()
    day = page.get_by_label(re.compile("^Day"))
    today = day.get_attribute("max") or ""
    day.fill("2001-01-01")
    main.get_by_role("button", name="Show").click()
    expect(main).to_contain_text(re.compile("The records of .* are complete only from"))
    expect(main).not_to_contain_text("Nobody had access")

    page.get_by_label("Last day").fill(today)
    main.get_by_role("button", name="Show").click()
    roles = page.get_by_role("table", name="Earlier accesses")
    expect(roles.get_by_role("row").filter(has_text="bob@example.com").first).to_contain_text(re.compile("billing-db.*now"))
    expect(roles.get_by_role("button")).to_have_count(0)
    look(page, "earlier accesses")

    main.get_by_label("Target").fill("biling-db")
    main.get_by_role("button", name="Show").click()
    expect(main).to_contain_text("Muster knows no target biling-db.")


def sees_what_git_had_at_an_earlier_time(page: Page) -> None:
    main = page.locator("main")
    open_view(page, "Deploys")
    page.get_by_role("link", name="See an earlier time").click()
    main.get_by_label("Time").fill("2001-01-01T14:00")
    main.get_by_role("button", name="Show").click()
    expect(main).to_contain_text("Its records begin later")
    expect(main.get_by_role("table")).to_have_count(0)

    # The field has only minutes, and the demo may be younger than one.
    page.goto(f"{page.url.split('#')[0]}#/deploys?view=past&at={datetime.now(timezone.utc):%Y-%m-%dT%H:%M:%SZ}")
    expect(main).to_contain_text(re.compile("at commit [0-9a-f]{12}"))
    cart = page.get_by_role("table", name=re.compile("^Earlier values")).get_by_role("row").filter(has_text="cart").first
    expect(cart).to_contain_text(re.compile("v13.*differed from staging"))
    expect(main).not_to_contain_text("held")
    expect(main.get_by_role("button")).to_have_text(["Show"])
    look(page, "earlier deploys")
