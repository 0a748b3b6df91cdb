"""Checks the output of the SAM transform with rules that no linter has.

Each rule returns its breaches. For each rule there is a change that breaks the template: the rule must find a breach in it.
"""

import copy
import json
import pathlib
from collections.abc import Callable, Iterator
from typing import Any

Json = dict[str, Any]
Rule = Callable[[Json], Iterator[str]]

# If these texts change, CloudFormation replaces the resource. Policies, roles and security groups outside the stack refer to it.
KEPT = {
    ("OperatorPolicy", "Description"): (
        "Operates Muster - rounds and sweeps by hand, every action of ops, dead letters sent again, and logs read."
    ),
    ("CallerPolicy", "Description"): "Calls Muster's API. What a caller sees and withdraws is decided there.",
    ("FunctionsGroup", "GroupDescription"): "Functions of Muster, to be let in by the group of the database",
    ("EndpointsGroup", "GroupDescription"): "Interface endpoints, for the functions of Muster",
}
# If the name or the first value of a secret changes, CloudFormation overwrites what a user has stored in it.
FILLED_BY_USERS = {
    "ForgeSecret": ({"Fn::Sub": "${AWS::StackName}/stack/forge"}, '{"forge_token":""}'),
    "NotifySecret": ({"Fn::Sub": "${AWS::StackName}/stack/notify"}, '{"notify_url":""}'),
    "CallersSecret": (None, "# Entries [[token]] and [[job_issuer]], as in muster.toml.\n"),
}
RELEASED = pathlib.Path(__file__).parent / "released_parameters.json"
# An alarm with one of these operators can also ring if no points arrive. With the other operators, only a point can make it ring.
BELOW = ("LessThanThreshold", "LessThanOrEqualToThreshold")


def breaches(template: Json) -> list[str]:
    found = [breach for rule, _ in RULES for breach in rule(template)]
    for rule, spoil in RULES:
        spoilt = copy.deepcopy(template)
        spoil(spoilt)
        if not list(rule(spoilt)):
            found.append(f"the rule {rule.__name__} finds no breach in the template that its change breaks")
    return found


def resources(template: Json, kind: str) -> Iterator[tuple[str, Json]]:
    for name, resource in template["Resources"].items():
        if resource["Type"] == kind:
            yield name, resource["Properties"]


def alarms_ring_on_a_value_or_on_filled_silence(template: Json) -> Iterator[str]:
    """With TreatMissingData alone, an alarm on missing points rings late: CloudWatch first looks for older points."""
    for name, alarm in resources(template, "AWS::CloudWatch::Alarm"):
        expressions = [one["Expression"] for one in alarm.get("Metrics", []) if "Expression" in one]
        if alarm["TreatMissingData"] in ("notBreaching", "ignore"):
            pass
        elif alarm["TreatMissingData"] != "breaching" or alarm["ComparisonOperator"] not in BELOW:
            yield f"{name} rings neither on a value nor on missing points"
        elif len(expressions) != 1 or not expressions[0].startswith("FILL(") or not expressions[0].endswith(", 0)"):
            yield f"{name} rings on missing points, but does not replace them by zeros"
        elif alarm["EvaluationPeriods"] < 3:
            yield f"{name} rings on missing points, and a single late point makes it ring"


def sums_stand_without_some_of_their_metrics(template: Json) -> Iterator[str]:
    """If a metric never had a point, FILL does not add any, and a sum with + has no value."""
    for name, alarm in resources(template, "AWS::CloudWatch::Alarm"):
        for one in alarm.get("Metrics", []):
            if ") + " in one.get("Expression", ""):
                yield f"{name} adds metrics with +: use SUM([…])"


def secrets_are_read_again_when_told(template: Json) -> Iterator[str]:
    for name, function in resources(template, "AWS::Lambda::Function"):
        if function["Environment"]["Variables"].get("SECRETS_READ_AT") != {"Ref": "SecretsReadAt"}:
            yield f"SecretsReadAt does not restart {name}"
    for name, secret in resources(template, "AWS::SecretsManager::Secret"):
        value = json.dumps(secret.get("SecretString"))
        if "{{resolve:" in value and "${SecretsReadAt}" not in value:
            yield f"the copy {name} keeps the value of its first deployment"


def stored_values_are_not_overwritten(template: Json) -> Iterator[str]:
    for name, released in FILLED_BY_USERS.items():
        secret = template["Resources"][name]["Properties"]
        value = secret["SecretString"]
        if (secret.get("Name"), value if isinstance(value, str) else value["Fn::If"][1]) != released:
            yield f"an update would overwrite {name}"


def guided_deployment_accepts_every_default(template: Json) -> Iterator[str]:
    for name, parameter in template["Parameters"].items():
        if parameter.get("NoEcho"):
            yield f"{name} has NoEcho, so sam deploy --guided asks for it until the answer is not empty"


def admit_has_the_globals(template: Json) -> Iterator[str]:
    """SAM gives its Globals only to its own type of function."""
    functions = dict(resources(template, "AWS::Lambda::Function"))
    own = {"Code", "Description", "Environment", "FunctionName", "ReservedConcurrentExecutions", "Role"}
    for key in functions["WebhookFunction"].keys() - own:
        value = functions["AdmitFunction"].get(key)
        if "OnInstances" in json.dumps(value):
            value = functions["AdmitFunction"][key]["Fn::If"][2]
        if value != functions["WebhookFunction"][key]:
            yield f"admit has another {key} than webhook"


