"""Muster as the functions of template.yaml, with Stage=prod, in a local cloud that enforces IAM."""

import contextlib
import dataclasses
import functools
import http.server
import json
import pathlib
import sys
import threading
from collections.abc import Iterator
from typing import Any

import boto3
from samtranslator.yaml_helper import yaml_parse

from cloud import local_cloud
from cloud.stack import failures, settled_stack
from journey.database import ADMIN, HOST
from journey.deployment import Deployment
from journey.repository import Repository
from journey.shell import WRONG, stop

STAGING = "staging"
# The stack beside it has the name that the guide proposes, so a command that guesses a name finds this one.
PRODUCTION = "muster"


@dataclasses.dataclass(frozen=True)
class Stack:
    name: str
    url: str
    database: str
    outputs: dict[str, str]


class QuietFiles(http.server.SimpleHTTPRequestHandler):
    def log_message(self, format: str, *args: Any) -> None:
        pass


class OnStack(Deployment):
    name = "stack"
    setup = f"setup --stack {STAGING}"
    database_name = f"journey_{STAGING}"
    received: tuple[str, ...] = ()
    endpoint: str
    staging: Stack
    production: Stack
    production_repository: Repository
    production_at_start: dict[str, Any]

    def start_cloud(self) -> None:
        cloud, self.endpoint = local_cloud.start(self.folder)
        self.running.callback(stop, cloud)
        self.installer = self.installer.given(**local_cloud.environment(self.endpoint))

    def serve_files(self, folder: pathlib.Path) -> str:
        """Returns the address of this new folder."""
        folder.mkdir()
        server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), functools.partial(QuietFiles, directory=str(folder)))
        threading.Thread(target=server.serve_forever, daemon=True).start()
        self.running.callback(server.shutdown)
        return f"http://127.0.0.1:{server.server_port}"

    def aws(self, service: str) -> Any:
        """A client of the account's owner."""
        keys = {"aws_access_key_id": "test", "aws_secret_access_key": "test"}
        return boto3.client(service, endpoint_url=self.endpoint, region_name=local_cloud.REGION, **keys)

    def deploy(self, name: str, **more: str) -> Stack:
        database = f"journey_{name}"
        self.database.create(database)
        admin = json.dumps({"username": ADMIN, "password": self.database.password})
        parameters = {
            "Stage": "prod",
            "Forge": "gitea",
            "ForgeUrl": self.repository.forge_url,
            "DatabaseHost": HOST,
            "DatabasePort": str(self.database.port),
            "DatabaseName": database,
            "DatabaseCa": str(self.database.certificate),
            "DatabaseAdminSecret": self.aws("secretsmanager").create_secret(Name=f"rds-{name}", SecretString=admin)["ARN"],
        } | more
        template = yaml_parse(self.release.template.read_text())
        # The local cloud has no TLS, and no alarms over several metrics.
        without = ["QueuesOverTls", *(key for key, one in template["Resources"].items() if "Metrics" in one.get("Properties", {}))]
        files = {"template": str(self.release.template), "functions": str(self.release.functions)}
        wanted = json.dumps({"stack": name, "parameters": parameters, "without": without} | files)
        outputs = json.loads(self.installer.run(sys.executable, str(local_cloud.HERE / "stack.py"), "deploy", typed=wanted))["outputs"]
        self.reserve_concurrency(name, template)
        return Stack(name, f"{self.endpoint}/_aws/execute-api/{outputs['ApiId']}/$default", database, outputs)

    def update(self, name: str, overrides: dict[str, str]) -> None:
        """As `sam deploy --parameter-overrides`: the other parameters keep their values."""
        client = self.aws("cloudformation")
        known = {one["ParameterKey"] for one in settled_stack(client, name)["Parameters"]}
        kept = [{"ParameterKey": key, "UsePreviousValue": True} for key in sorted(known - set(overrides))]
        changed = [{"ParameterKey": key, "ParameterValue": value} for key, value in overrides.items()]
        client.update_stack(StackName=name, UsePreviousTemplate=True, Parameters=[*kept, *changed], Capabilities=["CAPABILITY_NAMED_IAM"])
        assert settled_stack(client, name)["StackStatus"] == "UPDATE_COMPLETE", failures(client, name)

    def reserve_concurrency(self, stack: str, template: dict[str, Any]) -> None:
        """The local cloud ignores the reservations of a template, but obeys those of its API."""
        client = self.aws("lambda")
        for resource in self.aws("cloudformation").describe_stack_resources(StackName=stack)["StackResources"]:
            if resource["ResourceType"] == "AWS::Lambda::Function":
                count = template["Resources"][resource["LogicalResourceId"]]["Properties"].get("ReservedConcurrentExecutions")
                while isinstance(count, dict):
                    count = count["Fn::If"][1] if "Fn::If" in count else template["Parameters"][count["Ref"]]["Default"]
                if count is not None:
                    client.put_function_concurrency(FunctionName=resource["PhysicalResourceId"], ReservedConcurrentExecutions=count)

    @contextlib.contextmanager
    def without_rounds(self) -> Iterator[None]:
        """Lambda also refuses each invocation of claim-round, as if all its sandboxes were busy."""
        client = self.aws("lambda")
        name = f"{STAGING}-claim-round"
        count = client.get_function_concurrency(FunctionName=name)["ReservedConcurrentExecutions"]
        with super().without_rounds():
            client.put_function_concurrency(FunctionName=name, ReservedConcurrentExecutions=0)
            yield
            client.put_function_concurrency(FunctionName=name, ReservedConcurrentExecutions=count)

    def secret(self, reference: str) -> str:
        """The value of `SECRET` or `SECRET#KEY`."""
        name, *key = reference.split("#")
        text = self.aws("secretsmanager").get_secret_value(SecretId=name)["SecretString"]
        return str(json.loads(text).get(key[0], "") if key else text)

    def secrets(self) -> dict[str, str]:
        pages = self.aws("secretsmanager").get_paginator("list_secrets").paginate()
        return {one["Name"]: self.secret(one["Name"]) for page in pages for one in page["SecretList"]}

    def invoke(self, function: str, event: dict[str, Any]) -> Any:
        return json.load(self.aws("lambda").invoke(FunctionName=function, Payload=json.dumps(event).encode())["Payload"])

    def hurry_next_look(self) -> None:
        super().hurry_next_look()
        # Lambda may refuse this sweep while the scheduled one runs.
        client = self.aws("lambda")
        with contextlib.suppress(client.exceptions.TooManyRequestsException):
            client.invoke(FunctionName=f"{STAGING}-sweep", Payload=b"{}")

    def open_to_team(self, callers: str) -> str:
        file = self.folder / "callers.toml"
        line = f"{self.setup} --callers '{file}' --yes"
        file.write_text(callers.replace("audience", "audiance"))
        self.installer.muster(line, exits=WRONG, says="line 7: unknown field `audiance`")
        file.write_text(callers)
        self.installer.muster(line, says="accepts the token portal")
        return self.secret(self.staging.outputs["WebhookTokenSecret"])

    def signing_key(self) -> str:
        return self.secret(self.staging.outputs["EventsSigningKeySecret"])

    def events(self) -> list[str]:
        client = self.aws("sqs")
        queue = self.staging.outputs["EventsQueueUrl"]
        while messages := client.receive_message(QueueUrl=queue, MaxNumberOfMessages=10, WaitTimeSeconds=0).get("Messages"):
            self.received += tuple(message["Body"] for message in messages)
        return list(self.received)

    def log(self) -> list[str]:
        return self.log_of(STAGING)

    def log_of(self, stack: str) -> list[str]:
        client = self.aws("logs")
        groups = [one["logGroupName"] for one in client.describe_log_groups()["logGroups"] if f"/{stack}" in one["logGroupName"]]
        pages = [page for group in groups for page in client.get_paginator("filter_log_events").paginate(logGroupName=group)]
        events = sorted((event["timestamp"], event["message"]) for page in pages for event in page["events"])
        return [text for _, text in events if not text.startswith(("START ", "END ", "REPORT "))]
