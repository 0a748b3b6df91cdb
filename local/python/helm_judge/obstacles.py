"""Finds the facts that allow Muster to refuse a promotion: a hold, a hotfix, or a version that was rolled back."""

from helm_judge.helm import Cell, Version
from helm_judge.record import Commit, Promotion, Record, Rollback, Step
from helm_judge.service import build_number

HOLD = "a hold"
HOTFIX = "a hotfix"
ROLLED_BACK = "a rolled-back version"


def at_plan(record: Record, source: str, destination: str, has_rolled_back_option: bool) -> str | None:
    service = record.service
    for hold in record.holds():
        waits_in_source = not hold.has_landed and hold.paths & set(service.chain(source))
        if waits_in_source or hold.paths & set(service.chain(destination)):
            return HOLD
    if has_rolled_back_option:
        return None

    waiting = [step for step in record.turn if step.request and step.paths & set(service.chain(destination))]
    for image in service.images:
        wanted, present = Cell(source, image), Cell(destination, image)
        if is_hotfix(record, wanted, record.now[present], record.since(present, record.now[present].digest)):
            return HOTFIX
        if any(is_hotfix(record, wanted, step.versions[image], len(record.renderings)) for step in waiting if image in step.versions):
            return HOTFIX
        if set(record.now[wanted]) & (record.left_by(Rollback, present) | reverted_by_hand(record, present)):
            return ROLLED_BACK
    return None


def is_hotfix(record: Record, source: Cell, present: Version, digest_since: int) -> bool:
    """`present` has a value that the source never had. It is higher, or a digest that came after the source's version."""
    wanted = record.now[source]
    for new, old in zip(wanted, present, strict=True):
        if not old or record.has_had(source, old):
            continue
        if build_number(old) > build_number(new or wanted.tag):
            return True
        if old == present.digest and digest_since > record.since(source, new):
            return True
    return False


def reverted_by_hand(record: Record, cell: Cell) -> set[str]:
    """A commit that returns to an older build is a rollback too."""
    return {value for value in record.left_by(Commit, cell) if build_number(value) > build_number(record.now[cell].tag)}


def while_waiting(record: Record, promotion: Promotion) -> str | None:
    chain = set(record.service.chain(promotion.destination))
    for step in later_steps(record, promotion):
        if step.paths & chain and step.images & promotion.images:
            return HOLD if isinstance(step, Rollback) else HOTFIX
    return None


def later_steps(record: Record, step: Step) -> list[Step]:
    """The commits and requests that came while this step waited."""
    return [later for later in record.turn[record.turn.index(step) + 1 :] if later.request or later.has_landed]
