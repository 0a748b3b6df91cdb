"""The steps that only a stack has, before and after those of steps.py."""

import json
import pathlib
from collections.abc import Callable
from typing import Any

from journey import guide, program_steps
from journey.deployment import DOMAIN, OPERATORS
from journey.on_stack import PRODUCTION, STAGING, OnStack
from journey.repository import Repository
from journey.shell import NOT_ALLOWED, NOT_FOUND, WRONG, eventually, same
from journey.steps import records
from journey.team.site import FIRST_FILES
from release import package

BEFORE: list[Callable[[OnStack], None]] = []
AFTER: list[Callable[[OnStack], None]] = []
before = BEFORE.append
after = AFTER.append

# The installer's own profiles, without a line break at the end.
OWN_PROFILES = '# Mine\ndefault = "old"\n\n[profile.old]\nurl = "{}/old"  # stays'


def profiles(site: OnStack) -> pathlib.Path:
    return site.folder / "installer/.config/muster/profiles.toml"


def state_of_production(site: OnStack) -> dict[str, Any]:
    name = site.production.database
    tables = ", ".join(f"`{name}`.`{table}`" for (table,) in site.database.rows(f"SHOW TABLES FROM `{name}`"))
    repository = site.production_repository
    secrets = {key: site.secret(value) for key, value in site.production.outputs.items() if key.endswith("Secret")}
    checksums = {table: checksum for table, checksum in site.database.rows(f"CHECKSUM TABLE {tables}")}
    return checksums | secrets | {"branches": repository.api("GET", f"{repository.path}/git/refs")}


@before
def two_stacks_are_deployed_and_migrate_their_databases(site: OnStack) -> None:
    site.start_cloud()
    # Production has the default sign-in, iam. Without schedules, only a misdirected call can change its rows.
    rarely = "rate(7 days)"
    site.production = site.deploy(PRODUCTION, RoundSchedule=rarely, SweepSchedule=rarely, AuditSchedule=rarely)
    people = {"JwtIssuer": site.people.url, "JwtAudience": site.people.audience, "PersonClaim": "email", "OperatorValue": OPERATORS}
    addresses = {"ForgeUrl": site.gateway.url, "CommandUrl": site.serve_files(site.folder / "published"), "EventsUrl": site.to_portal.url}
    site.staging = site.deploy(STAGING, CallersSignInWith="tokens", MemberClaims=f"hd={DOMAIN}", **addresses, **people)
    site.url = site.staging.url


@before
def production_has_the_same_people(site: OnStack) -> None:
    profiles(site).parent.mkdir(parents=True)
    profiles(site).write_text(OWN_PROFILES.format(site.endpoint))
    site.production_repository = Repository("production", FIRST_FILES)
    installer = site.production_repository.clone(site.installer.inside(site.folder)).given(FORGE_TOKEN=site.repository.muster_token)
    installer.muster(f"setup --stack {PRODUCTION} --profile production --yes", says="Recorded 2 accesses")
    site.production_at_start = state_of_production(site)


@before
def a_dry_run_or_a_refused_setup_changes_nothing(site: OnStack) -> None:
    installer = site.installer.given(FORGE_TOKEN=site.repository.muster_token)
    at_start = (site.secrets(), profiles(site).read_text())
    installer.muster(f"{site.setup} --dry-run --yes", says="may change: apps/, teams/")
    installer.muster(site.setup, exits=WRONG, says="add --yes")
    installer.muster("setup --stack stagin --yes", exits=NOT_FOUND, says="AWS_REGION")
    installer.muster(f"setup --url '{site.url}' --yes", exits=WRONG, says="--stack")
    installer.muster(f"{site.setup} --url '{site.production.url}' --yes", exits=WRONG, says="has the address")
    installer.muster(f"{site.setup} --profile production --yes", exits=WRONG, says="Choose another name")
    installer.muster(f"{site.setup} --forge-url {site.people.url} --yes", exits=WRONG, says="works with")
    installer.given(FORGE_TOKEN="wrong").muster(f"{site.setup} --yes", exits=WRONG, says="token")
    installer.run("git", "remote", "set-url", "origin", f"{site.people.url}/acme/stack.git")
    installer.muster(f"{site.setup} --yes", exits=WRONG, says=f"--forge-url {site.gateway.url}")
    # Production calls Gitea without the gateway.
    installer.run("git", "remote", "set-url", "origin", site.repository.clone_url)
    installer.muster(f"setup --stack {PRODUCTION} --dry-run --yes", says="joins the Muster of acme/production")
    installer.run("git", "remote", "set-url", "origin", site.remote)
    same((site.secrets(), profiles(site).read_text()), at_start)
    same(installer.run("git", "status", "--short"), "")


@after
def the_new_profiles_work_and_the_others_stay(site: OnStack) -> None:
    text = profiles(site).read_text()
    assert text.startswith(OWN_PROFILES.format(site.endpoint)), text
    olga = site.installer.given(MUSTER_TOKEN=site.person("olga").variables["MUSTER_TOKEN"])
    olga.muster(f"partition list --profile {STAGING}", says="acme/stack")
    site.installer.muster("partition list --profile production", says="acme/production")


