"""Plays several stories on one demo, in turns. They share its commits, its merge requests, and the calls of the tools and of Deploys.

Muster is paused while the stories play their steps. A story plays one step in a turn, or several with a pause between them.
In some turns, partitions then open their batches, and the stories go on while the pipelines run.
At last one partition after the other lands its requests. Only a proposal waits longer than its turn.
"""

import concurrent.futures
import dataclasses
import itertools
from collections.abc import Iterator

from helm_judge import promises, results
from helm_judge.demo import Demo
from helm_judge.kinds import layout_file
from helm_judge.pipelines import Pipelines
from helm_judge.record import Fault
from helm_judge.render import NotRendered, Renderer
from helm_judge.service import SHARED, SINGLE, Rendering
from helm_judge.story import Story

NOT_RENDERED = "the tool cannot render the images"
# Commands of different stories that run at the same time.
SIDE_BY_SIDE = 3


@dataclasses.dataclass(frozen=True)
class Turn:
    # These partitions land first, in this order.
    quick: tuple[str, ...]
    # These have an open batch while the stories go on, and land last.
    slow: tuple[str, ...] = ()


TURNS = (
    Turn(("dev", "staging", "production", SHARED, SINGLE)),
    Turn((SHARED, "dev", "staging"), slow=("production", SINGLE)),
    Turn((SHARED, "production", "staging", "dev", SINGLE)),
    Turn((SHARED,), slow=("dev", "staging", "production", SINGLE)),
    Turn(("staging", "production", "dev"), slow=(SHARED, SINGLE)),
)


class Table:
    """The stories of one demo."""

    def __init__(self, stories: list[Story], demo: Demo, renderer: Renderer) -> None:
        self.stories = stories
        self.demo = demo
        self.renderer = renderer
        self.pipelines = Pipelines(demo)

    def play(self) -> None:
        files = {path: text for story in self.stories for path, text in (story.first_files | story.service.fixed_files()).items()}
        self.demo.commit(files | {"muster-services.yaml": layout_file()})
        for story, rendering in zip(self.stories, self.renderer.render([story.service for story in self.stories], files), strict=True):
            story.record.renderings.append(rendering)
        self.compare_deploys(self.stories)

        for turn in itertools.cycle(TURNS):
            playing = [story for story in self.stories if story.has_steps() and NOT_RENDERED not in story.faults]
            if not playing:
                break
            self.play_turn(turn, playing)

    def play_turn(self, turn: Turn, stories: list[Story]) -> None:
        # A hold has a batch of its own, and stops the open batch of its partition. It would decide that for all stories.
        self.play_steps(stories, without_holds=set(turn.slow))
        for partition in turn.slow:
            self.pipelines.open_batch(partition)
        waiting = [story for story in stories if results.see_open_batches(story, self.demo, turn.slow)]
        self.play_steps(waiting, without_holds=set(turn.slow) - {SINGLE})

        bad_files = {path for story in stories if story.is_bad for path in story.service.paths()}
        for partition in turn.quick + turn.slow:
            if self.pipelines.land(partition, bad_files):
                self.demo.pull()
                for story, files, rendering in self.render(stories):
                    results.see_merges(story, self.demo, partition, files, rendering)

        holds = {hold["operation_id"] for hold in self.demo.must("holds")} if self.has_repeated_hold() else set()
        for story in stories:
            results.end_turn(story, self.demo, holds)
        self.compare_deploys(stories)

    def has_repeated_hold(self) -> bool:
        return any(hold.is_repeated for story in self.stories for hold in story.record.holds())

    def play_steps(self, stories: list[Story], without_holds: set[str]) -> None:
        while stories:
            with concurrent.futures.ThreadPoolExecutor(SIDE_BY_SIDE) as pool:
                pauses = list(pool.map(lambda story: story.play_step(self.demo, without_holds), stories))

            if committing := [story for story in stories if story.edited]:
                self.demo.commit({path: text for story in committing for path, text in story.edited.items()})
                for story, files, rendering in self.render(committing):
                    results.see_commit(story, files, rendering)
                self.compare_deploys(committing)
            stories = list(itertools.compress(stories, pauses))

    def render(self, stories: list[Story]) -> Iterator[tuple[Story, dict[str, str], Rendering]]:
        """A story ends if the tool cannot render its files."""
        stories = [story for story in stories if NOT_RENDERED not in story.faults]
        files = self.demo.files([path for story in stories for path in story.service.paths()])
        try:
            renderings = self.renderer.render([story.service for story in stories], files)
        except NotRendered as error:
            if len(stories) == 1:
                texts = "".join(f"\n{path}:\n{text}" for path, text in files.items())
                stories[0].add_faults([Fault(NOT_RENDERED, f"{error}{texts}")])
                return
            for story in stories:
                yield from self.render([story])
            return

        for story, rendering in zip(stories, renderings, strict=True):
            yield story, {path: files[path] for path in story.service.paths()}, rendering

    def compare_deploys(self, stories: list[Story]) -> None:
        rows = self.demo.must("deploys")
        for story in stories:
            if NOT_RENDERED not in story.faults:
                own = [row for row in rows if row["service"] == story.service.name]
                story.add_faults(promises.deploys_equal_rendering(story.record, own))
