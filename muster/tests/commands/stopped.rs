//! What the commands print into a pipe while a partition is frozen, or its work has stopped.

use local::gitlab::MrState;
use model::codes::sentence;
use model::state::FailCause;
use muster_tests::deadline::until;
use muster_tests::journey::Journey;
use muster_tests::{begin_fail, fail, grant, revoke, succeed};
use pipeline::settlement::Progress;
use shared::transactions::settle::begin_fail::BeginFail;
use shared::transactions::settle::block::Block;

use crate::running::{Server, muster, run};

#[tokio::test]
async fn a_freeze_is_set_shown_and_removed() {
    let journey = Journey::new().await;
    let server = Server::start(&journey, &[]).await;
    let set = async |words: &[&str]| server.run(&[&["partition", "set", "default", "-m", "a freeze"], words].concat()).await;
    let wrong = set(&["--freeze", "Sat-Sun", "--time-zone", "berlin"]).await;
    assert!(wrong.code == Some(2) && wrong.err.contains("did you mean Europe/Berlin?"), "{wrong:?}");
    // The window lasts from yesterday to tomorrow, so it covers this test at any time.
    let days = "SELECT CONCAT(DAYNAME(NOW() - INTERVAL 1 DAY), '-', DAYNAME(NOW() + INTERVAL 1 DAY))";
    let days: String = journey.world.scalar(days, ()).await;
    let frozen = set(&["--freeze", &days, "--freeze", "3am-4am", "--time-zone", "utc"]).await;
    assert_eq!(frozen.code, Some(0), "{frozen:?}");
    assert!(server.run(&["partition", "list"]).await.out.contains("; Mon-Sun 03:00-04:00 (UTC)"));
    let asked = server.run(&["--json", "grant", "ann", "db", "--role", "reader"]).await.json();
    let id = asked["operation_id"].as_str().expect("an id");
    for words in [&["status"][..], &["show", id], &["why", id], &["round"]] {
        let said = server.run(words).await;
        assert!(said.code == Some(0) && said.out.contains(" until ") && said.out.contains(" 00:00 UTC"), "{words:?}: {said:?}");
    }
    let asked_at = "SELECT DATE_FORMAT(created_at, '%Y-%m-%d %H:%i') FROM operation";
    let asked_at: String = journey.world.scalar(asked_at, ()).await;
    let why = server.run(&["why", id]).await;
    assert!(why.out.starts_with(&format!("WAITING since {asked_at} UTC")), "the window is older than the request: {why:?}");
    let mut set_and_hold = muster(&["set", "access/shop.yaml", "tag=v1", "--create", "--hold", "--json", "--url", &server.url]);
    set_and_hold.current_dir("/");
    let hold = run(set_and_hold).await.json();
    let why = server.run(&["why", hold["operation_id"].as_str().unwrap_or_else(|| panic!("{hold}"))]).await;
    assert!(why.out.contains("a hold passes a freeze only with a reason") && why.out.contains("withdraw this hold"), "{why:?}");
    assert!(server.run(&["show", id]).await.out.contains("attributes\trole: reader\n"), "a grant that waits shows its role");
    assert_eq!(set(&["--no-freeze"]).await.code, Some(0));
    let merged = server.run(&["watch", id]).await;
    assert_eq!(merged.code, Some(0), "{merged:?}");
}

#[tokio::test]
async fn status_and_doctor_show_a_blocked_batch_and_a_failed_revoke() {
    let journey = Journey::new().await;
    let world = &journey.world;
    world.admitted(grant("leaver", "db")).await;
    let _ = world.run(&succeed(world.claimed("access").await, "settler")).await;
    world.admitted(revoke("leaver", "db")).await;
    let failing = world.claimed("revoke").await;
    let _ = world.run(&begin_fail(failing, FailCause::Content)).await;
    let _ = world.run(&fail(failing, "settler")).await;
    world.admitted(grant("ann", "db")).await;
    let batch = world.claimed("grant").await;
    let _ = world.run(&Block { batch, code: "foreign_head".into(), message: "two\nlines".into() }).await;
    let server = Server::start(&journey, &[("SWEEP_EVERY_S", "86400")]).await;
    let meaning = sentence(Some("foreign_head")).expect("a sentence");
    for (command, code) in [("status", 0), ("doctor", 1)] {
        let said = server.run(&[command]).await;
        let has_all = ["BLOCKED", meaning, "FAILED revokes: 1"].iter().all(|part| said.out.contains(part));
        assert!(said.code == Some(code) && has_all, "{said:?}");
    }
    let shown = server.run(&["show", &batch.to_string()]).await;
    assert!(shown.out.contains(&format!("why\t{meaning}: two lines\n")), "{shown:?}");
    let why = server.run(&["why", &batch.to_string()]).await.out;
    let has_all = why.contains(&format!("batch {batch} is blocked until an operator has checked it: {meaning}"))
        && why.contains(&format!("muster requeue {batch} -m"));
    assert!(has_all && !why.contains("foreign_head"), "{why}");
    assert!(why.contains("muster partition set default --generated FOLDER/"), "{why}");
}

