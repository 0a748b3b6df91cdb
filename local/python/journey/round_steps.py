"""The steps that follow docs/guides/ROUNDS.md on a stack. They run after those of program_steps.py, whose rules allow the request."""

import json
import re
from collections.abc import Callable
from typing import Any

from guides import rounds_guide
from guides.rounds_guide import Example
from journey.on_stack import STAGING, OnStack
from journey.program_steps import in_portal
from journey.release import CHECKOUT
from journey.shell import eventually, same

ALL: list[Callable[[OnStack], None]] = []
step = ALL.append

# A new block in the guide fails here, until a step runs it.
HELPER, REQUEST, SCHEDULE, INVOCATION, CONSOLE_EVENT, MESSAGE, SWEEP = rounds_guide.examples("On AWS")
# For SQS, the AWS CLI 1 ignores AWS_ENDPOINT_URL, and would call AWS. It obeys the option.
LOCAL_AWS = 'aws() { command aws --endpoint-url "${AWS_ENDPOINT_URL:?}" "$@"; }'


def run(site: OnStack, commands: str) -> str:
    """Runs them for the stack `staging`, with AWS credentials and the portal's token."""
    script = re.sub(r"(?<=name )muster\b", STAGING, f"{LOCAL_AWS}\n{HELPER.text}\n{commands}")
    # Lambda refuses an invocation while scheduled ones use all sandboxes of the function.
    shell = in_portal(site, site.installer).given(MUSTER_TOKEN=site.portal_token["token"], AWS_MAX_ATTEMPTS="10")
    return shell.inside(CHECKOUT).run("bash", "-ec", script)


def compare(example: Example, printed: str) -> Any:
    """Returns the first JSON value of the answer."""
    assert example.shows(printed), f"$ {example.text}\n{printed}\nThe guide shows:\n{example.answer}"
    return json.JSONDecoder().raw_decode(printed)[0]


def invoke(site: OnStack, function: str, event: str) -> str:
    """As the tab Test of the Lambda console does."""
    answer: bytes = site.aws("lambda").invoke(FunctionName=f"{STAGING}-{function}", Payload=event.encode())["Payload"].read()
    return answer.decode()


def sample(name: str) -> str:
    return (CHECKOUT / f"events/{name}.json").read_text()


def count_in_log(site: OnStack, *texts: str) -> int:
    return sum(all(text in line for text in texts) for line in site.log())


@step
def the_schedule_of_rounds_is_as_the_guide_says(site: OnStack) -> None:
    same(run(site, SCHEDULE.text).strip(), SCHEDULE.answer)

    event = site.aws("scheduler").get_schedule(Name=f"{STAGING}-claim-round")["Target"]["Input"]
    same(json.loads(event), json.loads(sample("schedule")))


@step
def a_round_by_hand_claims_a_request_and_a_second_round_names_its_batch(site: OnStack) -> None:
    olga = site.person("olga")
    same(json.loads(CONSOLE_EVENT.text), json.loads(sample("claim-round-full")))

    # Only a round by hand takes fewer requests than `min_requests`.
    olga.muster("partition set default --set min_requests=2 --set max_wait_s=3600 -m 'rounds by hand'")
    with site.repository.with_stopped_ci():
        request = compare(REQUEST, run(site, REQUEST.text))["operation_id"]
        [first] = compare(INVOCATION, run(site, INVOCATION.text))["rounds"]
        [second] = compare(CONSOLE_EVENT, invoke(site, "claim-round", CONSOLE_EVENT.text))["rounds"]
    same((first["members"], second["batch_id"]), ([request], first["batch_id"]))

    site.portal().muster(f"watch {request}", says="MERGED")
    same([one["outcome"] for one in json.loads(invoke(site, "claim-round", "{}"))["rounds"]], ["nothing_to_claim"])
    olga.muster("partition set default --set min_requests=1 --set max_wait_s=300 -m 'as before'")


@step
def settle_follows_a_status_message_and_drops_a_bad_one(site: OnStack) -> None:
    # The first merge request has merged long ago, so no other message names it.
    [(batch,)] = site.database.rows(f"SELECT id FROM `{site.database_name}`.merge_batch WHERE mr_iid = 1")
    settlement = ('"event":"settlement"', f'"batch":"{batch}"')
    earlier = count_in_log(site, *settlement)
    project_id = site.repository.api("GET", site.repository.path)["id"]
    run(site, MESSAGE.text.replace('"project_id": 7', f'"project_id": {project_id}'))
    eventually("the settlement of the named batch", lambda: count_in_log(site, *settlement) > earlier)

    unreadable = json.loads(run(site, MESSAGE.text.replace('"v": 1', "no JSON")))["MessageId"]
    eventually("the alarm for the unreadable message", lambda: count_in_log(site, "unreadable_status_event", unreadable))

    for name in ("sqs-mr-status", "sqs-mr-status-garbage"):
        compare(MESSAGE, invoke(site, "settle", sample(name)))


@step
def a_sweep_by_hand_answers_with_its_report(site: OnStack) -> None:
    compare(SWEEP, run(site, SWEEP.text))
