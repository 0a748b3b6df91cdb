"""Sends valid and invalid calls to `muster serve`, and compares its answers with docs/openapi.yaml.

DATABASE_URL must name an empty database. The forge is the stand-in.
"""

import hashlib
import os
import pathlib
import signal
import subprocess
import sys
import tempfile

ROOT: pathlib.Path = pathlib.Path(__file__).resolve().parents[3]
BINARIES: pathlib.Path = pathlib.Path(os.environ.get("CARGO_TARGET_DIR", ROOT / "target")) / "debug"
TOKEN: str = "token-of-the-fuzzer"
FORGE_TOKEN: str = "token-of-the-forge"
# With a fixed seed, every run sends the same calls.
SEED: str = "1"
# Number of calls for each operation and phase.
EXAMPLES: str = "30"


def started(command: list[str], before: str, **variables: str) -> tuple[subprocess.Popen[str], str]:
    """Returns the process, and the rest of its first line that begins with `before`."""
    process = subprocess.Popen(command, stdout=subprocess.PIPE, text=True, env=os.environ | variables)
    for line in process.stdout or []:
        if line.startswith(before):
            return process, line.removeprefix(before).strip()
    raise SystemExit(f"FAILED: {command[0]} ended instead of serving")


def main() -> int:
    with tempfile.TemporaryDirectory() as folder:
        config = pathlib.Path(folder) / "muster.toml"
        digest = hashlib.sha256(TOKEN.encode()).hexdigest()
        config.write_text(f'[[token]]\nname = "fuzzer"\nsha256 = "{digest}"\noperator = true\n', "utf-8")
        forge, forge_url = started([str(BINARIES / "local"), "gitlab", "--token", FORGE_TOKEN], "")
        server, url = started(
            [str(BINARIES / "muster"), "serve", "--migrate", "--listen", "127.0.0.1:0", "--config", str(config)],
            "Muster serves ",
            GITLAB_URL=forge_url,
            GITLAB_TOKEN=FORGE_TOKEN,
            RUST_LOG="error",
        )
        # The output of the server must be read, or the server blocks.
        reader = subprocess.Popen(["cat"], stdin=server.stdout, stdout=subprocess.DEVNULL)
        try:
            place = ["partition", "set", "default", "--project", "acme/access", "--branch", "main"]
            place += ["--path-template", "access/{target_key}/{subject_id}.json", "--allow", "access/", "--reason", "requests must land"]
            subprocess.run([str(BINARIES / "muster"), "--url", url, *place], env=os.environ | {"MUSTER_TOKEN": TOKEN}, check=True)
            settings = pathlib.Path(__file__).with_name("schemathesis.toml")
            command = [
                str(pathlib.Path(sys.executable).parent / "schemathesis"),
                "--config-file",
                str(settings),
                "run",
                f"{url}/openapi.json",
            ]
            command += ["--url", url, "--header", f"Authorization:Bearer {TOKEN}", "--seed", SEED, "--max-examples", EXAMPLES]
            command += ["--phases", "examples,coverage,fuzzing", "--no-shrink", "--warnings", "off"]
            # This health check fails on a busy machine, whatever the server answers.
            command += ["--suppress-health-check", "too_slow"]
            return subprocess.run(command, cwd=folder, check=False).returncode
        finally:
            for process in (server, forge):
                process.send_signal(signal.SIGTERM)
                process.wait()
            reader.wait()


if __name__ == "__main__":
    sys.exit(main())
