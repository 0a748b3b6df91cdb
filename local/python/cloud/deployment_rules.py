"""Runs the rules of cdk-preflight, which find what the services of AWS refuse only during a deployment.

usage: deployment_rules.py STACK NETWORK    both templates as JSON, the first after the SAM transform

The rules do not look into Fn::If. So each set of parameters that the guides describe gets its own template without conditions.
"""

import importlib.metadata
import json
import pathlib
import re
import sys
import tarfile
from collections import defaultdict
from typing import Any

from cloudformation_validate import EngineConfig, ExternalRuleSource, PseudoParameterOverrides, RegoEngine, ValidateConfig

Json = dict[str, Any]

REGION = "eu-west-1"
ACCOUNT = "123456789012"
NO_VALUE = {"Ref": "AWS::NoValue"}
REGO_HEADER = "package cdk_preflight\n\nimport rego.v1\n"

FORGE = {"ForgeUrl": "https://git.example.com"}
VPC = {"VpcId": "vpc-0123456789abcdef0", "SubnetIds": "subnet-0123456789abcdef0,subnet-0123456789abcdef1"}
SIGN_IN = {"JwtIssuer": "https://id.example.com", "PageClientId": "muster", "PersonClaim": "email"}
FIRST = {
    **FORGE,
    **VPC,
    "DatabaseHost": "database.example.com",
    "DatabaseAdminSecret": f"arn:aws:secretsmanager:{REGION}:{ACCOUNT}:secret:rds!db-0123-AbCdEf",
    "DatabaseSecurityGroup": "sg-0123456789abcdef0",
    "DatabaseInstance": "muster-network",
    "CallersSignInWith": "tokens",
    "AlarmEmail": "olga@example.com",
}
STACKS = {
    "first installation": FIRST,
    "team with chat, on GitHub, in a new account": {
        **FIRST,
        **SIGN_IN,
        "Forge": "github",
        "ForgeAppId": "1",
        "NotifyForm": "slack",
        "ReserveConcurrency": "false",
    },
    "own secrets, and callers with IAM": {**FORGE, "NotifyForm": "json", "PublicUrl": "https://muster.example.com"},
    "own network, Managed Instances and all other options": {
        **FIRST,
        **SIGN_IN,
        "CallersSignInWith": "jwt",
        "JwtScopes": "muster",
        "EventsUrl": "https://portal.example.com/events",
        "Endpoints": "sqs-lambda-secretsmanager",
        "AdmitCapacityProviderArn": f"arn:aws:lambda:{REGION}:{ACCOUNT}:capacity-provider:muster",
        "DatabaseCa": "/opt/ca.pem",
        "DatabaseCaLayer": f"arn:aws:lambda:{REGION}:{ACCOUNT}:layer:ca:1",
        "SecretsKeyArn": f"arn:aws:kms:{REGION}:{ACCOUNT}:key/01234567-89ab-cdef-0123-456789abcdef",
        "PermissionsBoundary": f"arn:aws:iam::{ACCOUNT}:policy/boundary",
        "Tracing": "Active",
        "DomainName": "muster.example.com",
        "CertificateArn": f"arn:aws:acm:{REGION}:{ACCOUNT}:certificate/01234567-89ab-cdef-0123-456789abcdef",
    },
}
# SAM writes the policies of these roles without the optional Version.
ACCEPTED = {
    ("pf-iam-policy-version", f"{schedule}Role") for schedule in ("ClaimRoundFunctionRounds", "SweepFunctionSweeps", "OpsFunctionAudits")
}


def main(arguments: list[str]) -> int:
    if len(arguments) != 2:
        sys.exit(__doc__)
    stack, network = (json.loads(pathlib.Path(path).read_text()) for path in arguments)
    templates = {name: resolved(stack, parameters) for name, parameters in STACKS.items()} | {"network": resolved(network, {})}
    engine = engine_for({one["Type"] for template in (stack, network) for one in template["Resources"].values()})
    problems = [f"{name}: {finding}" for name, template in templates.items() for finding in findings(engine, template)]
    checked = {name for template in templates.values() for name in template["Resources"]}
    problems += [f"no set of parameters in STACKS creates {name}" for name in stack["Resources"] if name not in checked]
    if not findings(engine, with_refused_secret(stack)):
        problems.append("the rules accept a secret that Secrets Manager cannot generate, so they do not work")
    print("\n".join(problems))
    return 1 if problems else 0


