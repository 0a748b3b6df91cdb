"""A small portal that gives accesses through Muster. docs/guides/SERVICE.md explains it.

usage: portal.py whoami
       portal.py grant TICKET TARGET PERSON
       portal.py grant-all TICKET TARGET PERSON...
       portal.py listen PORT
"""

import contextlib
import http.server
import os
import sys
import time
from typing import NoReturn

import httpx
from muster_client import AuthenticatedClient, models
from muster_client.api.default import get_me, get_proposal, get_request, post_batch, post_request
from standardwebhooks import Webhook, WebhookVerificationError

PAUSES_S = (1, 2, 4, 8, 16, 32)
READER = models.AttributesType0.from_dict({"role": "reader"})
# Without this, an access that is about to expire keeps its end, and Muster answers already_so.
NEVER = models.ExpiryType1.NEVER


class Retrying(httpx.HTTPTransport):
    """Repeats a call after 429, 5xx or no answer. It keeps its Idempotency-Key, so Muster admits it only once."""

    def handle_request(self, request: httpx.Request) -> httpx.Response:
        for pause_s in PAUSES_S:
            with contextlib.suppress(httpx.TransportError):
                answer = super().handle_request(request)
                if answer.status_code != 429 and answer.status_code < 500:
                    return answer
                answer.close()
                pause_s = max(pause_s, int(answer.headers.get("Retry-After", 0)))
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


def grant(client: AuthenticatedClient, ticket: str, target: str, person: str) -> None:
    body = models.NewRequest(
        action=models.Action.GRANT, subject_id=person, target_key=target, attributes=READER, expires_at=NEVER, approval_ref=ticket
    )
    answer = post_request.sync(client=client, body=body, idempotency_key=f"{ticket}:{target}:{person}")

    if isinstance(answer, models.Admitted):
        follow_request(client, answer.operation_id)
    elif isinstance(answer, models.Proposed):
        print(f"Proposal {answer.proposal_id} waits for {', '.join(answer.approvers)}", flush=True)
        follow_request(client, follow_proposal(client, answer.proposal_id))
    elif answer is None or answer.to_dict().get("conflict") != "already_so":
        stop_at(answer)
    print(f"{person} has access to {target}")


def follow_proposal(client: AuthenticatedClient, proposal_id: str) -> str:
    """Returns the id of the request that the last approval has admitted."""
    while isinstance(proposal := get_proposal.sync(proposal_id, client=client), models.Proposal):
        if proposal.operation_id:
            return proposal.operation_id
        if proposal.status != models.ProposalStatus.OPEN:
            sys.exit(f"The proposal is {proposal.status}")
        time.sleep(1)
    stop_at(proposal)


def follow_request(client: AuthenticatedClient, operation_id: str) -> None:
    while isinstance(request := get_request.sync(operation_id, client=client), models.Request):
        if request.status == models.RequestStatus.MERGED:
            return
        if request.status not in (models.RequestStatus.WAITING, models.RequestStatus.IN_BATCH):
            sys.exit(f"The request is {request.status} ({request.code}): {request.message}")
        time.sleep(1)
    stop_at(request)


def grant_all(client: AuthenticatedClient, ticket: str, target: str, persons: list[str]) -> None:
    """It does not wait, because the events say how each request ends."""
    items = [
        models.NewBatchItem(
            idempotency_key=f"{ticket}:{target}:{person}",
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
        if not result.problem:
            print(f"{person}: accepted")
        elif result.problem.to_dict().get("conflict") == "already_so":
            print(f"{person}: has it already")
        else:
            print(f"{person}: {result.problem.detail}")
            has_refusal = True
    if has_refusal:
        sys.exit("Muster has not accepted each request")


def listen(port: int) -> None:
    webhook = Webhook(os.environ["EVENTS_SIGNING_KEY"])
    # A real portal stores these ids in its database, together with what each event changes.
    seen: set[str] = set()

    class Events(http.server.BaseHTTPRequestHandler):
        def do_POST(self) -> None:
            body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
            try:
                event = webhook.verify(body, dict(self.headers))
            except WebhookVerificationError:
                self.send_error(401)
                return

            if event["id"] not in seen and event["type"].startswith(("request.", "proposal.")):
                # A person's commit has merged before Muster sees it, so its only event is request.admitted.
                is_by_hand = event["type"] == "request.admitted" and event["status"] == "MERGED"
                kind = "request.merged" if is_by_hand else event["type"]
                print(kind, event["action"], event["subject_id"], event["target_key"], event.get("code", ""), flush=True)
                seen.add(event["id"])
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
        case ["listen", port]:
            listen(int(port))
        case _:
            sys.exit(__doc__)


if __name__ == "__main__":
    main()
