"""A service with up to three images in Helm's values files. Its chart is not in the repository."""

import enum
import random
import re

from helm_judge.service import ENVIRONMENTS, IMAGES, TAG, Service, Version

DIGEST = r"sha256:[0-9a-f]{64}"


class Style(enum.Enum):
    TAG = "a map with a tag"
    PINNED = "a map with a tag and a digest"
    TEXT = "one text with the name and the tag"


def block_of(image: str, text: str) -> str:
    """The lines of one image in a file."""
    found = re.search(rf"^{image}:.*\n(?: .*\n)*", text, re.MULTILINE)
    return found[0] if found else ""


class Values(Service):
    LAYOUTS = {
        "two": {name: ["values.yaml", f"values-{name}.yaml"] for name in ENVIRONMENTS},
        "split": {name: ["values.yaml", f"{name}/values.yaml", f"{name}/release.yaml"] for name in ENVIRONMENTS},
        "three": {
            "dev": ["values.yaml", "values-dev.yaml"],
            "staging": ["values.yaml", "cloud.yaml", "values-staging.yaml"],
            "production": ["values.yaml", "cloud.yaml", "values-production.yaml"],
        },
        "plain": {
            "dev": ["values.yaml", "values-dev.yaml"],
            "staging": ["values.yaml", "values-staging.yaml"],
            "production": ["values.yaml"],
        },
    }

    def __init__(self, name: str, chance: random.Random) -> None:
        layout = chance.choices(list(self.LAYOUTS), weights=[4, 2, 3, 1])[0]
        super().__init__(name, layout, IMAGES[: chance.choice([1, 2, 2, 3])], chance)
        self.styles = {image: chance.choices(list(Style), weights=[4, 4, 1])[0] for image in self.images}
        self.has_aliases = "worker" in self.images and self.styles["web"] != Style.TEXT and chance.random() < 0.4
        if self.has_aliases:
            self.styles["worker"] = self.styles["web"]

    def sets(self, image: str, text: str) -> bool:
        return bool(block_of(image, text))

    def is_pinned(self, image: str) -> bool:
        return self.styles[image] == Style.PINNED

    def is_alias(self, text: str) -> bool:
        return "*" in block_of("worker", text)

    def first_files(self) -> dict[str, str]:
        base, *later = self.paths()
        files = {base: self.file(1, is_base=True)}
        for path in later:
            # Production inherits most often.
            files[path] = self.file(0.25 if "production" in self.readers(path) else 0.7, is_base=False)

        # Some environments have their own copy of an inherited tag.
        for path in later:
            for image in self.images:
                own, inherited = block_of(image, files[path]), re.search(TAG, block_of(image, files[base]))
                if own and inherited and self.chance.random() < 0.15:
                    files[path] = files[path].replace(own, re.sub(TAG, inherited[0], own))
        return files

    def file(self, share_of_images: float, is_base: bool) -> str:
        text = "replicas: 2\n"
        if self.has_aliases and self.chance.random() < share_of_images * 0.7:
            text += self.aliased_blocks(is_base)
        for image in self.images:
            if not block_of(image, text) and self.chance.random() < share_of_images:
                text += self.block(image, is_base)
        return text

    def block(self, image: str, is_base: bool = False) -> str:
        tag, digest = self.build()
        if self.styles[image] == Style.TEXT:
            return f"{image}:\n  image: {self.repository(image)}:{tag}\n"

        lines = [f"repository: {self.repository(image)}"] if is_base else []
        lines.append("tag: " + self.chance.choices([tag, f'"{tag}"', '""', "null"], weights=[20, 6, 2, 1])[0])
        if self.styles[image] == Style.PINNED and (is_base or self.chance.random() < 0.9):
            lines.append("digest: " + self.chance.choices([digest, '""', "null"], weights=[4, 1, 1])[0])
        return f"{image}:\n  image:\n" + "".join(f"    {line}\n" for line in lines)

    def aliased_blocks(self, is_base: bool) -> str:
        web = self.block("web", is_base)
        form = self.chance.choice(["map", "merge", "merge and tag", "tag"])
        if form == "tag":
            return web.replace("tag: ", "tag: &tag ") + re.sub(r"tag: .*", "tag: *tag", web.replace("web:", "worker:"))

        web = web.replace("image:", "image: &image")
        if form == "map":
            return web + "worker:\n  image: *image\n"
        own_tag = f"    tag: {self.build().tag}\n" if form == "merge and tag" else ""
        return web + "worker:\n  image:\n    <<: *image\n" + own_tag

    def edited_by_hand(self, path: str, text: str, image: str) -> str:
        old = block_of(image, text)
        if not old:
            return text + self.block(image)
        if path != self.paths()[0] and "&" not in old and self.chance.random() < 0.2:
            return text.replace(old, "")

        tag, digest = self.build()
        new = re.sub(r'(tag: (?:&tag )?)(""|null)', rf"\g<1>{tag}", old)
        return text.replace(old, re.sub(DIGEST, digest, re.sub(TAG, tag, new)))

    def assignments(self, _path: str, image: str, version: Version) -> list[str]:
        tag, digest = version
        if self.styles[image] == Style.TEXT:
            return [f"{image}.image={self.repository(image)}:{tag}"]
        if self.styles[image] == Style.TAG:
            return [f"{image}.image.tag={tag}"]
        sets_digest = f"={digest}" if digest else self.chance.choice([':=""', ":=null"])
        return [f"{image}.image.tag={tag}", f"{image}.image.digest{sets_digest}"]
