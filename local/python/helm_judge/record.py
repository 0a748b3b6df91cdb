"""What the judge knows of one story. It comes from the tools, from Git, and from what the commands have printed."""

import dataclasses

from helm_judge.service import Cell, Rendering, Service, Version


@dataclasses.dataclass(eq=False)
class Step:
    """A commit by hand, or a command that can send a request."""

    paths: set[str]
    images: set[str]
    request: str | None = None
    # The version of each image that a `set` or a promotion asks for.
    versions: dict[str, Version] = dataclasses.field(default_factory=dict)
    # Only while it waits for an approval.
    proposal: str | None = None
    has_ended: bool = False
    has_landed: bool = False
    # Its own pipeline has failed.
    has_failed: bool = False
    # Why a command has sent nothing, or why its request has not landed.
    refusal: str = ""
    # The commits and requests that came after it, until the end of its last turn.
    later: list["Step"] = dataclasses.field(default_factory=list)
    # The rendering and the files just before the step landed, and the cells that it changed.
    before: Rendering = dataclasses.field(default_factory=dict)
    files_before: dict[str, str] = dataclasses.field(default_factory=dict)
    changed: set[Cell] = dataclasses.field(default_factory=set)
    # It has landed together with another request for one of its images. So no tool has seen the state just before it.
    is_mixed: bool = False
    is_undone: bool = False

    @property
    def name(self) -> str:
        return type(self).__name__.lower()

    @property
    def is_underway(self) -> bool:
        return bool(self.request or self.proposal) and not self.has_ended


@dataclasses.dataclass(eq=False)
class Commit(Step):
    pass


@dataclasses.dataclass(eq=False)
class Set(Step):
    pass


@dataclasses.dataclass(eq=False, kw_only=True)
class Deploy(Step):
    """A `set` that names the service and its environment."""

    destination: str
    # A fact that allows a refusal.
    obstacle: str | None


@dataclasses.dataclass(eq=False, kw_only=True)
class Promotion(Deploy):
    source: str
    # The command has the options that accept a rolled-back version and a doubt.
    insists: bool
    # The rendering when the command ran.
    planned_on: Rendering
    notes: list[str]


@dataclasses.dataclass(eq=False, kw_only=True)
class Rollback(Step):
    undone: Step
    printed: str
    must_land: bool
    # The versions that it must bring back and hold. A commit by hand can take a cell out.
    held: Rendering
    is_released: bool = False
    # It has failed, and another rollback of its keys came after it. Muster may end its hold.
    is_repeated: bool = False


@dataclasses.dataclass(frozen=True)
class Fault:
    kind: str
    detail: str


@dataclasses.dataclass
class Record:
    service: Service
    files: dict[str, str]
    # Each result of the tool, the newest last.
    renderings: list[Rendering] = dataclasses.field(default_factory=list)
    landed: list[Step] = dataclasses.field(default_factory=list)
    # The steps of this turn, after the proposals that wait since an earlier one.
    turn: list[Step] = dataclasses.field(default_factory=list)
    rollbacks: list[Rollback] = dataclasses.field(default_factory=list)

    @property
    def now(self) -> Rendering:
        return self.renderings[-1]

    def add(self, step: Step) -> None:
        if step.is_underway or step.has_landed:
            self.follow_with(step)
        self.turn.append(step)
        if isinstance(step, Rollback):
            self.rollbacks.append(step)

    def follow_with(self, step: Step) -> None:
        for earlier in self.turn:
            if earlier is not step:
                earlier.later.append(step)

    def holds(self) -> list[Rollback]:
        """A hold begins when Muster accepts its rollback. It stays if the pipeline fails."""
        return [step for step in self.rollbacks if (step.is_underway or step.has_landed or step.has_failed) and not step.is_released]

    def proposals(self) -> list[Step]:
        return [step for step in self.turn if step.proposal and not step.has_ended]

    def undoable(self) -> list[Step]:
        return [step for step in self.landed if not isinstance(step, Rollback) and not step.is_undone]

    def has_had(self, cell: Cell, value: str) -> bool:
        return any(value in rendering[cell] for rendering in self.renderings)

    def since(self, cell: Cell, value: str) -> int:
        """The number of the rendering since which the cell has this tag or digest."""
        return max((number + 1 for number, rendering in enumerate(self.renderings) if value not in rendering[cell]), default=0)

    def left_by(self, kind: type[Step], cell: Cell) -> set[str]:
        """The tags and digests that a step of this kind has taken from the cell, and that the cell does not have again."""
        steps = [step for step in self.landed if isinstance(step, kind) and cell in step.changed]
        return {value for step in steps for value in step.before[cell]} - {"", *self.now[cell]}

    def add_landed(self, steps: list[Step], files: dict[str, str], rendering: Rendering) -> None:
        for step in steps:
            readers = {environment for path in step.paths for environment in self.service.readers(path)}
            reached = [cell for cell in rendering if cell.environment in readers and cell.image in step.images]
            step.before = self.now
            step.files_before = self.files
            step.changed = {cell for cell in reached if rendering[cell] != self.now[cell]}
            step.is_mixed = any(other is not step and other.images & step.images for other in steps)
            if isinstance(step, Rollback):
                step.undone.is_undone = True

        self.landed += steps
        self.files = files
        self.renderings.append(rendering)
