"""Finds out what has become of the steps of a story, and checks the promises."""

from helm_judge import obstacles, promises
from helm_judge.demo import Demo
from helm_judge.record import Commit, Deploy, Fault, Promotion, Step
from helm_judge.service import Rendering, partition_of
from helm_judge.story import Story


def waiting_in(story: Story, partitions: tuple[str, ...]) -> list[Step]:
    return [step for step in story.record.turn if step.request and step.is_underway and partition_of(min(step.paths)) in partitions]


def see_open_batches(story: Story, demo: Demo, partitions: tuple[str, ...]) -> bool:
    """Returns whether the story plays a step before the pipelines end."""
    statuses = (demo.get(f"/requests/{step.request}")["status"] for step in waiting_in(story, partitions))
    if story.steps_left <= 0 or "IN_BATCH" not in statuses:
        return False
    story.tell("(its batch is open, and the pipeline runs)")
    story.counts["steps during an open batch"] += 1
    return True


def see_commit(story: Story, files: dict[str, str], rendering: Rendering) -> None:
    commit = story.record.turn[-1]
    show_changes(story, rendering)
    story.record.add_landed([commit], files, rendering)
    story.edited = {}

    # A hold stops jobs, and not people.
    for hold in story.record.holds():
        edited = commit.images if commit.paths & hold.paths else set()
        overridden = {environment for path in commit.paths for environment in story.service.readers(path)}
        for cell in list(hold.held):
            is_overridden = cell.environment in overridden and cell.image in commit.images and not hold.has_landed
            if cell in commit.changed or cell.image in edited or is_overridden:
                del hold.held[cell]


def see_merges(story: Story, demo: Demo, partition: str, files: dict[str, str], rendering: Rendering) -> None:
    """The partition has ended all its requests."""
    record = story.record
    ended = waiting_in(story, (partition,))
    if not ended and files == record.files:
        return

    for step in ended:
        read_result(story, demo, step)
    merged = [step for step in ended if step.has_landed]
    show_changes(story, rendering)
    story.add_faults(promises.of_merges(record, merged, files, rendering))
    record.add_landed(merged, files, rendering)


def read_result(story: Story, demo: Demo, step: Step) -> None:
    request = demo.get(f"/requests/{step.request}")
    step.has_ended = True
    step.has_landed = request["status"] == "MERGED"
    step.has_failed = request["status"] == "FAILED" or story.is_bad and not step.has_landed and request.get("code") == "superseded"
    if not step.has_landed:
        step.refusal = f"{request['status']}: {request.get('message')}"
    story.tell(f"The {step.name} {step.request} is {step.refusal or request['status']}")
    if step.has_failed and not story.is_bad:
        story.add_faults([Fault("a request fails for the pipeline of another one", step.refusal)])


def end_turn(story: Story, demo: Demo, holds: set[str]) -> None:
    """`holds` has the requests that Muster lists as holds."""
    record = story.record
    # A request can end while its partition is paused.
    for step in [step for step in record.turn if step.request and step.is_underway]:
        read_result(story, demo, step)
    for step in record.proposals():
        story.read_proposal(demo, step)

    for step in record.turn:
        if step.is_underway:
            continue
        if isinstance(step, Deploy):
            step.obstacle = step.obstacle or obstacles.while_waiting(record, step)
        story.add_faults(promises.of_end(record, step))
        count(story, step)

    for hold in record.holds():
        hold.is_released = hold.is_repeated and hold.request not in holds
    record.turn = record.proposals()
    story.is_bad = False


def count(story: Story, step: Step) -> None:
    if isinstance(step, Deploy) and step.refusal:
        result = f"have not landed, with {step.obstacle}" if step.obstacle else "plain, but have not landed"
    elif isinstance(step, Promotion) and not step.request:
        result = "nothing to copy"
    elif step.has_landed:
        result = "pushed" if isinstance(step, Commit) else "landed"
    else:
        result = "failed" if step.has_failed else "refused or replaced"
    story.counts[f"{step.name}s: {result}"] += 1


def show_changes(story: Story, rendering: Rendering) -> None:
    now = story.record.now
    story.lines += [f"    rendered: {cell}: {now[cell]} → {version}" for cell, version in rendering.items() if version != now[cell]]
