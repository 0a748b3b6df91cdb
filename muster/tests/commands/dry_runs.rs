//! Runs each command that has `--dry-run` with it and then without it, and compares the answers.

use std::collections::BTreeSet;

use local::gitlab::PipelinePlan;
use muster_tests::deadline::until;
use muster_tests::grant;
use muster_tests::journey::Journey;
use muster_tests::rules::person;
use pipeline::settlement::Progress;
use serde_json::Value;

use crate::examples::listed;
use crate::running::{Done, Server, muster, run};

/// The tests of changes compare the first four. The tests of `setup` have its dry run.
const ELSEWHERE: [&str; 5] = ["set", "submit", "rollback", "promote", "setup"];
/// Members that differ in each run.
const NEW_EACH_TIME: &str = "audit_id operation_id proposal_id pseudonym dry_run created_at updated_at closed_at since";
/// What a dry run calls the results of the real run.
const WORDS: [(&str, &str); 3] = [("dry_run", "done"), ("would_request", "requested"), ("would_claim", "claimed")];

const RULES: &str = "rules: [{name: all, actions: grant, targets: '*', callers: everyone, approvers: bob}]\n";

struct Site {
    journey: Journey,
    server: Server,
    folder: tempfile::TempDir,
    /// The commands that have no case yet.
    untested: BTreeSet<String>,
}

async fn commands_with_dry_run() -> BTreeSet<String> {
    let mut open = vec![String::new()];
    let mut found = BTreeSet::new();
    while let Some(name) = open.pop() {
        let help = run(muster(&name.split_whitespace().chain(["--help"]).collect::<Vec<_>>())).await.out;
        open.extend(listed(&help).iter().map(|word| format!("{name} {word}").trim().to_owned()));
        if help.lines().any(|line| line.trim_start().starts_with("--dry-run")) {
            found.insert(name);
        }
    }
    found
}

fn comparable(answer: Value, ignored: &str) -> Value {
    let is_compared = |name: &str| !NEW_EACH_TIME.split(' ').chain(ignored.split(' ')).any(|other| other == name);
    match answer {
        Value::Object(all) => {
            all.into_iter().filter(|(name, _)| is_compared(name)).map(|(name, one)| (name, comparable(one, ignored))).collect()
        }
        Value::Array(all) => all.into_iter().map(|one| comparable(one, ignored)).collect(),
        other => WORDS.iter().find(|(dry, _)| other == *dry).map_or(other, |(_, real)| Value::from(*real)),
    }
}

impl Site {
    async fn run(&self, line: &str) -> Done {
        let mut command = muster(&line.split(' ').chain(["--json", "--url", &self.server.url]).collect::<Vec<_>>());
        command.current_dir(&self.folder);
        run(command).await
    }

    /// Both runs have this exit code and these words. If the dry run stored its result, the real run would answer differently.
    async fn both(&mut self, line: &str, code: i32, words: &str) {
        self.both_except(line, code, words, "").await;
    }

    /// `ignored`: the members that only one of the runs has.
    async fn both_except(&mut self, line: &str, code: i32, words: &str, ignored: &str) {
        let dry = self.run(&format!("{line} --dry-run")).await;
        let real = self.run(line).await;
        assert_eq!([dry.code, real.code], [Some(code); 2], "{line}: {dry:?} {real:?}");
        let answer = comparable(real.json(), ignored);
        assert_eq!(comparable(dry.json(), ignored), answer, "{line}");
        assert!(answer.to_string().contains(words), "{line}: {answer}");
        self.untested.retain(|name| !line.starts_with(&format!("{name} ")));
    }

    fn write(&self, name: &str, text: &str) {
        std::fs::write(self.folder.path().join(name), text).expect("a file");
    }

    async fn push(&self, path: &str, text: &str) {
        self.journey.forge.push_as("dora", "main", &[(path, Some(text))], "By hand").await.expect("a push");
    }

    async fn running_batch(&self) -> u64 {
        let sql = "SELECT id FROM merge_batch WHERE status = 1 AND fail_code IS NULL AND mr_iid IS NOT NULL";
        let batch = until("a merge request", async || self.journey.world.rows(sql, ()).await.pop()).await;
        self.journey.armed(model::ids::BatchId(batch)).await;
        batch
    }

    async fn end_batch(&mut self, command: &str, batch: u64) {
        self.both("pause -m look", 0, "look").await;
        // The real run also finishes the batch, and shows it after that.
        self.both_except(&format!("{command} {batch} --yes -m wrong"), 0, "done", "before after settlement").await;
        let has_ended = async || {
            self.journey.sweep().await;
            (self.journey.world.count("merge_batch WHERE status = 1").await == 0).then_some(())
        };
        until("the end of the batch", has_ended).await;
    }

