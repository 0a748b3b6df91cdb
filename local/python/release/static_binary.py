"""Builds `muster` as one static binary for Linux, and runs it in a root folder that has only the two devices for random numbers.

usage: static_binary.py    prints the path of the binary
"""

import json
import os
import pathlib
import re
import shutil
import subprocess
import sys
import tempfile

CHECKOUT = pathlib.Path(__file__).resolve().parents[3]


def build() -> pathlib.Path:
    """Only the last step gets the option, so the libraries of the functions are used again."""
    cargo = ["cargo", "rustc", "--locked", "--profile", "dist", "--package", "muster", "--bin", "muster"]
    static = ["--message-format", "json-render-diagnostics", "--", "-C", "target-feature=+crt-static"]
    done = subprocess.run(cargo + static, cwd=CHECKOUT, stdout=subprocess.PIPE, text=True, check=True)
    [program] = [message["executable"] for message in map(json.loads, done.stdout.splitlines()) if message.get("executable")]
    return pathlib.Path(program)


def check(program: pathlib.Path) -> None:
    """The binary sends a request to its own demo from the empty root folder. With only `/etc/hosts`, it also resolves a name."""
    with tempfile.TemporaryDirectory() as folder:
        root = pathlib.Path(folder, "root")
        root.mkdir()
        shutil.copy2(program, root / "muster")
        as_root = [] if os.geteuid() == 0 else ["--map-root-user"]
        (root / "dev").mkdir()
        for device in ("random", "urandom"):
            (root / "dev" / device).touch()
        chroot = shutil.which("chroot") or "/usr/sbin/chroot"
        enter = 'for name in random urandom; do mount --bind "/dev/$name" "$2/dev/$name" || exit; done; exec env -i "$@"'
        alone = ["unshare", *as_root, "--mount", "sh", "-c", enter, "sh", chroot, str(root), "/muster"]
        variables = {"PATH": os.environ["PATH"], "MUSTER_CACHE": str(CHECKOUT / ".muster")}
        log = pathlib.Path(folder, "log")
        with log.open("w") as written, subprocess.Popen([program, "serve", "--demo"], env=variables, stdout=written) as server:
            try:
                port = port_of(server, log)
                grant = ["grant", "ann@example.com", "billing", "--wait", "--url", f"http://127.0.0.1:{port}"]
                subprocess.run([*alone, *grant], stdout=sys.stderr, check=True)
                (root / "etc").mkdir()
                (root / "etc/hosts").write_text("127.0.0.1 localhost\n")
                subprocess.run([*alone, "list", "--url", f"http://localhost:{port}"], stdout=sys.stderr, check=True)
            finally:
                server.terminate()


def port_of(server: subprocess.Popen[bytes], log: pathlib.Path) -> str:
    while not (found := re.search(r"Muster serves \S+:(\d+)\n.*Press Ctrl-C", log.read_text(), re.DOTALL)):
        try:
            server.wait(0.2)
            sys.exit("FAILED: the demo of the static binary has ended")
        except subprocess.TimeoutExpired:
            pass
    return found[1]


def checked_binary() -> pathlib.Path:
    if sys.platform != "linux":
        sys.exit("a static binary can be built only on Linux")
    program = build()
    check(program)
    return program


if __name__ == "__main__":
    if sys.argv[1:]:
        sys.exit(__doc__)
    print(checked_binary())
