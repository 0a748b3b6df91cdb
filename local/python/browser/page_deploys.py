"""Steps of page_test.py for the view Deploys of the demo."""

import re
from typing import Any

from playwright.sync_api import Page, expect

from browser.chromium import answer, api, look, open_view, read_again, read_until

ENVIRONMENTS = ["development", "qa", "staging", "production"]


def rolls_back_releases_and_holds(page: Page) -> None:
    """The operator rolls production back, and the requester can only read that."""
    open_view(page, "Deploys")
    cart = page.get_by_role("table", name="Values: dev, staging, production").get_by_role("row").filter(has_text="cart")
    expect(cart.get_by_role("cell")).to_have_text(["cart", "", re.compile("^v13"), re.compile("^v12.*differs from staging")])
    cart.get_by_role("link", name="v12").press("Enter")
    now = page.get_by_role("region", name="Now")
    history = page.get_by_role("region", name="History")
    dialog = page.get_by_role("dialog")
    expect(history.get_by_role("link")).to_have_text(["v11 → v12", "v10 → v11"])
    # The first plan has two readings, as after a commit by hand.
    readings: object = [{"meaning": meaning, "to": to, "values": []} for meaning, to in (("undo_commit", "v11"), ("keep", "v12"))]
    page.route(re.compile("/values/rollback"), lambda route: route.fulfill(status=409, json={"readings": readings}), times=1)
    now.get_by_role("button", name="Roll back").click()
    dialog.get_by_role("button", name="It was a rollback: hold it").click()
    expect(dialog.filter(has_text="stays v12")).to_be_visible()
    page.keyboard.press("Escape")
    expect(dialog).to_have_count(0)
    now.get_by_role("button", name="Roll back").click()
    expect(dialog).to_contain_text("v12 → v11")
    expect(dialog).to_contain_text("No approval is needed.")
    dialog.get_by_label("Reason").fill("the cart is empty")
    look(page, "rollback")
    page.route("**/ops", lambda route: route.fulfill(json={"outcome": "done", "rejection": "it is v14 now"}), times=1)
    dialog.get_by_role("button", name="Roll back").click()
    expect(page.get_by_role("status")).to_have_text("Nothing was sent: it is v14 now.")
    expect(dialog).to_have_count(0)
    expect(page.locator("main")).not_to_have_attribute("aria-busy", "true")
    now.get_by_role("button", name="Roll back").click()
    dialog.get_by_label("Reason").fill("the cart is empty")
    dialog.get_by_role("button", name="Roll back").click()
    expect(now).to_contain_text("held by olga@example.com: the cart is empty")
    read_until(page, history.get_by_role("link", name="v12 → v11"))
    expect(history.get_by_role("button").first).to_have_text("Undo the rollback…")
    look(page, "history of a value")
    history.get_by_role("link", name="v12 → v11").click()
    expect(page.locator("main").get_by_role("button")).to_have_text(["End the hold…", "Undo the rollback…"])
    page.get_by_role("button", name="Undo the rollback").click()
    expect(dialog).to_contain_text(re.compile("v11 → v12.*brings back the value that a rollback has taken away"))
    page.keyboard.press("Escape")
    page.get_by_role("button", name="End the hold").click()
    dialog.get_by_role("button", name="End the hold").click()
    expect(page.get_by_role("button", name="End the hold")).to_have_count(0)
    page.go_back()
    now.get_by_role("button", name="Hold").click()
    expect(dialog).to_contain_text("stays v11")
    dialog.get_by_label("Reason").fill("the audit")
    dialog.get_by_role("button", name="Hold").click()
    expect(now).to_contain_text("held by olga@example.com: the audit")
    page.get_by_role("button", name="requester").click()
    expect(page.locator("#account")).to_have_text("ann@example.com")
    expect(now).to_contain_text("v11")
    expect(page.locator("main").get_by_role("button")).to_have_count(0)


