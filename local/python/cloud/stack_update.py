"""Updates, rolls back and deletes stacks with Stage=prod, on a local cloud that enforces IAM.

usage: stack_update.py RELEASE FUNCTIONS PROGRAMS

The folder RELEASE has template.yaml and the programs of a release. FUNCTIONS/NAME/bootstrap are today's functions, and the folder
PROGRAMS has `local`. DATABASE_URL has an administrator of an empty server.
"""

import contextlib
import json
import os
import pathlib
import secrets
import subprocess
import sys
import tempfile
import urllib.error
import urllib.request
import zipfile
from collections.abc import Iterator
from typing import Any

import boto3
from botocore.auth import SigV4Auth
from botocore.awsrequest import AWSRequest

from cloud import local_cloud, stack
from cloud.issuer import Issuer
from cloud.stack import CODE_BUCKET, Json
from journey.database import ADMIN, HOST, Database
from journey.shell import LIMIT_S, eventually, same

PROJECT = "acme/access"
TOKEN = "token-of-the-forge"
# A copy of it must survive these characters.
WEBHOOK_TOKEN = 'first"\\secret'
USERS = ("admit", "claim-round", "settle", "sweep", "ops")
BY = {"actor": "olga", "reason": "a test"}


def uploaded(template_file: pathlib.Path, program: str) -> Json:
    """The template for the local cloud, with its own copy of the code. `program` is a path with {} for a function's name."""
    template = stack.transformed(template_file)
    stack.number_concurrency(template, {})
    for name, resource in list(template["Resources"].items()):
        # The local cloud has no TLS, and no alarms over several metrics.
        if name == "QueuesOverTls" or "Metrics" in resource["Properties"]:
            del template["Resources"][name]
        elif code := resource["Properties"].get("Code"):
            with tempfile.NamedTemporaryFile() as file:
                with zipfile.ZipFile(file.name, "w", zipfile.ZIP_DEFLATED, compresslevel=1) as archive:
                    archive.write(program.format(code["S3Key"].removesuffix(".zip")), "bootstrap")
                code["S3Key"] = secrets.token_hex(8)
                boto3.client("s3").upload_file(file.name, CODE_BUCKET, code["S3Key"])
    return template


class Stack:
    def __init__(self, name: str, **parameters: str) -> None:
        self.name = name
        self.issuer = Issuer("muster")
        self.parameters = parameters | {"JwtIssuer": self.issuer.url}
        self.outputs: dict[str, str] = {}

    def deploy(self, template: Json, fails_with: str = "", **changes: str) -> None:
        cloud = boto3.client("cloudformation")
        parameters = [{"ParameterKey": key, "ParameterValue": value} for key, value in (self.parameters | changes).items()]
        begin = cloud.update_stack if self.outputs else cloud.create_stack
        begin(StackName=self.name, TemplateURL=stack.upload_template(template), Parameters=parameters, Capabilities=["CAPABILITY_IAM"])
        found = stack.settled_stack(cloud, self.name)
        failures = stack.failures(cloud, self.name)
        if fails_with:
            assert found["StackStatus"].endswith("ROLLBACK_COMPLETE") and fails_with in failures, (found["StackStatus"], failures)
            return
        assert found["StackStatus"] in ("CREATE_COMPLETE", "UPDATE_COMPLETE"), failures
        self.parameters |= changes
        self.outputs = {one["OutputKey"]: one["OutputValue"] for one in found["Outputs"]}

    def delete(self) -> None:
        stack.delete({"stack": self.name})
        self.outputs = {}

    def invoke(self, function: str, event: Json) -> Any:
        answer = boto3.client("lambda").invoke(FunctionName=f"{self.name}-{function}", Payload=json.dumps(event))
        payload = json.load(answer["Payload"])
        assert "FunctionError" not in answer, payload
        return payload

    def call(self, path: str, body: Json | None = None, headers: dict[str, str] | None = None) -> tuple[int, Any]:
        url = f"{os.environ['AWS_ENDPOINT_URL']}/_aws/execute-api/{self.outputs['ApiId']}/$default{path}"
        data = None if body is None else json.dumps(body).encode()
        usual = {"Content-Type": "application/json", "Idempotency-Key": secrets.token_hex(8)}
        request = AWSRequest("POST" if data else "GET", url, usual | (headers or {}), data)
        if self.parameters["CallersSignInWith"] == "iam":
            SigV4Auth(boto3.Session().get_credentials(), "execute-api", local_cloud.REGION).add_auth(request)
        else:
            request.headers["Authorization"] = "Bearer " + self.issuer.token("olga", scope="muster", groups=["muster-operators"])
        try:
            with urllib.request.urlopen(urllib.request.Request(url, data, dict(request.headers))) as answer:
                return answer.status, json.loads(answer.read() or "null")
        except urllib.error.HTTPError as refusal:
            return refusal.code, refusal.read()

    def migrate_ahead_of(self, template: Json) -> None:
        """Runs the template's `migrate` before the deployment, as docs/reference/STACK.md says for a stack with your own secrets."""
        code = template["Resources"]["MigrateFunction"]["Properties"]["Code"]
        client = boto3.client("lambda")
        client.update_function_code(FunctionName=f"{self.name}-migrate", S3Bucket=CODE_BUCKET, S3Key=code["S3Key"])
        client.get_waiter("function_updated").wait(FunctionName=f"{self.name}-migrate")
        same(self.invoke("migrate", {})["version"], int(template["Resources"]["Migration"]["Properties"]["Schema"]))

    def set_partition(self) -> None:
        place = {"project": PROJECT, "target_branch": "main", "path_template": "access/{target_key}/{subject_id}.json"}
        order = {"action": "set_partition", "partition": "default", "allowed_prefixes": ["access/"]}
        same(self.invoke("ops", order | place | BY)["outcome"], "done")

    def lands(self, when: str) -> None:
        status, request = self.call("/requests", {"subject_id": secrets.token_hex(4), "target_key": "db", "action": "grant"})
        assert status == 201, (when, request)

        def is_merged() -> bool:
            self.invoke("sweep", {})
            return bool(self.call(f"/requests/{request['operation_id']}")[1]["status"] == "MERGED")

        eventually(f"a merge {when}", is_merged)
        print(f"{self.name}: a request lands {when}", flush=True)

    def accepts_webhook(self, token: str) -> bool:
        status, answer = self.call("/webhooks/gitlab", {"object_kind": "note"}, {"X-Gitlab-Token": token, "X-Gitlab-Event": "Note Hook"})
        assert status < 300 or status == 401, answer
        return status != 401


