"""Runs the journey against both deployments, with the new servers of `local with-mysql` and `local with-gitea`."""

import argparse
import concurrent.futures
import pathlib
import sys
import tempfile
import time
import traceback
from collections.abc import Callable, Sequence
from typing import TypeVar

from journey import month, program_steps, round_steps, secret_steps, stack_steps, steps
from journey.database import Database
from journey.deployment import Deployment
from journey.on_serve import OnServe
from journey.on_stack import OnStack
from journey.release import Release
from journey.team import incident_steps, intruder_steps, page_steps, renewal_steps
from journey.team import steps as team_steps
from journey.team.company import Company
from journey.team.on_serve import TeamOnServe
from journey.team.on_stack import TeamOnStack
from journey.team.site import Team

Chosen = TypeVar("Chosen", bound=Deployment | Team | month.Month)


def main() -> int:
    parser = argparse.ArgumentParser(prog="journey", description=__doc__)
    parser.add_argument(
        "--only",
        choices=["serve", "stack", "page", "month"],
        help="one deployment; or only the team on serve, which tests the page; or only the month with a restore",
    )
    parser.add_argument("--long", action="store_true", help="also the costly special cases, such as an outage of the CI, and the month")
    parser.add_argument("--muster", type=pathlib.Path, help="the program")
    parser.add_argument("--functions", type=pathlib.Path, help="the folder with NAME/bootstrap")
    parser.add_argument("--archive", type=pathlib.Path, help="an unpacked archive of `make package`, instead of the checkout's files")
    options = parser.parse_args()
    if not (options.archive or (options.muster and options.functions)):
        parser.error("give --muster and --functions, or --archive")
    with tempfile.TemporaryDirectory() as name, concurrent.futures.ThreadPoolExecutor() as pool:
        folder = pathlib.Path(name)
        release = Release.of_archive(options.archive, folder) if options.archive else Release.of_checkout(options.muster, options.functions)
        database = Database(folder)
        company = Company()
        runs = []
        if options.only in (None, "serve"):
            runs.append(pool.submit(on_serve, OnServe(release, database, folder)))
        if options.only in (None, "serve", "page"):
            runs.append(pool.submit(team_on_serve, TeamOnServe(release, database, company, folder), options.long))
        if options.only in (None, "stack"):
            runs.append(pool.submit(on_stack, OnStack(release, database, folder), company))
        if options.only == "month" or (options.long and options.only is None):
            runs.append(pool.submit(one_month, month.Month(release.muster, folder)))
        return 0 if all(run.result() for run in runs) else 1


def on_serve(site: OnServe) -> bool:
    with site.running:
        return walk(site, [*steps.ALL, *program_steps.ALL, *secret_steps.ALL])


def team_on_serve(team: TeamOnServe, is_long: bool) -> bool:
    incidents = incident_steps.ALL if is_long else []
    with team.running:
        return walk(team, [*team_steps.FIRST, *renewal_steps.ALL, *page_steps.ALL, *incidents, *intruder_steps.ALL, *team_steps.LAST])


def one_month(site: month.Month) -> bool:
    with site.running:
        return walk(site, month.ALL)


def on_stack(site: OnStack, company: Company) -> bool:
    with site.running:
        if not walk(site, [*stack_steps.BEFORE, *steps.ALL, *program_steps.ALL, *round_steps.ALL, *secret_steps.ALL, *stack_steps.AFTER]):
            return False
        team = TeamOnStack(site, company)
        with team.running:
            return walk(team, [*team_steps.FIRST, *team_steps.LAST])


def walk(site: Chosen, chosen: Sequence[Callable[[Chosen], None]]) -> bool:
    """Each step builds on the earlier ones, so the first failure ends the journey."""
    for step in chosen:
        started = time.monotonic()
        sentence = step.__name__.replace("_", " ")
        try:
            step(site)
        except (Exception, SystemExit):
            print(f"{site.name}: FAILED: {sentence}\n{traceback.format_exc()}", flush=True)
            print("The last lines of the log:", *site.log()[-30:], sep="\n", flush=True)
            return False
        print(f"{site.name}: {time.monotonic() - started:4.1f} s  {sentence}", flush=True)
    print(f"journey: {len(chosen)} steps passed on {site.name}", flush=True)
    return True


if __name__ == "__main__":
    sys.exit(main())
