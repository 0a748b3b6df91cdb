"""One story: it chooses each step by its seed and by what has happened, and runs the command."""

import collections
import random
import re
import shlex
import textwrap
from collections.abc import Callable, Iterable

from helm_judge import kinds, obstacles, promises
from helm_judge.demo import APPROVER, OPERATOR, PROPOSER, REASON, Answer, Demo
from helm_judge.record import Commit, Deploy, Fault, Promotion, Record, Rollback, Set, Step
from helm_judge.service import ENVIRONMENTS, Cell, Rendering, Version, partition_of

STEPS_MAX = 8
# How often the next step comes while the requests of this one still wait.
PAUSE_SHARE = 0.3
# How often a promotion needs an approval.
PROPOSAL_SHARE = 0.3
# How often the pipelines of a story fail, until the end of the turn: after a rollback, and after another request.
BAD_ROLLBACK_SHARE = 0.2
BAD_SHARE = 0.03
DIRECTIONS = [("staging", "production")] * 3 + [("dev", "staging")] * 2 + [("dev", "production")]


def shortened(text: str) -> str:
    """Of a long file, only the lines with a version."""
    lines = text.splitlines()
    return "\n".join(lines if len(lines) < 22 else [line for line in lines if re.search(r"^\w+:$|(tag|digest|Version|image): ", line)])