def create_secret(name: str, **values: str) -> Any:
    return boto3.client("secretsmanager").create_secret(Name=name, SecretString=json.dumps(values))


def store(reference: str, text: str) -> None:
    boto3.client("secretsmanager").put_secret_value(SecretId=reference.split("#")[0], SecretString=text)


def all_secrets() -> dict[str, str]:
    client = boto3.client("secretsmanager")
    return {one["Name"]: client.get_secret_value(SecretId=one["ARN"])["SecretString"] for one in client.list_secrets()["SecretList"]}


def released_stack_goes_on_working(site: Stack, database: Database, released: Json, today: Json) -> None:
    name = site.name
    password = secrets.token_hex(16)
    values = {"gitlab_token": TOKEN, "webhook_token": WEBHOOK_TOKEN, "notify_url": f"{site.issuer.url}/chat"}
    version = create_secret(name, **values)["VersionId"]
    create_secret(f"{name}/migrate", database_url=database.create(name))
    for user in USERS:
        create_secret(f"{name}/{user}", database_url=f"mysql://{name}_{user}:{password}@{HOST}:{database.port}/{name}")

    def visible() -> list[bool]:
        listed = json.dumps(boto3.client("lambda").list_functions()["Functions"])
        return [json.dumps(value)[1:-1] in listed for value in (password, *values.values())]

    site.deploy(released, SecretName=name, NotifyForm="json")
    site.invoke("migrate", {})
    site.set_partition()
    site.lands("on the release")

    site.migrate_ahead_of(today)
    site.lands("on the release with the new schema")
    site.deploy(today)
    site.lands("after the update")
    assert not any(visible()) and site.accepts_webhook(WEBHOOK_TOKEN)
    same(site.invoke("notify", {"Records": []}), {"batchItemFailures": []})
    resources = boto3.client("cloudformation").describe_stack_resources(StackName=name)["StackResources"]
    assert not [one for one in resources if one["ResourceType"].startswith("Custom::")], "the update needs a route to S3"
    same(site.invoke("migrate", {})["applied"], [])
    status, answer = site.call("/ops", {"action": "round"})
    assert status == 200, answer

    store(name, json.dumps(values | {"webhook_token": "second", "gitlab_token": "wrong"}))
    # AWS reads a secret again when it updates the resource. The local cloud does so only if the resource's text has changed.
    site.deploy(json.loads(json.dumps(today).replace("${SecretsReadAt}", "2")), SecretsReadAt="2")
    assert site.accepts_webhook("second") and not site.accepts_webhook(WEBHOOK_TOKEN)
    site.deploy(today, SecretVersionId=version)
    site.lands("with the first version of the secret")
    site.deploy(released)
    site.lands("after the rollback")
    site.delete()


