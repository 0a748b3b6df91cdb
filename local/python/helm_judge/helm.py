"""Asks Helm which version of each image an environment runs."""

import json
import pathlib
import re
import subprocess
import textwrap
from typing import NamedTuple

from helm_judge.service import ENVIRONMENTS, Service

CHART = "apiVersion: v2\nname: judged\nversion: 0.1.0\n"
# As in usual charts, a missing key, `null` and an empty text all mean that there is no tag or no digest.
TEMPLATE = """\
apiVersion: v1
kind: ConfigMap
metadata: {name: images}
data:
{{- range $environment, $values := .Values }}
{{- range $name, $part := $values }}
{{- if kindIs "map" $part }}
{{- with $part.image }}
  {{ $environment }}.{{ $name }}: {{ if kindIs "string" . }}{{ quote . }}{{ else -}}
    "{{ .repository }}:{{ .tag | default "" }}{{ with .digest }}@{{ . }}{{ end }}"
  {{- end }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}
"""
LAYERS = ("values.yaml", "second.yaml", "third.yaml")


class Version(NamedTuple):
    tag: str
    digest: str

    @classmethod
    def of(cls, image: str) -> "Version":
        rest, _, digest = image.partition("@")
        return cls(rest.rpartition(":")[2], digest)

    def __str__(self) -> str:
        return (self.tag or "(no tag)") + (f"@{self.digest[:11]}" if self.digest else "")


class Cell(NamedTuple):
    environment: str
    image: str

    def __str__(self) -> str:
        return f"{self.image} in {self.environment}"


Rendering = dict[Cell, Version]


class NotRendered(Exception):
    pass


class Helm:
    """One call renders many environments. Each has its own top key in the chart's values.yaml and in the later files."""

    def __init__(self, program: str, folder: pathlib.Path) -> None:
        self.program = program
        self.folder = folder
        (folder / "templates").mkdir(parents=True)
        (folder / "Chart.yaml").write_text(CHART)
        (folder / "templates/images.yaml").write_text(TEMPLATE)

    def render(self, services: list[Service], files: dict[str, str]) -> list[Rendering]:
        layers = dict.fromkeys(LAYERS, "")
        for service in services:
            for environment in ENVIRONMENTS:
                key = f"{service.name}_{environment}"
                for layer, path in zip(LAYERS, service.chain(environment), strict=False):
                    # An alias must not find the anchor of another file.
                    text = re.sub(r"([&*])(\w+)", rf"\1{key}_\2", files[path])
                    layers[layer] += f"{key}:\n{textwrap.indent(text, '  ')}\n"
        for layer, text in layers.items():
            (self.folder / layer).write_text(text)

        command = [self.program, "template", ".", "--values", LAYERS[1], "--values", LAYERS[2]]
        done = subprocess.run(command, cwd=self.folder, capture_output=True, text=True, check=False)
        if done.returncode != 0:
            raise NotRendered(done.stderr)

        images = {key: json.loads(image) for key, image in re.findall(r'^  (\w+\.\w+): (".*")$', done.stdout, re.MULTILINE)}
        return [rendering_of(service, images) for service in services]


def rendering_of(service: Service, images: dict[str, str]) -> Rendering:
    rendering = {}
    for environment in ENVIRONMENTS:
        for image in service.images:
            rendered = images.get(f"{service.name}_{environment}.{image}", "nothing")
            if not rendered.startswith(service.repository(image) + ":"):
                raise NotRendered(f"{image} in {environment} is {rendered}")
            rendering[Cell(environment, image)] = Version.of(rendered)
    return rendering
