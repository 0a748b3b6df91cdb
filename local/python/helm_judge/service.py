"""The service of one story. Each kind of service says which files it has, and how jobs and people edit them."""

import abc
import random
import re
from typing import ClassVar, NamedTuple

ENVIRONMENTS = ("dev", "staging", "production")
IMAGES = ("web", "worker", "cron")
# The first folder of a path is its partition. A service has all its files in SINGLE, or in SHARED and a partition for each environment.
SINGLE = "single"
SHARED = "shared"
PARTITIONS = (SINGLE, SHARED, *ENVIRONMENTS)
TAG = r"1\.\d+\.0"

# For each environment: the names of its files. A later file overrides an earlier one.
Chains = dict[str, list[str]]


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


def build_number(value: str) -> int:
    """The number of the build that made a tag or a digest. An empty value has 0."""
    if not value:
        return 0
    return int(value[-2:]) if value.startswith("sha256:") else int(value.split(".")[1])


def partition_of(path: str) -> str:
    return path.partition("/")[0]


def owner_of(chains: Chains, file: str) -> str | None:
    readers = [environment for environment in ENVIRONMENTS if file in chains[environment]]
    if len(readers) == 1:
        return readers[0]
    return next((environment for environment in readers if chains[environment][-1] == file), None)


def placed(layout: str, chains: Chains, service: str, is_split: bool) -> Chains:
    """The chains with whole paths."""

    def path(file: str) -> str:
        partition = (owner_of(chains, file) or SHARED) if is_split else SINGLE
        return f"{partition}/{layout}/{service}/{file}"

    return {environment: [path(file) for file in files] for environment, files in chains.items()}


class Service(abc.ABC):
    LAYOUTS: ClassVar[dict[str, Chains]]
    # Files of the chains that a team does not list in its layout file.
    UNLISTED: ClassVar[tuple[str, ...]] = ()

    def __init__(self, name: str, layout: str, images: tuple[str, ...], chance: random.Random) -> None:
        self.name = name
        self.images = images
        self.chance = chance
        self.chains = placed(layout, self.LAYOUTS[layout], name, is_split=chance.random() < 0.6)
        # `worker` may be a YAML alias of `web`.
        self.has_aliases = False
        # A patch has another name than the object that it changes.
        self.has_misnamed_patch = False
        self.builds = 0

    @abc.abstractmethod
    def first_files(self) -> dict[str, str]:
        """A text for each of its paths."""

    @abc.abstractmethod
    def sets(self, image: str, text: str) -> bool:
        """Whether a file with this text has a key for the image."""

    @abc.abstractmethod
    def edited_by_hand(self, path: str, text: str, image: str) -> str:
        """A person adds the image to the file, removes its override, or gives it a new build."""

    @abc.abstractmethod
    def assignments(self, path: str, image: str, version: Version) -> list[str]:
        """The arguments with which a job sets a build."""

    def fixed_files(self) -> dict[str, str]:
        """The files that no step changes."""
        return {}

    def is_pinned(self, _image: str) -> bool:
        return False

    def is_alias(self, _text: str) -> bool:
        """Whether a file with this text says that `worker` is the same as `web`."""
        return False

    def weight(self, path: str) -> float:
        """How often a step edits the file. Most promises are about shared files."""
        return 2 * len(self.readers(path)) - 1

    def chain(self, environment: str) -> list[str]:
        return self.chains[environment]

    def paths(self) -> list[str]:
        """Shared files come first, and dev comes last. So the first versions are the newer, the earlier their environment is."""
        paths = dict.fromkeys(path for environment in reversed(ENVIRONMENTS) for path in self.chain(environment))
        return sorted(paths, key=lambda path: -len(self.readers(path)))

    def readers(self, path: str) -> list[str]:
        return [environment for environment in ENVIRONMENTS if path in self.chain(environment)]

    def owner(self, path: str) -> str | None:
        """The environment whose own file this is."""
        return owner_of(self.chains, path)

    def own_files(self, environment: str) -> list[str]:
        return [path for path in self.chain(environment) if self.owner(path) == environment]

    def with_aliases(self, images: set[str]) -> set[str]:
        """The images that an edit of these images can change."""
        return images | {"worker"} if self.has_aliases and "web" in images else images

    def images_in(self, text: str) -> set[str]:
        """The images whose keys a command has printed."""
        return {image for image in self.images if re.search(rf"\b{image}\b", text)}

    def repository(self, image: str) -> str:
        return f"registry.example.com/{self.name}/{'app' if self.has_aliases and image != 'cron' else image}"

    def build(self) -> Version:
        """A new tag and its digest."""
        self.builds += 1
        return Version(f"1.{self.builds}.0", "sha256:" + f"ab{self.builds:02}" * 16)
