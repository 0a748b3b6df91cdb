"""The kinds of services, and the layout file that declares them all."""

import json
import random

from helm_judge.kinds.created import CreatedChart
from helm_judge.kinds.overlays import Overlays
from helm_judge.kinds.values import Values
from helm_judge.service import ENVIRONMENTS, Service, placed


def generate(name: str, chance: random.Random, created_chart: dict[str, str]) -> Service:
    """`created_chart` has the files that `helm create` writes."""
    kind = chance.random()
    if kind < 0.3:
        return CreatedChart(name, chance, created_chart)
    return Overlays(name, chance) if kind < 0.6 else Values(name, chance)


def layout_file() -> str:
    lines = [f"environments: [{', '.join(ENVIRONMENTS)}]", "services:"]
    for kind in (CreatedChart, Overlays, Values):
        for layout, chains in kind.LAYOUTS.items():
            for is_split in (False, True):
                lines.append("  - files:")
                for environment, paths in placed(layout, chains, "{service}", is_split).items():
                    lines.append(f"      {environment}: {json.dumps([path for path in paths if not path.endswith(kind.UNLISTED)])}")
    return "\n".join(lines) + "\n"
