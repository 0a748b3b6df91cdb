"""One story: it chooses each step by its seed and by what has happened, and runs the command."""

import collections
import random
import re
import shlex
import textwrap
from collections.abc import Iterable

from helm_judge import obstacles, promises
from helm_judge.demo import REASON, Answer, Demo
from helm_judge.helm import Cell, Rendering, Version
from helm_judge.record import Commit, Fault, Promotion, Record, Rollback, Set, Step
from helm_judge.service import ENVIRONMENTS, Service, Style, block_of

STEPS_MAX = 8
# How often the next step comes while the requests of this one still wait.
PAUSE_SHARE = 0.3
DIRECTIONS = [("staging", "production")] * 3 + [("dev", "staging")] * 2 + [("dev", "production")]


class Story:
    def __init__(self, seed: int) -> None:
        self.seed = seed
        self.random = random.Random(seed)
        self.service = Service.generate(f"s{seed}", self.random)
        self.first_files = self.service.first_files()
        self.record = Record(self.service, self.first_files)
        self.steps_left = self.random.randint(5, STEPS_MAX)
        # The files of a commit that is not pushed yet.
        self.edited: dict[str, str] = {}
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

    def play_step(self, demo: Demo) -> bool:
        """Returns whether the pause goes on, so that the next step comes before the merge."""
        record = self.record
        may_roll_back = record.undoable() and not any(isinstance(step, Rollback) for step in record.turn)
        holds = [hold for hold in record.holds() if hold.has_landed]
        last = next(reversed(record.landed + record.turn), None)
        weights = {
            self.deploy: 9 if isinstance(last, Promotion | Rollback) else 5,
            self.commit: 9 if isinstance(last, Promotion) and not last.has_landed else 1.5,
            self.promote: 5,
            self.roll_back: 5 if may_roll_back else 0,
            self.release: 3 if holds else 0,
        }
        self.random.choices(list(weights), list(weights.values()))[0](demo)

        self.steps_left -= 1
        goes_on = self.steps_left > 0 and any(step.request for step in record.turn) and self.random.random() < PAUSE_SHARE
        if goes_on:
            self.tell("(a pause: the requests still wait)")
        return goes_on

    def run(self, demo: Demo, *words: str) -> Answer:
        answer = demo.muster(*words)
        self.tell(f"$ muster {shlex.join(words)}   # exit {answer.code}")
        return answer

    def choose_place(self) -> tuple[str, str]:
        """A file and an image. Most promises are about shared files, and about images that are held or have just changed."""
        service = self.service
        watched = [*self.record.holds(), *self.record.landed[-1:], *self.record.turn]
        images = [*service.images, *(image for step in watched for image in sorted(step.images) * 2)]
        paths = service.paths()
        weights = [2 * len(service.readers(path)) - 1 for path in paths]
        return self.random.choices(paths, weights)[0], self.random.choice(images)

    def choose_version(self, path: str, image: str) -> Version:
        """A new build, or one that an environment runs."""
        running = [self.record.now[Cell(environment, image)] for environment in ENVIRONMENTS]
        others = [version for version in running if version.tag not in self.record.files[path]]
        if others and self.random.random() < 0.4:
            return self.random.choice(others)

        tag, digest = self.service.build()
        has_digest = self.service.images[image] == Style.PINNED and self.random.random() < 0.75
        return Version(tag, digest if has_digest else "")

    def deploy(self, demo: Demo) -> None:
        path, image = self.choose_place()
        images = {image, self.random.choice(list(self.service.images))} if self.random.random() < 0.25 else {image}
        versions = {image: self.choose_version(path, image) for image in sorted(images)}
        assignments = [word for image, version in versions.items() for word in self.service.assignments(image, *version)]
        anchors = ["--anchors"] if self.service.has_aliases else []

        answer = self.run(demo, "set", path, *assignments, *anchors, "--create", "--json")
        request = answer.json()["operation_id"] if answer.code == 0 else None
        if "web" in images and "*" in block_of("worker", self.record.files[path]):
            versions.setdefault("worker", versions["web"])
        self.record.turn.append(Set({path}, self.service.with_aliases(images), request, versions))

    def commit(self, _demo: Demo) -> None:
        path, image = self.choose_place()
        text = self.service.edited_by_hand(path, self.record.files[path], image)
        self.tell(f"A commit by hand gives {path} this text:", text)
        if text != self.record.files[path]:
            self.edited = {path: text}
            self.record.turn.append(Commit({path}, self.service.with_aliases({image}), has_landed=True))

    def promote(self, demo: Demo) -> None:
        directions = [direction for direction in DIRECTIONS if not self.contradicts_alias(*direction)]
        if not directions:
            self.deploy(demo)
            return

        # A refusal because of a hotfix shows least.
        weights = [1 if obstacles.at_plan(self.record, *direction, False) == obstacles.HOTFIX else 4 for direction in directions]
        source, destination = self.random.choices(directions, weights)[0]
        has_option = self.random.random() < 0.3
        options = ["--rolled-back"] * has_option + ["--anchors"] * self.service.has_aliases
        obstacle = obstacles.at_plan(self.record, source, destination, has_option)
        answer = self.run(demo, "promote", self.service.name, "--from", source, "--to", destination, *options, "--yes", "--json")

        # A failure before the plan prints a problem instead.
        [plan] = answer.json().get("services", [{"values": [], "notes": [], "error": answer.text()}])
        changes = [f"{value['path']} {value['key']} {value['old']} → {value['new']}" for value in plan["values"]]
        self.lines += [f"    {line}" for line in changes + plan["notes"]]
        promotion = Promotion(
            paths={value["path"] for value in plan["values"]},
            images=self.service.with_aliases(self.service.images_in(" ".join(value["key"] for value in plan["values"]))),
            request=(plan.get("admitted") or {}).get("operation_id"),
            versions={image: self.record.now[Cell(source, image)] for image in self.service.images},
            refusal=(plan["error"] or answer.text()) if answer.code != 0 else "",
            source=source,
            destination=destination,
            has_rolled_back_option=has_option,
            planned_on=self.record.now,
            notes=plan["notes"],
            obstacle=obstacle,
        )
        self.record.turn.append(promotion)

    def contradicts_alias(self, source: str, destination: str) -> bool:
        """The destination's own file says that both images are equal, but the source's are not. No edit of a value can promote that."""
        own = [path for path in self.service.chain(destination) if self.service.owner(path) == destination]
        if not any("*" in block_of("worker", self.record.files[path]) for path in own):
            return False
        return self.record.now[Cell(source, "web")] != self.record.now[Cell(source, "worker")]

    def roll_back(self, demo: Demo) -> None:
        record = self.record
        service = self.service
        undoable = record.undoable()
        chosen = self.random.choices(undoable, [(3 if step.changed else 1) * 2**number for number, step in enumerate(undoable)])[0]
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
        is_newest = undone is record.landed[-1] and not record.turn
        held = self.versions_before(undone)
        if words != [chosen.request]:
            # Without the id of a request, the command passes over a version that was rolled back before.
            held = {cell: version for cell, version in held.items() if version.tag not in record.left_by(Rollback, cell)}

        rollback = Rollback(
            paths={path for path in service.paths() if sent and path in sent[0]},
            images=images,
            request=sent[1] if sent else None,
            refusal="" if sent else answer.text(),
            undone=undone,
            printed=answer.text(),
            must_land=is_newest and bool(undone.request and undone.changed) and not undone.is_mixed,
            held=held,
        )
        record.turn.append(rollback)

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

    def release(self, demo: Demo) -> None:
        hold = self.random.choice([hold for hold in self.record.holds() if hold.has_landed])
        path = min(hold.paths)
        forms = [[path], [str(hold.request)]]
        if len(readers := self.service.readers(path)) == 1:
            forms.append([self.service.name, "--env", readers[0]])

        answer = self.run(demo, "release", *self.random.choice(forms), *REASON)
        self.lines.append(textwrap.indent(answer.text(), "    "))
        remaining = {listed["operation_id"] for listed in demo.must("holds")}
        if answer.code != 0 or hold.request in remaining:
            self.add_faults([Fault("a release does not end the hold", answer.text())])
        self.add_faults(promises.release_explains(self.record, hold, answer.text()))

        # The command may also end the other holds of these environments.
        files = {file for environment in readers for file in self.service.chain(environment)}
        for other in self.record.holds():
            other.is_released = other.request not in remaining and bool(other.paths & files)

    def see_commit(self, files: dict[str, str], rendering: Rendering) -> None:
        commit = self.record.turn[-1]
        self.show_changes(rendering)
        self.record.add_landed([commit], files, rendering)
        self.edited = {}

        # A hold stops jobs, and not people.
        for hold in self.record.holds():
            edited = commit.images if commit.paths & hold.paths else set()
            hold.held = {cell: version for cell, version in hold.held.items() if cell not in commit.changed and cell.image not in edited}

    def see_merge(self, demo: Demo, files: dict[str, str], rendering: Rendering) -> None:
        record = self.record
        for step in record.turn:
            if step.request:
                self.read_result(demo, step)
            if isinstance(step, Promotion):
                step.obstacle = step.obstacle or obstacles.while_waiting(record, step)
            self.count(step)

        self.show_changes(rendering)
        self.add_faults(promises.of_merge(record, rendering))
        record.add_landed([step for step in record.turn if step.request and step.has_landed], files, rendering)
        record.turn = []

    def read_result(self, demo: Demo, step: Step) -> None:
        request = demo.call(f"/requests/{step.request}")
        step.has_landed = request["status"] == "MERGED"
        # A later request with the same keys takes over, and is judged itself.
        if not step.has_landed and request.get("code") != "superseded":
            step.refusal = f"{request['status']}: {request.get('message')}"
        self.tell(f"The {step.name} {step.request} is {step.refusal or request['status']}")

    def count(self, step: Step) -> None:
        if isinstance(step, Promotion) and step.refusal:
            self.counts[f"promotions: refused, with {step.obstacle or 'no hold and no hotfix'}"] += 1
        elif isinstance(step, Promotion) and not step.request:
            self.counts["promotions: nothing to copy"] += 1
        elif step.has_landed:
            self.counts[f"{step.name}s: landed"] += 1
        else:
            self.counts[f"{step.name}s: {'replaced' if step.request and not step.refusal else 'refused'}"] += 1

    def show_changes(self, rendering: Rendering) -> None:
        now = self.record.now
        self.lines += [f"    Helm: {cell}: {now[cell]} → {version}" for cell, version in rendering.items() if version != now[cell]]

    def report(self) -> str:
        lines = [f"=== Seed {self.seed}"]
        for path, text in self.first_files.items():
            lines += [f"{path}, read by {', '.join(self.service.readers(path))}:", textwrap.indent(text.rstrip(), "    ")]
        return "\n".join(lines + self.lines) + "\n"