@after
def the_portal_signs_its_calls_with_aws_credentials(site: OnStack) -> None:
    portal = program_steps.in_portal(site, site.installer.given(MUSTER_URL=site.production.url))
    portal.run("bash", "-c", guide.command("portal.py whoami"), says="arn:aws:")


@after
def aws_credentials_do_not_help_an_offboarded_operator(site: OnStack) -> None:
    otto = site.installer.given(**site.person("otto").variables)
    otto.muster("unlock otto@example.com -m back", exits=NOT_ALLOWED, says="locked out")


@after
def a_direct_invocation_is_recorded_as_not_verified(site: OnStack) -> None:
    order = {"action": "pause", "partition": "default", "actor": "id-of-olga", "reason": "from the console"}
    same(site.invoke(f"{STAGING}-ops", order)["outcome"], "done")
    direct, *_, signed_in = records(site.person("rita"), "pause")
    same((direct["reason"], signed_in["reason"]), ("from the console (name not verified)", "maintenance"))


@after
def an_operator_with_rights_on_both_stacks_reaches_the_named_one(site: OnStack) -> None:
    olga = site.installer.given(**site.person("olga").variables)
    olga.muster("resume -m 'only staging'")
    same(records(olga, "resume")[0]["reason"], "only staging")


@after
def production_refuses_an_invocation_for_staging(site: OnStack) -> None:
    api_id = site.staging.outputs["ApiId"]
    pause = {"action": "pause", "partition": "default", "actor": "olga", "reason": "for staging"}
    for function, event in (("ops", pause), ("claim-round", {"requested_by": "olga"})):
        answer = site.invoke(f"{PRODUCTION}-{function}", event | {"api_id": api_id})
        assert api_id in json.dumps(answer.get("problems")), answer


@after
def signed_webhooks_have_reached_the_queue(site: OnStack) -> None:
    eventually("a hint of the webhook", lambda: any('"event":"hint_sent"' in line for line in site.log()))


@after
def neither_the_list_of_functions_nor_the_log_shows_a_secret(site: OnStack) -> None:
    functions = [one for page in site.aws("lambda").get_paginator("list_functions").paginate() for one in page["Functions"]]
    shown = json.dumps(functions) + "\n".join(site.log())
    assert "FORGE_TOKEN_SECRET" in shown, "the list of functions has no variables"
    documents = [json.loads(text) for text in site.secrets().values() if text.startswith("{")]
    values = {value for one in documents for key, value in one.items() if key.endswith(("password", "token")) and value}
    assert values > {site.repository.muster_token, site.database.password}, "the secrets have other keys"
    same([value for value in [*values, site.portal_token["token"], site.signing_key()] if value in shown], [])


@after
def a_job_without_the_command_downloads_it_by_the_address_of_the_stack(site: OnStack) -> None:
    command = package.publish(site.release.muster, site.folder / "published")
    added_path = site.folder / "path-of-download"
    site.run_action(site.job().given(PATH=site.shell.variables["PATH"], GITHUB_PATH=str(added_path)), {})
    same(package.checksum(pathlib.Path(added_path.read_text().strip(), "muster")), package.checksum(command))

    site.shell.run("curl", "--silent", f"{site.production.url}/download/{command.name}", says="CommandUrl")


@after
def the_schedule_starts_the_sweep(site: OnStack) -> None:
    # The journey has started two sweeps itself.
    eventually("a third sweep", lambda: sum('"event":"sweep"' in line for line in site.log()) > 2)


@after
def each_function_has_its_own_database_user_with_enough_rights(site: OnStack) -> None:
    def users(database: str) -> set[str]:
        return {user for (user,) in site.database.rows("SELECT DISTINCT User FROM mysql.tables_priv WHERE Db = %s", database)}

    own = users(site.staging.database)
    same((len(own), own & users(site.production.database)), (5, set()))
    same(own - {user for (user,) in site.database.rows("SELECT USER FROM performance_schema.users")}, set())
    errors = "SELECT USER, ERROR_NAME FROM performance_schema.events_errors_summary_by_user_by_error WHERE SUM_ERROR_RAISED > 0"
    same([(user, error) for user, error in site.database.rows(errors) if user in own and "DENIED" in (error or "")], [])


@after
def setup_replaces_only_the_token_and_only_by_one_that_works(site: OnStack) -> None:
    def stored() -> list[str]:
        return [site.secret(site.staging.outputs[name]) for name in ("ForgeTokenSecret", "WebhookTokenSecret")]

    token, webhook_secret = stored()
    site.installer.given(FORGE_TOKEN="wrong").muster(f"{site.setup} --yes", exits=WRONG, says="token")
    same(stored(), [token, webhook_secret])
    site.installer.given(FORGE_TOKEN=site.repository.admin_token).muster(f"{site.setup} --yes", says="The new token works")
    same(stored(), [site.repository.admin_token, webhook_secret])


@after
def production_is_unchanged(site: OnStack) -> None:
    same([name for name, value in state_of_production(site).items() if value != site.production_at_start[name]], [])
