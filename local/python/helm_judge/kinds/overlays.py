"""A service with a base and an overlay for each environment. Kustomize's `images` and patches set its versions."""

import posixpath
import random
import re

from helm_judge.service import ENVIRONMENTS, IMAGES, TAG, Service, Version

KUSTOMIZATION = "kustomization.yaml"
BASE = ["base/deployment.yaml", f"base/{KUSTOMIZATION}"]


class Overlays(Service):
    LAYOUTS = {"overlays": {name: [*BASE, f"{name}/patch.yaml", f"{name}/{KUSTOMIZATION}"] for name in ENVIRONMENTS}}

    def __init__(self, name: str, chance: random.Random) -> None:
        super().__init__(name, "overlays", IMAGES[: chance.choice([1, 2, 2])], chance)
        self.has_misnamed_patch = chance.random() < 0.15

    def first_files(self) -> dict[str, str]:
        deployment, *later = self.paths()
        files = {deployment: self.file(deployment, {image: self.build().tag for image in self.images})}
        for path in later:
            # Production inherits most often.
            share = 0.2 if "production" in self.readers(path) else 0.4
            files[path] = self.file(path, {image: self.build().tag for image in self.images if self.chance.random() < share})
        return files

    def file(self, path: str, tags: dict[str, str]) -> str:
        return self.kustomization(path, tags) if path.endswith(KUSTOMIZATION) else self.deployment(path, tags)

    def kustomization(self, path: str, tags: dict[str, str]) -> str:
        text = "resources:\n  - deployment.yaml\n"
        if self.owner(path):
            base = posixpath.relpath(posixpath.dirname(self.paths()[0]), posixpath.dirname(path))
            text = f"resources:\n  - {base}\npatches:\n  - path: patch.yaml\n"
            if self.has_misnamed_patch:
                text += f"    target:\n      kind: Deployment\n      name: {self.name}\n"

        entries = "".join(f"  - name: {self.repository(image)}\n    newTag: {tag}\n" for image, tag in tags.items())
        return text + (f"images:\n{entries}" if tags else "")

    def deployment(self, path: str, tags: dict[str, str]) -> str:
        """Kustomize ignores the name in a patch that has a `target`."""
        name = f"uat-{self.name}" if self.has_misnamed_patch and self.owner(path) == "staging" else self.name
        text = f"apiVersion: apps/v1\nkind: Deployment\nmetadata:\n  name: {name}\nspec:\n  replicas: 2\n"
        containers = "".join(f"        - name: {image}\n          image: {self.repository(image)}:{tag}\n" for image, tag in tags.items())
        return text + (f"  template:\n    spec:\n      containers:\n{containers}" if tags else "")

    def tags_in(self, text: str) -> dict[str, str]:
        found = {image: re.search(rf"{self.repository(image)}(?::|\W+newTag\W+)({TAG})", text) for image in self.images}
        return {image: tag[1] for image, tag in found.items() if tag}

    def sets(self, image: str, text: str) -> bool:
        return image in self.tags_in(text)

    def weight(self, path: str) -> float:
        return 1 if self.owner(path) else 4 if path == self.paths()[0] else 2

    def edited_by_hand(self, path: str, text: str, image: str) -> str:
        tags = self.tags_in(text)
        if image in tags and path != self.paths()[0] and self.chance.random() < 0.2:
            del tags[image]
        else:
            tags[image] = self.build().tag
        return self.file(path, tags)

    def assignments(self, path: str, image: str, version: Version) -> list[str]:
        if path.endswith(KUSTOMIZATION):
            return [f"images[name={self.repository(image)}].newTag={version.tag}"]
        return [f"spec.template.spec.containers[name={image}].image={self.repository(image)}:{version.tag}"]
