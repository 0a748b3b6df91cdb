"""Checks both templates with tools that need no AWS account. They need the network only for their installation.

usage: check_template.py            runs all checks and prints their times; exit status 1 if a check fails
       check_template.py build      builds all functions for release with `sam build`, and prints the sizes of the binaries
       check_template.py build quick  builds them without optimization

`sam validate --lint` runs cfn-lint, which skips the content of SAM's resources. So cfn-lint also checks the output of the SAM transform.
The dependencies of SAM and checkov conflict with those of the local cloud, so each tool has its own environment in .muster.
"""

import json
import os
import pathlib
import platform
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator, Sequence

from cloud import template_rules

CHECKOUT = pathlib.Path(__file__).resolve().parents[3]
MUSTER = CHECKOUT / ".muster"
TEMPLATE = CHECKOUT / "template.yaml"
NETWORK = CHECKOUT / "templates/network.yaml"
REGION = "eu-west-1"
SAM = "aws-sam-cli==1.170.0"
CHECKOV = "checkov==3.3.30"
# Only the rules of cdk-preflight are needed, not the CDK that it requires.
PREFLIGHT = "--no-deps cdk-preflight==1.9.1 cloudformation-validate==1.14.0"
PROGRESS_EVERY_S = 30
# In the target folder: PLATFORM/PROFILE/deps.
LIBRARIES = "*/*/deps/*.rlib"


def main(arguments: list[str]) -> int:
    if arguments not in ([], ["build"], ["build", "quick"]):
        sys.exit(__doc__)
    started = time.monotonic()
    sam = installed("venv-sam", SAM) / "sam"
    if arguments:
        failed = [] if build(sam, is_release="quick" not in arguments) else ["sam build"]
    else:
        checkov = installed("venv-checkov", CHECKOV) / "checkov"
        failed = [name for name, passed in checks(sam, checkov) if not passed]
    print(f"{'FAILED: ' + ', '.join(failed) if failed else 'all passed'}, {time.monotonic() - started:.0f} s")
    return 1 if failed else 0


def checks(sam: pathlib.Path, checkov: pathlib.Path) -> Iterator[tuple[str, bool]]:
    # The environment of this script contains cfn-lint and the SAM transform.
    cfn_lint = pathlib.Path(sys.executable).with_name("cfn-lint")
    with tempfile.TemporaryDirectory(dir=MUSTER) as folder:
        made = pathlib.Path(folder) / "transformed.json"
        yield "SAM transform", transform(made)
        yield "cfn-lint", run("cfn-lint of the transformed template and the network", [cfn_lint, made, NETWORK])
        yield "rules", rules(made)
        yield "deployment rules", deployment_rules(made)
        validate: list[str | pathlib.Path] = [sam, "validate", "--lint", "--template", TEMPLATE, "--region", REGION]
        yield "sam validate --lint", run("sam validate --lint", validate)
        scan: list[str | pathlib.Path] = [checkov, "--config-file", CHECKOUT / ".checkov.yaml", "--file", TEMPLATE, NETWORK]
        # Without the variable, checkov passes a file that it cannot read. It cannot read a map that replaces an entry of `<<`.
        yield "checkov", run("checkov", scan, CKV_PARSE_ERROR_FAIL="true")


def transform(made: pathlib.Path) -> bool:
    started = time.monotonic()
    os.environ.setdefault("AWS_DEFAULT_REGION", REGION)
    from cloud.stack import transformed  # This import needs the region, because SAM reads it.

    try:
        template = transformed(TEMPLATE)
    except Exception as error:  # SAM's message describes the error in the template.
        return report("SAM transform", started, f"{getattr(error, 'message', error)}\n", passed=False)
    made.write_text(json.dumps(template, indent=1))
    return report("SAM transform", started, f"{len(template['Resources'])} resources\n", passed=True)


def rules(made: pathlib.Path) -> bool:
    started = time.monotonic()
    breaches = template_rules.breaches(json.loads(made.read_text()))
    return report("rules of this project", started, "\n".join(breaches), not breaches)


