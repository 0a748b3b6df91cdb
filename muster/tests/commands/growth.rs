//! The processor time of each command and route for a company of ten times the size. It counts the command and the server, but neither
//! MySQL nor the forge.

mod company;
mod init;

use std::path::Path;

use local::gitlab::PipelinePlan;
use muster_tests::goals;

use self::company::Company;
use crate::running::{command_of, program, run};

const SMALL: usize = 30;
const RATIO_MAX: u64 = 12;
/// The clock has ticks of 10 ms, so a quick job is repeated.
const RUNS_MAX: u64 = 10;
const ENOUGH_TICKS: u64 = 20;

// The jobs run in this order. One that begins with `once` changes what the later ones find. An operator does it, unless `ann:` or `bob:`
// stands before it. ID is a request, PROPOSAL and BATCH are the newest ones, and EDITS sets every second tag of a file.
//
// These have no size: `login`, `logout`, `whoami`, `page`, `token`, `completions`, `man`, `bind`, `unlink`, and the public routes.
// In `backup` and `migrate`, MySQL does the work. `setup` reads a checkout as `init` does, and `serve` is the server of all jobs.
// `withdraw`, `release`, `approve`, `deny` and `review` stand for the routes that delete and decide, and `show` for `watch`.

const WITH_MERGES: &[&str] = &[
    "rules check rules.yaml",
    "once partition set default --set max_requests=1000 -m setup",
    "once adopt -m setup",
    "once set apps/all-prod.yaml app-1.image.tag=1.1.0 --wait",
    "offboard leaver@x.org --dry-run -m test",
    "once offboard leaver@x.org -m left",
    "unlock leaver@x.org --dry-run -m test",
    "once link --file names.csv -m logins",
];

const IN_A_PAUSE: &[&str] = &[
    "once pause -m wait",
    "once forget leaver@x.org --yes -m asked",
    "import grants.csv --dry-run",
    "once POST /requests/batch",
    "once POST /requests",
    "get apps/all-prod.yaml app-1.image.tag",
    "set apps/all-prod.yaml EDITS --dry-run",
    "submit apps/all-prod.yaml --dry-run",
    "deploys",
    "promote --all --from staging --to prod --dry-run",
    "history apps/all-prod.yaml",
    "rollback apps/all-prod.yaml app-1.image.tag --dry-run -m test",
    "once POST /requests/batch with holds",
    "holds",
    "once grant new@x.org team-1",
    "once revoke person-1@x.org team-all",
    "accesses",
    "drift",
    "status",
    "list",
    "show ID",
    "why ID",
    "batches",
    "log --all",
    "doctor",
    "audit",
    "plan",
    "partition list",
    "partition split staging --from default --folder apps/all-staging.yaml --dry-run -m test",
    "target list",
    "GET /requests",
    "GET /requests/ID",
    "GET /holds",
    "GET /values",
    "GET /values/history?path=apps/all-prod.yaml",
    "GET /values/rollback?path=apps/all-prod.yaml&key=app-1.image.tag",
    "GET /repositories",
    "GET /accesses",
    "GET /batches",
    "GET /status",
    "GET /history",
    "once release apps/all-staging.yaml -m over",
];

const WITH_RULES: &[&str] = &[
    "once rules on -m approvals",
    "rules show",
    "ann: GET /offers",
    "bob: GET /me",
    "once ann: import asked.csv",
    "bob: inbox",
    "bob: GET /proposals",
    "once ann: set apps/all-prod.yaml EDITS -m first",
    "bob: show PROPOSAL",
    "bob: GET /proposals/PROPOSAL",
    "once bob: deny PROPOSAL --yes",
    "once ann: set apps/all-prod.yaml EDITS -m second",
    "once ann: withdraw PROPOSAL",
    "once ann: set apps/all-prod.yaml EDITS -m third",
    "once bob: approve PROPOSAL --yes",
    "bob: review",
    "bob: GET /reviews",
    "once bob: review team-all --remove person-2@x.org --keep-rest --yes",
    "bob: review --csv",
    "bob: GET /reviews/decisions",
    "target set team-all --closed true --dry-run -m test",
    "once rules off -m over",
];

const WITH_A_BATCH: &[&str] = &["once resume -m go && round", "show BATCH", "GET /batches/BATCH"];

const WITH_A_BLOCKED_BATCH: &[&str] = &[
    "unblock BATCH --dry-run -m test",
    "requeue BATCH --dry-run -m test",
    "once pause -m look && abort BATCH --yes -m wrong",
    "recover ID --to waiting --dry-run -m test",
    "once reopen BATCH -m mistake",
];

const AFTER_A_WRONG_MERGE: &[&str] = &["once accept BATCH --yes -m right", "partition remove default --yes --dry-run -m test"];

/// The milliseconds of one run, or why it has failed.
type Time = Result<u64, String>;

