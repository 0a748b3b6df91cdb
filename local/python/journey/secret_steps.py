"""Puts marked secrets into a file and into requests. Afterwards, only the files and the requests' own content may have the mark."""

import json
import urllib.request
from collections.abc import Callable

from journey.deployment import Deployment
from journey.repository import DIRECT, VAULT
from journey.shell import NOT_ALLOWED, REFUSED, WRONG, eventually, same

ALL: list[Callable[[Deployment], None]] = []
step = ALL.append

MARK = "marked-"
NEW_VALUES = {
    "db.password": "marked-new-1",
    "db.pin": "marked-new-0",
    "db.url": "postgres://shop:marked-new-2@db/shop",
    "env[name=API_TOKEN].value": "marked-new-3",
    "extraObjects.db.data.address": "marked-new-4",
    "values.|yaml.mail.data.address": "marked-new-5",
}


def call(site: Deployment, person: str, path: str, body: object = None) -> str:
    token = site.person(person).variables["MUSTER_TOKEN"]
    headers = {"Authorization": f"Bearer {token}", "Content-Type": "application/json", "Idempotency-Key": "with-secrets"}
    content = None if body is None else json.dumps(body).encode()
    with DIRECT.open(urllib.request.Request(site.url + path, content, headers), timeout=120) as answer:
        return str(answer.read().decode())


def assert_unmarked(where: str, text: str, has: str) -> None:
    """`has` shows that the right text was searched."""
    assert has in text, f"{where}: {has!r} is missing"
    at = text.find(MARK)
    assert at < 0, f"{where}: {text[max(at - 300, 0) : at + 100]}"


@step
def get_refuses_a_secret_but_not_its_name(site: Deployment) -> None:
    olga = site.person("olga")
    olga.muster(f"partition set default --secret {VAULT}:pin -m 'the guess misses it'", says="secret values")
    for key in NEW_VALUES:
        olga.muster(f"get {VAULT} {key}", exits=NOT_ALLOWED, says="secret")
    same(olga.muster(f"get {VAULT} db.secretName"), "first\n")


@step
def secrets_reach_their_files_unless_git_encrypts_these(site: Deployment) -> None:
    ann, bob, olga = (site.person(name) for name in ("ann", "bob", "olga"))
    olga.muster(f"set {VAULT} db.password=marked-a --was marked-b --wait", exits=REFUSED, says="not shown")
    olga.muster("set apps/vault.key.yaml password=marked-c --create --wait", exits=REFUSED, says="git-crypt")
    olga.muster(f"set {VAULT} db.secretName=1.\u20605", exits=WRONG, says="U+2060")
    olga.muster("pause -m 'one batch for both'")
    assignments = " ".join(f"{key}={value}" for key, value in NEW_VALUES.items())
    first = ann.answer(f"set {VAULT} {assignments} db.adminToken- db.secretName=second -m 'new\u202e passwords'")["proposal_id"]
    change = {
        "files": [{"path": "apps/vault-mail.yaml", "content": "kind: Secret\ndata:\n  address: marked-new-6\n"}],
        "edits": [{"path": VAULT, "at": ["args"], "add": "--password=marked-new-7"}],
    }
    body = {"action": "change", "subject_id": "mail", "target_key": "default", "change": change}
    second = json.loads(call(site, "ann", "/requests", body))["proposal_id"]
    assert_unmarked("open proposals", call(site, "bob", "/proposals"), has="postgres://(not shown)@db/shop")
    for proposal in (first, second):
        bob.muster(f"show {proposal}", says="(not shown)")
        bob.muster(f"approve {proposal} --yes")
    olga.answer("plan")
    olga.muster("resume -m approved")
    olga.muster("round")
    for proposal in (first, second):
        ann.muster(f"watch {proposal}", says="MERGED")
    same((site.repository.text(VAULT) + site.repository.text("apps/vault-mail.yaml")).count("marked-new-"), 8)


@step
def no_output_has_a_secret_or_a_direction_mark(site: Deployment) -> None:
    olga = site.person("olga")
    for path in ("/requests", "/proposals", "/values", f"/values/history?path={VAULT}"):
        assert_unmarked(path, call(site, "olga", path), has="second")
    for request in json.loads(call(site, "olga", "/requests?limit=4"))["requests"]:
        olga.answer(f"show {request['operation_id']}")
        olga.answer(f"why {request['operation_id']}")
    for line in (f"history {VAULT}", "list", "batches --json", "log", "log --json", "log --csv"):
        olga.muster(line)
    printed = "\n".join(site.shell.transcript)
    assert_unmarked("commands", printed, has="new\ufffd passwords")
    assert "\u202e" not in printed, "a command has printed a direction mark"
    repository = site.repository
    assert_unmarked("pull requests", json.dumps(repository.pull_requests()), has="db.password")
    assert_unmarked("commits", json.dumps(repository.api("GET", f"{repository.path}/commits?stat=false")), has="db.password")
    eventually("the event of the merge", lambda: any("MERGED" in event and "db.password" in event for event in site.events()))
    assert_unmarked("events", "\n".join(site.events()), has="not shown")
    assert_unmarked("log", "\n".join(site.log()), has="batch")


@step
def only_the_content_of_a_request_is_stored_with_a_secret(site: Deployment) -> None:
    name = site.database_name
    stored = {
        table: repr(site.database.rows(f"SELECT * FROM {name}.`{table}`")) for (table,) in site.database.rows(f"SHOW TABLES FROM {name}")
    }
    same({table for table, rows in stored.items() if MARK in rows}, {"operation_content", "proposal"})
    assert "marked-old" not in repr(stored), "a table has a secret that no request has sent"
    rest = site.database.rows(f"SELECT message, JSON_REMOVE(content, '$.request') FROM {name}.proposal")
    assert_unmarked("proposals without their requests", repr(rest), has="db.password")
