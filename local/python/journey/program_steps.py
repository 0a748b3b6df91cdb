"""The steps that follow docs/guides/SERVICE.md with its example program. They run against both deployments, after those of steps.py."""

import base64
import hmac
import json
import os
import pathlib
import shutil
import subprocess
import sys
import threading
import time
import urllib.error
import urllib.parse
import urllib.request
from collections.abc import Callable

from journey import guide
from journey.deployment import Deployment
from journey.gateway import Gateway
from journey.release import CHECKOUT
from journey.repository import BILLING, DIRECT, SHOP
from journey.shell import LIMIT_S, Shell, eventually, same, stop
from journey.steps import shop_with

ALL: list[Callable[[Deployment], None]] = []
step = ALL.append

# Both deployments share one generated client.
GENERATING = threading.Lock()


def in_portal(site: Deployment, shell: Shell) -> Shell:
    """The same caller, in the portal's folder and with its Python."""
    path = os.pathsep.join([str(pathlib.Path(sys.executable).parent), shell.variables["PATH"]])
    return shell.inside(site.folder.with_name("portal")).given(PATH=path)


def start(site: Deployment, shell: Shell, command: str, name: str) -> subprocess.Popen[bytes]:
    """Runs the command in the background. `printed` has its output under this name."""
    with (site.folder / f"{name}.out").open("w") as file:
        process = subprocess.Popen(["bash", "-c", f"exec {command}"], cwd=shell.folder, env=shell.variables, stdout=file, stderr=file)
    site.running.callback(stop, process)

    eventually(f"the first line of {command}", lambda: printed(site, name))
    return process


def printed(site: Deployment, name: str) -> list[str]:
    """The lines that are complete."""
    return [line.strip() for line in (site.folder / f"{name}.out").read_text().split("\n")[:-1]]


def status_of_event(site: Deployment, headers: dict[str, str], body: bytes) -> int:
    try:
        with DIRECT.open(urllib.request.Request(f"http://127.0.0.1:{site.portal_port}", body, headers), timeout=LIMIT_S) as answer:
            return int(answer.status)
    except urllib.error.HTTPError as error:
        return error.code


def post_signed(site: Deployment, event: dict[str, str]) -> None:
    body, now = json.dumps(event), str(int(time.time()))
    key = base64.b64decode(site.signing_key().removeprefix("whsec_"))
    signature = base64.b64encode(hmac.digest(key, f"{event['id']}.{now}.{body}".encode(), "sha256")).decode()
    headers = {"webhook-id": event["id"], "webhook-timestamp": now, "webhook-signature": f"v1,{signature}"}
    same(status_of_event(site, headers, body.encode()), 204)


@step
def the_portal_gets_a_generated_client_and_listens(site: Deployment) -> None:
    portal = in_portal(site, site.portal())
    with GENERATING:
        if not portal.folder.exists():
            portal.folder.mkdir()
            shutil.copy(CHECKOUT / "docs/examples/portal.py", portal.folder)
            portal.run("bash", "-c", guide.command("openapi-python-client generate"))

    listen = guide.command("portal.py listen").replace("9000", str(site.portal_port))
    start(site, portal.given(EVENTS_SIGNING_KEY=site.signing_key()), listen, "events")
    # Events of earlier steps can follow at once.
    same(printed(site, "events")[0], f"Listening on port {site.portal_port}")


