use adapters::forge::{CommitAnswer, ForgeError};
use local::gitlab::{Fault, FaultEffect};

use crate::gitlab::world::{BATCH, BRANCH, World, create, delete, plan_of, update};

const COMMITS: &str = "/repository/commits";

#[tokio::test]
async fn a_commit_requested_twice_is_created_once() {
    let world = World::new().await;
    let plan = world.plan().await;
    let first = world.commit(&plan).await.unwrap();
    let again = world.commit(&plan).await.unwrap();
    assert_eq!(first, again);
    assert_eq!(world.standin.git(&["rev-list", "--count", &format!("main..{BRANCH}")]).unwrap(), "1");
}

#[tokio::test]
async fn one_commit_creates_updates_and_deletes_files_exactly() {
    let world = World::new().await;
    world.push("main", &[("a/old", Some("old\n")), ("a/gone", Some("gone\n"))], "Before").await;
    let odd = "nul \0, bell \u{7}, grüße, no line end";
    let plan = plan_of(&world.head().await, vec![create("b/new file", odd), update("a/old", "new\n"), delete("a/gone")]);
    let head = world.committed(&plan).await;
    assert_eq!(world.standin.git(&["rev-parse", &format!("{head}:b/new file")]).unwrap(), world.blob_id(odd));
    assert_eq!(world.standin.git(&["show", &format!("{head}:a/old")]).unwrap(), "new");
    assert!(world.standin.git(&["cat-file", "-e", &format!("{head}:a/gone")]).is_err());
    assert_eq!(
        world.standin.git(&["log", "-1", "--format=%P %B", &head]).unwrap().trim_end(),
        format!("{} {}", plan.start_sha, plan.message.trim_end())
    );
    assert_eq!(world.commit(&plan).await.unwrap(), CommitAnswer::Committed { head_sha: head });
}

#[tokio::test]
async fn a_locked_repository_is_a_transient_error() {
    let world = World::new().await;
    let plan = world.plan().await;
    world.standin.inject(Fault::resource_lock("POST", COMMITS));
    let locked = world.commit(&plan).await;
    assert!(matches!(&locked, Err(error @ ForgeError::Busy { .. }) if error.is_transient()), "{locked:?}");
    world.committed(&plan).await;
}

#[tokio::test]
async fn a_retry_after_a_lost_response_finds_the_commit() {
    for fault in [Fault::lost_answer("POST", COMMITS), Fault::broken_after_effect("POST", COMMITS)] {
        let world = World::new().await;
        let plan = world.plan().await;
        world.standin.inject(fault);
        assert!(matches!(world.commit(&plan).await, Err(ForgeError::Unreachable { .. })));
        let made = world.standin.git(&["rev-parse", BRANCH]).unwrap();
        assert_eq!(world.committed(&plan).await, made);
    }
}

#[tokio::test]
async fn a_branch_with_another_commit_is_foreign() {
    let trailer = format!("Grant\n\nMuster-Batch: {BATCH}");
    let ours: (&str, Option<&str>) = ("roles/ann.json", Some("{\"role\":\"admin\"}\n"));
    for (files, message, what) in [
        (ours, "Grant", "no trailer"),
        (ours, "Grant\n\nMuster-Batch: 0123456789abcdef0123456789abcdef00", "another token"),
        (("roles/ann.json", Some("{\"role\":\"root\"}\n")), trailer.as_str(), "other content"),
        (("roles/bob.json", Some("{}\n")), trailer.as_str(), "other file"),
    ] {
        let world = World::new().await;
        let plan = world.plan().await;
        let head_sha = world.push(BRANCH, &[files], message).await;
        assert_eq!(world.commit(&plan).await.unwrap(), CommitAnswer::Foreign { head_sha }, "{what}");
    }
}

#[tokio::test]
async fn a_branch_with_another_start_or_more_commits_is_foreign() {
    let world = World::new().await;
    let plan = world.plan().await;
    world.committed(&plan).await;
    let elsewhere = plan_of(&world.push("main", &[("x", Some("x"))], "Meanwhile").await, plan.actions.clone());
    assert!(matches!(world.commit(&elsewhere).await.unwrap(), CommitAnswer::Foreign { .. }));

    let head_sha = world.push(BRANCH, &[("x", Some("x"))], &plan.message).await;
    assert_eq!(world.commit(&plan).await.unwrap(), CommitAnswer::Foreign { head_sha });
}

