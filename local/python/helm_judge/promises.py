"""The promises. Each function yields the faults that it finds."""

import re
from collections.abc import Iterator
from typing import Any

from helm_judge.record import Commit, Deploy, Fault, Promotion, Record, Rollback, Set, Step
from helm_judge.service import Cell, Rendering, Version

# How Deploys shows that there is no tag or no digest.
NO_VALUE = ("(none)", "null", '""', "")


def of_merges(record: Record, merged: list[Step], files: dict[str, str], after: Rendering) -> Iterator[Fault]:
    """The record has the state before these requests of one partition have landed."""
    for step in merged:
        if isinstance(step, Promotion):
            yield from promotion_undoes_nothing(record, step, after)
            yield from promotion_rests_on_source(record, step, after)
        if isinstance(step, Rollback):
            yield from rollback_returns(record, step, after)
    yield from holds_protect(record, merged, after)
    yield from holds_keep_their_environments(record, merged, files)
    yield from nothing_else_changes(record, merged, after)


def of_end(record: Record, step: Step) -> Iterator[Fault]:
    """All requests of the step's last turn have ended."""
    if isinstance(step, Rollback):
        yield from rollback_lands(step)
    elif isinstance(step, Set) and "no environment would get" in step.refusal:
        yield from is_overridden(record, step)
    elif isinstance(step, Deploy) and step.refusal and not step.obstacle:
        yield Fault(f"a plain {step.name} does not land", step.refusal)
    elif isinstance(step, Deploy) and not step.refusal:
        yield from version_arrives(record, step)


def is_overridden(record: Record, step: Set) -> Iterator[Fault]:
    """A default that only some environments override must land. Another step of the turn may have added or removed an override."""
    service = record.service
    path = min(step.paths)
    for environment in service.readers(path):
        chain = service.chain(environment)
        later = [record.files[other] for other in chain[chain.index(path) + 1 :]]
        has_override = any('tag: ""' in text or service.sets(image, text) for text in later for image in step.images)
        if not has_override and len(record.turn) == 1:
            yield Fault("a value that an environment would get is rejected", f"{environment}: {step.refusal}")


def version_arrives(record: Record, deploy: Deploy) -> Iterator[Fault]:
    """The command has exited 0. A note does not excuse a difference, unless the command has accepted that by its option."""
    service = record.service
    chain = set(service.chain(deploy.destination))
    excused = {image for step in deploy.later if step.paths & chain for image in step.images}
    if isinstance(deploy, Promotion) and deploy.insists:
        # The note about an alias says that the image changes, and not that it stays behind.
        excused |= service.images_in(" ".join(note for note in deploy.notes if "changes too" not in note))

    for image in sorted(deploy.versions.keys() - excused):
        cell = Cell(deploy.destination, image)
        wanted = [deploy.versions[image]]
        if isinstance(deploy, Promotion):
            # A change that waited can reach both environments.
            wanted.append(record.now[Cell(deploy.source, image)])
            shared = chain & set(service.chain(deploy.source))
            landed = [step for step in record.turn if isinstance(step, Set) and step.has_landed and step.paths <= shared]
            if deploy.planned_on[cell] == wanted[0]:
                wanted += [step.versions[image] for step in landed if image in step.versions]
            # With the same tag, a digest of only the destination pins that version more exactly.
            before = deploy.planned_on[cell]
            if before.tag and wanted[0] == Version(before.tag, ""):
                wanted.append(before)
        if record.now[cell] not in wanted:
            yield Fault(f"a {deploy.name} exits 0, and leaves another version", f"{cell} is {record.now[cell]}, and not {wanted[0]}")


def promoted_cells(record: Record, promotion: Promotion, after: Rendering) -> list[Cell]:
    cells = [Cell(promotion.destination, image) for image in sorted(promotion.images)]
    return [cell for cell in cells if record.now[cell] != after[cell] == promotion.versions[cell.image]]


def promotion_undoes_nothing(record: Record, promotion: Promotion, after: Rendering) -> Iterator[Fault]:
    for cell in promoted_cells(record, promotion, after):
        is_committed = any(isinstance(step, Commit) and cell in step.changed for step in promotion.later)
        if is_committed and record.now[cell] != promotion.planned_on[cell]:
            yield Fault("a promotion undoes a commit that came while it waited", f"{cell}: {record.now[cell]} → {after[cell]}")
        if after[cell].tag in record.left_by(Rollback, cell) and not promotion.insists:
            yield Fault("a promotion brings back a version that was rolled back", f"{cell}: {record.now[cell]} → {after[cell]}")