def endpoints_serve_the_whole_vpc(template: Json) -> Iterator[str]:
    """With private DNS, a function without access to the endpoint cannot reach the service."""
    groups = dict(resources(template, "AWS::EC2::SecurityGroup"))
    for name, endpoint in resources(template, "AWS::EC2::VPCEndpoint"):
        for group in endpoint["SecurityGroupIds"]:
            entries = groups[group["Ref"]]["SecurityGroupIngress"]
            if endpoint["PrivateDnsEnabled"] and [entry.get("CidrIp") for entry in entries] != [{"Ref": "VpcCidr"}]:
                yield f"{name} takes over the service's name, but refuses some workloads of the VPC"


def metrics_of_functions_are_not_dropped(template: Json) -> Iterator[str]:
    """Log lines with metrics have no level, and Lambda treats them as INFO."""
    for name, function in resources(template, "AWS::Lambda::Function"):
        if function["LoggingConfig"]["ApplicationLogLevel"] not in ("INFO", "DEBUG", "TRACE"):
            yield f"the log level of {name} drops its metrics"


def released_parameters_are_accepted(template: Json) -> Iterator[str]:
    for name, released in json.loads(RELEASED.read_text()).items():
        now = template["Parameters"].get(name)
        if now is None:
            yield f"the parameter {name} is missing"
            continue
        # A required parameter may become optional: it still accepts each released value.
        if "Default" not in released and now.get("Default") == "":
            released |= {"Default": "", "AllowedPattern": f"({released.get('AllowedPattern')})?"}
        for key in ("Type", "Default", "AllowedPattern"):
            if now.get(key) != released.get(key):
                yield f"the parameter {name} has another {key} than released: {now.get(key)!r}, not {released.get(key)!r}"
        if missing := set(released.get("AllowedValues", [])) - set(now.get("AllowedValues", released.get("AllowedValues", []))):
            yield f"the parameter {name} no longer accepts {sorted(missing)}"
        if now.get("MinValue", 0) > released.get("MinValue", 0) or now.get("MaxValue", 0) < released.get("MaxValue", 0):
            yield f"the parameter {name} accepts a smaller range than released"


def what_others_refer_to_is_not_replaced(template: Json) -> Iterator[str]:
    for (name, key), text in KEPT.items():
        if template["Resources"][name]["Properties"][key] != text:
            yield f"the {key} of {name} changed: CloudFormation would replace the resource, and break references to it"


def spoil_silence(template: Json) -> None:
    template["Resources"]["SweepSilentAlarm"]["Properties"]["Metrics"][0]["Expression"] = "sweeps"


def spoil_sum(template: Json) -> None:
    template["Resources"]["FunctionErrorsAlarm"]["Properties"]["Metrics"][0]["Expression"] = "FILL(admit, 0) + FILL(ops, 0)"


def spoil_secrets(template: Json) -> None:
    del template["Resources"]["WebhookFunction"]["Properties"]["Environment"]["Variables"]["SECRETS_READ_AT"]


def spoil_copy(template: Json) -> None:
    template["Resources"]["WebhookSecret"]["Properties"]["SecretString"] = "{{resolve:secretsmanager:muster}}"


def spoil_first_value(template: Json) -> None:
    template["Resources"]["ForgeSecret"]["Properties"]["SecretString"] = "{}"


def spoil_echo(template: Json) -> None:
    template["Parameters"]["ForgeToken"]["NoEcho"] = True


def spoil_admit(template: Json) -> None:
    del template["Resources"]["AdmitFunction"]["Properties"]["Layers"]


def spoil_endpoints(template: Json) -> None:
    entry = template["Resources"]["EndpointsGroup"]["Properties"]["SecurityGroupIngress"][0]
    entry["SourceSecurityGroupId"] = {"Ref": "FunctionsGroup"}
    del entry["CidrIp"]


def spoil_level(template: Json) -> None:
    template["Resources"]["OpsFunction"]["Properties"]["LoggingConfig"]["ApplicationLogLevel"] = "WARN"


def spoil_parameters(template: Json) -> None:
    template["Parameters"]["Endpoints"]["AllowedValues"].remove("sqs-lambda")


def spoil_description(template: Json) -> None:
    template["Resources"]["OperatorPolicy"]["Properties"]["Description"] = "Operates Muster."


RULES: list[tuple[Rule, Callable[[Json], None]]] = [
    (alarms_ring_on_a_value_or_on_filled_silence, spoil_silence),
    (sums_stand_without_some_of_their_metrics, spoil_sum),
    (secrets_are_read_again_when_told, spoil_secrets),
    (secrets_are_read_again_when_told, spoil_copy),
    (stored_values_are_not_overwritten, spoil_first_value),
    (guided_deployment_accepts_every_default, spoil_echo),
    (admit_has_the_globals, spoil_admit),
    (endpoints_serve_the_whole_vpc, spoil_endpoints),
    (metrics_of_functions_are_not_dropped, spoil_level),
    (released_parameters_are_accepted, spoil_parameters),
    (what_others_refer_to_is_not_replaced, spoil_description),
]