def generated_stack_keeps_its_data(site: Stack, database: Database, today: Json) -> None:
    administrator = create_secret("rds", username=ADMIN, password=database.password)["ARN"]
    site.deploy(today, DatabaseHost=HOST, DatabasePort=str(database.port), DatabaseAdminSecret=administrator, DatabaseName=site.name)
    store(site.outputs["ForgeTokenSecret"], json.dumps({"forge_token": TOKEN}))
    store(site.outputs["CallersSecret"], "# Ours\n")
    site.set_partition()
    site.lands("without a manual migration")

    stored = all_secrets()
    site.deploy(today, SecretsReadAt="2", LogRetentionDays="7")
    site.deploy(today, fails_with="DATABASE_CA", DatabaseCa=f"{database.certificate}.missing", SecretsReadAt="3")
    site.deploy(today, fails_with="another installation of Muster uses this database", DatabaseName="jwt")
    database.rows(f"ALTER USER {ADMIN} ACCOUNT LOCK")
    site.deploy(today, fails_with="Account is locked", SecretsReadAt="4")
    database.rows(f"ALTER USER {ADMIN} ACCOUNT UNLOCK")
    Stack("second", **site.parameters).deploy(today, fails_with=f"stack/{site.name} uses this database")
    same({name: text for name, text in all_secrets().items() if name in stored}, stored)
    site.lands("after an update and three failed updates")

    provider = f"arn:aws:lambda:{local_cloud.REGION}:000000000000:capacity-provider:ours"
    site.deploy(today, AdmitCapacityProviderArn=provider)
    same(boto3.client("lambda").get_function_configuration(FunctionName=f"{site.name}-admit-managed")["MemorySize"], 2048)
    site.lands("after admit was replaced")

    accesses = database.rows(f"SELECT * FROM {site.name}.binding")
    same(len(accesses), 3)
    site.delete()
    boto3.client("logs").delete_log_group(logGroupName=f"/muster/{site.name}")
    boto3.client("logs").delete_log_group(logGroupName=f"/aws/vendedlogs/{site.name}-api")
    site.deploy(today)
    same(database.rows(f"SELECT * FROM {site.name}.binding"), accesses)
    store(site.outputs["ForgeTokenSecret"], json.dumps({"forge_token": TOKEN}))
    site.lands("after the stack was deleted and created again")


@contextlib.contextmanager
def forge(local: pathlib.Path, repository: pathlib.Path) -> Iterator[str]:
    command = [str(local), "gitlab", "--project", PROJECT, "--token", TOKEN, "--repository", str(repository)]
    with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as process:
        try:
            assert process.stdout
            yield process.stdout.readline().strip()
        finally:
            process.terminate()


def main(release: pathlib.Path, functions: pathlib.Path, programs: pathlib.Path) -> None:
    stack.DEPLOY_LIMIT_S = LIMIT_S
    with contextlib.ExitStack() as running:
        folder = pathlib.Path(running.enter_context(tempfile.TemporaryDirectory()))
        database = Database(folder)
        cloud, endpoint = local_cloud.start(folder)
        running.enter_context(cloud)
        running.callback(cloud.terminate)
        # No setting of the developer may lead a call to AWS.
        variables = local_cloud.environment(endpoint)
        os.environ.clear()
        os.environ.update(variables, AWS_CONFIG_FILE=os.devnull)
        boto3.client("s3").create_bucket(Bucket=CODE_BUCKET, CreateBucketConfiguration={"LocationConstraint": local_cloud.REGION})
        released = uploaded(release / "template.yaml", f"{release}/{{}}")
        today = uploaded(local_cloud.HERE.parents[2] / "template.yaml", f"{functions}/{{}}/bootstrap")

        def site(mode: str, **more: str) -> Stack:
            url = running.enter_context(forge(programs / "local", folder / f"{mode}.git"))
            return Stack(mode, CallersSignInWith=mode, ForgeUrl=url, DatabaseCa=str(database.certificate), **more)

        released_stack_goes_on_working(site("jwt", JwtScopes="muster"), database, released, today)
        owner = boto3.client("sts").get_caller_identity()["Arn"]
        released_stack_goes_on_working(site("iam", OperatorClaim="userArn", OperatorValue=owner), database, released, today)
        generated_stack_keeps_its_data(site("tokens"), database, today)
    print("stack-update: 2 released stacks and 1 new stack work after updates and rollbacks")


if __name__ == "__main__":
    if len(sys.argv) != 4:
        sys.exit(__doc__)
    main(*(pathlib.Path(one).resolve() for one in sys.argv[1:]))