@step
def the_calls_of_the_guide_land_once_although_an_answer_is_lost(site: Deployment) -> None:
    portal = in_portal(site, site.portal())
    gateway = Gateway(site.url)
    behind_gateway = portal.given(MUSTER_URL=gateway.url + urllib.parse.urlsplit(site.url).path)

    # All requests share one round.
    with site.without_rounds():
        for call in guide.blocks("sh", "curl"):
            same(json.loads(portal.run("bash", "-c", call))["status"], "WAITING")

        # Cy has had this access since an earlier step.
        gateway.loses_next_answer = True
        results = behind_gateway.run("bash", "-c", guide.command("portal.py grant-all").strip() + " jörg@example.com cy@example.com")
        accepted = [f"{name}@example.com: accepted" for name in ("ida", "jo", "jörg")]
        same(results.splitlines(), [*accepted, "cy@example.com: had it when this ticket was first sent"])

        granting = start(site, portal, guide.command("portal.py grant "), "grant")
        [waits] = printed(site, "grant")
        assert waits.endswith("waits for bob@example.com"), waits
        site.person("bob").muster(f"approve {waits.split()[1]} --yes")
    site.person("olga").muster("round")

    same((granting.wait(LIMIT_S), printed(site, "grant")[1:]), (0, ["hal@example.com has access to billing-db"]))
    eventually("the new tag", lambda: site.repository.text(SHOP) == shop_with("v142"))
    site.repository.report_on_head("deploy", "success")
    assert "hal@example.com: reader" in site.repository.text(BILLING)
    same(len(site.portal().answer("list --subject ida@example.com")), 1)


@step
def the_portal_verifies_its_events_and_refuses_a_changed_one(site: Deployment) -> None:
    wanted = {f"request.merged grant {name}@example.com wiki" for name in ("gina", "ida", "jo")}
    wanted |= {f"{kind} grant hal@example.com billing-db" for kind in ("proposal.approved", "request.merged")}
    eventually("the events of the merge", lambda: wanted <= set(printed(site, "events")))

    headers, body = site.to_portal.last_call
    same(status_of_event(site, headers, body), 204)
    same(status_of_event(site, headers, body.replace(b'"default"', b'"another"')), 401)


@step
def the_portal_keeps_a_revoke_that_arrives_before_its_grant(site: Deployment) -> None:
    merged = {"type": "request.merged", "status": "MERGED", "subject_id": "kim", "target_key": "wiki"}
    for action, second in [("revoke", 2), ("grant", 1), ("grant", 3)]:
        post_signed(site, merged | {"id": f"late-{second}", "action": action, "at": f"2027-01-31T09:00:0{second}.000000Z"})

    lines = [line for line in printed(site, "events") if " kim " in line]
    same(lines, ["request.merged revoke kim wiki", "outdated: request.merged grant kim wiki", "request.merged grant kim wiki"])


@step
def the_portal_reports_only_the_accesses_that_git_has(site: Deployment) -> None:
    portal = in_portal(site, site.portal())
    grant, revoke = (guide.command(f"portal.py {action} ") for action in ("grant", "revoke"))
    portal.run("bash", "-c", revoke.replace("hal@", "hla@"), exits=1, says="never seen hla@example.com")

    with site.without_rounds():
        revoking = subprocess.Popen(["bash", "-c", f"exec {revoke}"], cwd=portal.folder, env=portal.variables, stdout=subprocess.PIPE)
        site.running.callback(stop, revoking)
        eventually("the revoke", lambda: site.portal().answer("list --subject hal@example.com --status waiting"))
    site.person("olga").muster("round")
    same(revoking.communicate(timeout=LIMIT_S)[0], b"hal@example.com has no access to billing-db\n")
    site.repository.report_on_head("deploy", "success")
    assert "hal@example.com" not in site.repository.text(BILLING)

    # The name is known, so a second revoke is a success.
    portal.run("bash", "-c", revoke.replace("ticket-44", "ticket-45"), says="has no access")
    for repeated in (grant, grant.replace(" grant ", " grant-all ")):
        portal.run("bash", "-c", repeated, exits=1, says="has lost the access")

    # This name is no valid text of a header.
    portal.run("python", "portal.py", "grant", "ticket-43", "wiki", "jörg@example.com", says="jörg@example.com has access")

    portal.run("python", "portal.py", "grant-all", "ticket-46", "billing-db", "lea@example.com", says="waits for approval by bob")
    portal.run("python", "portal.py", "revoke", "ticket-47", "billing-db", "lea@example.com", says="has no access")