#[tokio::test]
async fn a_batch_whose_merge_has_won_does_not_name_the_reason_of_its_withdrawal() {
    let journey = Journey::new().await;
    let ann = journey.world.admitted(grant("ann", "db")).await;
    let batch = journey.claimed().await;
    journey.armed(batch).await;
    until("the merge", async || (journey.forge.merge_requests()[0].state == MrState::Merged).then_some(())).await;
    let _ = journey.world.run(&BeginFail { message: "aborted by olga".into(), ..begin_fail(batch, FailCause::Rejected) }).await;
    assert_eq!(journey.settle(batch).await, Progress::Succeeded);
    let server = Server::start(&journey, &[]).await;

    for command in [["why", &batch.to_string()], ["show", &batch.to_string()], ["show", &ann.to_string()]] {
        let said = server.run(&command).await.out;
        assert!(said.contains("SUCCEEDED") || said.contains("MERGED"), "{command:?}: {said}");
        assert!(!said.contains("aborted"), "{command:?}: {said}");
    }
}

#[tokio::test]
async fn a_merge_with_other_content_blocks_a_batch_that_was_being_withdrawn() {
    let journey = Journey::new().await;
    journey.forge.set_knobs(|knobs| knobs.merged_other_content = 1);
    let ann = journey.world.admitted(grant("ann", "db")).await;
    let batch = journey.claimed().await;
    journey.armed(batch).await;
    until("the merge", async || (journey.forge.merge_requests()[0].state == MrState::Merged).then_some(())).await;
    let _ = journey.world.run(&begin_fail(batch, FailCause::Infrastructure)).await;
    assert_eq!(journey.settle(batch).await, Progress::Blocked);
    let server = Server::start(&journey, &[]).await;

    let status = server.run(&["status"]).await.out;
    assert!(status.contains(&format!("batch {batch} was merged with different content")), "{status}");
    for command in [&["status"][..], &["show", &ann.to_string()], &["show", &batch.to_string()], &["why", &ann.to_string()]] {
        let said = server.run(command).await.out;
        assert!(said.to_lowercase().contains("blocked"), "{command:?}: {said}");
        assert!(!said.contains("withdrawn") && !said.contains("failing"), "{command:?}: {said}");
    }
    let why = server.run(&["why", &batch.to_string()]).await.out;
    assert!(why.contains("is blocked") && why.contains(&format!("muster accept {batch} -m")), "{why}");

    let accepted = server.run(&["accept", &batch.to_string(), "--yes", "-m", "the file is right"]).await;
    assert_eq!((accepted.code, journey.status_of(&ann).await.as_str()), (Some(0), "MERGED"), "{accepted:?}");
    journey.world.assert_invariants().await;
}

#[tokio::test]
async fn required_checks_are_set_shown_and_removed() {
    let journey = Journey::new().await;
    let server = Server::start(&journey, &[]).await;
    let set = async |words: &[&str]| server.run(&[&["partition", "set", "default", "-m", "the checks"], words].concat()).await;
    for wrong in [["--check", ""], ["--set", "required_checks=lint"], ["--no-checks", "--check=lint"]] {
        assert_eq!(set(&wrong).await.code, Some(2), "{wrong:?}");
    }
    // GitLab refuses names, and is not asked about a closed partition.
    for (words, shown) in [
        (&["--no-checks"][..], "no checks"),
        (&["--set", "max_requests=50"], "no checks"),
        (&["--closed", "true", "--check", "lint", "--check", "CI / test"], "closed; checks: lint; CI / test"),
        (&["--set", "required_checks=null"], "closed"),
    ] {
        let said = set(words).await;
        let listed = server.run(&["partition", "list"]).await.out;
        assert!(said.code == Some(0) && listed.trim_end().ends_with(shown), "{said:?}\n{listed}");
    }
}

#[tokio::test]
async fn labels_reviewers_and_generated_paths_are_set_kept_and_removed() {
    let journey = Journey::new().await;
    let server = Server::start(&journey, &[]).await;
    let set = async |words: &[&str]| server.run(&[&["partition", "set", "default", "-m", "the team"], words].concat()).await;
    let lists = async || {
        let listed: serde_json::Value = serde_json::from_str(&server.run(&["partition", "list", "--json"]).await.out).expect("JSON");
        ["labels", "reviewers", "generated_paths"].map(|name| listed["partitions"][0][name].to_string()).join(" ")
    };
    assert_eq!(lists().await, "[] [] []");
    for wrong in
        [["--set", "labels=a,b"], ["--reviewer", "@ann"], ["--generated", ""], ["--generated", ".github/"], ["--generated", "access/"]]
    {
        assert_eq!(set(&wrong).await.code, Some(2), "{wrong:?}");
    }
    for (words, shown) in [
        (&["--label", "a", "--label", "b", "--set", "reviewers=ann", "--generated", "out/"][..], r#"["a","b"] ["ann"] ["out/"]"#),
        (&["--set", "max_requests=50"], r#"["a","b"] ["ann"] ["out/"]"#),
        (&["--set", "labels=null", "--set", "reviewers=[]"], r#"[] [] ["out/"]"#),
    ] {
        let said = set(words).await;
        assert_eq!((said.code, lists().await.as_str()), (Some(0), shown), "{said:?}");
    }
    let sibling = "partition set other -m test --project acme/access --branch main --allow apps/ --generated access/";
    let refused = server.run(&sibling.split(' ').collect::<Vec<_>>()).await;
    assert!(refused.code == Some(1) && refused.err.contains("can contain accesses of the other"), "{refused:?}");
}
