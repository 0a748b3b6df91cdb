"""Steps of page_test.py for the view Queue of the demo."""

import re
from typing import Any

from playwright.sync_api import Page, expect

from browser.chromium import answer, api, look, open_view, read_again


def sees_a_batch_and_sends_a_burst(page: Page) -> None:
    expect(page.get_by_role("navigation", name="Tabs").get_by_role("link")).to_have_text(
        ["Queue", "Deploys", "Access", re.compile("^Inbox"), "Activity"]
    )
    merged = page.get_by_role("article", name="default").get_by_role("group", name="Merged")
    expect(merged).to_contain_text(re.compile(r"7 requests → merge request !\d+.*emil@example.com loses access to warehouse"))
    week = page.get_by_role("region", name="The last 7 days")
    expect(week).to_contain_text(re.compile(r"[1-9]\d* requests[1-9]\d* pipelines.* s median time to merge"))
    week.get_by_text("As a table").press("Enter")
    read_again(page)
    expect(week.get_by_role("row")).to_have_count(8)
    look(page, "queue of the samples")
    with page.expect_response(lambda one: "overlays/production/" in (one.request.post_data or "")):
        page.get_by_role("button", name="Send a burst").press("Enter")
    # The page reads the second part of the burst by itself, or has just read it.
    expect(page.get_by_role("article", name="apps")).to_contain_text("accounts · production")


def sees_that_only_the_bad_change_of_the_burst_fails(page: Page) -> None:
    attention = page.get_by_role("region", name="Needs attention")
    failed = attention.get_by_role("link", name="checkout · dev, staging · 3.1.0 → 3.2.0-broken")
    expect(failed).to_have_attribute("title", re.compile("apps/checkout/overlays/dev/kustomization.yaml"))
    expect(page.locator(".queue > *").first).to_have_attribute("aria-label", "Needs attention")
    [batch] = [one for one in api(page, "batches?partition=apps&status=FAILED")["batches"] if one["member_count"] > 1][-1:]
    page.evaluate(f"location.hash = '#/batch/{batch['batch_id']}'")
    cleared = page.get_by_role("listitem").filter(has_text="now merged").first
    expect(cleared).to_contain_text(re.compile("maybe because of another request.*sent back to the queue"))
    look(page, "failed batch")
    [merged, *_] = api(page, "batches?partition=apps&status=SUCCEEDED")["batches"]
    page.evaluate(f"location.hash = '#/batch/{merged['batch_id']}'")
    expect(page.get_by_role("heading", level=1)).to_contain_text("merged")
    expect(page.get_by_role("region", name="Requests")).not_to_contain_text("http")
    open_view(page, "Deploys")
    expect(attention).to_contain_text("checkout · staging")
    expect(page.locator("tbody tr").first).to_have_text(re.compile(r"^checkout3\.1\.0.*→ 3\.2\.0-broken failed.*3\.1\.0"))
    expect(page.get_by_role("row").filter(has_text="catalog").get_by_role("link")).to_have_text(["5.8.0"] * 3)
    look(page, "deploys")


def reads_who_must_act(page: Page) -> None:
    """These states are short or rare, so the test puts them into a real answer."""
    status = api(page, "status?view=queue")
    members = {"count": 3, "requests": api(page, "requests?search=cart&limit=2")["requests"]}
    batch = {"batch_id": "9", "status": "RUNNING", "step": "pipeline_underway", "age_s": 20, "merge_request": {"iid": "9", "url": None}}
    batch["step_in_words"] = "its pipeline is running"
    closing = {"fail_code": "failed_alone", "step_in_words": "Muster is closing the batch", "explanation": "a job failed"}
    running = {"members": members, "usual_s": 60, "note": None, "checks": ["ci/lint"]}
    search = {"batch_id": "8", "suspects": members, "cleared": {"count": 5, "requests": []}}
    review = {"running": {**running, "note": "it is merged when rita approves"}}
    cases: list[tuple[dict[str, Any], dict[str, Any], str]] = [
        ({}, {}, "3 requests → merge request !9.*and 1 more.*pipeline is running.*ci/lint.*ends in about 40 s"),
        ({"active_batch": {**batch, "age_s": 120}}, {}, "pipeline is running(?!.*ends in).*usually takes"),
        ({"frozen": {"until_local": "Mon 08:00"}}, {}, "The freeze ends by itself on Mon 08:00. Only an operator"),
        ({"active_batch": {**batch, "step": "waits_for_approval"}}, review, "A reviewer must act.*when rita approves(?!.*ends in)"),
        ({"active_batch": {**batch, "status": "BLOCKED"}}, {}, "An operator must check batch 9"),
        ({"active_batch": {**batch, **closing}}, {}, "Muster is closing the batch: a job failed(?!.*ends in)"),
        ({}, {"search": search}, "Batch 8 has failed.*Suspects 3.*cart · .*Cleared 5"),
    ]
    lane = page.get_by_role("article")
    for of_partition, of_lane, words in cases:
        partitions = [{**status["partitions"][0], "active_batch": batch, **of_partition}]
        lanes = [{**status["lanes"][0], "running": running, **of_lane}]
        answer(page, r"/status\?", {**status, "partitions": partitions, "lanes": lanes})
        read_again(page)
        expect(lane).to_contain_text([re.compile(words)])
    look(page, "search for a bad change")
    behind = {"partition": "apps", "warning": "Muster has not read all commits of the partition apps."}
    answer(page, r"/status\?", {**status, "behind": [behind]})
    read_again(page)
    notice = page.locator("main > section > .notice")
    expect(notice).to_have_text(behind["warning"])
    # A closed partition has no lane.
    answer(page, r"/status\?", {**status, "partitions": partitions, "lanes": []})
    read_again(page)
    expect(lane.get_by_role("group", name="Running")).to_have_text(re.compile("^Runningmerge request !9Batch 9"))
