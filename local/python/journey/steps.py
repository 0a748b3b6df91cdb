"""The journey. Each step runs against both deployments, in the order of this file, and cannot tell them apart.

Olga and Otto are operators, Bob owns billing-db, Rita is an auditor, and Ann has no special right. rules.yaml has their rules.
"""

import json
import time
import urllib.request
from collections.abc import Callable
from typing import Any

from journey.deployment import OWNER_ID, Deployment
from journey.repository import BILLING, DIRECT, FILES, SHOP
from journey.shell import HELD, LATE, NOT_ALLOWED, NOT_APPLIED, REFUSED, UNAVAILABLE, Shell, eventually, same

ALL: list[Callable[[Deployment], None]] = []
step = ALL.append


def deploy(build: int) -> str:
    return f"set {SHOP} image.tag=v{build} --sequence {build} --wait"


def shop_with(tag: str) -> str:
    return FILES[SHOP].replace("v1", tag)


def records(reader: Shell, action: str) -> list[Any]:
    """Audit records, newest first."""
    return list(reader.answer(f"log --action {action}"))


@step
def setup_records_the_accesses_and_can_be_repeated(site: Deployment) -> None:
    token = site.repository.muster_token
    printed = site.installer.given(FORGE_TOKEN=token).muster(f"{site.setup} --yes", says="Recorded 4 accesses")
    assert token not in printed, "setup shows the token"
    site.installer.muster(site.setup, says="The partition default exists")


@step
def people_jobs_and_programs_sign_in(site: Deployment) -> None:
    issuer = f'name = "ci"\nurl = "{site.jobs.url}"\naudience = "{site.jobs.audience}"\nclaims = {{ repository_owner_id = "{OWNER_ID}" }}'
    webhook_secret = site.open_to_team(f"{site.portal_token['configuration']}\n[[job_issuer]]\n{issuer}\n")
    site.repository.add_webhook(site.url, webhook_secret)
    site.person("ann").muster("whoami", says="ann@example.com")
    site.job().muster("whoami", says="job:ci:repo:acme/shop")
    site.portal().muster("whoami", says="portal")


@step
def strangers_are_refused_before_any_rule_exists(site: Deployment) -> None:
    # This account has the operators' group, but in another company at the same provider.
    outsider = site.person("olga", domain="example.org")
    outsider.muster("whoami", exits=NOT_ALLOWED, says="only members")
    for stranger in (outsider, site.with_token(""), site.with_token("unknown"), site.job(owner_id="7654321")):
        for line in ("whoami", "grant eve@example.com billing-db --role admin", "pause -m stop"):
            stranger.muster(line, exits=NOT_ALLOWED)
    same(site.repository.pull_requests(), [])


@step
def without_rules_only_operators_grant_and_revoke(site: Deployment) -> None:
    for line in ("grant eve@example.com billing-db --role admin", "revoke bob@example.com billing-db"):
        site.portal().muster(line, exits=NOT_ALLOWED, says='callers: ["token:portal"]')
        site.person("ann").muster(line, exits=NOT_ALLOWED, says="only operators grant and revoke")
    same(site.repository.pull_requests(), [])


@step
def only_an_operator_turns_the_rules_on(site: Deployment) -> None:
    for caller in (site.person("ann"), site.job(), site.portal()):
        caller.muster("rules on -m 'owners approve'", exits=NOT_ALLOWED, says="not an operator")
    site.person("olga").muster("rules on -m 'owners approve'")
    site.person("ann").muster("grant ann@example.com billing-db --role admin", exits=NOT_ALLOWED)


@step
def a_grant_lands_after_its_owner_has_approved(site: Deployment) -> None:
    ann = site.person("ann")
    proposal = ann.answer("grant ann@example.com billing-db --role reader --for 8h -m report")["proposal_id"]
    ann.muster(f"approve {proposal} --yes", exits=NOT_ALLOWED)
    same(site.repository.text(BILLING), FILES[BILLING])
    site.person("bob").muster(f"approve {proposal} --yes")
    ann.muster(f"watch {proposal}", says="MERGED")
    same(site.repository.text(BILLING), FILES[BILLING] + "  ann@example.com: reader\n")


@step
def a_job_deploys_unless_it_is_foreign_or_late(site: Deployment) -> None:
    site.run_action(site.job(), {"file": SHOP, "values": "image.tag=v42", "sequence": "42"})
    site.job(owner_id="7654321").muster(deploy(43), exits=NOT_ALLOWED)
    site.job().muster(deploy(41), exits=LATE)
    same(site.repository.text(SHOP), shop_with("v42"))


