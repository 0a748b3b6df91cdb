"""Follows docs/guides/AWS.md with the real SAM CLI on a local cloud: install, team, upgrade.

usage: stack_install.py FUNCTIONS PROGRAMS

FUNCTIONS/NAME/bootstrap are the functions, and the folder PROGRAMS has `muster`. It needs `local with-mysql` and `local with-gitea`.
"""

import contextlib
import json
import os
import pathlib
import re
import sys
import tempfile
from collections.abc import Iterator
from typing import Any

import boto3
from samtranslator.yaml_helper import yaml_parse

from cloud import check_template, local_cloud, stack
from cloud.issuer import Issuer
from journey.chat import Chat
from journey.database import ADMIN, HOST, Database
from journey.release import CHECKOUT
from journey.repository import FILES, Repository
from journey.shell import NOT_FOUND, REFUSED, WRONG, Shell, same, stop

# SAM must keep the space on its command line and in samconfig.toml.
OPERATORS = "acme:on call"


class Account:
    """A local cloud with a network stack."""

    def __init__(self, shell: Shell, functions: pathlib.Path) -> None:
        self.shell = shell
        self.functions = functions
        self.database = Database(shell.folder)
        self.create_network()

    def aws(self, service: str) -> Any:
        keys = {"aws_access_key_id": "test", "aws_secret_access_key": "test"}
        return boto3.client(service, endpoint_url=self.shell.variables["AWS_ENDPOINT_URL"], region_name=local_cloud.REGION, **keys)

    def logged_errors(self) -> list[str]:
        logs = self.aws("logs")
        groups = [one["logGroupName"] for one in logs.describe_log_groups()["logGroups"]]
        events = [event for group in groups for event in logs.filter_log_events(logGroupName=group)["events"]]
        return [event["message"] for event in sorted(events, key=lambda event: event["timestamp"]) if "ERROR" in event["message"]]

    def create_network(self) -> None:
        """The local cloud has no NAT gateway and runs no RDS. So this stack has only the outputs of templates/network.yaml."""
        administrator = json.dumps({"username": ADMIN, "password": self.database.password})
        values = {
            "VpcId": {"Ref": "Vpc"},
            "SubnetIds": "subnet-0a,subnet-0b",
            "DatabaseHost": HOST,
            "DatabasePort": str(self.database.port),
            "DatabaseName": "muster",
            "DatabaseAdminSecret": self.aws("secretsmanager").create_secret(Name="rds!db-1", SecretString=administrator)["ARN"],
            "DatabaseSecurityGroup": "sg-0a",
            "DatabaseInstance": "muster-network",
        }
        outputs = {name: {"Value": values[name]} for name in yaml_parse((CHECKOUT / "templates/network.yaml").read_text())["Outputs"]}
        template = {"Resources": {"Vpc": {"Type": "AWS::EC2::VPC", "Properties": {"CidrBlock": "10.42.0.0/22"}}}, "Outputs": outputs}
        self.aws("cloudformation").create_stack(StackName="muster-network", TemplateBody=json.dumps(template))
        same(stack.settled_stack(self.aws("cloudformation"), "muster-network")["StackStatus"], "CREATE_COMPLETE")

    def build(self, name: str, version: str) -> Shell:
        """Stands for `sam build` in the folder with this name. Each version restarts the functions, as new code does."""
        template = json.loads(json.dumps(yaml_parse((CHECKOUT / "template.yaml").read_text())))
        template["Parameters"]["DatabaseCa"]["Default"] = str(self.database.certificate)
        template["Globals"]["Function"].pop("CodeUri")
        for key, resource in template["Resources"].items():
            properties = resource["Properties"]
            # The local cloud has no TLS, no single rules of security groups, and no alarms over several metrics.
            if key in ("QueuesOverTls", "DatabaseIngress") or "Metrics" in properties:
                resource.update(Type="AWS::CloudFormation::WaitConditionHandle", Properties={})
            elif resource["Type"].endswith("::Function"):
                program = self.functions / resource.pop("Metadata")["BuildProperties"]["Binary"] / "bootstrap"
                properties["Code" if "Code" in properties else "CodeUri"] = str(stack.zipped(program))
                properties["Environment"]["Variables"]["VERSION"] = version
                stack.number_concurrency(template | {"Resources": properties.get("Events", {})}, {})
        folder = self.shell.folder / name
        folder.mkdir(exist_ok=True)
        (folder / "template.yaml").write_text(json.dumps(template))
        return self.shell.inside(folder)


@contextlib.contextmanager
def local_account(functions: pathlib.Path, programs: pathlib.Path) -> Iterator[Account]:
    sam = check_template.installed("venv-sam", check_template.SAM)
    with tempfile.TemporaryDirectory() as folder, contextlib.ExitStack() as running:
        cloud, endpoint = local_cloud.start(pathlib.Path(folder))
        running.callback(stop, cloud)
        variables = {"PATH": f"{programs}:{sam}:{os.environ['PATH']}", "HOME": folder, "USER": "olga", "SAM_CLI_TELEMETRY": "0"}
        account = Account(Shell(programs / "muster", pathlib.Path(folder), local_cloud.environment(endpoint) | variables), functions)
        try:
            yield account
        except AssertionError:
            print("The functions' errors:", *account.logged_errors()[-10:], sep="\n")
            raise


