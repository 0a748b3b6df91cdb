"""A small portal that gives accesses through Muster. docs/guides/SERVICE.md explains it.

usage: portal.py whoami
       portal.py grant TICKET TARGET PERSON
       portal.py grant-all TICKET TARGET PERSON...
       portal.py revoke TICKET TARGET PERSON
       portal.py listen PORT
"""

import contextlib
import hashlib
import http.server
import json
import os
import sys
import time
from typing import Any, NoReturn

import httpx
from muster_client import AuthenticatedClient, models
from muster_client.api.default import get_me, get_proposal, get_request, post_batch, post_request
from standardwebhooks import Webhook, WebhookVerificationError

PAUSES_S = (1, 2, 4, 8, 16, 32)
READER = models.AttributesType0.from_dict({"role": "reader"})
# This also removes an existing expiry. Without it, Muster answers already_so for an access that is about to expire.
NEVER = models.ExpiryType1.NEVER
OPEN = (models.RequestStatus.WAITING, models.RequestStatus.IN_BATCH)
ENDED = "has lost the access since this ticket; use a new ticket"
# A repeated key gets its first refusal, which says nothing about the access today.
AT_FIRST = "when this ticket was first sent"


class Retrying(httpx.HTTPTransport):
    """Repeats a call after 429, 5xx or no answer. It keeps its Idempotency-Key, so Muster admits it only once."""

    def handle_request(self, request: httpx.Request) -> httpx.Response:
        for pause_s in PAUSES_S:
            with contextlib.suppress(httpx.TransportError):
                answer = super().handle_request(request)
                if answer.status_code != 429 and answer.status_code < 500:
                    return answer
                answer.close()
                # A proxy may send a date instead of seconds.
                if (asked_s := answer.headers.get("Retry-After", "")).isdigit():
                    pause_s = max(pause_s, int(asked_s))
            time.sleep(pause_s)
        return super().handle_request(request)


def refuse_foreign_error(answer: httpx.Response) -> None:
    """The generated client can read only Muster's errors, and not those of a proxy or of API Gateway."""
    if answer.is_error and "problem+json" not in answer.headers.get("Content-Type", ""):
        sys.exit(f"{answer.status_code}: {answer.read().decode()}")


def sign_for_aws(request: httpx.Request) -> httpx.Request:
    from botocore.auth import SigV4Auth
    from botocore.awsrequest import AWSRequest
    from botocore.session import Session

    signed = AWSRequest(request.method, str(request.url), data=request.content)
    SigV4Auth(Session().get_credentials(), "execute-api", os.environ["AWS_REGION"]).add_auth(signed)
    request.headers.update(dict(signed.headers))
    return request


def connect() -> AuthenticatedClient:
    token = os.environ.get("MUSTER_TOKEN")
    options = {"transport": Retrying(), "event_hooks": {"response": [refuse_foreign_error]}, "auth": None if token else sign_for_aws}
    return AuthenticatedClient(os.environ["MUSTER_URL"], token=token or "", timeout=httpx.Timeout(30), httpx_args=options)


def stop_at(problem: object) -> NoReturn:
    sys.exit(f"Muster refuses: {getattr(problem, 'detail', problem)}")


def whoami(client: AuthenticatedClient) -> None:
    me = get_me.sync(client=client)
    if not isinstance(me, models.Me):
        stop_at(me)
    print(me.name)


def key_of(*parts: str) -> str:
    """The same parts give the same Idempotency-Key. A header takes only ASCII, but a name can have any letter."""
    return hashlib.sha256(json.dumps(parts).encode()).hexdigest()


def grant(client: AuthenticatedClient, ticket: str, target: str, person: str) -> None:
    body = models.NewRequest(
        action=models.Action.GRANT, subject_id=person, target_key=target, attributes=READER, expires_at=NEVER, approval_ref=ticket
    )
    answer = post_request.sync(client=client, body=body, idempotency_key=key_of("grant", ticket, target, person))

    if isinstance(answer, models.Admitted):
        operation_id = answer.operation_id
    elif isinstance(answer, models.Proposed):
        print(f"Proposal {answer.proposal_id} waits for {', '.join(answer.approvers)}", flush=True)
        operation_id = follow_proposal(client, answer.proposal_id)
    elif isinstance(answer, models.BindingHeld) and answer.conflict == models.Conflict.ALREADY_SO:
        if answer.duplicate:
            print(f"{person} had access to {target} {AT_FIRST}")
            return
        operation_id = None
    else:
        stop_at(answer)

    # A repeated key gets the first request, which stays MERGED after a revoke.
    if operation_id and not follow_request(client, operation_id).access_exists:
        sys.exit(f"{person} {ENDED}")
    print(f"{person} has access to {target}")


def revoke(client: AuthenticatedClient, ticket: str, target: str, person: str) -> None:
    body = models.NewRequest(action=models.Action.REVOKE, subject_id=person, target_key=target, approval_ref=ticket)
    answer = post_request.sync(client=client, body=body, idempotency_key=key_of("revoke", ticket, target, person))

    if isinstance(answer, models.Admitted):
        if follow_request(client, answer.operation_id).access_exists:
            sys.exit(f"{person} has got the access again since this ticket; use a new ticket")
    elif isinstance(answer, models.BindingHeld) and answer.conflict == models.Conflict.ALREADY_SO:
        # A misspelt name has no access either, but the real person keeps it.
        if answer.unknown_subject:
            sys.exit(f"Muster has never seen {person}; check the spelling")
        if answer.unknown_target:
            sys.exit(f"Muster has never seen {target}; check the spelling")
        if answer.duplicate:
            print(f"{person} had no access to {target} {AT_FIRST}")
            return
    elif not isinstance(answer, models.RevokedProposal):
        stop_at(answer)
    print(f"{person} has no access to {target}")