fn write_checkout(root: &Path, files: impl IntoIterator<Item = (String, String)>) {
    for (path, text) in files {
        let path = root.join(path);
        std::fs::create_dir_all(path.parent().expect("a folder")).and_then(|()| std::fs::write(&path, text)).expect("a file");
    }
}

async fn commit_all(root: &Path) {
    for line in ["init -q", "add .", "-c user.name=dora -c user.email=dora@x.org -c gc.auto=0 commit -qm company"] {
        let mut command = command_of("git", &Vec::from_iter(line.split(' ')));
        command.current_dir(root);
        assert_eq!(run(command).await.code, Some(0), "git {line}");
    }
}

/// Runs a command in a checkout, and returns its ticks.
async fn command_ticks(checkout: &Path, url: &str, token: &str, line: &str) -> Result<u64, String> {
    // The shell's own line in `/proc` has the time of its children.
    let script = r#""$0" "$@"; code=$?; cat /proc/$$/stat >&2; exit $code"#;
    let binary = program();
    let words = ["-c", script, &binary, "--url", url].into_iter().chain(line.split(' '));
    let mut command = command_of("sh", &Vec::from_iter(words));
    command.current_dir(checkout).env("MUSTER_TOKEN", token);

    let done = run(command).await;
    if done.code != Some(0) && line != "doctor" {
        return Err(format!("exit code {:?}: {:.300} {:.300}", done.code, done.err, done.out));
    }
    let (_, fields) = done.err.rsplit_once(") ").expect("the fields after its name");
    Ok(fields.split(' ').skip(13).take(2).map(|ticks| ticks.parse::<u64>().expect("a number")).sum())
}

/// `work` does a job once, and returns its ticks.
async fn time(runs_max: u64, mut work: impl AsyncFnMut() -> Result<u64, String>) -> Time {
    let mut ticks = 0;
    let mut runs = 0;
    while runs < runs_max && ticks < ENOUGH_TICKS {
        ticks += work().await?;
        runs += 1;
    }
    // Less than one tick is not nothing.
    Ok((ticks + 1) * 10 / runs)
}

/// Adds a row to the table. Returns whether it reaches the goal.
fn report(what: &str, few: Time, many: Time) -> bool {
    let (measured, is_met) = match (few, many) {
        (Ok(few), Ok(many)) => {
            let tenths = many * 10 / few;
            (format!("{}.{} ({few} and {many} ms)", tenths / 10, tenths % 10), tenths <= RATIO_MAX * 10)
        }
        (Err(why), _) | (_, Err(why)) => (why.replace(['\n', '|'], " "), false),
    };
    goals::report(&format!("processor time of {what}"), &measured, &RATIO_MAX.to_string(), is_met);
    is_met
}

/// Returns the jobs that miss the goal.
async fn compare([small, large]: &[Company; 2], jobs: &[&'static str]) -> Vec<&'static str> {
    let mut missed = Vec::new();
    for line in jobs {
        let (runs_max, job) = line.strip_prefix("once ").map_or((RUNS_MAX, *line), |job| (1, job));
        let few = time(runs_max, async || small.ticks(job).await).await;
        let many = time(runs_max, async || large.ticks(job).await).await;
        if !report(&format!("`{job}` for size {}, against {}", large.size, small.size), few, many) {
            missed.push(job);
        }
    }
    missed
}

#[tokio::test]
#[ignore = "it measures times: make bench-growth"]
async fn the_time_of_each_command_and_route_reaches_its_goal() {
    let size = local::environment::variable("SIZE").map_or(SMALL, |size| size.parse().expect("a number"));
    let both = [Company::new(size).await, Company::new(size * 10).await];

    let mut missed = compare(&both, WITH_MERGES).await;

    // `forget` refuses while the deletion of a batch's branch still waits.
    for company in &both {
        company
            .journey
            .world
            .sql("UPDATE outbox SET delivered_at = due_at, lease_token = NULL, leased_until = NULL WHERE delivered_at IS NULL", ())
            .await;
    }
    missed.extend(compare(&both, IN_A_PAUSE).await);

    for company in &both {
        company.push_rules_and_age_accesses().await;
    }
    missed.extend(compare(&both, WITH_RULES).await);

    for company in &both {
        company.journey.forge.set_pipeline(PipelinePlan::Hang);
    }
    missed.extend(compare(&both, WITH_A_BATCH).await);

    for company in &both {
        company.journey.world.sql("UPDATE merge_batch SET status = 4, code = 'foreign_head' WHERE status = 1", ()).await;
    }
    missed.extend(compare(&both, WITH_A_BLOCKED_BATCH).await);

    for company in &both {
        company.merge_other_content().await;
    }
    missed.extend(compare(&both, AFTER_A_WRONG_MERGE).await);
    assert!(missed.is_empty(), "{missed:?}");
}
