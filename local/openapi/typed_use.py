"""Calls that the client from openapi-python-client must allow. `make check-openapi` checks their types."""

from muster_client import AuthenticatedClient, models
from muster_client.api.default import get_request, post_batch, post_request


def set_tag(client: AuthenticatedClient, path: str, build: int) -> str:
    change = models.NewChange(edits=[models.EntryEdit(path=path, at=["image", "tag"], set_=f"v{build}")])
    body = models.NewRequest(action=models.Action.CHANGE, sequence=build, change=change)

    answer = post_request.sync(client=client, body=body, idempotency_key=f"build-{build}")
    if isinstance(answer, models.Admitted):
        return answer.operation_id
    if isinstance(answer, models.StaleSequence):
        raise ValueError(f"build {answer.sequence} is later")
    if isinstance(answer, models.InvalidRequest):
        raise ValueError("; ".join(answer.errors))
    raise RuntimeError(answer)


def grant_all(client: AuthenticatedClient, persons: list[str]) -> list[int]:
    role = models.AttributesType0.from_dict({"role": "reader"})
    items = [
        models.NewBatchItem(idempotency_key=person, action=models.Action.GRANT, subject_id=person, target_key="billing-db", attributes=role)
        for person in persons
    ]

    answer = post_batch.sync(client=client, body=models.PostBatchBody(requests=items))
    if isinstance(answer, models.PostBatchResponse200):
        return [result.http_status for result in answer.results]
    raise RuntimeError(answer)


def status(client: AuthenticatedClient, operation_id: str) -> models.RequestStatus:
    answer = get_request.sync(operation_id, client=client)
    if isinstance(answer, models.Request):
        return answer.status
    raise RuntimeError(answer)
