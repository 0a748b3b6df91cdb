"""Finds the facts that allow Muster to refuse a promotion or a deploy. One without such a fact is plain, and must land."""

import itertools

from helm_judge.record import Commit, Deploy, Promotion, Record, Rollback
from helm_judge.service import Cell, Version, build_number

HOLD = "a hold"
HOTFIX = "a hotfix"
ROLLED_BACK = "a rolled-back version"
NO_VERSION = "an empty tag without a chart"
MISNAMED = "a patch with another name"
ALIAS = "a YAML alias"
LOWERED = "a lower version in the source"
FAILED = "a failed pipeline"


def of_deploy(record: Record, destination: str) -> str | None:
    service = record.service
    if any(hold.paths & set(service.chain(destination)) for hold in record.holds()):
        return HOLD
    if service.has_misnamed_patch and destination == "staging":
        return MISNAMED
    return ALIAS if any(service.is_alias(record.files[path]) for path in service.own_files(destination)) else None


def at_plan(record: Record, source: str, destination: str, insists: bool) -> str | None:
    service = record.service
    for hold in record.holds():
        waits_in_source = not hold.has_landed and hold.paths & set(service.chain(source))
        if waits_in_source or hold.paths & set(service.chain(destination)):
            return HOLD
    if any(not any(record.now[Cell(source, image)]) for image in service.images):
        return NO_VERSION
    if service.has_misnamed_patch and "staging" in (source, destination):
        return MISNAMED
    if insists:
        return None

    found = {of_image(record, Cell(source, image), Cell(destination, image)) for image in service.images}
    return next((obstacle for obstacle in (HOTFIX, ROLLED_BACK) if obstacle in found), None)


def of_image(record: Record, wanted: Cell, present: Cell) -> str | None:
    chain = set(record.service.chain(present.environment))
    underway = [step for step in record.turn if step.is_underway and step.paths & chain]
    coming = [step.versions[present.image] for step in underway if present.image in step.versions]

    if is_hotfix(record, wanted, record.now[present], [record.since(present, value) for value in record.now[present]]):
        return HOTFIX
    if any(is_hotfix(record, wanted, version, [len(record.renderings)] * 2) for version in coming):
        return HOTFIX
    if set(record.now[wanted]) & (record.left_by(Rollback, present) | reverted_by_hand(record, present)):
        return ROLLED_BACK
    return None


def is_hotfix(record: Record, source: Cell, present: Version, since: list[int]) -> bool:
    """`present` has a value that the source never had. It is higher, or came after the source's version, as `since` says for each."""
    wanted = record.now[source]
    for new, old, old_since in zip(wanted, present, since, strict=True):
        if not old or record.has_had(source, old):
            continue
        if build_number(old) > build_number(new or wanted.tag) or old_since >= max(record.since(source, new), 1):
            return True
    return False


def reverted_by_hand(record: Record, cell: Cell) -> set[str]:
    """A commit that returns to an older build is a rollback too."""
    return {value for value in record.left_by(Commit, cell) if build_number(value) > build_number(record.now[cell].tag)}


def while_waiting(record: Record, deploy: Deploy) -> str | None:
    if deploy.has_failed:
        return FAILED

    service = record.service
    for step in (step for step in deploy.later if step.images & deploy.images):
        if step.paths & set(service.chain(deploy.destination)):
            return HOLD if isinstance(step, Rollback) else HOTFIX
        if isinstance(deploy, Promotion) and isinstance(step, Rollback) and step.paths & set(service.chain(deploy.source)):
            return ROLLED_BACK
    return LOWERED if isinstance(deploy, Promotion) and has_lower_source(record, deploy) else None


def has_lower_source(record: Record, promotion: Promotion) -> bool:
    """Since the plan, the source has run an older build than the promotion copies."""
    later = itertools.takewhile(lambda rendering: rendering is not promotion.planned_on, reversed(record.renderings))
    had = [(image, rendering[Cell(promotion.source, image)]) for rendering in later for image in promotion.images]
    # No tool renders the version between two merges of one turn.
    chain = set(record.service.chain(promotion.source))
    had += [asked for step in promotion.later if step.has_landed and step.paths & chain for asked in step.versions.items()]

    copied = {image: promotion.planned_on[Cell(promotion.source, image)] for image in promotion.images}
    return any(image in copied and build_number(version.tag) < build_number(copied[image].tag) for image, version in had)
