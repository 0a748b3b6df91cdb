"""Gives generated inputs to the parsers that read the content of a repository. It needs a C++ compiler, for libFuzzer.

usage: fuzz.py [TARGET...]    runs the targets of tests/fuzz, each for FUZZ_S seconds (600)

The inputs that reach new code stay in .muster/fuzz, and the next run goes on from them.
"""

import json
import os
import pathlib
import re
import shutil
import subprocess
import sys

CHECKOUT = pathlib.Path(__file__).resolve().parents[3]
CRATE = CHECKOUT / "tests/fuzz"
KEPT = CHECKOUT / ".muster/fuzz"
# With these flags, stable Rust tells libFuzzer which branches an input has reached.
COVERAGE = [
    "-Cpasses=sancov-module",
    "-Cllvm-args=-sanitizer-coverage-level=4",
    "-Cllvm-args=-sanitizer-coverage-inline-8bit-counters",
    "-Cllvm-args=-sanitizer-coverage-pc-table",
    "-Cllvm-args=-sanitizer-coverage-trace-compares",
]
LIMITS = ["-max_len=4096", "-timeout=60", "-rss_limit_mb=1024"]


def first_packs() -> list[bytes]:
    """A blob with a delta, and a commit with two trees. tests/fuzz/src/bin/pack/main.rs explains the marks."""
    blob = b"\x30members: [ann]"
    delta = b"\x70\x0e\x0e\x90\x0a\x03ben\x91\x0d\x01"
    trees = [b"\x20100644 a\0\xfe\x00", b"\x2040000 b\0\xfe\x01", b"\x10tree \xfd\x02"]
    return [b"\xfc".join([blob, delta]), b"\xfc".join([blob, *trees]), b"000dpackfile\n0009\x01PACK0000"]


def first_edits() -> list[bytes]:
    cases = json.loads((CHECKOUT / "crates/edits/tests/editor/cases.json").read_text())
    # These cases have only five of the formats.
    set_tag = [{"at": ["TAG"], "set": "v2"}]
    cases += [
        {"format": "env", "file": "export TAG='v1' # shop\nA=b\n", "edits": set_tag},
        {"format": "dockerfile", "file": 'ARG A=b \\\n  TAG="v1"\nFROM shop\n', "edits": set_tag},
        {"format": "text", "file": "# shop\nv1\n", "edits": [{"set": "v2"}]},
    ]
    return [f"{case['format']}\0{case.get('file') or ''}\0{json.dumps(case['edits'])}".encode() for case in cases]


TARGETS = {"pack": first_packs, "edits": first_edits}


def main(wanted: list[str]) -> int:
    if not set(wanted) <= set(TARGETS):
        sys.exit(f"{__doc__}\nThe targets are: {', '.join(TARGETS)}")
    seconds = os.environ.get("FUZZ_S", "600")
    if not re.fullmatch(r"[1-9][0-9]*", seconds):
        sys.exit("FUZZ_S must be a number of seconds, such as 60")

    programs = build()
    passed = [run(programs / target, seconds) for target in wanted or TARGETS]
    return 0 if all(passed) else 1


def build() -> pathlib.Path:
    """Returns the folder of the programs."""
    # The parsers get the versions of the libraries that Muster ships.
    shutil.copy(CHECKOUT / "Cargo.lock", CRATE)
    # With a named platform, build scripts do not get the flags.
    platform = subprocess.run(["rustc", "--print", "host-tuple"], cwd=CRATE, stdout=subprocess.PIPE, text=True, check=True).stdout.strip()
    folder = CHECKOUT / os.environ.get("CARGO_TARGET_DIR", "target") / "fuzz"
    command = ["cargo", "build", "--release", "--target", platform, "--target-dir", str(folder)]
    if subprocess.run(command, cwd=CRATE, env=os.environ | {"RUSTFLAGS": " ".join(COVERAGE)}, check=False).returncode != 0:
        sys.exit("FAILED: the targets do not compile")
    return folder / platform / "release"


def run(program: pathlib.Path, seconds: str) -> bool:
    inputs = KEPT / program.name
    inputs.mkdir(parents=True, exist_ok=True)
    for number, first in enumerate(TARGETS[program.name]()):
        (inputs / f"first-{number}").write_bytes(first)

    log = inputs.with_suffix(".log")
    print(f"{program.name} runs for {seconds} s, and writes to {log.relative_to(CHECKOUT)}", flush=True)
    command = [str(program), str(inputs), f"-max_total_time={seconds}", f"-artifact_prefix={inputs}-", *LIMITS]
    with log.open("w") as written:
        code = subprocess.run(command, stdout=written, stderr=written, check=False).returncode

    lines = log.read_text(errors="replace").splitlines()
    done = re.match(r"Done (\d+) runs", lines[-1])
    if code != 0 or not done:
        print(*lines[-30:], f"FAILED: to repeat it, run {program} with the file that the log names", sep="\n")
        return False
    print(f"fuzz: {int(done[1]):,} inputs for `{program.name}` in {seconds} s", flush=True)
    return True


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
