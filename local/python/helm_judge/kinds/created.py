"""A service whose folder has a chart as `helm create` makes it. An empty tag stands for the chart's `appVersion`."""

import posixpath
import random
import re

from helm_judge.service import ENVIRONMENTS, Service, Version

CHART = "Chart.yaml"
# The other templates have no image.
TEMPLATES = ("templates/deployment.yaml", "templates/_helpers.tpl")
# `helm create` gets this name.
NAME = "created"
TAG_LINE = re.compile(r"^(  tag: ).*$", re.MULTILINE)
VERSION_LINE = re.compile(r"^(appVersion: ).*$", re.MULTILINE)
OWN_FILE = "replicaCount: 2\n"


class CreatedChart(Service):
    LAYOUTS = {"chart": {name: [CHART, "values.yaml", f"values-{name}.yaml"] for name in ENVIRONMENTS}}
    UNLISTED = (CHART,)

    def __init__(self, name: str, chance: random.Random, created: dict[str, str]) -> None:
        super().__init__(name, "chart", ("web",), chance)
        self.created = created

    def first_files(self) -> dict[str, str]:
        chart, values, *own = self.paths()
        files = {
            chart: self.edited_by_hand(chart, self.created[CHART].replace(f"name: {NAME}", f"name: {self.name}"), "web"),
            values: self.created["values.yaml"].replace("repository: nginx", f"repository: {self.repository('web')}"),
        }
        for path in own:
            tag = self.chance.choices([None, '""', self.build().tag], weights=[4, 1, 4])[0]
            files[path] = OWN_FILE + (f"image:\n  tag: {tag}\n" if tag else "")
        return files

    def fixed_files(self) -> dict[str, str]:
        folder = posixpath.dirname(self.paths()[0])
        return {f"{folder}/{name}": self.created[name] for name in TEMPLATES}

    def sets(self, _image: str, text: str) -> bool:
        return bool(re.search(r'^(  tag|appVersion): "?\d', text, re.MULTILINE))

    def weight(self, path: str) -> float:
        return 4 if path.endswith(CHART) else 2 if self.owner(path) else 1

    def images_in(self, text: str) -> set[str]:
        return {"web"} if re.search(r"image\.tag|appVersion", text) else set()

    def edited_by_hand(self, path: str, text: str, image: str) -> str:
        tag = self.build().tag
        if path.endswith(CHART):
            return VERSION_LINE.sub(rf'\1"{tag}"', text)
        if self.sets(image, text) and self.chance.random() < 0.3:
            return OWN_FILE if self.owner(path) else TAG_LINE.sub(r'\1""', text)
        return f"{OWN_FILE}image:\n  tag: {tag}\n" if self.owner(path) else TAG_LINE.sub(rf"\g<1>{tag}", text)

    def assignments(self, path: str, _image: str, version: Version) -> list[str]:
        return [f"{'appVersion' if path.endswith(CHART) else 'image.tag'}={version.tag}"]
