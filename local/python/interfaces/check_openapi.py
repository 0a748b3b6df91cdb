"""Validates docs/openapi.yaml, and checks that the clients that two generators make of it are complete and usable.

The generators run with their default settings, as users run them. The clients stay in .muster/openapi/clients.
"""

import importlib
import inspect
import os
import pathlib
import re
import shutil
import subprocess
import sys
from collections.abc import Iterator
from typing import Any

from openapi_spec_validator import OpenAPIV31SpecValidator
from openapi_spec_validator.readers import read_from_filename
from referencing.exceptions import Unresolvable

ROOT: pathlib.Path = pathlib.Path(__file__).resolve().parents[3]
DESCRIPTION: pathlib.Path = ROOT / "docs/openapi.yaml"
TOOLS: pathlib.Path = ROOT / ".muster/openapi"
CLIENTS: pathlib.Path = TOOLS / "clients"
# The generator needs TypeScript 5, so it cannot use the compiler of `make check-page`.
NODE_PACKAGES: str = "openapi-typescript@7.13.0 typescript@5.9.3"


def main() -> None:
    description, _ = read_from_filename(str(DESCRIPTION))
    try:
        fail_on([f"{error.json_path}: {error.message}" for error in OpenAPIV31SpecValidator(description).iter_errors()])
    except Unresolvable as error:
        sys.exit(f"FAILED: the description refers to {error.ref}, which does not exist")

    shutil.rmtree(CLIENTS, ignore_errors=True)
    shutil.copytree(ROOT / "local/openapi", CLIENTS)
    shutil.copy(ROOT / "docs/examples/portal.py", CLIENTS)
    install_node_packages()
    check_python(description)
    check_typescript(description)

    counts = [len(operation["responses"]) for _, _, operation in operations(description)]
    print(f"docs/openapi.yaml is valid, and both clients have its {len(counts)} routes and {sum(counts)} answers")


def check_python(description: Any) -> None:
    run("openapi-python-client", "generate", f"--path={DESCRIPTION}", "--meta=none", "--fail-on-warning")

    sys.path.insert(0, str(CLIENTS))
    omitted = [*omitted_answers(description), *omitted_members(description)]
    fail_on([f"the Python client omits {part}" for part in omitted])

    # The generator's own code does not pass mypy, whatever the description says.
    # botocore has no types, and may not be installed.
    options = ["--strict", "--follow-imports=silent", "--ignore-missing-imports", f"--cache-dir={TOOLS / 'mypy'}"]
    run("mypy", *options, "typed_use.py", "portal.py")


def omitted_answers(description: Any) -> Iterator[str]:
    for path, method, operation in operations(description):
        route = f"{method.upper()} {path}"
        name = re.sub("([A-Z])", r"_\1", operation["operationId"]).lower()
        try:
            source = inspect.getsource(importlib.import_module(f"muster_client.api.default.{name}"))
        except ModuleNotFoundError as error:
            yield f"{route}: {error}"
            continue

        for status in operation["responses"]:
            if f"response.status_code == {status}:" not in source:
                yield f"the answer {status} of {route}"


def omitted_members(description: Any) -> Iterator[str]:
    """The generator gives no warning if it drops the properties beside a `oneOf` or an `allOf`."""
    models = importlib.import_module("muster_client.models")
    for name, schema in description["components"]["schemas"].items():
        reader = getattr(getattr(models, name, None), "from_dict", None)
        source = inspect.getsource(reader) if reader else ""
        for part in [schema, *schema.get("allOf", [])]:
            for member in part.get("properties", {}):
                if f'"{member}"' not in source:
                    yield f"{name}.{member}"


def check_typescript(description: Any) -> None:
    run("openapi-typescript", str(DESCRIPTION), "--output", "muster.d.ts")

    # The compiler refuses each line whose route or answer is missing.
    lines = ['import type { paths } from "./muster";']
    for path, method, operation in operations(description):
        for status in operation["responses"]:
            lines.append(f'type {operation["operationId"]}{status} = paths["{path}"]["{method}"]["responses"][{status}];')
    (CLIENTS / "answers.ts").write_text("\n".join(lines))

    run("tsc", "--strict", "--noEmit", "--pretty", "--lib", "es2022", "answers.ts", "typed_use.ts")


def operations(description: Any) -> Iterator[tuple[str, str, Any]]:
    for path, methods in description["paths"].items():
        for method, operation in methods.items():
            if method != "parameters":
                yield path, method, operation


def install_node_packages() -> None:
    if shutil.which("npm") is None:
        sys.exit("install Node.js 20 or later, with npm")

    marker = TOOLS / "installed"
    if marker.exists() and marker.read_text() == NODE_PACKAGES:
        return

    print(f"tools: installing {NODE_PACKAGES} into .muster/openapi (once)", flush=True)
    run("npm", "install", f"--prefix={TOOLS}", "--no-save", "--ignore-scripts", "--no-audit", "--no-fund", *NODE_PACKAGES.split())
    marker.write_text(NODE_PACKAGES)


def run(*command: str) -> None:
    """Runs a tool in its pinned version, and shows its output only if it fails."""
    path = os.pathsep.join([str(pathlib.Path(sys.executable).parent), str(TOOLS / "node_modules/.bin"), os.environ["PATH"]])
    done = subprocess.run(command, cwd=CLIENTS, env=os.environ | {"PATH": path}, capture_output=True, text=True, check=False)
    if done.returncode != 0:
        sys.exit(f"{done.stdout}{done.stderr}FAILED: {' '.join(command)}")


def fail_on(faults: list[str]) -> None:
    if faults:
        sys.exit("\n".join(f"FAILED: {fault}" for fault in faults))


if __name__ == "__main__":
    main()