def deployment_rules(made: pathlib.Path) -> bool:
    from samtranslator.yaml_helper import yaml_parse  # A build runs without this package.

    network = made.with_name("network.json")
    network.write_text(json.dumps(yaml_parse(NETWORK.read_text())))
    python = installed("venv-preflight", PREFLIGHT) / "python"
    return run("deployment rules of cdk-preflight", [python, CHECKOUT / "local/python/cloud/deployment_rules.py", made, network])


def build(sam: pathlib.Path, is_release: bool) -> bool:
    """Builds all functions with SAM, and shows its progress."""
    started = time.monotonic()
    architecture = "arm64" if platform.machine() in ("arm64", "aarch64") else "x86_64"
    # The build uses the linker and the C library of this machine.
    variables = environment() | {"CARGO_LAMBDA_COMPILER": "cargo"}
    if not is_release:
        variables["SAM_BUILD_MODE"] = "debug"
    command = [str(sam), "build", "--region", REGION, "--parameter-overrides", f"Architecture={architecture}"]
    with subprocess.Popen(command, cwd=CHECKOUT, env=variables, stdin=subprocess.DEVNULL) as building:
        show_progress(building)
    binaries = sorted((CHECKOUT / ".aws-sam/build").glob("*/bootstrap"))
    sizes = [f"{binary.parent.name:20} {binary.stat().st_size / 1e6:5.1f} MB" for binary in binaries if is_release]
    passed = building.returncode == 0 and len(binaries) == TEMPLATE.read_text().count("BuildMethod:")
    return report("sam build", started, "\n".join(sizes), passed)


def show_progress(building: subprocess.Popen[bytes]) -> None:
    """SAM names each function, but hides the output of cargo. The first function also builds the libraries, which takes minutes."""
    started = time.monotonic()
    target = CHECKOUT / os.environ.get("CARGO_TARGET_DIR", "target")
    earlier = set(target.glob(LIBRARIES))
    while True:
        try:
            building.wait(PROGRESS_EVERY_S)
            return
        except subprocess.TimeoutExpired:
            print(f"  {time.monotonic() - started:.0f} s: {len(set(target.glob(LIBRARIES)) - earlier)} new libraries compiled", flush=True)


def environment() -> dict[str, str]:
    return os.environ | {
        "SAM_CLI_TELEMETRY": "0",
        "AWS_DEFAULT_REGION": REGION,
        # Provides cargo-lambda from .muster if the machine has none.
        "PATH": f"{os.environ.get('PATH', '')}{os.pathsep}{MUSTER / 'venv/bin'}",
    }


def run(name: str, command: Sequence[str | pathlib.Path], **variables: str) -> bool:
    started = time.monotonic()
    done = subprocess.run(
        [str(word) for word in command],
        cwd=CHECKOUT,
        env=environment() | variables,
        stdin=subprocess.DEVNULL,
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        text=True,
        check=False,
    )
    return report(name, started, done.stdout, done.returncode == 0)


def report(name: str, started: float, output: str, passed: bool) -> bool:
    print(f"{'passed' if passed else 'FAILED'} {name}, {time.monotonic() - started:.1f} s", flush=True)
    for line in output.splitlines():
        if line.strip():
            print(f"  {line}", flush=True)
    return passed


def installed(name: str, wheels: str) -> pathlib.Path:
    """Installs these wheels in their own environment, and returns the folder of the programs."""
    environment = MUSTER / name
    programs = environment / "bin"
    marker = environment / "installed"
    if marker.exists() and marker.read_text() == wheels:
        return programs
    print(f"tools: installing {wheels} into .muster/{name} (once)", flush=True)
    subprocess.run(["python3", "-m", "venv", "--clear", str(environment)], check=True)
    pip = [str(programs / "python"), "-m", "pip", "install", "--quiet", "--no-compile", "--disable-pip-version-check", *wheels.split()]
    if subprocess.run(pip, check=False).returncode != 0:
        sys.exit(f"pip cannot install {wheels}: is the network reachable?")
    marker.write_text(wheels)
    return programs


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
