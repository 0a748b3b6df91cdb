"""The team's Muster as a stack. It is the production of the first part, which one person has set up with credentials of AWS."""

import re
import shlex

from journey.on_stack import PRODUCTION, OnStack
from journey.shell import Shell
from journey.team.company import Company
from journey.team.site import Team


class TeamOnStack(Team):
    name = "team on stack"
    setup = f"setup --stack {PRODUCTION} --profile production"

    def __init__(self, cloud: OnStack, company: Company) -> None:
        super().__init__(company, cloud.production_repository, cloud.installer.inside(cloud.folder / "production"))
        self.cloud = cloud
        self.url = cloud.production.url

    def start_for_one_person(self) -> Shell:
        return self.installer.given(MUSTER_PROFILE="production")

    def prepare(self, shell: Shell, line: str) -> None:
        shell.muster(f"{line} --dry-run", says="callers_sign_in_with = tokens")

    def use_new_settings(self, printed: str) -> None:
        [overrides] = re.findall(rf"sam deploy --stack-name {PRODUCTION} .*--parameter-overrides (.*) --save-params", printed)
        pairs = (word.split("=", 1) for word in shlex.split(overrides))
        # The first part has turned the schedules off.
        schedules = {"RoundSchedule": "rate(1 minute)", "SweepSchedule": "rate(1 minute)"}
        self.cloud.update(PRODUCTION, {name: value.strip('"') for name, value in pairs} | schedules)
        # Only now does the stack have a secret for this address.
        self.installer.given(NOTIFY_URL=self.chat.url).muster(f"{self.setup} --team --chat slack --yes")

    def sweep(self) -> None:
        self.cloud.invoke(f"{PRODUCTION}-sweep", {})

    def webhook_secret(self) -> str:
        return self.cloud.secret(self.cloud.production.outputs["WebhookTokenSecret"])

    def log(self) -> list[str]:
        return self.cloud.log_of(PRODUCTION)
