"""Asks Helm and Kustomize which version of each image an environment runs.

The start of a tool costs more than its work. So one call renders many environments, and none is rendered twice with the same files.
"""

import dataclasses
import pathlib
import posixpath
import re
import subprocess
import tempfile
import textwrap

from helm_judge.kinds import created
from helm_judge.kinds.overlays import KUSTOMIZATION, Overlays
from helm_judge.service import ENVIRONMENTS, Cell, Rendering, Service, Version

CHART = "apiVersion: v2\nname: judged\nversion: 0.1.0\n"
# The chart of `Values`. As in usual charts, a missing key, `null` and an empty text all mean that there is no tag or no digest.
TEMPLATE = """\
apiVersion: v1
kind: Pod
metadata: {name: images}
spec:
  containers:
{{- range $name, $part := .Values }}
{{- if kindIs "map" $part }}
{{- with $part.image }}
    - name: {{ $name }}
      image: {{ if kindIs "string" . }}{{ quote . }}{{ else -}}
        "{{ .repository }}:{{ .tag | default "" }}{{ with .digest }}@{{ . }}{{ end }}"
      {{- end }}
{{- end }}
{{- end }}
{{- end }}
"""
LAYERS = ("second.yaml", "third.yaml")
IMAGE = re.compile(r'^[ -]*image: "?([^"\s]+)', re.MULTILINE)


class NotRendered(Exception):
    pass


@dataclasses.dataclass(frozen=True)
class Release:
    """One service in one environment."""

    service: Service
    environment: str
    # The texts of its chain.
    texts: tuple[str, ...]

    @classmethod
    def of(cls, service: Service, environment: str, files: dict[str, str]) -> "Release":
        return cls(service, environment, tuple(files[path] for path in service.chain(environment)))

    def key(self) -> str:
        return f"{self.service.name}-{self.environment}"


@dataclasses.dataclass(frozen=True)
class Tools:
    helm: str
    kustomize: str

    def create_chart(self) -> dict[str, str]:
        with tempfile.TemporaryDirectory() as folder:
            run([self.helm, "create", created.NAME], {}, folder)
            names = [created.CHART, "values.yaml", *created.TEMPLATES]
            return {name: pathlib.Path(folder, created.NAME, name).read_text() for name in names}


class Renderer:
    def __init__(self, tools: Tools) -> None:
        self.tools = tools
        self.known: dict[Release, Rendering] = {}

    def render(self, services: list[Service], files: dict[str, str]) -> list[Rendering]:
        releases = [[Release.of(service, environment, files) for environment in ENVIRONMENTS] for service in services]
        new = [release for own in releases for release in own if release not in self.known]

        overlays = [release for release in new if isinstance(release.service, Overlays)]
        charts = [release for release in new if not isinstance(release.service, Overlays)]
        manifests = by_kustomize(self.tools.kustomize, overlays) | by_helm(self.tools.helm, charts)
        for release in new:
            self.known[release] = versions_in(release, manifests.get(release.key(), ""))
        return [{cell: version for release in own for cell, version in self.known[release].items()} for own in releases]


def run(command: list[str], files: dict[str, str], folder: str) -> str:
    for name, text in files.items():
        path = pathlib.Path(folder, name)
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(text)

    done = subprocess.run(command, cwd=folder, capture_output=True, text=True, check=False)
    if done.returncode != 0:
        raise NotRendered(done.stderr)
    return done.stdout


def by_helm(program: str, releases: list[Release]) -> dict[str, str]:
    """Each release is a subchart, and has its own top key in the later files."""
    if not releases:
        return {}

    files = {created.CHART: CHART} | dict.fromkeys(LAYERS, "")
    for release in releases:
        key = release.key()
        if isinstance(release.service, created.CreatedChart):
            chart, values, *later = release.texts
            templates = {name: release.service.created[name] for name in created.TEMPLATES}
        else:
            chart, values, *later = CHART, *release.texts
            templates = {"templates/pod.yaml": TEMPLATE}

        own = templates | {created.CHART: re.sub(r"^name: .*", f"name: {key}", chart, flags=re.MULTILINE), "values.yaml": values}
        files |= {f"charts/{key}/{name}": text for name, text in own.items()}
        for layer, text in zip(LAYERS, later, strict=False):
            # An alias must not find the anchor of another file.
            with_own_anchors = re.sub(r"([&*])(\w+)", rf"\1{key}-\2", text)
            files[layer] += f"{key}:\n{textwrap.indent(with_own_anchors, '  ')}\n"

    with tempfile.TemporaryDirectory() as folder:
        printed = run([program, "template", ".", "--values", LAYERS[0], "--values", LAYERS[1]], files, folder)
    return by_key(printed, r"# Source: judged/charts/([^/]+)/")


def by_kustomize(program: str, releases: list[Release]) -> dict[str, str]:
    """Each release has its own copy of the files, and its key as the namespace."""
    if not releases:
        return {}

    files = {KUSTOMIZATION: "resources:\n" + "".join(f"  - {release.key()}\n" for release in releases)}
    for release in releases:
        key = release.key()
        chain = release.service.chain(release.environment)
        files |= {f"{key}/{path}": text for path, text in zip(chain, release.texts, strict=True)}
        files[f"{key}/{KUSTOMIZATION}"] = f"namespace: {key}\nresources:\n  - {posixpath.dirname(chain[-1])}\n"

    with tempfile.TemporaryDirectory() as folder:
        return by_key(run([program, "build", "."], files, folder), r"namespace: (\S+)")


def by_key(printed: str, pattern: str) -> dict[str, str]:
    documents = re.split(r"^---$", printed, flags=re.MULTILINE)
    return {key[1]: document for document in documents if (key := re.search(pattern, document))}


def versions_in(release: Release, manifest: str) -> Rendering:
    """Two containers with one repository are in the order of their names."""
    service = release.service
    rendered: list[str] = IMAGE.findall(manifest)
    rendering = {}
    for image in sorted(service.images):
        own = next((text for text in rendered if text.startswith(service.repository(image) + ":")), None)
        if own is None:
            raise NotRendered(f"{release.environment} has no image {image}:\n{manifest}")
        rendered.remove(own)
        rendering[Cell(release.environment, image)] = Version.of(own)
    return rendering
