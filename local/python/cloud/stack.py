"""Deploys template.yaml to the local cloud, and makes other calls that need an AWS client.

usage: stack.py COMMAND. It reads a JSON document from standard input and writes one to standard output; see the functions below.
AWS_ENDPOINT_URL, AWS_DEFAULT_REGION and credentials come from the environment, as for any AWS client.
"""

import concurrent.futures
import contextlib
import datetime
import json
import os
import pathlib
import platform
import sys
import time
import zipfile
from collections.abc import Callable
from typing import Any

import boto3
from samtranslator.translator.transform import transform as sam_transform
from samtranslator.yaml_helper import yaml_parse

# A JSON object: the input or output of a command, or a part of a template.
Json = dict[str, Any]

CODE_BUCKET = "muster-code"
DEPLOY_LIMIT_S = 60


def transform(wanted: Json) -> Json:
    """{"template": PATH} -> {"template": the CloudFormation template that AWS creates from it}."""
    return {"template": transformed(wanted["template"])}


def deploy(wanted: Json) -> Json:
    """{"stack", "template": PATH, "functions": FOLDER of NAME/bootstrap, "parameters": {…}} -> {"outputs": {…}}.

    "without": [LOGICAL ID…] omits these resources.
    """
    names = upload_code(pathlib.Path(wanted["functions"]))
    template = transformed(wanted["template"])
    for name in wanted.get("without", []):
        del template["Resources"][name]
    # The binaries are for this machine.
    architecture = "arm64" if platform.machine() in ("arm64", "aarch64") else "x86_64"
    parameters = {"Architecture": architecture} | wanted["parameters"]
    number_concurrency(template, parameters)
    cloudformation = boto3.client("cloudformation")
    delete_stack(cloudformation, wanted["stack"])  # An earlier run may have left it in a cloud that is still running.
    cloudformation.create_stack(
        StackName=wanted["stack"],
        TemplateURL=upload_template(template),  # CloudFormation accepts only 51,200 characters in the call.
        Parameters=[{"ParameterKey": key, "ParameterValue": value} for key, value in parameters.items()],
        Capabilities=["CAPABILITY_IAM", "CAPABILITY_NAMED_IAM"],
    )
    stack = settled_stack(cloudformation, wanted["stack"])
    if stack["StackStatus"] != "CREATE_COMPLETE":
        sys.exit(f"the deployment ended with {stack['StackStatus']}:\n{failures(cloudformation, wanted['stack'])}")
    outputs = {output["OutputKey"]: output["OutputValue"] for output in stack["Outputs"]}
    return {"outputs": outputs, "functions": names}


def number_concurrency(template: Json, parameters: dict[str, str]) -> None:
    """AWS converts a parameter to a number if the property needs one. MiniStack keeps the string, and then never reads the queue."""
    for resource in template["Resources"].values():
        scaling = resource.get("Properties", {}).get("ScalingConfig", {})
        name = scaling["MaximumConcurrency"].get("Ref") if isinstance(scaling.get("MaximumConcurrency"), dict) else None
        if name:
            scaling["MaximumConcurrency"] = int(parameters.get(name, template["Parameters"][name]["Default"]))


def delete(wanted: Json) -> Json:
    """{"stack"}: deletes the stack if there is one."""
    delete_stack(boto3.client("cloudformation"), wanted["stack"])
    return {}


def forward(wanted: Json) -> Json:
    """{"functions": {NAME: URL}, "timeout_s"}: sends calls of these functions to the URL instead of the deployed code."""
    client = boto3.client("lambda")
    for name, url in wanted["functions"].items():
        variables = client.get_function_configuration(FunctionName=name).get("Environment", {}).get("Variables", {})
        variables["MINISTACK_LAMBDA_PROXY_URL"] = url
        client.update_function_configuration(FunctionName=name, Environment={"Variables": variables}, Timeout=wanted["timeout_s"])
    return {}


def variables(wanted: Json) -> Json:
    """{"functions": [NAME…]} -> {NAME: {VARIABLE: VALUE}}: the environment variables of each function."""
    client = boto3.client("lambda")
    return {
        name: client.get_function_configuration(FunctionName=name).get("Environment", {}).get("Variables", {})
        for name in wanted["functions"]
    }


def once(wanted: Json) -> Json:
    """{"name", "seconds", "function_arn", "role_arn", "input"}: calls a function once, after this number of seconds."""
    at = datetime.datetime.now(datetime.timezone.utc) + datetime.timedelta(seconds=wanted["seconds"])
    boto3.client("scheduler").create_schedule(
        Name=wanted["name"],
        ScheduleExpression=f"at({at:%Y-%m-%dT%H:%M:%S})",
        FlexibleTimeWindow={"Mode": "OFF"},
        ActionAfterCompletion="DELETE",
        Target={"Arn": wanted["function_arn"], "RoleArn": wanted["role_arn"], "Input": wanted["input"]},
    )
    return {}


