"""Starts the demo in a new minimal Debian: as a user who is not root, without package lists and without conda.

usage: fresh_system_test.py MUSTER    as root, on Debian with `debootstrap`

The second run tells Muster that the system is Ubuntu, whose own archive has MySQL. Debian's suite sid stands for that archive.
"""

import os
import pathlib
import shutil
import subprocess
import sys
import tempfile

ROOT = pathlib.Path(__file__).resolve().parents[3]
NOBODY = "65534:65534"
DEMO = """
muster serve --demo >log 2>&1 & server=$!
while kill -0 $server && ! grep -q 'Press Ctrl-C' log; do sleep 1; done
cat log
muster grant ann@example.com billing --wait; status=$?
kill $server; wait
exit $status
"""


def output(*words: str) -> str:
    return subprocess.run(words, stdout=subprocess.PIPE, text=True, check=True).stdout


def run_demo(system: pathlib.Path, name: str) -> None:
    home = system / "tmp" / name
    home.mkdir()
    home.chmod(0o777)
    # The mount ends with the namespace.
    inside = f'mount -t proc proc "$1/proc" && exec chroot --userspec={NOBODY} "$1" env -i -C /tmp/{name} HOME=/tmp/{name} "$2" sh -c "$3"'
    done = subprocess.run(["unshare", "--mount", "sh", "-c", inside, "sh", system, "PATH=/usr/local/bin:/usr/bin:/bin", DEMO])
    if done.returncode != 0:
        sys.exit(f"FAILED: the demo does not land a grant on {name}")
    print(f"ok: the demo fetches MySQL and lands a grant on {name}", flush=True)


def main(muster: str) -> None:
    suite = output("sh", "-c", ". /etc/os-release; printf %s $VERSION_CODENAME")
    targets = ["apt-get", "indextargets", "--no-release-info", "--format", "$(REPO_URI)", f"Release: {suite}", "Component: main"]
    mirror = output(*targets).split()[0]
    (ROOT / ".muster").mkdir(exist_ok=True)
    with tempfile.TemporaryDirectory(dir=ROOT / ".muster") as folder:
        system = pathlib.Path(folder)
        system.chmod(0o755)
        output("debootstrap", "--variant=minbase", "--include=git,ca-certificates", suite, folder, mirror)
        for listed in (system / "var/lib/apt/lists").glob("*_*"):
            listed.unlink()
        # The new system needs this machine's way to the network.
        for path in ("etc/hosts", "etc/resolv.conf", "etc/ssl/certs/ca-certificates.crt"):
            shutil.copy(f"/{path}", system / path)
        settings = output("apt-config", "dump", "--no-empty", "Acquire::http", "Acquire::https", "Acquire::Check-Valid-Until")
        (system / "etc/apt/apt.conf.d/network").write_text(settings)
        shutil.copy(muster, system / "usr/local/bin/muster")
        run_demo(system, "debian")

        (system / "etc/os-release").unlink()
        (system / "etc/os-release").write_text("ID=ubuntu\nID_LIKE=debian\n")
        (system / "etc/apt/sources.list").write_text(f"deb {mirror} sid main\ndeb {mirror} no-such-suite main\n")
        run_demo(system, "ubuntu")


if __name__ == "__main__":
    if len(sys.argv) != 2 or os.geteuid() != 0 or not shutil.which("debootstrap"):
        sys.exit(__doc__)
    main(sys.argv[1])
