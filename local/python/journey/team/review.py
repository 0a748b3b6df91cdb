"""A step of page_steps.py: an owner reviews a target in the browser."""

import csv
import io
import pathlib
import re

from playwright.sync_api import expect

from browser.chromium import look
from journey.shell import eventually
from journey.team.company import Person
from journey.team.on_serve import DATABASE, TeamOnServe

TARGET = "payroll"
BOB = "bob@example.com"
ROLES = {"bob": "reader", "dee": "reader", "eli": "admin", "fay": "reader"}


def the_owner_reviews_a_target(team: TeamOnServe) -> None:
    """Bob is the only owner, so the operator Olga reviews his own access."""
    bob = team.person("bob")
    olga = team.person("olga")
    sql = team.database.rows

    def holders() -> list[str]:
        return [access["subject_id"].split("@")[0] for access in bob.api("GET", f"/accesses?target={TARGET}")[1]["accesses"]]

    def select(person: Person, *names: str) -> None:
        for name in names:
            person.page.get_by_role("checkbox", name=f"{name}@example.com").check()

    for name, role in ROLES.items():
        grant = {"action": "grant", "subject_id": f"{name}@example.com", "target_key": TARGET, "attributes": {"role": role}}
        status, answer = olga.api("POST", "/requests", {**grant, "reason": "Joins the team for the salaries of March."})
        assert status == 201, answer
    eventually("all accesses", lambda: holders() == list(ROLES))
    sql(f"UPDATE {DATABASE}.binding SET created_at = created_at - INTERVAL 101 DAY, confirmed_at = NULL WHERE target_key = '{TARGET}'")
    sql(f"UPDATE {DATABASE}.operation SET settled_at = settled_at - INTERVAL 92 DAY WHERE target_key = '{TARGET}'")
    sql(f"UPDATE {DATABASE}.operation SET settled_at = settled_at - INTERVAL 9 DAY WHERE subject_id = 'eli@example.com'")

    bob.visit("Inbox")
    bob.page.reload()
    expect(bob.page.get_by_role("region", name="Accesses to review")).to_contain_text(re.compile(f"{TARGET}.*3 accesses.*overdue"))
    look(bob.page, "inbox with a review")
    bob.link("All access reviews").click()
    expect(bob.heading).to_have_text("Reviews")
    look(bob.page, "reviews")
    bob.link(f"Review {TARGET}").click()
    expect(bob.main.locator("tbody tr").first).to_contain_text(re.compile(f"{BOB}.*Another person decides.*salaries"))
    expect(bob.page.get_by_role("checkbox")).to_have_count(3)
    bob.button("Keep").click()
    expect(bob.main.get_by_role("alert")).to_have_text("Select at least one person.")
    select(bob, "eli")
    expect(bob.main).not_to_contain_text("Select at least one person.")
    look(bob.page, "review of a target")
    bob.button("Remove…").click()
    look(bob.page, "removal in a review")
    bob.confirm("Remove")
    expect(bob.page.get_by_role("status")).to_contain_text(re.compile("Muster removes 1 access|Merged: the removal of eli"))
    expect(bob.page.get_by_role("checkbox")).to_have_count(2)
    bob.button("Select all").click()
    bob.page.get_by_label("Comment").fill("Still in the team.")
    bob.button("Keep").click()
    expect(bob.page.get_by_role("status")).to_contain_text("You kept 2 accesses.")
    expect(bob.button("Keep")).to_have_count(0)

    olga.page.goto(f"{olga.url}/#/reviews/{TARGET}")
    select(olga, "bob")
    olga.button("Keep").click()
    expect(olga.main).to_contain_text("No review of this target is due.")
    look(olga.page, "finished review")

    eventually("the merge of the removal", lambda: "eli" not in holders())
    with bob.page.expect_download() as download:
        bob.button("Download decisions as CSV").click()
    rows = list(csv.DictReader(io.StringIO(pathlib.Path(download.value.path()).read_text(encoding="utf-8-sig"))))
    decided = [(row["subject_id"][:3], row["decision"], row["reviewer"].split("@")[0]) for row in rows]
    assert decided == [("eli", "remove", "bob"), ("dee", "keep", "bob"), ("fay", "keep", "bob"), ("bob", "keep", "olga")], rows
    assert rows[0]["merge_commit"] == team.repository.api("GET", f"{team.repository.path}/branches/main")["commit"]["id"], rows[0]
