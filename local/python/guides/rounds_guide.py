"""Reads the examples of docs/guides/ROUNDS.md. The journey runs those for AWS, and local_test.py those for `make watch`."""

import dataclasses
import pathlib
import re

GUIDE = pathlib.Path(__file__).resolve().parents[3] / "docs/guides/ROUNDS.md"


@dataclasses.dataclass(frozen=True)
class Example:
    # A block `sh`, or an event in a block `json`.
    text: str
    # The block `console` after it, if there is one. `…` stands for any part of a line, and alone for any further lines.
    answer: str = ""

    def shows(self, printed: str) -> bool:
        """Spaces do not count, because the local cloud adds some to a function's answer."""
        parts = self.answer.replace(" ", "").removesuffix("\n…").split("…")
        rest = r"(?s:.*)" if self.answer.endswith("\n…") else ""
        return re.fullmatch(".*".join(map(re.escape, parts)) + rest, printed.replace(" ", "").strip()) is not None


def examples(heading: str) -> list[Example]:
    """All blocks of a section, in their order."""
    section = GUIDE.read_text().split(f"\n## {heading}\n")[1].split("\n## ")[0]
    found: list[Example] = []
    for language, block in re.findall(r"^```(\w*)\n(.*?)\n```", section, re.DOTALL | re.MULTILINE):
        if language == "console":
            assert not found[-1].answer, f"this answer has no command: {block}"
            found[-1] = Example(found[-1].text, block)
        else:
            found.append(Example(block))
    return found