def logs(wanted: Json) -> Json:
    """{"functions": [NAME…], "since_ms"} -> {"lines": [{"function", "at_ms", "text"}…]} sorted by time."""
    client = boto3.client("logs")
    lines = []
    for name in wanted["functions"]:
        try:
            pages = client.get_paginator("filter_log_events").paginate(logGroupName=f"/aws/lambda/{name}", startTime=wanted["since_ms"])
            events = [event for page in pages for event in page["events"]]
        except client.exceptions.ResourceNotFoundException:
            continue  # The function was never called.
        lines += [{"function": name, "at_ms": event["timestamp"], "text": event["message"]} for event in events]
    return {"lines": sorted(lines, key=lambda line: line["at_ms"])}


def transformed(path: str | pathlib.Path) -> Json:
    # All uses of a YAML anchor are one object, and the transform changes objects. JSON gives each use its own copy.
    template = json.loads(json.dumps(yaml_parse(pathlib.Path(path).read_text())))
    # The transform needs the location of the code at deployment.
    template["Globals"]["Function"].pop("CodeUri", None)
    for resource in template["Resources"].values():
        binary = resource.get("Metadata", {}).get("BuildProperties", {}).get("Binary")
        if resource["Type"] == "AWS::Serverless::Function":
            resource["Properties"]["CodeUri"] = f"s3://{CODE_BUCKET}/{binary}.zip"
        elif resource["Type"] == "AWS::Lambda::Function":
            resource["Properties"]["Code"] = {"S3Bucket": CODE_BUCKET, "S3Key": f"{binary}.zip"}
    made: Json = sam_transform(template, {}, NoManagedPolicies())
    return made


class NoManagedPolicies:
    """The template uses no managed policies by name, so there are none to load."""

    def load(self) -> dict[str, str]:
        return {}


def upload_code(functions: pathlib.Path) -> list[str]:
    s3 = boto3.client("s3")
    with contextlib.suppress(s3.exceptions.BucketAlreadyOwnedByYou, s3.exceptions.BucketAlreadyExists):
        s3.create_bucket(Bucket=CODE_BUCKET, CreateBucketConfiguration={"LocationConstraint": s3.meta.region_name})
    bootstraps = sorted(functions.glob("*/bootstrap"))

    def upload(bootstrap: pathlib.Path) -> str:
        s3.upload_file(str(zipped(bootstrap)), CODE_BUCKET, f"{bootstrap.parent.name}.zip")
        return bootstrap.parent.name

    with concurrent.futures.ThreadPoolExecutor() as pool:
        return list(pool.map(upload, bootstraps))


def upload_template(template: Json) -> str:
    s3 = boto3.client("s3")
    s3.put_object(Bucket=CODE_BUCKET, Key="template.json", Body=json.dumps(template).encode())
    return f"{s3.meta.endpoint_url}/{CODE_BUCKET}/template.json"


def zipped(bootstrap: pathlib.Path) -> pathlib.Path:
    archive = bootstrap.with_name("code.zip")
    if not archive.exists() or archive.stat().st_mtime < bootstrap.stat().st_mtime:
        unfinished = archive.with_suffix(f".unfinished-{os.getpid()}")
        with zipfile.ZipFile(unfinished, "w", zipfile.ZIP_DEFLATED, compresslevel=1) as zip_file:
            zip_file.write(bootstrap, "bootstrap")
        unfinished.rename(archive)
    return archive


def delete_stack(cloudformation: Any, name: str) -> None:
    until = time.monotonic() + DEPLOY_LIMIT_S
    cloudformation.delete_stack(StackName=name)
    while True:
        try:
            stack = cloudformation.describe_stacks(StackName=name)["Stacks"][0]
        except cloudformation.exceptions.ClientError:
            return  # The stack does not exist.
        if stack["StackStatus"] == "DELETE_COMPLETE":
            return
        if stack["StackStatus"] == "DELETE_FAILED" or time.monotonic() > until:
            sys.exit(f"the old stack is {stack['StackStatus']}:\n{failures(cloudformation, name)}")
        time.sleep(0.1)


def settled_stack(cloudformation: Any, name: str) -> Json:
    until = time.monotonic() + DEPLOY_LIMIT_S
    while True:
        stack: Json = cloudformation.describe_stacks(StackName=name)["Stacks"][0]
        if not stack["StackStatus"].endswith("IN_PROGRESS"):
            return stack
        if time.monotonic() > until:
            sys.exit(f"the stack is {stack['StackStatus']} after {DEPLOY_LIMIT_S} s")
        time.sleep(0.1)


def failures(cloudformation: Any, name: str) -> str:
    events = cloudformation.describe_stack_events(StackName=name)["StackEvents"]
    return "\n".join(
        f"  {event['LogicalResourceId']}: {event.get('ResourceStatusReason', 'no reason given')}"
        for event in reversed(events)
        if event["ResourceStatus"].endswith("FAILED")
    )


COMMANDS: dict[str, Callable[[Json], Json]] = {
    command.__name__: command for command in (transform, deploy, delete, forward, variables, once, logs)
}

if __name__ == "__main__":
    if len(sys.argv) != 2 or sys.argv[1] not in COMMANDS:
        sys.exit(f"usage: stack.py {'|'.join(COMMANDS)}, with JSON on standard input")
    json.dump(COMMANDS[sys.argv[1]](json.load(sys.stdin)), sys.stdout)
