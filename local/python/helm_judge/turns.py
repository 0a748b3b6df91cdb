"""Plays several stories on one demo, in turns. They share its commits, its merge requests, and the calls of Helm and Deploys.

Muster is paused while the stories play their steps. A story plays one step in a turn, or several with a pause between them.
Then all requests land.
"""

from collections.abc import Iterator

from helm_judge import promises
from helm_judge.demo import Demo
from helm_judge.helm import Helm, NotRendered, Rendering
from helm_judge.record import Fault
from helm_judge.service import layout_file
from helm_judge.story import Story

NOT_RENDERED = "Helm cannot render the images"


def play(stories: list[Story], demo: Demo, helm: Helm) -> None:
    files = {path: text for story in stories for path, text in story.first_files.items()}
    demo.commit(files | {"muster-services.yaml": layout_file()})
    for story, rendering in zip(stories, helm.render([story.service for story in stories], files), strict=True):
        story.record.renderings.append(rendering)
    compare_deploys(stories, demo)

    while playing := [story for story in stories if story.steps_left > 0]:
        play_steps(playing, demo, helm)
        demo.land()
        for story, files, rendering in render(playing, demo, helm):
            story.see_merge(demo, files, rendering)
        compare_deploys(stories, demo)


def play_steps(stories: list[Story], demo: Demo, helm: Helm) -> None:
    while stories:
        going_on = [story for story in stories if story.play_step(demo)]

        if committing := [story for story in stories if story.edited]:
            demo.commit({path: text for story in committing for path, text in story.edited.items()})
            for story, files, rendering in render(committing, demo, helm):
                story.see_commit(files, rendering)
            compare_deploys(committing, demo)
        stories = [story for story in going_on if story.steps_left > 0]


def render(stories: list[Story], demo: Demo, helm: Helm) -> Iterator[tuple[Story, dict[str, str], Rendering]]:
    """A story ends if Helm cannot render its files."""
    files = demo.read([path for story in stories for path in story.service.paths()])
    try:
        renderings = helm.render([story.service for story in stories], files)
    except NotRendered as error:
        if len(stories) == 1:
            texts = "".join(f"\n{path}:\n{text}" for path, text in files.items())
            stories[0].add_faults([Fault(NOT_RENDERED, f"{error}{texts}")])
            stories[0].steps_left = 0
            return
        for story in stories:
            yield from render([story], demo, helm)
        return

    for story, rendering in zip(stories, renderings, strict=True):
        yield story, {path: files[path] for path in story.service.paths()}, rendering


def compare_deploys(stories: list[Story], demo: Demo) -> None:
    rows = demo.must("deploys")
    for story in stories:
        if NOT_RENDERED not in story.faults:
            story.add_faults(promises.deploys_equal_rendering(story.record, [row for row in rows if row["service"] == story.service.name]))