class Story:
    def __init__(self, seed: int, created_chart: dict[str, str]) -> None:
        self.seed = seed
        self.random = random.Random(seed)
        self.service = kinds.generate(f"s{seed}", self.random, created_chart)
        self.first_files = self.service.first_files()
        self.record = Record(self.service, self.first_files)
        self.steps_left = self.random.randint(5, STEPS_MAX)
        # The files of a commit that is not pushed yet.
        self.edited: dict[str, str] = {}
        # Each pipeline fails that tests one of its files.
        self.is_bad = False
        self.lines: list[str] = []
        # The first fault of each kind.
        self.faults: dict[str, Fault] = {}
        self.counts: collections.Counter[str] = collections.Counter()

    def tell(self, line: str, more: str = "") -> None:
        self.lines.append(line)
        if more:
            self.lines.append(textwrap.indent(more.rstrip(), "    "))

    def add_faults(self, faults: Iterable[Fault]) -> None:
        for fault in faults:
            if fault.kind not in self.faults:
                self.faults[fault.kind] = fault
                self.tell(f"BROKEN: {fault.kind}", fault.detail)

    def has_steps(self) -> bool:
        return self.steps_left > 0 or bool(self.record.proposals())

    def play_step(self, demo: Demo, without_holds: set[str]) -> bool:
        """Returns whether the pause goes on, so that the next step comes before the merge. No rollback goes to these partitions."""
        record = self.record
        if self.steps_left <= 0:
            self.approve(demo)
            return False

        undoable = [step for step in record.undoable() if partition_of(min(step.paths)) not in without_holds]
        may_roll_back = undoable and not any(isinstance(step, Rollback) for step in record.turn)
        underway = [step for step in record.turn if step.is_underway]
        last = next(reversed(record.landed + record.turn), None)
        is_after_hold = isinstance(last, Rollback) or any(hold.has_failed for hold in record.holds())
        weights: dict[Callable[[Demo], None], float] = {
            self.set_keys: 8 if is_after_hold or isinstance(last, Promotion) else 4,
            self.deploy: 2,
            self.commit: 6 if isinstance(last, Promotion) and not last.has_landed else 1.5,
            self.promote: 5,
            self.approve: 5 if record.proposals() else 0,
            lambda demo: self.roll_back(demo, undoable): 0 if not may_roll_back else 12 if underway else 5,
            self.release: 3 if self.releasable() else 0,
        }
        self.random.choices(list(weights), list(weights.values()))[0](demo)
        self.steps_left -= 1

        waiting = [step for step in record.turn if step.request and step.is_underway]
        if waiting and self.random.random() < (BAD_ROLLBACK_SHARE if isinstance(record.turn[-1], Rollback) else BAD_SHARE):
            self.is_bad = True
            self.tell("(its pipelines fail in this turn)")
        goes_on = self.steps_left > 0 and bool(waiting) and self.random.random() < PAUSE_SHARE
        if goes_on:
            self.tell("(a pause: the requests still wait)")
        return goes_on

    def run(self, demo: Demo, *words: str, person: str = OPERATOR) -> Answer:
        answer = demo.muster(*words, person=person)
        self.tell(f"$ muster {shlex.join(words)}   # exit {answer.code}{'' if person == OPERATOR else f', by {person}'}")
        return answer

    def choose_place(self) -> tuple[str, str]:
        """A file and an image. Most promises are about images that are held or have just changed."""
        service = self.service
        watched = [*self.record.holds(), *self.record.landed[-1:], *self.record.turn]
        images = [*service.images, *(image for step in watched for image in sorted(step.images) * 2)]
        paths = service.paths()
        # A job of an environment that inherits a held value tests the hold most.
        has_shared_hold = any(not service.owner(min(hold.paths)) for hold in self.record.holds())
        weights = [service.weight(path) * (4 if has_shared_hold and service.owner(path) else 1) for path in paths]
        return self.random.choices(paths, weights)[0], self.random.choice(images)

    def choose_version(self, path: str, image: str) -> Version:
        """A new build, or one that an environment runs."""
        running = [self.record.now[Cell(environment, image)] for environment in ENVIRONMENTS]
        others = [version for version in running if version.tag and version.tag not in self.record.files[path]]
        if others and self.random.random() < 0.4:
            return self.random.choice(others)

        tag, digest = self.service.build()
        has_digest = self.service.is_pinned(image) and self.random.random() < 0.75
        return Version(tag, digest if has_digest else "")

    def set_keys(self, demo: Demo) -> None:
        path, image = self.choose_place()
        images = {image, self.random.choice(list(self.service.images))} if self.random.random() < 0.25 else {image}
        versions = {image: self.choose_version(path, image) for image in sorted(images)}
        assignments = [word for image, version in versions.items() for word in self.service.assignments(path, image, version)]

        answer = self.run(demo, "set", path, *assignments, *self.anchors(), "--create", "--json")
        request = answer.json()["operation_id"] if answer.code == 0 else None
        if "web" in images and self.service.is_alias(self.record.files[path]):
            versions.setdefault("worker", versions["web"])
        self.record.add(Set({path}, self.service.with_aliases(images), request, versions))

    def anchors(self) -> list[str]:
        return ["--anchors"] if self.service.has_aliases else []

    def deploy(self, demo: Demo) -> None:
        """A program that cannot deploy by name gets the environment's last file."""
        service = self.service
        environment, image = self.random.choice(ENVIRONMENTS), self.random.choice(service.images)
        images = {other for other in service.images if service.repository(other) == service.repository(image)}
        tag, digest = service.build()
        version = Version(tag, digest if service.is_pinned(image) else "")

        path = service.chain(environment)[-1]
        if demo.sets_by_name:
            named = ["--image", service.repository(image)] if len(images) < len(service.images) else []
            words = [service.name, "--env", environment, "@".join(filter(None, version)), *named]
        else:
            words = [path, *(word for image in sorted(images) for word in service.assignments(path, image, version)), "--create"]
        obstacle = obstacles.of_deploy(self.record, environment)
        answer = self.run(demo, "set", *words, *self.anchors(), "--json")

        request = answer.json()["operation_id"] if answer.code == 0 else None
        paths = {value["path"] for value in demo.get(f"/requests/{request}")["values"]} if request else {path}
        refusal = "" if request else answer.text()
        versions = dict.fromkeys(images, version)
        self.record.add(Deploy(paths, images, request, versions, refusal=refusal, destination=environment, obstacle=obstacle))

    def commit(self, _demo: Demo) -> None:
        path, image = self.choose_place()
        text = self.service.edited_by_hand(path, self.record.files[path], image)
        self.tell(f"A commit by hand gives {path} this text:", shortened(text))
        if text != self.record.files[path]:
            self.edited = {path: text}
            self.record.add(Commit({path}, self.service.with_aliases({image}), has_ended=True, has_landed=True))

    def promote(self, demo: Demo) -> None:
        directions = [direction for direction in DIRECTIONS if not self.contradicts_alias(*direction)]
        if not directions:
            self.set_keys(demo)
            return

        # A refusal shows least.
        weights = [1 if obstacles.at_plan(self.record, *direction, False) else 4 for direction in directions]
        source, destination = self.random.choices(directions, weights)[0]
        has_hotfix = obstacles.at_plan(self.record, source, destination, False) == obstacles.HOTFIX
        insists = self.random.random() < (0.6 if has_hotfix else 0.2)
        options = ["--rolled-back"] * insists + ["--anyway"] * (insists and demo.takes_anyway) + self.anchors()
        person = PROPOSER if self.random.random() < PROPOSAL_SHARE else OPERATOR
        obstacle = obstacles.at_plan(self.record, source, destination, insists)
        words = [self.service.name, "--from", source, "--to", destination, *options]
        answer = self.run(demo, "promote", *words, "--yes", "--json", person=person)

        # A failure before the plan prints a problem instead.
        [plan] = answer.json().get("services", [{"values": [], "notes": [], "error": answer.text()}])
        changes = [f"{value['path']} {value['key']} {value['old']} → {value['new']}" for value in plan["values"]]
        notes = plan["notes"] + [doubt["message"] for doubt in plan.get("doubts", [])]
        self.lines += [f"    {line}" for line in changes + notes + [plan["error"]] if line]
        admitted = plan.get("admitted") or {}
        promotion = Promotion(
            paths={value["path"] for value in plan["values"]},
            images=self.service.with_aliases(self.service.images_in(" ".join(value["key"] for value in plan["values"]))),
            request=admitted.get("operation_id"),
            proposal=admitted.get("proposal_id"),
            versions={image: self.record.now[Cell(source, image)] for image in self.service.images},
            refusal=(plan["error"] or answer.text()) if answer.code != 0 else "",
            source=source,
            destination=destination,
            insists=insists,
            planned_on=self.record.now,
            notes=notes,
            obstacle=obstacle,
        )
        self.record.add(promotion)

    def approve(self, demo: Demo) -> None:
        step = self.random.choice(self.record.proposals())
        answer = self.run(demo, "approve", str(step.proposal), "--yes", person=APPROVER)
        self.read_proposal(demo, step)
        if step.request:
            self.record.follow_with(step)
        elif not step.has_ended:
            step.has_ended = True
            self.add_faults([Fault("an approval does not end its proposal", answer.text())])

    def read_proposal(self, demo: Demo, step: Step) -> None:
        proposal = demo.get(f"/proposals/{step.proposal}")
        if proposal.get("operation_id"):
            step.request = proposal["operation_id"]
            step.proposal = None
        elif proposal["status"] != "OPEN":
            step.has_ended = True
            step.refusal = f"{proposal['status']}: {proposal.get('message')}"
            self.tell(f"The proposal {step.proposal} is {step.refusal}")

    def contradicts_alias(self, source: str, destination: str) -> bool:
        """The destination's own file says that both images are equal, but the source's are not. No edit of a value can promote that."""
        if not any(self.service.is_alias(self.record.files[path]) for path in self.service.own_files(destination)):
            return False
        return self.record.now[Cell(source, "web")] != self.record.now[Cell(source, "worker")]

    def roll_back(self, demo: Demo, allowed: list[Step]) -> None:
        record = self.record
        service = self.service
        undoable = record.undoable()
        chosen = self.random.choices(allowed, [(1 + 2 * len(step.changed)) * 2**number for number, step in enumerate(allowed)])[0]
        path = min(chosen.paths)
        owner = service.owner(path)

        # Each form of the command, with the steps that it can undo.
        forms: list[tuple[list[str], list[Step]]] = [([path], [step for step in undoable if path in step.paths])]
        if chosen.request:
            forms.append(([chosen.request], [chosen]))
        if owner and service.readers(path) == [owner]:
            own = [step for step in undoable if service.owner(min(step.paths)) == owner]
            inherited_later = [step for step in undoable[undoable.index(own[-1]) + 1 :] if step.changed]
            if not any(cell.environment == owner for step in inherited_later for cell in step.changed):
                forms.append(([service.name, "--env", owner], own))
        words, candidates = self.random.choice(forms)

        answer = self.run(demo, "rollback", *words, *REASON, "--yes")
        self.lines.append(textwrap.indent(answer.text(), "    "))
        sent = re.search(r"^Request (\S+?):? .*", answer.out, re.MULTILINE) if answer.code == 0 else None
        images = service.with_aliases(service.images_in(sent[0])) if sent else set()
        undone = next((step for step in reversed(candidates) if step.images & images), candidates[-1])
        is_newest = undone is record.landed[-1] and all(step.proposal for step in record.turn)
        held = self.versions_before(undone)
        if words != [chosen.request]:
            # Without the id of a request, the command passes over a version that was rolled back before.
            held = {cell: version for cell, version in held.items() if version.tag not in record.left_by(Rollback, cell)}
        if words == [path] and undone.paths != {path}:
            # The rollback of one file leaves the other files of that merge, and must name their values.
            staying = service.images_in(" ".join(re.findall(r"with the same merge, and stay: .*", answer.text())))
            held = {cell: version for cell, version in held.items() if cell.image in images or cell.image not in staying}

        # Without a chart, an empty tag names no version to return to.
        is_clear = all(any(version) for version in held.values()) and not service.has_misnamed_patch
        rollback = Rollback(
            paths={path for path in service.paths() if sent and path in sent[0]},
            images=images,
            request=sent[1] if sent else None,
            refusal="" if sent else answer.text(),
            undone=undone,
            printed=answer.text(),
            must_land=is_newest and bool(undone.request and undone.changed) and not undone.is_mixed and is_clear,
            held=held,
        )
        for hold in record.holds():
            hold.is_repeated |= hold.has_failed and bool(hold.paths & rollback.paths and hold.images & rollback.images)
        record.add(rollback)

    def versions_before(self, undone: Step) -> Rendering:
        """The versions that a rollback of this step must bring back."""
        if undone.is_mixed:
            return {}

        landed = self.record.landed
        owners = {self.service.owner(path) for path in undone.paths}
        versions = {}
        for cell in sorted(undone.changed):
            # An environment that only inherited the change may have got another version from another file since.
            other_files = set(self.service.chain(cell.environment)) - undone.paths
            has_moved_on = any(cell.image in step.images and step.paths & other_files for step in landed[landed.index(undone) + 1 :])
            if cell.environment in owners or not has_moved_on:
                versions[cell] = undone.before[cell]
        return versions

    def releasable(self) -> list[Rollback]:
        return [hold for hold in self.record.holds() if hold.has_ended and not hold.is_repeated]

    def release(self, demo: Demo) -> None:
        hold = self.random.choice(self.releasable())
        path = min(hold.paths)
        forms = [[path], [str(hold.request)]]
        if len(readers := self.service.readers(path)) == 1:
            forms.append([self.service.name, "--env", readers[0]])

        answer = self.run(demo, "release", *self.random.choice(forms), *REASON)
        self.lines.append(textwrap.indent(answer.text(), "    "))
        remaining = {listed["operation_id"] for listed in demo.must("holds")}
        if answer.code != 0 or hold.request in remaining:
            self.add_faults([Fault("a release does not end the hold", answer.text())])
        if hold.has_landed:
            self.add_faults(promises.release_explains(self.record, hold, answer.text()))

        # The command may also end the other holds of these environments.
        files = {file for environment in readers for file in self.service.chain(environment)}
        for other in self.record.holds():
            other.is_released = other.request not in remaining and bool(other.paths & files)

    def report(self) -> str:
        lines = [f"=== Seed {self.seed}"]
        for path, text in self.first_files.items():
            lines += [f"{path}, read by {', '.join(self.service.readers(path))}:", textwrap.indent(shortened(text), "    ")]
        return "\n".join(lines + self.lines) + "\n"
