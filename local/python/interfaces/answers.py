"""Checks answers and webhooks of the stand-in with JSON Schemas that follow GitLab's documentation."""

import json
import pathlib
import re
import urllib.parse
from typing import Any

import jsonschema
import requests

WRITTEN = json.loads((pathlib.Path(__file__).parent / "gitlab_schemas.json").read_text())


def validator(name: str) -> jsonschema.Draft202012Validator:
    return jsonschema.Draft202012Validator({"$defs": WRITTEN["$defs"], "$ref": f"#/$defs/{name}"})


VALIDATORS = {name: validator(name) for name in WRITTEN["$defs"]}


def rule_of(method: str, path: str) -> dict[str, Any] | None:
    rules: list[dict[str, Any]] = WRITTEN["answers"]
    for rule in rules:
        if rule.get("method", method) == method and re.search(rule["path"], path):
            return rule
    return None


class Checked:
    """Counts the checked values, and keeps the errors."""

    def __init__(self) -> None:
        self.counts: dict[str, int] = {}
        self.wrong: list[str] = []

    def value(self, name: str, value: object, where: str) -> None:
        self.counts[name] = self.counts.get(name, 0) + 1
        for error in VALIDATORS[name].iter_errors(value):
            self.wrong.append(f"{where}: {error.json_path}: {error.message[:200]}")

    def answer(self, response: requests.Response, *_args: object, **_kwargs: object) -> None:
        """A hook of the library requests. It gets every answer that a client receives."""
        method = response.request.method
        path = urllib.parse.urlsplit(response.url).path
        where = f"{method} {path} {response.status_code}"
        if response.status_code == 204 or not response.content:
            return
        body = response.json()
        if response.status_code >= 400:
            self.value("refusal", body, where)
            return
        rule = rule_of(method, path)
        if rule is None:
            self.wrong.append(f"{where}: gitlab_schemas.json has no schema for it")
        elif rule["is"] is not None:
            for value in body if isinstance(body, list) else [body]:
                self.value(rule["is"], value, where)

    def event(self, body: dict[str, Any]) -> None:
        name = {"merge_request": "merge_request_event", "pipeline": "pipeline_event"}.get(str(body.get("object_kind")))
        if name is None:
            self.wrong.append(f"a webhook of the kind {body.get('object_kind')}: gitlab_schemas.json has no schema for it")
        else:
            self.value(name, body, f"webhook {name}")