def promotes_one_service_and_then_several(page: Page) -> None:
    """Production has rolled back the version of pay, and the step before has held cart."""
    open_view(page, "Deploys")
    dialog = page.get_by_role("dialog")
    production = {name: page.get_by_role("row").filter(has_text=name).get_by_role("cell").last for name in ("media", "orders", "mail")}
    production["media"].get_by_role("button", name="Promote").click()
    expect(dialog).to_contain_text(re.compile("from staging to production.*1.4.0 → 1.5.0.*media/overlays/production/kustomization.yaml"))
    dialog.get_by_label("Reason").fill("tested in staging")
    dialog.get_by_role("button", name="Promote").click()
    expect(page.get_by_role("status")).to_have_text(re.compile("(Waiting for the merge|Merged): media."))
    read_until(page, production["media"].get_by_role("link", name=re.compile("^1.5.0: history")))
    expect(production["media"]).not_to_contain_text("differs")

    page.get_by_role("button", name="Promote 2 services from staging to production").click()
    expect(dialog.get_by_role("listitem", name="pay")).to_contain_text("Not promoted")
    expect(dialog.get_by_role("listitem", name="cart")).to_contain_text("until its hold ends")
    look(page, "promotion")
    dialog.get_by_role("button", name="Include what was rolled back").click()
    dialog.get_by_role("checkbox", name="pay").uncheck()
    dialog.get_by_role("checkbox", name="mail").uncheck()
    dialog.get_by_role("button", name="Promote").click()
    expect(dialog.get_by_role("alert")).to_contain_text(re.compile(r"Waiting for the merge: orders\.\s+Not sent: cart\..*the audit"))
    page.keyboard.press("Escape")
    read_until(page, production["orders"].get_by_role("link", name=re.compile("^7.3.0: history")))
    expect(production["mail"]).to_contain_text(re.compile("^v3.*differs from staging"))


def sees_a_rejected_change_until_it_is_sent_again(page: Page) -> None:
    def send(key: str) -> None:
        edit = {"path": "apps/shop.yaml", "at": [key], "set": 3}
        body = {"action": "change", "subject_id": "size-of-shop", "change": {"edits": [edit]}}
        assert page.request.post(page.url.split("#")[0] + "requests", data=body, headers={"idempotency-key": key}).ok

    send("replica")
    rejected = page.get_by_role("region", name="Needs attention").get_by_role("listitem").filter(has_text="rejected")
    for tab in ("Queue", "Deploys"):
        open_view(page, tab)
        expect(page.get_by_role("heading", level=1)).to_have_text(tab)
        read_until(page, rejected)
        expect(rejected).to_contain_text(re.compile("shop · replica · .*→ 3.*apps/shop.yaml"))
    look(page, "rejected change")
    send("replicas")
    read_again(page)
    expect(rejected).to_have_count(0)


def finds_the_trouble_among_300_services(page: Page) -> None:
    """The test makes three pages from a real value. Only the last service has failed to apply."""
    real = api(page, "values?search=mail")["rows"][0]["values"][0]
    rows: list[dict[str, Any]] = []
    for name in (f"service-{number}" for number in range(300)):
        values = [{**real, "path": f"envs/{environment}/{name}.yaml"} for environment in ENVIRONMENTS]
        rows.append({"service": name, "path": f"envs/*/{name}.yaml", "key": "image.tag", "folders": ENVIRONMENTS, "values": values})
    rows[299]["values"][3]["apply"] = {"status": "FAILED", "check": "deploy", "commit": "a" * 40}
    rows[150]["values"][3]["value"] = f"sha256:{'0f' * 32}"
    rows[150]["differs"] = [{"environment": "production", "from": "staging"}]
    rows[150]["values"][0]["waiting"] = [{"id": "1", "value": "v5", "by": "a job"}]
    # A deleted environment has no column.
    rows[0].update(folders=["pr-12", *ENVIRONMENTS], values=[{**real, "value": "(none)", "operation_id": ""}, *rows[0]["values"]])
    environments = [{"name": name, "stage": name, "rank": rank} for rank, name in enumerate(rows[0]["folders"])]
    for start, end, cursor in ((0, "limit=100", "100"), (100, "cursor=100", "200"), (200, "cursor=200", None)):
        answer(page, rf"/values\?.*{end}$", {"rows": rows[start : start + 100], "environments": environments, "next_cursor": cursor})
    open_view(page, "Deploys")
    expect(page.locator("th")).to_have_text(["Service", *ENVIRONMENTS])
    shown = page.locator("tbody tr")
    expect(shown).to_have_count(300)
    expect(shown.first).to_have_text(re.compile("^service-299.*failed to apply"))
    expect(page.locator("[aria-label='Roll back: envs/production/service-299.yaml image.tag']")).to_be_in_viewport()
    page.locator(".choices a", has_text="Production differs (1)").press("Enter")
    expect(shown).to_have_text([re.compile("^service-150.*→ v5 waits.*differs from staging")])
    look(page, "four environments")
