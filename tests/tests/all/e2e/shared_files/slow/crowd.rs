//! Many people join and leave one file, while colleagues edit it by hand.

use std::collections::BTreeSet;

use muster_tests::deadline::until;

use crate::e2e::shared_files::*;

/// A random generator that gives the same numbers in each run of the test.
struct Draw(u64);

impl Draw {
    fn below(&mut self, most: u64) -> u64 {
        self.0 = self.0.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        (self.0 >> 33) % most
    }
}

/// Lands rounds until nothing waits.
async fn all_landed(journey: &Journey) {
    until("the end of all that waits", async || {
        let round = journey.round().await;
        if let Ok(batch) = serde_json::from_value::<BatchId>(round["batch_id"].clone()) {
            until("the end of a batch", async || (journey.settle(batch).await != Progress::Waiting).then_some(())).await;
        }
        (journey.world.count("operation WHERE status IN (1, 2)").await == 0).then_some(())
    })
    .await;
}

/// A team's file as a person wrote it, in one of these formats.
#[derive(Debug, Clone, Copy, PartialEq)]
enum Form {
    List,
    Yaml,
    Json,
}

impl Form {
    fn file(self) -> (&'static str, &'static str) {
        match self {
            Self::List => (TEAM, WRITTEN),
            Self::Yaml => (
                "access/core.yaml",
                "# Ask dora before you change it.\nmembers:\n  - ben  # lead\n\n  - eve\nowner: dora\nlimits: {cpu: 2}\n",
            ),
            Self::Json => ("access/core.json", "{\n  \"members\": [\n    \"ben\",\n    \"eve\"\n  ],\n  \"owner\": \"dora\"\n}\n"),
        }
    }

    fn joins(self, who: &str) -> Request {
        let at = if self == Self::List { json!([]) } else { json!(["members"]) };
        grant_with(who, &json!({ "edits": [{ "path": self.file().0, "at": at, "add": who }] }))
    }

    /// The n-th change by a colleague, of one of three kinds.
    fn by_hand(self, text: &str, kind: u64, n: usize) -> String {
        let mut lines: Vec<String> = text.lines().map(str::to_owned).collect();
        let end = lines.iter().position(|line| line.starts_with("owner:") || line == "  ],").unwrap_or(lines.len());
        match (kind, self) {
            (0, Self::Json) => lines.insert(1, format!("  \"note {n}\": true,")),
            (0, _) => lines.insert(1, format!("# note {n}")),
            // At the end of the list, where members are also added.
            (1, Self::List) => lines.push(format!("guest {n}")),
            (1, Self::Yaml) => lines.insert(end, format!("  - guest {n}")),
            (1, Self::Json) => {
                lines[end - 1] += ",";
                lines.insert(end, format!("    \"guest {n}\""));
            }
            (_, Self::List) => lines[0] = format!("# The core team. Ask dora, desk {n}."),
            (_, Self::Yaml) => lines[end] = format!("owner: dora {n}"),
            (_, Self::Json) => lines[end + 1] = format!("  \"owner\": \"dora {n}\""),
        }
        lines.join("\n") + "\n"
    }
}

/// The requester whose entry is on this line, if it is one.
fn requester(line: &str) -> Option<&str> {
    let entry = line.trim_start_matches([' ', '-', '"']).trim_end_matches(['"', ',']);
    entry.strip_prefix('p').is_some_and(|digits| digits.len() == 3 && digits.bytes().all(|one| one.is_ascii_digit())).then_some(entry)
}

/// A file without the entries of requesters, and without commas, which depend on them.
fn of_others(text: &str) -> Vec<&str> {
    text.lines().filter(|line| requester(line).is_none()).map(|line| line.trim_end_matches(',')).collect()
}

