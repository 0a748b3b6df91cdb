"""The promises. Each function yields the faults that it finds."""

import re
from collections.abc import Iterator
from typing import Any

from helm_judge.helm import Cell, Rendering, Version
from helm_judge.obstacles import later_steps
from helm_judge.record import Commit, Fault, Promotion, Record, Rollback, Step
from helm_judge.service import block_of

# How Deploys shows that there is no tag or no digest.
NO_VALUE = ("(none)", "null", '""', "")


def of_merge(record: Record, after: Rendering) -> Iterator[Fault]:
    """The record has the state before the merge, and knows which requests of its turn have landed."""
    merged = [step for step in record.turn if step.request and step.has_landed]
    for step in record.turn:
        if isinstance(step, Promotion):
            yield from promotion_lands(step)
            yield from promotion_arrives(record, step, after)
            yield from promotion_undoes_nothing(record, step, after)
        if isinstance(step, Rollback):
            yield from rollback_returns(record, step, after)
    yield from holds_protect(record, merged, after)
    yield from nothing_else_changes(record, merged, after)


def promotion_lands(promotion: Promotion) -> Iterator[Fault]:
    if promotion.refusal and not promotion.obstacle:
        yield Fault("a promotion without a hold or a hotfix does not land", promotion.refusal)


def promotion_arrives(record: Record, promotion: Promotion, after: Rendering) -> Iterator[Fault]:
    if promotion.refusal:
        return

    service = record.service
    chain = set(service.chain(promotion.destination))
    changed_later = {image for step in later_steps(record, promotion) if step.paths & chain for image in step.images}
    # The note about an alias says that the image changes, and not that it stays behind.
    named = service.images_in(" ".join(note for note in promotion.notes if "changes too" not in note))

    for image in sorted(service.images.keys() - changed_later - named):
        source, destination = Cell(promotion.source, image), Cell(promotion.destination, image)
        # A change that waited can reach both environments.
        if after[destination] not in (promotion.planned_on[source], after[source]):
            detail = f"{destination} is {after[destination]}, but {promotion.source} has {promotion.planned_on[source]}"
            yield Fault("a promotion leaves another version, and does not name the image", detail)


def promotion_undoes_nothing(record: Record, promotion: Promotion, after: Rendering) -> Iterator[Fault]:
    if not promotion.has_landed:
        return

    later = later_steps(record, promotion)
    for image in sorted(promotion.images):
        cell = Cell(promotion.destination, image)
        is_promoted = after[cell] != record.now[cell] and after[cell] == promotion.planned_on[Cell(promotion.source, image)]
        if not is_promoted:
            continue
        if any(isinstance(step, Commit) and cell in step.changed for step in later) and record.now[cell] != promotion.planned_on[cell]:
            yield Fault("a promotion undoes a commit that came while it waited", f"{cell}: {record.now[cell]} → {after[cell]}")
        if after[cell].tag in record.left_by(Rollback, cell) and not promotion.has_rolled_back_option:
            yield Fault("a promotion brings back a version that was rolled back", f"{cell}: {record.now[cell]} → {after[cell]}")


def rollback_returns(record: Record, rollback: Rollback, after: Rendering) -> Iterator[Fault]:
    # A commit wins against each request that waits.
    commits = [step for step in later_steps(record, rollback) if isinstance(step, Commit)]
    is_overtaken = any(commit.paths & rollback.paths and commit.images & rollback.images for commit in commits)
    if rollback.refusal and rollback.must_land and not is_overtaken:
        yield Fault("a rollback of the newest request does not land", rollback.refusal)
    if not rollback.has_landed or rollback.is_released:
        return

    for cell, version in rollback.held.items():
        if after[cell] != version:
            yield Fault("a rollback does not bring back the earlier version", f"{cell} is {after[cell]}, but was {version}")
        elif version.tag != record.now[cell].tag and version.tag not in rollback.printed:
            yield Fault("a rollback does not show the version that will run", f"{cell} is {version}")


def holds_protect(record: Record, merged: list[Step], after: Rendering) -> Iterator[Fault]:
    rolled_back = {image for step in merged if isinstance(step, Rollback) for image in step.images}
    for hold in record.holds():
        for cell in hold.held:
            if hold in record.turn or cell.image in rolled_back or after[cell] == record.now[cell]:
                continue
            chain = record.service.chain(cell.environment)
            steps = [step for step in merged if cell.image in step.images and step.paths & set(chain)]
            last_held = max((chain.index(path) for path in hold.paths if path in chain), default=0)
            if any(isinstance(step, Promotion) for step in steps):
                kind = "a promotion changes a held image"
            elif any(step.paths & set(chain[last_held + 1 :]) for step in steps):
                kind = "a job overrides a held image in a later file"
            else:
                kind = "a job changes a held image"
            yield Fault(kind, f"{cell}: {record.now[cell]} → {after[cell]}")


def nothing_else_changes(record: Record, merged: list[Step], after: Rendering) -> Iterator[Fault]:
    for cell, version in after.items():
        if version != record.now[cell] and not any(announces(record, step, cell) for step in merged):
            yield Fault("an environment or an image changes, and no plan names it", f"{cell}: {record.now[cell]} → {version}")


def announces(record: Record, step: Step, cell: Cell) -> bool:
    if cell.image not in step.images:
        return False
    if isinstance(step, Promotion):
        return cell.environment == step.destination or names(" ".join(step.notes), cell.environment)
    if not isinstance(step, Rollback):
        return any(cell.environment in record.service.readers(path) for path in step.paths)

    # A shared file has no environment of its own. Its rollback is meant for each environment that the undone change has reached.
    owners = {record.service.owner(path) for path in step.undone.paths}
    meant = {changed.environment for changed in step.undone.changed} if None in owners else owners
    return cell.environment in meant or names(step.printed, cell.environment)


def names(text: str, environment: str) -> bool:
    """A part of a path does not count."""
    return re.search(rf"(?<![\w/-]){environment}(?![\w/-])", text) is not None


def release_explains(record: Record, hold: Rollback, printed: str) -> Iterator[Fault]:
    """If the rollback has written an inherited version into an own file, `release` names the file that no longer reaches it."""
    for cell, version in hold.held.items():
        chain = record.service.chain(cell.environment)
        own = [path for path in chain if record.service.owner(path) == cell.environment]
        was_inherited = not any(block_of(cell.image, hold.undone.files_before[path]) for path in own)
        is_own_now = any(version.tag in block_of(cell.image, record.files[path]) for path in own)
        if version.tag and was_inherited and is_own_now and not any(path in printed for path in chain if path not in own):
            yield Fault("a release does not say that the shared file no longer counts", f"{cell} keeps {version}")


def deploys_equal_rendering(record: Record, rows: list[Any]) -> Iterator[Fault]:
    shown: dict[tuple[Cell, str], set[str]] = {}
    for row in rows:
        image = row["key"].split(".")[0]
        for environment, present in zip(row["folders"], row["values"], strict=True):
            value = present["value"] if present else ""
            if value in NO_VALUE:
                continue
            field = "digest" if row["key"].endswith(".digest") else "tag"
            shown.setdefault((Cell(environment, image), field), set()).add(value if field == "digest" else Version.of(value).tag)

    for cell, version in record.now.items():
        for field, rendered in version._asdict().items():
            values = shown.get((cell, field), {""})
            if values != {rendered}:
                detail = f"{cell} is {version}, but Deploys shows the {field} {', '.join(sorted(values)) or '(none)'}"
                yield Fault("Deploys differs from the rendering", detail)
