"""Creates an archive with everything that a machine without this project needs.

usage: package.py

target/package/muster-VERSION-ARCHITECTURE.tar.gz contains the static binary, its manual and completions. For AWS it contains
template.yaml and a zip for each function: `sam deploy` and `aws cloudformation package` need no build. SHA256SUMS lies beside it.
"""

import hashlib
import os
import pathlib
import platform
import re
import shutil
import subprocess
import sys
import tarfile
import zipfile

import static_binary

CHECKOUT = pathlib.Path(__file__).resolve().parents[2]
BUILT = CHECKOUT / ".aws-sam/build"
# The path below /usr/local/share where each shell finds its completions.
COMPLETIONS = {
    "bash": "bash-completion/completions/muster",
    "zsh": "zsh/site-functions/_muster",
    "fish": "fish/vendor_completions.d/muster.fish",
}
# With a fixed time, the same functions give identical zips.
ZIP_TIME = (1980, 1, 1, 0, 0, 0)


def main(arguments: list[str]) -> int:
    if arguments:
        sys.exit(__doc__)
    architecture = "arm64" if platform.machine() in ("arm64", "aarch64") else "x86_64"
    subprocess.run([sys.executable, CHECKOUT / "local/python/check_template.py", "build"], cwd=CHECKOUT, check=True)
    program = static_binary.checked_binary()
    version = subprocess.run([program, "--version"], stdout=subprocess.PIPE, text=True, check=True).stdout.split()[1]
    name = f"muster-{version}-{architecture}"
    folder = CHECKOUT / "target/package" / name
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
    pack_functions(folder / "aws", architecture)
    archive = folder.parent / f"{name}.tar.gz"
    with tarfile.open(archive, "w:gz") as packed:
        packed.add(folder, name)
    sums = [
        f"{hashlib.sha256(path.read_bytes()).hexdigest()}  {path.relative_to(folder.parent)}\n" for path in (archive, folder / "bin/muster")
    ]
    (folder.parent / "SHA256SUMS").write_text("".join(sums))
    print(f"{archive.relative_to(CHECKOUT)}: {archive.stat().st_size / 1e6:.1f} MB")
    return 0


def pack_functions(folder: pathlib.Path, architecture: str) -> None:
    (folder / "functions").mkdir(parents=True)
    template = (CHECKOUT / "template.yaml").read_text()
    binaries = re.findall(r"^        Binary: (\S+)$", template, re.MULTILINE)
    logical = dict(
        re.findall(r"^  (\w+):\n    Type: AWS::Serverless::Function\n(?:    .*\n)*?        Binary: (\S+)$", template, re.MULTILINE)
    )
    for resource, binary in logical.items():
        bootstrap = BUILT / resource / "bootstrap"
        entry = zipfile.ZipInfo("bootstrap", ZIP_TIME)
        entry.external_attr = 0o100755 << 16
        entry.compress_type = zipfile.ZIP_DEFLATED
        with zipfile.ZipFile(folder / f"functions/{binary}.zip", "w") as packed:
            packed.writestr(entry, bootstrap.read_bytes())
    (folder / "template.yaml").write_text(packaged(template, architecture))
    if len(logical) != len(binaries):
        sys.exit(f"template.yaml has {len(binaries)} functions, but the archive has {len(logical)}: {sorted(logical.values())}")


def packaged(template: str, architecture: str) -> str:
    """Returns the template with the zips instead of the sources, and with the architecture of the binaries."""
    template = replaced(template, "    CodeUri: .\n", "")
    template = replaced(template, "    Default: arm64\n", f"    Default: {architecture}\n")
    function = re.compile(r"(^        Binary: (\S+)\n(?:(?!    Properties:).*\n)*?    Properties:\n)", re.MULTILINE)
    return function.sub(r"\1      CodeUri: functions/\2.zip\n", template)


def replaced(text: str, old: str, new: str) -> str:
    if text.count(old) != 1:
        sys.exit(f"template.yaml must contain {old.strip()!r} once, but contains it {text.count(old)} times")
    return text.replace(old, new)


if __name__ == "__main__":
    os.environ.setdefault("SAM_CLI_TELEMETRY", "0")
    sys.exit(main(sys.argv[1:]))