/// In each round this many people ask to join or to leave. While their batch is under way, colleagues push to the same file.
async fn join_and_leave(form: Form, rounds: usize, requests: u64) {
    let (path, written) = form.file();
    let journey = Journey::new().await;
    journey.world.sql("UPDATE merge_partition SET max_requests = 1000, content_attempts = 11, infra_attempts = 50", ()).await;
    journey.forge.push_as("dora", "main", &[(path, Some(written))], "Our team").await.expect("a push");
    let file = || journey.file_on_main(path).expect("the team's file") + "\n";
    let mut draw = Draw(7);
    let mut active = BTreeSet::new();
    let mut entries = BTreeSet::new();
    let mut pushes = 0;
    // The file as it would be without any request.
    let mut alone = written.to_owned();
    for _ in 0..rounds {
        let asking: BTreeSet<u64> = (0..requests).map(|_| draw.below(requests * 3 / 2)).collect();
        for who in asking.into_iter().map(|number| format!("p{number:03}")) {
            if active.remove(&who) {
                journey.world.admitted(revoke(&who)).await;
                entries.remove(&who);
            } else {
                journey.world.admitted(form.joins(&who)).await;
                entries.insert(who.clone());
                active.insert(who);
            }
        }
        journey.forge.set_pipeline(PipelinePlan::Hang);
        let batch = journey.claimed().await;
        for _ in 0..=draw.below(2) {
            let kind = draw.below(3);
            let mut text = file();
            // Sometimes a colleague removes a member; the access stays ACTIVE until it is revoked.
            if let Some(line) = text.lines().find(|line| requester(line).is_some() && !line.ends_with('"'))
                && draw.below(2) == 0
            {
                entries.remove(requester(line).expect("an entry"));
                text = text.replace(&format!("{line}\n"), "");
            }
            pushes += 1;
            let text = form.by_hand(&text, kind, pushes);
            alone = form.by_hand(&alone, kind, pushes);
            journey.forge.push_as("dora", "main", &[(path, Some(&text))], "By hand").await.expect("a push");
        }
        let pipeline = journey.forge.merge_requests().last().and_then(|one| one.pipeline.clone()).expect("a pipeline");
        journey.forge.set_pipeline(PipelinePlan::pass(std::time::Duration::from_millis(20)));
        journey.forge.end_pipeline(pipeline.id, PipelineStatus::Success);
        until("the end of a batch", async || (journey.settle(batch).await != Progress::Waiting).then_some(())).await;
        all_landed(&journey).await;
    }
    let file = file();
    assert_eq!(file.lines().filter_map(requester).map(str::to_owned).collect::<BTreeSet<_>>(), entries, "{file}");
    assert_eq!(of_others(&file), of_others(&alone), "{file}");
    assert_eq!(journey.world.count("operation WHERE status <> 3").await, 0, "no request is refused");
    journey.world.assert_invariants().await;
    let asked = journey.world.count("operation").await;
    let opened = journey.forge.merge_requests().len();
    println!("{form:?}: {asked} requests and {pushes} pushes by hand for one file: {opened} merge requests");
}

#[tokio::test]
async fn a_list_gets_all_requested_entries_while_people_edit_it() {
    join_and_leave(Form::List, 4, 12).await;
}

#[tokio::test]
async fn a_yaml_file_gets_hundreds_of_entries_while_people_edit_it() {
    join_and_leave(Form::Yaml, 4, 80).await;
}

/// `make crowd`: the same with thousands, in each format.
#[tokio::test]
#[ignore = "takes minutes"]
async fn files_get_thousands_of_entries_while_people_edit_them() {
    for form in [Form::List, Form::Yaml, Form::Json] {
        join_and_leave(form, 5, 400).await;
    }
}

/// `make crowd`: prints the cost of a thousand joins to one file.
#[tokio::test]
#[ignore = "takes a minute"]
async fn one_merge_request_adds_a_thousand_entries_to_a_file() {
    let journey = with_team().await;
    journey.world.sql("UPDATE merge_partition SET max_requests = 1000, content_attempts = 11", ()).await;
    for number in 0..1_000 {
        journey.world.admitted(joins(&format!("p{number:04}"))).await;
    }
    journey.forge.clear_calls();
    let began = std::time::Instant::now();
    let batch = journey.claimed().await;
    let opened_ms = began.elapsed().as_millis();
    let calls = journey.forge.calls().len();
    journey.settle_until(batch, Progress::Succeeded).await;
    println!("1,000 joiners of one file: 1 merge request, {calls} calls to open it, claimed and opened in {opened_ms} ms");
    assert!(calls <= 8 + 1_000 / 100 + 1, "{calls} calls");
    assert_eq!((journey.forge.merge_requests().len(), team(&journey).lines().count()), (1, WRITTEN.lines().count() + 1_000));
}

/// `make crowd`: prints the cost of a round behind 10,000 requests that must wait for one another.
#[tokio::test]
#[ignore = "takes a minute"]
async fn a_request_overtakes_ten_thousand_for_one_busy_file() {
    let journey = with_team().await;
    let model = journey.world.admitted(writes_all("ann", WRITTEN)).await;
    let ten_thousand = "FROM (WITH RECURSIVE n AS (SELECT 1 AS i UNION ALL SELECT i + 1 FROM n WHERE i < 10000) SELECT i FROM n) AS n";
    let copies = "CONCAT('01890000-0000-7000-8000-', LPAD(n.i, 12, '0'))";
    journey.world.sql("SET SESSION cte_max_recursion_depth = 20000", ()).await;
    for (table, columns, values) in [
        (
            "merge_batch_request",
            "operation_id, partition_key, created_at, rank_at, bytes",
            "'default', NOW(6) - INTERVAL 1 DAY, NOW(6) - INTERVAL 1 DAY, 1",
        ),
        ("request_path", "operation_id, path, partition_key, deletes", "'access/core.txt', 'default', 0"),
    ] {
        journey.world.sql(&format!("INSERT INTO {table} ({columns}) SELECT {copies}, {values} {ten_thousand}"), ()).await;
    }
    let other = journey.world.admitted(muster_tests::grant("ben", "elsewhere")).await;
    let began = std::time::Instant::now();
    let plan = ops::handle(&journey.relay, json!({ "action": "plan", "partition": "default" }), muster_tests::journey::stop_at())
        .await
        .expect("a plan");
    println!("a look past 10,000 requests for one busy file takes {} ms", began.elapsed().as_millis());
    assert!(plan.to_string().contains(other.as_str()) && !plan.to_string().contains(model.as_str()), "{plan}");
}
