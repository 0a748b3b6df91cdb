"""Plays the stories of some seeds, and prints each one that breaks a promise. It exits 1 if there is one."""

import argparse
import collections
import concurrent.futures
import pathlib
import sys
import tempfile
import time

from helm_judge.demo import paused_demo
from helm_judge.render import Renderer, Tools
from helm_judge.story import Story
from helm_judge.turns import Table

# More services would make each plan slower, and fewer would need more starts of MySQL.
STORIES_OF_A_DEMO = 25
# One demo often waits, for its start or for a merge.
DEMOS_SIDE_BY_SIDE = 2


def seeds(text: str) -> range:
    first, dots, end = text.partition("..")
    chosen = range(int(first), int(end) if dots else int(first) + 1)
    if not chosen:
        raise ValueError(text)
    return chosen


def play(stories: list[Story], program: pathlib.Path, tools: Tools) -> list[Story]:
    with tempfile.TemporaryDirectory() as folder, paused_demo(program, pathlib.Path(folder)) as demo:
        Table(stories, demo, Renderer(tools)).play()
    return stories


def summarize(stories: list[Story], seconds: float) -> None:
    counts = sum((story.counts for story in stories), collections.Counter[str]())
    for what, count in sorted(counts.items()):
        print(f"{count:5} {what}")

    failed = collections.defaultdict(list)
    for story in stories:
        for kind in story.faults:
            failed[kind].append(str(story.seed))
    for kind, numbers in sorted(failed.items()):
        print(f"{len(numbers):5} FAILED: {kind}. Seeds: {' '.join(numbers)}")
    print(f"helm-judge: {sum(bool(story.faults) for story in stories)} of {len(stories)} stories fail, in {seconds:.0f} s")


def main() -> int:
    parser = argparse.ArgumentParser(prog="helm_judge", description=__doc__)
    parser.add_argument("--muster", type=pathlib.Path, required=True, help="the program to judge")
    parser.add_argument("--helm", default="helm", help="the program of Helm")
    parser.add_argument("--kustomize", default="kustomize", help="the program of Kustomize")
    parser.add_argument("--seeds", type=seeds, default="0..20", help="one seed, or FIRST..END without END (default: 0..20)")
    parser.add_argument("--verbose", action="store_true", help="also print the stories that pass")
    options = parser.parse_args()

    started = time.monotonic()
    tools = Tools(options.helm, options.kustomize)
    created_chart = tools.create_chart()
    stories = [Story(seed, created_chart) for seed in options.seeds]
    groups = [stories[first : first + STORIES_OF_A_DEMO] for first in range(0, len(stories), STORIES_OF_A_DEMO)]
    with concurrent.futures.ThreadPoolExecutor(DEMOS_SIDE_BY_SIDE) as pool:
        for played in pool.map(lambda group: play(group, options.muster.resolve(), tools), groups):
            for story in played:
                if story.faults or options.verbose:
                    print(story.report(), flush=True)

    summarize(stories, time.monotonic() - started)
    return int(any(story.faults for story in stories))


if __name__ == "__main__":
    sys.exit(main())
