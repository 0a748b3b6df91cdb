"""A proxy in front of Gitea, Muster or the portal, which can fail for some calls."""

import contextlib
import http.client
import http.server
import re
import threading
import urllib.parse
from collections.abc import Iterator

from journey.shell import LIMIT_S

# All routes by which Muster reads trees and texts.
FILE_ROUTES = re.compile(r"/(git-upload-pack|git/blobs/|git/trees/|raw/|media/|contents/)")
# These headers describe one connection, and not the message.
OWN_HEADERS = {"connection", "content-length", "keep-alive", "transfer-encoding"}


class Gateway:
    def __init__(self, server_url: str) -> None:
        self.server = urllib.parse.urlsplit(server_url).netloc
        self.has_files = True
        # The server gets the next call, but its caller gets 502.
        self.loses_next_answer = False
        # Its headers and its body.
        self.last_call: tuple[dict[str, str], bytes] = ({}, b"")
        gateway = self

        class Handler(http.server.BaseHTTPRequestHandler):
            def answer(self) -> None:
                # Muster may give a call up.
                with contextlib.suppress(ConnectionError):
                    gateway.forward(self)

            do_GET = do_POST = do_PUT = do_PATCH = do_DELETE = answer

        class Server(http.server.ThreadingHTTPServer):
            request_queue_size = 128

        server = Server(("127.0.0.1", 0), Handler)
        threading.Thread(target=server.serve_forever, daemon=True).start()
        self.url = f"http://127.0.0.1:{server.server_port}"

    @contextlib.contextmanager
    def without_files(self) -> Iterator[None]:
        """Branches, commits and pull requests still work."""
        self.has_files = False
        try:
            yield
        finally:
            self.has_files = True

    def forward(self, call: http.server.BaseHTTPRequestHandler) -> None:
        body = call.rfile.read(int(call.headers.get("Content-Length", "0")))
        if not self.has_files and FILE_ROUTES.search(call.path):
            reply(call, 502, [("Content-Type", "text/plain")], b"Bad Gateway")
            return

        headers = {name: value for name, value in call.headers.items() if name.lower() not in OWN_HEADERS}
        self.last_call = (headers, body)
        with contextlib.closing(http.client.HTTPConnection(self.server, timeout=LIMIT_S)) as connection:
            connection.request(call.command, call.path, body or None, headers)
            answer = connection.getresponse()
            if self.loses_next_answer:
                self.loses_next_answer = False
                reply(call, 502, [("Content-Type", "text/plain")], b"Bad Gateway")
            else:
                reply(call, answer.status, answer.getheaders(), answer.read())


def reply(call: http.server.BaseHTTPRequestHandler, status: int, headers: list[tuple[str, str]], body: bytes) -> None:
    call.send_response_only(status)
    for name, value in headers:
        if name.lower() not in OWN_HEADERS:
            call.send_header(name, value)
    call.send_header("Content-Length", str(len(body)))
    call.send_header("Connection", "close")
    call.end_headers()
    call.wfile.write(body)
