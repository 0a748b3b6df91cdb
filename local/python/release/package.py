"""Creates an archive with everything that a machine without this project needs.

usage: package.py

target/package/muster-VERSION-ARCHITECTURE.tar.gz contains the static binary, its manual and completions. Its folder aws has
template.yaml, network.yaml and a zip for each function: there, `sam deploy` needs no build.
Beside it lie SHA256SUMS, and the bare command with its checksum for a stack's parameter CommandUrl.
"""

import hashlib
import json
import pathlib
import platform
import re
import shutil
import subprocess
import sys
import tarfile
import zipfile

from release import static_binary

CHECKOUT = pathlib.Path(__file__).resolve().parents[3]
# The path below /usr/local/share where each shell finds its completions.
COMPLETIONS = {
    "bash": "bash-completion/completions/muster",
    "zsh": "zsh/site-functions/_muster",
    "fish": "fish/vendor_completions.d/muster.fish",
}
# With a fixed time, the same functions give identical zips.
ZIP_TIME = (1980, 1, 1, 0, 0, 0)
# The version in Lambda's runtime provided.al2023.
LAMBDA_GLIBC = (2, 34)
RESOURCE = re.compile(r"^  \w+:\n(?:    .*\n|\n)+", re.MULTILINE)
BINARY = re.compile(r"^        Binary: (\S+)$", re.MULTILINE)


def main(arguments: list[str]) -> int:
    if arguments:
        sys.exit(__doc__)
    print("step 1 of 3: building the functions", flush=True)
    functions = build_functions()
    print("step 2 of 3: building and testing the command", flush=True)
    program = static_binary.checked_binary()
    print("step 3 of 3: writing the archive", flush=True)
    archive = pack(program, functions, CHECKOUT / "target/package")
    for name, function in sorted(functions.items()):
        print(f"  {name:12} {megabytes(function)}")
    largest = max(functions.values(), key=lambda function: function.stat().st_size)
    print(f"package: {archive.relative_to(CHECKOUT)} has {megabytes(archive)}, and its largest function {megabytes(largest)}")
    return 0


def megabytes(path: pathlib.Path) -> str:
    return f"{path.stat().st_size / 1e6:.1f} MB"


def build_functions() -> dict[str, pathlib.Path]:
    """Returns each program by its name, which is also the name of its package."""
    # With the package muster, the libraries have the same features as for the command, and are compiled once.
    cargo = ["cargo", "build", "--locked", "--profile", "dist", "--package", "muster", "--message-format", "json-render-diagnostics"]
    for name in sorted(set(BINARY.findall((CHECKOUT / "template.yaml").read_text()))):
        cargo += ["--package", name, "--bin", name]
    done = subprocess.run(cargo, cwd=CHECKOUT, stdout=subprocess.PIPE, text=True, check=True)
    messages = map(json.loads, done.stdout.splitlines())
    return {message["target"]["name"]: pathlib.Path(message["executable"]) for message in messages if message.get("executable")}


def pack(program: pathlib.Path, functions: dict[str, pathlib.Path], into: pathlib.Path) -> pathlib.Path:
    """Returns the archive."""
    architecture = "arm64" if platform.machine() in ("arm64", "aarch64") else "x86_64"
    version = subprocess.run([program, "--version"], stdout=subprocess.PIPE, text=True, check=True).stdout.split()[1]
    name = f"muster-{version}-{architecture}"
    folder = into / name
    shutil.rmtree(folder, ignore_errors=True)
    (folder / "bin").mkdir(parents=True)
    shutil.copy2(program, folder / "bin/muster")
    subprocess.run([program, "man", folder / "share/man/man1"], check=True)
    for shell, place in COMPLETIONS.items():
        script = subprocess.run([program, "completions", shell], stdout=subprocess.PIPE, check=True).stdout
        (folder / "share" / place).parent.mkdir(parents=True)
        (folder / "share" / place).write_bytes(script)
    shutil.copy2(CHECKOUT / "LICENSE", folder)
    shutil.copy2(CHECKOUT / "prometheus/alerts.yaml", folder / "share/prometheus-alerts.yaml")
    pack_for_aws(functions, folder / "aws", architecture)
    archive = folder.parent / f"{name}.tar.gz"
    with tarfile.open(archive, "w:gz") as packed:
        packed.add(folder, name)
    sums = [f"{checksum(path)}  {path.relative_to(into)}\n" for path in (archive, folder / "bin/muster", publish(program, into))]
    (folder.parent / "SHA256SUMS").write_text("".join(sums))
    return archive


def publish(program: pathlib.Path, into: pathlib.Path) -> pathlib.Path:
    """Writes the two files that a job downloads, as `muster serve` sends them. Returns the command."""
    command = into / f"muster-{platform.system()}-{platform.machine()}"
    shutil.copy2(program, command)
    command.with_name(f"{command.name}.sha256").write_text(f"{checksum(command)}  muster\n")
    return command


def checksum(path: pathlib.Path) -> str:
    return hashlib.sha256(path.read_bytes()).hexdigest()


def pack_for_aws(functions: dict[str, pathlib.Path], folder: pathlib.Path, architecture: str) -> None:
    (folder / "functions").mkdir(parents=True)
    template = (CHECKOUT / "template.yaml").read_text()
    for resource in RESOURCE.finditer(template):
        if binary := BINARY.search(resource[0]):
            path = f"functions/{binary[1]}.zip"
            write_zip(functions[binary[1]].read_bytes(), folder / path)
            template = replaced(template, resource[0], with_zip(resource[0], path))
    if "BuildMethod:" in template:
        sys.exit("template.yaml has a function without a zip: give it Metadata.BuildProperties.Binary")
    template = replaced(template, "    CodeUri: .\n", "")
    choice = "    Default: {}\n    AllowedValues: [{}]\n"
    template = replaced(template, choice.format("arm64", "arm64, x86_64"), choice.format(architecture, architecture))
    (folder / "template.yaml").write_text(template)
    shutil.copy2(CHECKOUT / "templates/network.yaml", folder)


def write_zip(program: bytes, path: pathlib.Path) -> None:
    needed = max(((2, int(minor)) for minor in re.findall(rb"GLIBC_2\.(\d+)", program)), default=LAMBDA_GLIBC)
    if needed > LAMBDA_GLIBC:
        sys.exit(
            f"Lambda cannot start {path.stem}: built on this system, it needs glibc 2.{needed[1]}, and Lambda has 2.{LAMBDA_GLIBC[1]}.\n"
            "Make the package on Debian 12. For the command alone, run `python3 local/python/release/static_binary.py`."
        )
    entry = zipfile.ZipInfo("bootstrap", ZIP_TIME)
    entry.external_attr = 0o100755 << 16
    entry.compress_type = zipfile.ZIP_DEFLATED
    with zipfile.ZipFile(path, "w") as packed:
        packed.writestr(entry, program)


def with_zip(function: str, path: str) -> str:
    """Returns the function's resource with the zip instead of the sources. `sam build` then compiles nothing."""
    function = replaced(function, "BuildMethod: rust-cargolambda\n", "SkipBuild: true\n")
    if "    Type: AWS::Lambda::Function\n" in function:
        return replaced(function, "      Code: .\n", f"      Code: {path}\n")
    return replaced(function, "\n    Properties:\n", f"\n    Properties:\n      CodeUri: {path}\n")


def replaced(text: str, old: str, new: str) -> str:
    if text.count(old) != 1:
        sys.exit(f"template.yaml must contain {old.strip()!r} once, but contains it {text.count(old)} times")
    return text.replace(old, new)


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