@step
def get_and_log_follow_the_rules(site: Deployment) -> None:
    same(site.job().muster(f"get {SHOP} image.tag"), "v42\n")
    site.job().muster(f"get {BILLING} members", exits=NOT_ALLOWED)
    site.person("ann").muster(f"get {SHOP} image.tag", exits=NOT_ALLOWED)
    site.person("rita").muster("log", says="bob@example.com")
    site.person("ann").muster("log", exits=NOT_ALLOWED)


@step
def one_rollback_passes_over_failed_deploys_and_holds_against_jobs(site: Deployment) -> None:
    olga = site.person("olga")
    olga.muster("partition set default --applied-by 'apps/**=deploy' -m 'a job applies the shop'")
    for tag, result in (("v2", "success"), ("v3", "failure"), ("v4", "failure")):
        request = site.job().answer(f"set {SHOP} image.tag={tag} --wait")["operation_id"]
        site.repository.report_on_head("deploy", result)
    site.hurry_next_look()
    olga.muster(f"watch {request} --applied", exits=NOT_APPLIED)
    olga.muster(f"rollback {SHOP} -m incident --yes --wait", says="v3, which failed to apply")
    site.repository.report_on_head("deploy", "success")
    site.job().muster(deploy(44), exits=HELD)
    same(site.repository.text(SHOP), shop_with("v2"))


@step
def deploys_shows_a_commit_by_hand_and_a_rollback_undoes_it(site: Deployment) -> None:
    olga = site.person("olga")
    deploys = urllib.request.Request(f"{site.url}/values", headers={"Authorization": f"Bearer {olga.variables['MUSTER_TOKEN']}"})

    def shows_v5() -> bool:
        with DIRECT.open(deploys, timeout=60) as answer:
            return bool(json.load(answer)["rows"][0]["values"][0]["value"] == "v5")

    site.repository.commit(SHOP, shop_with('"v5"'))
    eventually("v5 in Deploys", shows_v5)
    olga.muster(f"rollback {SHOP} image.tag -m incident --yes --wait", says="v5 → v2")
    site.repository.report_on_head("deploy", "success")
    same(site.repository.text(SHOP), shop_with("v2"))


@step
def a_pause_has_the_name_of_the_sign_in(site: Deployment) -> None:
    site.person("ann").muster("pause -m maintenance", exits=NOT_ALLOWED)
    site.person("olga").muster("pause -m maintenance")
    [record] = records(site.person("rita"), "pause")
    same((record["actor"], record["person"], record["reason"]), ("id-of-olga", "olga@example.com", "maintenance"))


@step
def the_grants_of_a_program_wait_and_then_share_one_pull_request(site: Deployment) -> None:
    olga = site.person("olga")
    before = len(site.repository.pull_requests())
    names = ["cy@example.com", "dana@example.com", "emil@example.com"]
    requests = [site.portal().answer(f"grant {name} wiki --role reader")["operation_id"] for name in names]
    same([one["outcome"] for one in olga.answer("round")["rounds"]], ["paused"])
    olga.muster("resume -m done")
    olga.muster("round")
    for request in requests:
        site.portal().muster(f"watch {request}", says="MERGED")
    wiki = site.repository.text("teams/wiki.yaml")
    same([name for name in names if f"{name}: reader" in wiki], names)
    same(len(site.repository.pull_requests()), before + 1)


@step
def an_offboarded_operator_cannot_unlock_himself(site: Deployment) -> None:
    otto = site.person("otto")
    otto.muster("partition list")
    site.person("olga").muster("offboard otto@example.com -m 'has left'")
    same(site.repository.text(BILLING), "members:\n  bob@example.com: admin\n  ann@example.com: reader\n")
    otto.muster("unlock otto@example.com -m back", exits=NOT_ALLOWED, says="locked out")
    otto.muster("partition list", exits=NOT_ALLOWED, says="locked out")


@step
def a_force_push_that_removes_a_revoke_raises_an_alarm(site: Deployment) -> None:
    olga = site.person("olga")
    site.installer.run("git", "fetch", site.repository.clone_url, "main")
    site.force_push("FETCH_HEAD~")
    eventually("the record of the force-push", lambda: records(olga, "rewrite_found") or None)
    eventually("the alarm", lambda: any("revoke_lost" in line for line in site.log()) or None)
    olga.muster("doctor", exits=REFUSED, says="the revoke of otto@example.com for billing-db")
    site.force_push("FETCH_HEAD")
    olga.muster("resume default -m restored")


