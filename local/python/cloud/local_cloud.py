"""A local cloud that enforces IAM, on a free port of this machine."""

import os
import pathlib
import socket
import subprocess
import sys
import time
import urllib.request

HERE = pathlib.Path(__file__).resolve().parent
REGION = "eu-west-1"


def free_port() -> int:
    with socket.socket() as one:
        one.bind(("127.0.0.1", 0))
        port: int = one.getsockname()[1]
        return port


def environment(endpoint: str) -> dict[str, str]:
    keys = {"AWS_ACCESS_KEY_ID": "test", "AWS_SECRET_ACCESS_KEY": "test", "AWS_EC2_METADATA_DISABLED": "true"}
    return {"PATH": os.environ["PATH"], "AWS_DEFAULT_REGION": REGION, "AWS_REGION": REGION, "AWS_ENDPOINT_URL": endpoint} | keys


def start(folder: pathlib.Path) -> tuple[subprocess.Popen[bytes], str]:
    """Starts the cloud, and returns its process and address. The folder contains its files and those of the functions."""
    port = free_port()
    endpoint = f"http://127.0.0.1:{port}"
    scratch = folder / "tmp"
    scratch.mkdir()
    settings = {
        "AUTH": "true",
        "GATEWAY_PORT": str(port),
        "TMPDIR": str(scratch),
        "STATE_DIR": str(folder / "state"),
        "S3_DATA_DIR": str(folder / "s3"),
        "MINISTACK_REGION": REGION,
        "BIND_HOST": "127.0.0.1",
        "IOT_MTLS_ENABLED": "0",
        "SFTP_ENABLED": "0",
        "LOG_LEVEL": "ERROR",
    }
    log = (folder / "log").open("w")
    cloud = subprocess.Popen([sys.executable, HERE / "launcher.py"], env=environment(endpoint) | settings, stdout=log, stderr=log)
    until = time.monotonic() + 30
    while True:
        try:
            urllib.request.urlopen(f"{endpoint}/_ministack/health", timeout=1).close()
            return cloud, endpoint
        except OSError:
            if cloud.poll() is not None or time.monotonic() > until:
                cloud.kill()
                sys.exit(f"the local cloud does not start:\n{(folder / 'log').read_text()}")
            time.sleep(0.1)