    async fn batches(&mut self) {
        self.journey.forge.set_pipeline(PipelinePlan::Hang);
        self.journey.world.admitted(grant("ben", "db")).await;
        let last = self.journey.world.admitted(grant("cy", "db")).await;
        self.both_except("round default", 0, last.as_str(), "batch_id merge_request").await;
        let batch = self.running_batch().await;
        self.journey.world.sql("UPDATE merge_batch SET status = 4, code = 'foreign_head' WHERE id = ?", (batch,)).await;
        self.both_except(&format!("unblock {batch} -m go"), 0, "done", "version step").await;
        self.end_batch("requeue", batch).await;
        self.both("resume -m go", 0, "done").await;
        self.run("round").await;
        let batch = self.running_batch().await;
        self.end_batch("abort", batch).await;
        self.both("target set db --capacity 1 -m few", 0, "done").await;
        self.both_except(&format!("reopen {batch} -m mistake"), 0, "closed or full", "status rejected").await;
        self.both("target set db --capacity 3 -m more", 0, "done").await;
        self.both(&format!("recover {last} --to waiting -m again"), 0, "done").await;
        self.write("rows.csv", "person,target,action\ndan,db,grant\neve,db,grant\nfay,db,revoke\nann,core,grant\n");
        self.both_except("import rows.csv", 1, "seats", "counts").await;
    }

    async fn sequence(&mut self) {
        let mut request = muster_tests::set("shop", &[("tag", "v1")]);
        request.sequence = Some(2026);
        let wrong = self.journey.world.admitted(request).await;
        let _ = self.journey.world.run(&muster_tests::withdraw(&wrong)).await;
        self.both("release access/apps/shop.yaml --reset-sequence -m typo", 0, "2026").await;
    }

    async fn persons(&mut self) {
        self.both("bind gus --issuer https://id.example --sub 1 -m first", 0, "done").await;
        self.write("names.csv", "user,login\ngus,gus-gh\nann,ben\ngus,gus-gl\n");
        self.both("link --file names.csv -m logins", 1, "two persons").await;
        self.both("unlink gus-gl -m mistake", 0, "done").await;
        self.both("offboard gus -m left --no-wait", 0, "gus-gh").await;
        self.both("unlock gus -m back", 0, "done").await;
        self.both("bind hal --issuer https://id.example --sub 2 -m first", 0, "done").await;
        self.both("forget hal -m asked --yes", 0, "audit_record").await;
        self.both("forget ann -m asked --yes", 1, "refused").await;
    }

    async fn rules(&mut self) {
        self.push(model::rules::FILE, RULES).await;
        self.journey.world.set_rules(RULES).await;
        for (name, target, line) in
            [("ida", "core", "offboard ida --no-wait"), ("jo", "wiki", "target set wiki --closed true"), ("kay", "core", "rules off")]
        {
            self.run(&format!("target set {target} -m new")).await;
            let proposal = self.journey.world.proposed(&person(name), grant(name, target)).await;
            self.both(&format!("{line} -m end"), 0, proposal.as_str()).await;
        }
        self.both("rules on -m again", 0, "commit_sha").await;
        self.both("rules off -m again", 0, "done").await;
    }

    /// Both partitions have the teams `core` and `new`.
    async fn two_partitions(&mut self) {
        self.write("places.yaml", "places: [{path: 'teams/{target_key}.yaml', at: [members]}]\n");
        self.both("partition set infra --project acme/access --branch main --allow teams/ --places places.yaml -m new", 0, "done").await;
        self.both("partition split eu --from default --folder access/eu/ -m own", 0, "done").await;
        self.both("partition split us --from default --folder access/us/ -m own", 0, "done").await;
        self.both("partition remove us --yes -m over", 0, "done").await;
        self.push("teams/core.yaml", "members: [ann]\n").await;
        self.push("teams/shared.yaml", "members: &all [max]\nmailed: *all\n").await;
        self.both_except("adopt infra -m second", 1, "target core belongs to partition default", "accesses").await;
        assert_eq!(self.run("drift infra").await.code, Some(1));
        self.push("access/new/ann.json", "{}\n").await;
        self.push("teams/new.yaml", "members: [ann]\n").await;
        self.both("offboard ann -m left --no-wait", 1, "target new belongs to partition default").await;
        // Only a round finds that this entry cannot be removed.
        for line in ["offboard max -m left --dry-run", "offboard max -m left"] {
            let done = self.run(line).await;
            assert!(done.code == Some(1) && done.out.contains("YAML anchor"), "{line}: {done:?}");
        }
    }
}

#[tokio::test]
async fn each_dry_run_answers_as_its_real_run() {
    let (journey, mut untested) = tokio::join!(Journey::new(), commands_with_dry_run());
    assert!(ELSEWHERE.iter().all(|name| untested.remove(*name)), "{untested:?}");
    journey.forge.set_knobs(|knobs| knobs.merged_other_content = 1);
    journey.world.admitted(grant("ann", "core")).await;
    let blocked = journey.claimed().await;
    journey.settle_until(blocked, Progress::Blocked).await;
    // No round or webhook may change the state between two runs.
    journey.world.sql("UPDATE merge_partition SET min_requests = 50, max_wait_s = 3600", ()).await;
    let server = Server::start(&journey, &[("ROUND_EVERY_S", "3600"), ("SWEEP_EVERY_S", "3600")]).await;
    journey.forge.set_webhook(None);
    let mut site = Site { journey, server, folder: tempfile::tempdir().expect("a folder"), untested };
    site.both_except(&format!("accept {blocked} --yes -m right"), 0, "SUCCEEDED", "version").await;
    site.both("audit --newest", 1, "ann").await;
    site.run("resume -m go").await;
    site.batches().await;
    site.sequence().await;
    site.persons().await;
    site.rules().await;
    site.two_partitions().await;
    assert!(site.untested.is_empty(), "these commands have --dry-run, but no case: {:?}", site.untested);
}