@step
def a_hotfix_stays_while_no_round_runs_and_a_later_job_lands(site: Deployment) -> None:
    olga = site.person("olga")
    olga.muster(f"release {SHOP} image.tag")
    with site.without_rounds():
        request = site.job().answer(f"set {SHOP} image.tag=v50 --sequence 50")["operation_id"]
        time.sleep(1)  # The dates of commits have whole seconds.
        site.repository.commit(SHOP, shop_with("hotfix"))
    olga.muster("round")
    site.job().muster(f"watch {request}", exits=REFUSED, says="after this change was first sent")
    same(site.repository.text(SHOP), shop_with("hotfix"))
    site.job().muster(deploy(51))
    same(site.repository.text(SHOP), shop_with("v51"))


@step
def an_entry_by_hand_is_listed_but_is_no_approval(site: Deployment) -> None:
    olga = site.person("olga")
    before = site.repository.text(BILLING)
    site.repository.commit(BILLING, before + "  finn@example.com: admin\n")

    def entry_of_finn() -> Any:
        return next((one for one in site.person("rita").answer("accesses") if one["subject_id"] == "finn@example.com"), None)

    access = eventually("Finn's entry in the list", entry_of_finn)
    same((access["attributes"], access["by_hand"]["confirmed"]), ({"role": "admin"}, False))
    olga.muster("drift", exits=REFUSED, says="finn@example.com")
    olga.muster("adopt -m 'Bob agrees'")


@step
def a_moved_folder_keeps_its_hold_and_its_history(site: Deployment) -> None:
    olga = site.person("olga")
    old, new = "apps/eu/values.yaml", "apps/europe/values.yaml"
    site.repository.create(old, shop_with("e1"))
    olga.muster(f"get {old} image.tag", says="e1")
    olga.muster(f"set {old} image.tag=e2 --hold -m incident --wait")
    site.repository.create(new, shop_with("e2"), instead_of=old)
    site.repository.report_on_head("deploy", "success")
    eventually("the hold at the new path", lambda: new in olga.muster("holds") or None)
    olga.muster(f"set {new} image.tag=e3 --wait", exits=HELD)
    olga.muster(f"history {new}", says="e1")
    olga.muster(f"release {new} image.tag")


@step
def a_promotion_lands_after_its_approval(site: Deployment) -> None:
    ann = site.person("ann")
    staging, production = "apps/staging/cart.yaml", "apps/prod/cart.yaml"
    site.repository.create(staging, shop_with("c2") + "replicas: 1\n")
    site.repository.create(production, shop_with("c1") + "replicas: 3\n")
    eventually("the cart in Deploys", lambda: "differs from staging" in ann.muster("deploys --differing") or None)

    # The check `deploy` applies staging, and Muster follows no check of a commit by hand.
    promote = "promote cart --from staging --to prod -m tested --yes"
    ann.muster(promote, exits=REFUSED, says="add --unapplied")
    [cart] = ann.answer(f"{promote} --unapplied")["services"]
    same(site.repository.text(production), shop_with("c1") + "replicas: 3\n")

    proposal = cart["admitted"]["proposal_id"]
    site.person("bob").muster(f"approve {proposal} --yes")
    ann.muster(f"watch {proposal}", says="MERGED")
    site.repository.report_on_head("deploy", "success")
    same(site.repository.text(production), shop_with("c2") + "replicas: 3\n")
    same(ann.muster("deploys --differing"), "")


@step
def a_hotfix_during_a_partial_outage_is_read_later_without_a_command(site: Deployment) -> None:
    olga = site.person("olga")
    path = "apps/europe/values.yaml"
    with site.gateway.without_files():
        site.repository.commit(path, shop_with("hotfix"))
        for _ in range(3):
            olga.muster(f"get {path} image.tag", exits=UNAVAILABLE)
        eventually("a status that names the unread commit", lambda: olga.answer("status").get("behind") or None)
    eventually("the hotfix in the history", lambda: "hotfix" in olga.muster(f"history {path}") or None)
    eventually("a status without unread commits", lambda: "behind" not in olga.answer("status") or None)
    olga.muster(f"rollback {path} image.tag -m incident --dry-run", says="hotfix → e2")


@step
def an_operator_cannot_link_a_name_to_herself(site: Deployment) -> None:
    site.person("olga").muster("link olga@example.com bob-gh -m mine", exits=REFUSED, says="another operator")


@step
def the_database_agrees_with_git(site: Deployment) -> None:
    for line in ("drift", "audit --newest", "doctor"):
        site.person("olga").muster(line)