class Installation:
    def __init__(self, account: Account, name: str) -> None:
        self.account = account
        self.name = name
        self.setup = f"setup --stack {name}"
        self.source = account.build(f"source-of-{name}", "1")
        self.people = Issuer("page")
        self.people.documents["/.well-known/openid-configuration"]["token_endpoint"] = f"{self.people.url}/token"
        self.chat = Chat()
        self.repository = Repository(name, FILES)
        self.checkout = self.repository.clone(account.shell)

    def described(self, kind: str) -> dict[str, str]:
        """`kind`: Parameter or Output."""
        found = stack.settled_stack(self.account.aws("cloudformation"), self.name)
        return {one[f"{kind}Key"]: one[f"{kind}Value"] for one in found[f"{kind}s"]}

    def secret(self, output: str) -> str:
        name = self.described("Output")[output].split("#")[0]
        return str(self.account.aws("secretsmanager").get_secret_value(SecretId=name)["SecretString"])

    def deploy(self, command: str) -> None:
        # Enter answers each question of --guided. Any other question ends the command.
        self.source.run("sh", "-c", command, typed="\n" * 200 if "--guided" in command else "", says="Successfully created/updated stack")

    def install(self, more: str = "") -> None:
        self.deploy(self.checkout.muster(f"{self.setup} --alarm-email ops@example.com", exits=NOT_FOUND).strip() + more)
        self.checkout.given(FORGE_TOKEN=self.repository.muster_token).muster(f"{self.setup} --yes", says="Recorded 4 accesses")

    def add_team(self, without: str = "") -> None:
        provider = f"--provider dex --issuer {self.people.url} --client-id page --login-client-id command"
        line = f"{self.setup} --team {provider} --members acme:dev --operators '{OPERATORS}' --chat slack --yes"
        shell = self.checkout.given(NOTIFY_URL=self.chat.url)
        self.deploy(command_in(shell.muster(line)).replace(without, ""))
        shell.muster(f"{self.setup} --team --chat slack --yes", says="Stored the chat's address")

    def upgrade(self, version: str, command: str) -> None:
        before = self.described("Parameter")
        self.account.build(self.source.folder.name, version)
        self.deploy(command.replace("--stack-name muster ", f"--stack-name {self.name} "))
        same(self.described("Parameter"), before)
        assert self.chat.url in self.secret("NotifyUrlSecret"), "the chat's address is lost"
        assert self.operator().answer("whoami")["is_operator"], "Olga is no operator"
        print(f"{self.name}: sign-in and chat stay after `{command}`", flush=True)

    def operator(self) -> Shell:
        token = self.people.token("olga", email="olga@example.com", email_verified=True, groups=[OPERATORS])
        return self.checkout.given(MUSTER_PROFILE=self.name, MUSTER_TOKEN=token)


def command_in(text: str) -> str:
    return str(re.findall(r"^ +(sam deploy .*)", text, re.MULTILINE)[0])


def upgrade_of_the_guide() -> str:
    return command_in((CHECKOUT / "docs/guides/AWS.md").read_text().partition("\n## Upgrade\n")[2])


def a_new_team_upgrades_in_another_folder(site: Installation) -> None:
    site.install()
    site.add_team()
    site.source = site.account.build("second-clone", "1")
    site.upgrade("2", upgrade_of_the_guide())


def a_team_that_began_with_guided_upgrades(site: Installation) -> None:
    site.install(" --guided")
    # Version 0.3.0 prints the command without this option, so samconfig.toml keeps the empty settings.
    site.add_team(without=" --save-params")
    assert r"JwtIssuer=\"\"" in (site.source.folder / "samconfig.toml").read_text(), "SAM has not saved the empty parameters"
    site.upgrade("2", upgrade_of_the_guide())
    site.deploy(command_in(site.checkout.muster(f"{site.setup} --team --members acme:dev,acme:qa --yes")))
    # The functions read this at their next start.
    site.account.aws("secretsmanager").put_secret_value(SecretId=site.described("Output")["CallersSecret"], SecretString="#\n[[tokens]]")
    site.upgrade("3", "sam deploy")


def the_mistake_in_the_callers_is_found_and_corrected(site: Installation) -> None:
    mistake = "line 2: unknown field `tokens`"
    site.operator().muster("doctor", exits=REFUSED, says=mistake)
    site.checkout.muster(f"{site.setup} --dry-run", exits=REFUSED, says=mistake)
    file = site.source.folder / "callers.toml"
    line = f"{site.setup} --callers {file.name}"
    entry = site.source.answer("token portal")["configuration"]
    file.write_text(entry)
    site.source.muster(f"{line} --yes", says="Stored.")
    file.write_text(site.source.answer("token portal")["configuration"])
    site.source.muster(f"{line} --dry-run", says="REMOVES the present entry for the token portal")
    file.write_text("")
    site.source.muster(f"{line} --yes", exits=WRONG, says="is empty")
    file.write_text("# Nobody\n")
    site.source.muster(f"{line} --dry-run", says="REMOVES the token portal")
    site.source.muster(line, exits=WRONG, says="add --yes")
    same(site.secret("CallersSecret"), entry)


def main(functions: pathlib.Path, programs: pathlib.Path) -> None:
    with local_account(functions, programs) as account:
        a_new_team_upgrades_in_another_folder(Installation(account, "muster"))
        guided = Installation(account, "guided")
        a_team_that_began_with_guided_upgrades(guided)
        the_mistake_in_the_callers_is_found_and_corrected(guided)
    print("stack-install: 2 stacks keep their sign-in and chat after 3 upgrades with SAM")


if __name__ == "__main__":
    if len(sys.argv) != 3:
        sys.exit(__doc__)
    main(*(pathlib.Path(one).resolve() for one in sys.argv[1:]))
