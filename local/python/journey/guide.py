"""Reads the guide for services, so that the journey uses its rules and commands as they are written."""

import re

from journey.release import CHECKOUT


def blocks(language: str, having: str = "") -> list[str]:
    text = (CHECKOUT / "docs/guides/SERVICE.md").read_text()
    return [block for block in re.findall(rf"^```{language}\n(.*?)^```", text, re.DOTALL | re.MULTILINE) if having in block]


def command(having: str) -> str:
    [block] = blocks("sh", having)
    return block


def rules() -> str:
    """The items of the list `rules`."""
    [block] = blocks("yaml")
    return block.removeprefix("rules:\n")
