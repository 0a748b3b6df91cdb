"""Plays the CI of the demo's forge. A pipeline runs until the judge ends it, so no result depends on the speed of the machine."""

from typing import Any

from helm_judge.demo import Demo, call, wait_for


def has_no_request(status: Any) -> bool:
    return not status["waiting"] and not status["active_batch"]


class Pipelines:
    """Each partition is paused, except while one of these methods works on it."""

    def __init__(self, demo: Demo) -> None:
        self.demo = demo
        self.forge = demo.read("list_partitions")["forge_url"].rstrip("/") + "/_standin"
        # The ids of the batches whose pipelines have ended.
        self.ended: set[str] = set()
        call(f"{self.forge}/pipeline", {"kind": "hang"}, "PUT")
        call(f"{self.forge}/knobs", {"check_step_ms": 0, "pipeline_appears_ms": 0}, "PATCH")

    def status(self, partition: str) -> Any:
        return next(status for status in self.demo.get("/status")["partitions"] if status["partition"] == partition)

    def open_batch(self, partition: str) -> None:
        """The waiting requests get their merge request, whose pipeline goes on running."""
        if not self.status(partition)["waiting"]:
            return

        def is_open() -> bool:
            status = self.with_round(partition)
            batch = status["active_batch"]
            return self.running(batch) is not None if batch else not status["waiting"]

        self.demo.order("resume", partition=partition)
        wait_for(f"a merge request in {partition}", is_open)
        self.demo.order("pause", partition=partition)

    def land(self, partition: str, bad_files: set[str]) -> bool:
        """Ends all requests of the partition. A pipeline fails if its batch edits a bad file. Returns whether there was a request."""
        if has_no_request(self.status(partition)):
            return False

        def is_idle() -> bool:
            status = self.with_round(partition)
            if status["active_batch"]:
                self.end_pipeline(status["active_batch"], bad_files)
            return has_no_request(status)

        self.demo.order("resume", partition=partition)
        # A hold that has arrived meanwhile gets its chance to stop the open batch.
        self.demo.read("round", partition=partition)
        wait_for(f"the end of the requests in {partition}", is_idle)
        self.demo.order("pause", partition=partition)
        return True

    def with_round(self, partition: str) -> Any:
        """The status, after a round if one is due."""
        status = self.status(partition)
        if status["waiting"] and not status["active_batch"]:
            self.demo.read("round", partition=partition)
            return self.status(partition)
        return status

    def running(self, batch: Any) -> Any:
        """The pipeline of the batch. None: it has not started, it has ended, or Muster is withdrawing the batch."""
        if batch["status"] == "BLOCKED":
            raise RuntimeError(f"a batch is BLOCKED: {batch}")
        if batch["batch_id"] in self.ended or batch["fail_code"] or not batch["merge_request"]:
            return None

        [found] = [request for request in call(f"{self.forge}/merge_requests") if str(request["iid"]) == batch["merge_request"]["iid"]]
        pipeline = found["pipeline"]
        return pipeline if pipeline and pipeline["status"] == "running" and found["state"] == "opened" else None

    def end_pipeline(self, batch: Any, bad_files: set[str]) -> None:
        pipeline = self.running(batch)
        if not pipeline:
            return

        errors = []
        if bad_files:
            edited = self.demo.git("--git-dir", self.demo.repository, "diff", "--name-only", f"main...{pipeline['sha']}").split()
            errors = [f"{path}: error: its test has failed" for path in edited if path in bad_files]
        if errors:
            call(f"{self.forge}/knobs", {"job_log": "\n".join(errors)}, "PATCH")
        call(f"{self.forge}/pipelines/{pipeline['id']}", {"status": "failed" if errors else "success"}, "PUT")
        self.ended.add(batch["batch_id"])