def with_refused_secret(stack: Json) -> Json:
    secret = resolved(stack, FIRST)["Resources"]["WebhookSecret"]
    secret["Properties"]["GenerateSecretString"].pop("ExcludePunctuation", None)
    return {"Resources": {"WebhookSecret": secret}}


def resolved(template: Json, given: dict[str, str]) -> Json:
    """The resources that these parameters create, with the parameters' values and without conditions."""
    parameters = dict(template["Parameters"])
    for name, value in given.items():
        parameters[name] = parameters[name] | {"Default": value}

    def value_of(node: Any) -> Any:
        match node:
            case {"Ref": name} if name in parameters:
                value = parameters[name]["Default"]
                return value.split(",") if parameters[name]["Type"] == "CommaDelimitedList" else value
            case {"Fn::If": [condition, then, otherwise]}:
                return value_of(then if holds({"Condition": condition}) else otherwise)
            case {"Fn::Join": [separator, {"Ref": name}]} if name in parameters:
                return separator.join(value_of({"Ref": name}))
            case dict():
                return {key: value for key, one in node.items() if (value := value_of(one)) != NO_VALUE}
            case list():
                return [value for one in node if (value := value_of(one)) != NO_VALUE]
        return node

    def holds(condition: Json) -> bool:
        match condition:
            case {"Condition": name}:
                return holds(template["Conditions"][name])
            case {"Fn::Equals": [left, right]}:
                return bool(value_of(left) == value_of(right))
            case {"Fn::Not": [one]}:
                return not holds(one)
            case {"Fn::And": parts}:
                return all(map(holds, parts))
            case {"Fn::Or": parts}:
                return any(map(holds, parts))
        sys.exit(f"{condition} is not a condition")

    resources = {
        name: {key: value_of(value) for key, value in resource.items() if key != "Condition"}
        for name, resource in template["Resources"].items()
        if "Condition" not in resource or holds(resource)
    }
    # The engine fills Fn::Sub from the defaults.
    return {"Parameters": parameters, "Resources": resources}


def engine_for(types: set[str]) -> Any:
    """Compiles only the rules for these types of resources. One module for each service is faster than one for each rule."""
    rules, libraries = bundled()
    modules: dict[str, str] = defaultdict(lambda: REGO_HEADER)
    modules["environment"] += f'deploy_region := "{REGION}"\ndeploy_account := "{ACCOUNT}"\n'
    for rule in rules:
        if not rule["resourceTypes"] or set(rule["resourceTypes"]) & (types | {"*"}):
            modules[rule["service"]] += re.sub(r"^(package|import)\s.*\n", "", rule["rego"], flags=re.MULTILINE) + "\n"
    modules |= {library["name"]: library["rego"] for library in libraries}
    return RegoEngine(EngineConfig(custom_rules=[ExternalRuleSource(name=name, content=text) for name, text in modules.items()]))


def bundled() -> tuple[list[Json], list[Json]]:
    """Reads the rules and their libraries from the package's files, because its own interface needs Node.js and the CDK."""
    [archive] = [file for file in importlib.metadata.files("cdk-preflight") or [] if file.name.endswith(".jsii.tgz")]
    with tarfile.open(str(archive.locate())) as packed:
        script = packed.extractfile("package/lib/rules.generated.js")
        text = script.read().decode() if script else ""
    lists = dict(re.findall(r"^exports\.BUNDLED_(\w+) = (\[.*?\n\]);", text, re.MULTILINE | re.DOTALL))
    return json.loads(lists["RULES"]), json.loads(lists["LIBS"])


def findings(engine: Any, template: Json) -> list[str]:
    place = PseudoParameterOverrides(region=REGION, account_id=ACCOUNT, stack_name="muster")
    # cfn-lint has the built-in rules too.
    config = ValidateConfig(disable_builtin_rules=True, pseudo_parameter_overrides=place)
    found = []
    for one in engine.validate_template(json.dumps(template).encode(), config).diagnostics:
        resource = one.entity.logical_id if one.entity else "the template"
        if (one.rule_id, resource) not in ACCEPTED:
            found.append(f"{resource}: {one.message} ({one.rule_id})")
    return found


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
