"""Checks that each function's role allows what the function needs, and that each statement is necessary.

usage: least_privilege.py

Starts a local cloud that enforces IAM (AUTH=true), and deploys template.yaml to it. For each function, it creates a role that
this script can assume, with the inline policies of the function's role. With this role it calls every action of every
statement, and the cloud must allow it. Then it removes one statement at a time: the cloud must refuse the actions of this
statement, and still allow those of the others. The cloud must also refuse actions on queues and secrets that no statement names.
"""

import json
import pathlib
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator
from typing import Any

import boto3
import botocore.exceptions
from botocore.config import Config

from cloud.local_cloud import REGION, environment, start

Statement = dict[str, Any]

HERE = pathlib.Path(__file__).resolve().parent
STACK = "muster"
FUNCTIONS = ("admit", "webhook", "claim-round", "settle", "sweep", "ops", "orders", "migrate", "notify", "program")
REFUSALS = ("AccessDenied", "AccessDeniedException", "AuthorizationError", "UnauthorizedOperation")


def main(arguments: list[str]) -> int:
    if arguments:
        sys.exit(__doc__)
    with tempfile.TemporaryDirectory() as folder:
        cloud, endpoint = start(pathlib.Path(folder))
        try:
            deploy(endpoint, programs(pathlib.Path(folder) / "functions"))
            breaches = [breach for name in FUNCTIONS for breach in examine(endpoint, name)]
        finally:
            cloud.terminate()
            cloud.wait(timeout=20)
    for breach in breaches:
        print(f"FAILED: {breach}")
    if not breaches:
        print("least privilege: the roles allow all necessary actions, and every statement is necessary")
    return 1 if breaches else 0


def programs(folder: pathlib.Path) -> str:
    """Writes programs that only fail. This script tests the roles, and never runs the functions."""
    for name in FUNCTIONS:
        bootstrap = folder / name / "bootstrap"
        bootstrap.parent.mkdir(parents=True)
        bootstrap.write_text("#!/bin/sh\nexit 1\n")
        bootstrap.chmod(0o755)
    return str(folder)


def deploy(endpoint: str, functions: str) -> None:
    parameters = {
        "Stage": "local",
        "DatabaseUrl": "mysql://nobody:nothing@127.0.0.1:9/none",
        "GitlabUrl": "http://127.0.0.1:9",
        "GitlabToken": "none",
        "WebhookToken": "none",
        "NotifyForm": "json",
        "NotifyUrl": "http://127.0.0.1:9",
        "EventsUrl": "http://127.0.0.1:9",
        # Rare schedules, so that the stack's own events do not disturb the calls of this script.
        "RoundSchedule": "rate(1 day)",
        "SweepSchedule": "rate(1 day)",
        "AuditSchedule": "rate(1 day)",
    }
    wanted = {"stack": STACK, "template": str(HERE.parents[2] / "template.yaml"), "functions": functions, "parameters": parameters}
    done = subprocess.run(
        [sys.executable, HERE / "stack.py", "deploy"], input=json.dumps(wanted), env=environment(endpoint), text=True, capture_output=True
    )
    if done.returncode != 0:
        sys.exit(f"the deployment of the template failed: {done.stderr[-2000:]}")
    secrets = client(endpoint, "secretsmanager")
    for name in (STACK, *(f"{STACK}/{name}" for name in FUNCTIONS)):
        secrets.create_secret(Name=name, SecretString="{}")


def client(endpoint: str, service: str, keys: dict[str, Any] | None = None) -> Any:
    keys = keys or {"AccessKeyId": "test", "SecretAccessKey": "test", "SessionToken": None}
    return boto3.client(
        service,
        endpoint_url=endpoint,
        region_name=REGION,
        aws_access_key_id=keys["AccessKeyId"],
        aws_secret_access_key=keys["SecretAccessKey"],
        aws_session_token=keys["SessionToken"],
        config=Config(retries={"max_attempts": 1}, connect_timeout=5, read_timeout=20),
    )


