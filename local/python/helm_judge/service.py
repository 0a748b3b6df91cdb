"""The service of one story: its layout, its images, and the texts of its values files."""

import dataclasses
import enum
import random
import re

ENVIRONMENTS = ("dev", "staging", "production")
IMAGES = ("web", "worker", "cron")
# For each layout and environment: its files. A later file overrides an earlier one.
LAYOUTS: dict[str, dict[str, list[str]]] = {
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
TAG = r"1\.\d+\.0"
DIGEST = r"sha256:[0-9a-f]{64}"


class Style(enum.Enum):
    TAG = "a map with a tag"
    PINNED = "a map with a tag and a digest"
    TEXT = "one text with the name and the tag"


def layout_file() -> str:
    lines = [f"environments: [{', '.join(ENVIRONMENTS)}]", "services:"]
    for layout, chains in LAYOUTS.items():
        lines.append("  - files:")
        for environment, names in chains.items():
            paths = ", ".join(f'"apps/{layout}/{{service}}/{name}"' for name in names)
            lines.append(f"      {environment}: [{paths}]")
    return "\n".join(lines) + "\n"


def build_number(value: str) -> int:
    """The number of the build that made a tag or a digest. An empty value has 0."""
    if not value:
        return 0
    return int(value[-2:]) if value.startswith("sha256:") else int(value.split(".")[1])


def block_of(image: str, text: str) -> str:
    """The lines of one image in a file."""
    found = re.search(rf"^{image}:.*\n(?: .*\n)*", text, re.MULTILINE)
    return found[0] if found else ""


@dataclasses.dataclass
class Service:
    name: str
    layout: str
    images: dict[str, Style]
    # `worker` may be an alias of `web`.
    has_aliases: bool
    chance: random.Random
    builds: int = 0

    @classmethod
    def generate(cls, name: str, chance: random.Random) -> "Service":
        layout = chance.choices(list(LAYOUTS), weights=[4, 2, 3, 1])[0]
        images = {image: chance.choices(list(Style), weights=[4, 4, 1])[0] for image in IMAGES[: chance.choice([1, 2, 2, 3])]}
        has_aliases = "worker" in images and images["web"] != Style.TEXT and chance.random() < 0.4
        if has_aliases:
            images["worker"] = images["web"]
        return cls(name, layout, images, has_aliases, chance)

    def chain(self, environment: str) -> list[str]:
        return [f"apps/{self.layout}/{self.name}/{name}" for name in LAYOUTS[self.layout][environment]]

    def paths(self) -> list[str]:
        """Shared files come first, and dev comes last. So the first versions are the newer, the earlier their environment is."""
        paths = dict.fromkeys(path for environment in reversed(ENVIRONMENTS) for path in self.chain(environment))
        return sorted(paths, key=lambda path: -len(self.readers(path)))

    def readers(self, path: str) -> list[str]:
        return [environment for environment in ENVIRONMENTS if path in self.chain(environment)]

    def owner(self, path: str) -> str | None:
        """The environment whose own file this is."""
        readers = self.readers(path)
        if len(readers) == 1:
            return readers[0]
        return next((environment for environment in readers if self.chain(environment)[-1] == path), None)

    def with_aliases(self, images: set[str]) -> set[str]:
        """The images that an edit of these images can change."""
        return images | {"worker"} if self.has_aliases and "web" in images else images

    def images_in(self, text: str) -> set[str]:
        return {image for image in self.images if re.search(rf"\b{image}\b", text)}

    def repository(self, image: str) -> str:
        return f"registry.example.com/{self.name}/{'app' if self.has_aliases and image != 'cron' else image}"

    def build(self) -> tuple[str, str]:
        """A new tag and its digest."""
        self.builds += 1
        return f"1.{self.builds}.0", "sha256:" + f"ab{self.builds:02}" * 16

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
        if self.images[image] == Style.TEXT:
            return f"{image}:\n  image: {self.repository(image)}:{tag}\n"

        lines = [f"repository: {self.repository(image)}"] if is_base else []
        lines.append("tag: " + self.chance.choices([tag, f'"{tag}"', '""', "null"], weights=[20, 6, 2, 1])[0])
        if self.images[image] == Style.PINNED and (is_base or self.chance.random() < 0.9):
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
        own_tag = f"    tag: {self.build()[0]}\n" if form == "merge and tag" else ""
        return web + "worker:\n  image:\n    <<: *image\n" + own_tag

    def edited_by_hand(self, path: str, text: str, image: str) -> str:
        """A person adds the image to the file, removes its override, or gives it a new build."""
        old = block_of(image, text)
        if not old:
            return text + self.block(image)
        if path != self.paths()[0] and "&" not in old and self.chance.random() < 0.2:
            return text.replace(old, "")

        tag, digest = self.build()
        new = re.sub(r'(tag: (?:&tag )?)(""|null)', rf"\g<1>{tag}", old)
        return text.replace(old, re.sub(DIGEST, digest, re.sub(TAG, tag, new)))

    def assignments(self, image: str, tag: str, digest: str) -> list[str]:
        """The arguments with which a job sets a build."""
        if self.images[image] == Style.TEXT:
            return [f"{image}.image={self.repository(image)}:{tag}"]
        if self.images[image] == Style.TAG:
            return [f"{image}.image.tag={tag}"]
        sets_digest = f"={digest}" if digest else self.chance.choice([':=""', ":=null"])
        return [f"{image}.image.tag={tag}", f"{image}.image.digest{sets_digest}"]