#[tokio::test]
async fn refused_content_gives_gitlabs_reason_and_leaves_no_branch() {
    let world = World::new().await;
    let plan = world.plan().await;
    world.standin.set_knobs(|knobs| knobs.project.prohibited_path = Some("ann".to_owned()));
    match world.commit(&plan).await.unwrap() {
        CommitAnswer::Refused { reason } => assert!(reason.contains("ann"), "{reason}"),
        other => panic!("{other:?}"),
    }
    assert!(world.standin.git(&["rev-parse", "--verify", BRANCH]).is_err());
}

#[tokio::test]
async fn two_runners_of_one_claim_create_one_commit() {
    let world = World::new().await;
    let plan = world.plan().await;
    let (one, two) = tokio::join!(world.commit(&plan), world.commit(&plan));
    let head_sha = world.standin.git(&["rev-parse", BRANCH]).unwrap();
    assert_eq!(one.unwrap(), CommitAnswer::Committed { head_sha: head_sha.clone() });
    assert_eq!(two.unwrap(), CommitAnswer::Committed { head_sha });
    assert_eq!(world.standin.git(&["rev-list", "--count", &format!("main..{BRANCH}")]).unwrap(), "1");
}

#[tokio::test]
async fn a_commit_that_is_too_large_for_the_forge_is_refused() {
    let world = World::new().await;
    let plan = world.plan().await;
    for body in [r#"{"error":"Request Entity Too Large"}"#, "<html><h1>413</h1></html>"] {
        world.standin.inject(Fault::new("POST", COMMITS, FaultEffect::json(413, body)));
        assert!(matches!(world.commit(&plan).await.unwrap(), CommitAnswer::Refused { .. }));
    }
}

#[tokio::test]
async fn an_error_inside_the_forge_does_not_blame_the_content() {
    let world = World::new().await;
    let plan = world.plan().await;
    for text in ["14:failed to connect to all addresses", "The repository is temporarily read-only. Please try again later."] {
        world.standin.inject(Fault::new("POST", COMMITS, FaultEffect::json(400, &format!(r#"{{"message":"{text}"}}"#))));
        assert!(matches!(world.commit(&plan).await, Err(ForgeError::Busy { .. })), "{text}");
    }
    world.standin.set_knobs(|knobs| knobs.project.refused_branch = Some("muster/".to_owned()));
    assert!(matches!(world.commit(&plan).await, Err(ForgeError::Unauthorized { .. })));
}

#[tokio::test]
async fn an_action_that_does_not_fit_the_tree_is_an_unexpected_error() {
    let world = World::new().await;
    world.push("main", &[("a", Some("a"))], "Before").await;
    let start = world.head().await;
    for actions in [vec![create("a", "b")], vec![update("none", "b")], vec![delete("none")]] {
        let answer = world.commit(&plan_of(&start, actions.clone())).await;
        assert!(matches!(answer, Err(ForgeError::Unexpected { status: 400, .. })), "{actions:?}: {answer:?}");
    }
}

/// GitLab 17 to 19, Premium: the texts of its push rules, quotas and hooks.
#[tokio::test]
async fn a_refusal_that_names_no_file_blames_no_request() {
    let world = World::new().await;
    let plan = world.plan().await;
    for text in [
        "Your push has been rejected, because this repository has exceeded its size limit of 10 MiB by 1 MiB.",
        "Committer email 'muster-bot@example.test' is not verified.",
        "Commit message must contain a DCO signoff",
        "PUSH BLOCKED: Secrets detected in code changes",
    ] {
        world.standin.set_knobs(|knobs| knobs.project.commit_refusal = Some(text.to_owned()));
        match world.commit(&plan).await {
            Err(error @ ForgeError::Refused { .. }) => assert!(!error.is_transient() && error.to_string().contains(text), "{error}"),
            other => panic!("{text}: {other:?}"),
        }
    }
    let named = "Secrets found: roles/ann.json:1 | GitLab Personal Access Token".to_owned();
    world.standin.set_knobs(|knobs| knobs.project.commit_refusal = Some(named));
    assert!(matches!(world.commit(&plan).await.unwrap(), CommitAnswer::Refused { .. }));
}

#[tokio::test]
async fn a_commit_with_a_git_lfs_file_is_recognized() {
    let world = World::new().await;
    world.standin.set_knobs(|knobs| knobs.project.lfs_path = Some("roles/".to_owned()));
    let plan = world.plan().await;
    let head = world.committed(&plan).await;
    assert!(world.standin.git(&["show", &format!("{head}:roles/ann.json")]).unwrap().starts_with("version https://git-lfs"));
    assert_eq!(world.committed(&plan).await, head, "our commit is adopted");
    let other = plan_of(&plan.start_sha, vec![create("roles/ann.json", "{}")]);
    assert_eq!(world.commit(&other).await.unwrap(), CommitAnswer::Foreign { head_sha: head });
}