def examine(endpoint: str, name: str) -> Iterator[str]:
    iam = client(endpoint, "iam")
    configuration = client(endpoint, "lambda").get_function_configuration(FunctionName=f"{STACK}-{name}")
    role = configuration["Role"].rsplit("/", 1)[-1]
    [policy] = iam.list_role_policies(RoleName=role)["PolicyNames"]
    document = iam.get_role_policy(RoleName=role, PolicyName=policy)["PolicyDocument"]
    document = json.loads(document) if isinstance(document, str) else document
    statements = [as_judged_here(statement) for statement in document["Statement"]]
    trust = {"Version": "2012-10-17", "Statement": [{"Effect": "Allow", "Principal": {"AWS": "*"}, "Action": "sts:AssumeRole"}]}
    twin = iam.create_role(RoleName=f"as-{name}", AssumeRolePolicyDocument=json.dumps(trust))["Role"]
    keys = client(endpoint, "sts").assume_role(RoleArn=twin["Arn"], RoleSessionName="test")["Credentials"]

    def give(given: list[Statement]) -> None:
        body = json.dumps({"Version": "2012-10-17", "Statement": given})
        iam.put_role_policy(RoleName=f"as-{name}", PolicyName="its", PolicyDocument=body)

    def allowed(action: str, on: str) -> bool:
        return call(endpoint, keys, action, on)

    def rights(of: list[Statement]) -> list[tuple[str, str]]:
        return [(action, on) for one in of for action in listed(one["Action"]) for on in listed(one["Resource"])]

    give(statements)
    for action, on in rights(statements):
        if not allowed(action, on):
            yield f"{name} needs {action} on {on}, but its role does not allow it"
    for action, on in foreign(statements, name):
        if allowed(action, on):
            yield f"{name} may {action} on {on}, but no statement allows it"
    for at, statement in enumerate(statements):
        others = statements[:at] + statements[at + 1 :]
        give(others or [{"Effect": "Allow", "Action": "iam:GetUser", "Resource": "arn:aws:iam::000000000000:user/nobody"}])
        for action, on in rights([statement]):
            if allowed(action, on):
                yield f"{name} may {action} on {on} without the statement that allows it"
        for action, on in rights(others):
            if not allowed(action, on):
                yield f"{name} may not {action} on {on} after the removal of another statement"
        print(f"{name:<12} {', '.join(listed(statement['Action'])):<72} allowed with the statement, refused without it", flush=True)


def as_judged_here(statement: Statement) -> Statement:
    """For log streams, AWS checks the stream's ARN, which the group's ARN with :* covers. This cloud checks the group's ARN."""
    if all(action.startswith("logs:") for action in listed(statement["Action"])):
        return statement | {"Resource": [on.removesuffix(":*") for on in listed(statement["Resource"])]}
    return statement


def listed(value: str | list[str]) -> list[str]:
    return value if isinstance(value, list) else [value]


def foreign(statements: list[Statement], name: str) -> Iterator[tuple[str, str]]:
    """Returns actions that other roles may do, on resources that this role may not use."""
    own = {on for one in statements for on in listed(one["Resource"])}
    account = "000000000000"
    other = "ops" if name not in ("ops", "orders") else "admit"
    for queue in (f"{STACK}-mr-status", f"{STACK}-events", f"{STACK}-notices", f"{STACK}-program"):
        arn = f"arn:aws:sqs:{REGION}:{account}:{queue}"
        if arn not in own:
            yield "sqs:SendMessage", arn
    # Only a function that calls the forge reads its token. Each function reads its own password, and migrate reads all passwords.
    for secret in (STACK, f"{STACK}/{other}"):
        arn = f"arn:aws:secretsmanager:{REGION}:{account}:secret:{secret}-??????"
        if arn not in own:
            yield "secretsmanager:GetSecretValue", arn
    yield "lambda:InvokeFunction", f"arn:aws:lambda:{REGION}:{account}:function:{STACK}-ops"


def call(endpoint: str, keys: dict[str, Any], action: str, on: str) -> bool:
    """Returns whether the role allows the call. Any other error, such as an invalid handle, means that the role allows it."""
    service, verb = action.split(":")
    last = on.split(":")[-1]
    one = client(endpoint, service, keys)
    queue = f"{endpoint}/000000000000/{last}"
    group = on.split(":log-group:")[-1].split(":")[0]
    stream = f"s-{time.monotonic_ns()}"
    calls = {
        "CreateLogStream": lambda: one.create_log_stream(logGroupName=group, logStreamName=stream),
        "PutLogEvents": lambda: one.put_log_events(
            logGroupName=group, logStreamName="s", logEvents=[{"timestamp": int(time.time() * 1000), "message": "m"}]
        ),
        "SendMessage": lambda: one.send_message(QueueUrl=queue, MessageBody="{}"),
        "ReceiveMessage": lambda: one.receive_message(QueueUrl=queue, WaitTimeSeconds=0),
        "DeleteMessage": lambda: one.delete_message(QueueUrl=queue, ReceiptHandle="none"),
        "ChangeMessageVisibility": lambda: one.change_message_visibility(QueueUrl=queue, ReceiptHandle="none", VisibilityTimeout=0),
        "GetQueueAttributes": lambda: one.get_queue_attributes(QueueUrl=queue, AttributeNames=["All"]),
        "InvokeFunction": lambda: one.invoke(FunctionName=last, InvocationType="DryRun"),
        "GetSecretValue": lambda: one.get_secret_value(SecretId=on.split(":secret:")[-1].removesuffix("-??????")),
    }
    try:
        calls[verb]()
    except botocore.exceptions.ClientError as error:
        return error.response["Error"]["Code"].rsplit(".", 1)[-1] not in REFUSALS
    return True


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