def promotion_rests_on_source(record: Record, promotion: Promotion, after: Rendering) -> Iterator[Fault]:
    """In one partition, a rollback lands before the other requests."""
    rollbacks = [step for step in promotion.later if isinstance(step, Rollback) and step.has_landed]
    for cell in promoted_cells(record, promotion, after):
        source = Cell(promotion.source, cell.image)
        has_left = any(source in step.held and (step.before or record.now)[source] == after[cell] for step in rollbacks)
        is_from_other_step = any(step.has_landed and step.versions.get(cell.image) == after[cell] for step in promotion.later)
        if has_left and after[source] != after[cell] and not is_from_other_step:
            yield Fault("a promotion lands after its source has rolled the version back", f"{cell}: {record.now[cell]} → {after[cell]}")


def rollback_lands(rollback: Rollback) -> Iterator[Fault]:
    # A commit wins against each request that waits.
    commits = [step for step in rollback.later if isinstance(step, Commit)]
    is_overtaken = any(commit.paths & rollback.paths and commit.images & rollback.images for commit in commits)
    if rollback.refusal and rollback.must_land and not is_overtaken and not rollback.has_failed:
        yield Fault("a rollback of the newest request does not land", rollback.refusal)


def rollback_returns(record: Record, rollback: Rollback, after: Rendering) -> Iterator[Fault]:
    if rollback.is_released:
        return

    for cell, version in rollback.held.items():
        if after[cell] != version:
            yield Fault("a rollback does not bring back the earlier version", f"{cell} is {after[cell]}, but was {version}")
        elif version.tag != record.now[cell].tag and version.tag not in rollback.printed:
            yield Fault("a rollback does not show the version that will run", f"{cell} is {version}")


def held_cells(record: Record, merged: list[Step]) -> Iterator[tuple[Cell, list[str], list[Step]]]:
    """Each cell that these requests must leave, with the files that would override its hold, and the requests that concern it."""
    rolled_back = {image for step in merged if isinstance(step, Rollback) for image in step.images}
    for hold in record.holds():
        if hold in merged or hold.is_repeated:
            continue
        for cell in (cell for cell in hold.held if cell.image not in rolled_back):
            chain = record.service.chain(cell.environment)
            last_held = max((chain.index(path) for path in hold.paths if path in chain), default=0)
            yield cell, chain[last_held + 1 :], [step for step in merged if cell.image in step.images and step.paths & set(chain)]


def holds_protect(record: Record, merged: list[Step], after: Rendering) -> Iterator[Fault]:
    for cell, later_files, steps in held_cells(record, merged):
        if after[cell] == record.now[cell]:
            continue
        if any(isinstance(step, Promotion) for step in steps):
            kind = "a promotion changes a held image"
        elif any(step.paths & set(later_files) for step in steps):
            kind = "a job overrides a held image in a later file"
        else:
            kind = "a job changes a held image"
        yield Fault(kind, f"{cell}: {record.now[cell]} → {after[cell]}")


def holds_keep_their_environments(record: Record, merged: list[Step], files: dict[str, str]) -> Iterator[Fault]:
    """After an override, also one with the same value, the held key no longer decides."""
    sets = record.service.sets
    for cell, later_files, _ in held_cells(record, merged):
        if any(sets(cell.image, record.files[path]) for path in later_files):
            continue
        for path in (path for path in later_files if sets(cell.image, files[path])):
            yield Fault("a request takes an environment out of a hold", f"{path} now sets {cell}")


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
    service = record.service
    for cell, version in hold.held.items():
        chain = service.chain(cell.environment)
        own = service.own_files(cell.environment)
        was_inherited = not any(service.sets(cell.image, hold.undone.files_before[path]) for path in own)
        is_own_now = any(service.sets(cell.image, record.files[path]) and version.tag in record.files[path] for path in own)
        if version.tag and was_inherited and is_own_now and not any(path in printed for path in chain if path not in own):
            yield Fault("a release does not say that the shared file no longer counts", f"{cell} keeps {version}")


def deploys_equal_rendering(record: Record, rows: list[Any]) -> Iterator[Fault]:
    shown: dict[tuple[Cell, str], set[str]] = {}
    for row in rows:
        # A job has set this key, so it has a row. It is no value of one environment.
        if row["key"] == "appVersion":
            continue
        [image] = record.service.images_in(row["key"])
        for environment, present in zip(row["folders"], row["values"], strict=True):
            value = present["value"] if present else ""
            if value in NO_VALUE:
                continue
            field = "digest" if row["key"].endswith(".digest") else "tag"
            shown.setdefault((Cell(environment, image), field), set()).add(value if field == "digest" else Version.of(value).tag)

    for cell, version in record.now.items():
        for field, rendered in version._asdict().items():
            values = shown.get((cell, field), {""})
            # Muster cannot know that two objects are one.
            is_among_two = record.service.has_misnamed_patch and cell.environment == "staging" and rendered in values
            if values != {rendered} and not is_among_two:
                detail = f"{cell} is {version}, but Deploys shows the {field} {', '.join(sorted(values)) or '(none)'}"
                yield Fault("Deploys differs from the rendering", detail)