def follow_proposal(client: AuthenticatedClient, proposal_id: str) -> str:
    """Returns the id of the request that the last approval has admitted."""
    while isinstance(proposal := get_proposal.sync(proposal_id, client=client), models.Proposal):
        if proposal.operation_id:
            return proposal.operation_id
        if proposal.status != models.ProposalStatus.OPEN:
            sys.exit(f"The proposal is {proposal.status}")
        time.sleep(1)
    stop_at(proposal)


def follow_request(client: AuthenticatedClient, operation_id: str) -> models.Request:
    """Returns the request when it is MERGED."""
    while (request := read_request(client, operation_id)).status in OPEN:
        time.sleep(1)
    if request.status != models.RequestStatus.MERGED:
        sys.exit(f"The request is {request.status} ({request.code}): {request.message}")
    return request


def read_request(client: AuthenticatedClient, operation_id: str) -> models.Request:
    request = get_request.sync(operation_id, client=client)
    if not isinstance(request, models.Request):
        stop_at(request)
    return request


def grant_all(client: AuthenticatedClient, ticket: str, target: str, persons: list[str]) -> None:
    """It does not wait, because the events say how each request ends."""
    items = [
        models.NewBatchItem(
            idempotency_key=key_of("grant", ticket, target, person),
            action=models.Action.GRANT,
            subject_id=person,
            target_key=target,
            attributes=READER,
            expires_at=NEVER,
            approval_ref=ticket,
        )
        for person in persons
    ]
    answer = post_batch.sync(client=client, body=models.PostBatchBody(requests=items))
    if not isinstance(answer, models.PostBatchResponse200):
        stop_at(answer)

    has_refusal = False
    for person, result in zip(persons, answer.results, strict=True):
        is_good, words = judge_item(client, result)
        print(f"{person}: {words}")
        has_refusal |= not is_good
    if has_refusal:
        sys.exit("Some persons do not get the access")


def judge_item(client: AuthenticatedClient, result: models.PostBatchResponse200ResultsItem) -> tuple[bool, str]:
    """Whether the person has the access or can still get it, and the words for the user."""
    if result.problem:
        if result.problem.conflict == models.Conflict.ALREADY_SO:
            return True, f"had it {AT_FIRST}" if result.problem.duplicate else "has it already"
        return False, result.problem.detail
    if isinstance(result.request, models.Proposed):
        return True, f"waits for approval by {', '.join(result.request.approvers)}"
    if not isinstance(result.request, models.Admitted):
        stop_at(result)
    if result.request.withdraw_requested:
        return False, "the request was withdrawn"
    if result.request.status in OPEN:
        return True, "accepted"

    # The key is repeated, and its request has ended.
    request = read_request(client, result.request.operation_id)
    if request.status != models.RequestStatus.MERGED:
        return False, f"the request is {request.status} ({request.code}): {request.message}"
    return (True, "has it already") if request.access_exists else (False, ENDED)


class Mirror:
    """Who has which access, by the events. A real portal stores this in its database, in one transaction for each event."""

    def __init__(self) -> None:
        self.seen: set[str] = set()
        # The newest merged grant or revoke of each person and target.
        self.newest: dict[tuple[str, str], dict[str, Any]] = {}

    def take(self, event: dict[str, Any]) -> None:
        if event["id"] in self.seen or not event["type"].startswith(("request.", "proposal.")):
            return
        self.seen.add(event["id"])

        # A person's commit has merged before Muster sees it, so its only event is request.admitted.
        is_by_hand = event["type"] == "request.admitted" and event["status"] == "MERGED"
        kind = "request.merged" if is_by_hand else event["type"]
        line = f"{kind} {event['action']} {event['subject_id']} {event['target_key']} {event.get('code', '')}".strip()

        if kind == "request.merged" and event["action"] != "change":
            access = (event["subject_id"].lower(), event["target_key"].lower())
            # After an outage, a grant can arrive after its revoke. All times have one format, so their texts sort correctly.
            if access in self.newest and event["at"] < self.newest[access]["at"]:
                print(f"outdated: {line}", flush=True)
                return
            self.newest[access] = event
        print(line, flush=True)


def listen(port: int) -> None:
    webhook = Webhook(os.environ["EVENTS_SIGNING_KEY"])
    mirror = Mirror()

    class Events(http.server.BaseHTTPRequestHandler):
        def do_POST(self) -> None:
            body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
            try:
                event = webhook.verify(body, dict(self.headers))
            except WebhookVerificationError:
                self.send_error(401)
                return

            mirror.take(event)
            self.send_response_only(204)
            self.end_headers()

    server = http.server.HTTPServer(("127.0.0.1", port), Events)
    print(f"Listening on port {port}", flush=True)
    server.serve_forever()


def main() -> None:
    match sys.argv[1:]:
        case ["whoami"]:
            whoami(connect())
        case ["grant", ticket, target, person]:
            grant(connect(), ticket, target, person)
        case ["grant-all", ticket, target, *persons]:
            grant_all(connect(), ticket, target, persons)
        case ["revoke", ticket, target, person]:
            revoke(connect(), ticket, target, person)
        case ["listen", port]:
            listen(int(port))
        case _:
            sys.exit(__doc__)


if __name__ == "__main__":
    main()
