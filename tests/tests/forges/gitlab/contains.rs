use adapters::forge::{ArmAnswer, Carried, Containment, Forge, ForgeError};
use local::gitlab::{PipelinePlan, SquashOption};

use crate::gitlab::world::{BATCH, World, create, delete, is_waiting, plan_of, update};

async fn asked(world: &World, carried: &Carried) -> Containment {
    world.gitlab.target_contains(&world.project, carried).await.unwrap()
}

#[tokio::test]
async fn a_commit_that_is_only_on_its_branch_is_not_on_the_target() {
    let world = World::with(PipelinePlan::Hang).await;
    let plan = world.plan().await;
    let head = world.committed(&plan).await;
    let unknown = "f".repeat(40);
    assert_eq!(asked(&world, &world.carried(&plan, Some(&head), &[&unknown, &head])).await, Containment::No);
    assert_eq!(asked(&world, &world.carried(&plan, None, &[])).await, Containment::No);
}

#[tokio::test]
async fn a_batch_still_counts_as_merged_after_later_changes() {
    let world = World::with(PipelinePlan::Hang).await;
    world.push("main", &[("a/old", Some("old\n")), ("a/gone", Some("gone\n"))], "Before").await;
    let plan = plan_of(&world.head().await, vec![create("new", "n"), update("a/old", "o"), delete("a/gone")]);
    let head = world.committed(&plan).await;
    let iid = world.open(&head).await;
    assert!(world.standin.merge_as(iid, "alice").await.unwrap());
    let merge = world.head().await;
    world.push("main", &[("new", Some("changed")), ("a/old", None), ("a/gone", Some("back"))], "Later").await;
    for landed_as in [&[merge.as_str()][..], &[]] {
        let yes = Containment::Yes { commit: merge.clone() };
        assert_eq!(asked(&world, &world.carried(&plan, Some(&head), landed_as)).await, yes, "landed as {landed_as:?}");
    }
}

#[tokio::test]
async fn a_merge_with_other_content_is_found_with_and_without_its_commit_id() {
    let world = World::with(PipelinePlan::Hang).await;
    let plan = world.plan().await;
    let head = world.committed(&plan).await;
    let iid = world.open(&head).await;
    world.standin.set_knobs(|knobs| knobs.merged_other_content = 1);
    assert!(world.standin.merge_as(iid, "alice").await.unwrap());
    let merge = world.head().await;
    let other = Containment::OtherContent { commit: merge.clone(), paths: vec!["roles/ann.json".to_owned()] };
    assert_eq!(asked(&world, &world.carried(&plan, Some(&head), &[&merge])).await, other);
    assert_eq!(asked(&world, &world.carried(&plan, Some(&head), &[])).await, other);
    assert_eq!(asked(&world, &world.carried(&plan, None, &[])).await, other, "by the trailer of our commit");
}

#[tokio::test]
async fn a_merge_that_combines_two_edits_counts_as_other_content() {
    let world = World::with(PipelinePlan::Hang).await;
    let lines = |first: &str, last: &str| format!("{first}\n2\n3\n4\n5\n6\n7\n8\n{last}\n");
    world.push("main", &[("roles", Some(&lines("1", "9")))], "Before").await;
    let plan = plan_of(&world.head().await, vec![update("roles", &lines("1", "ours"))]);
    let head = world.committed(&plan).await;
    let iid = world.open(&head).await;
    world.push("main", &[("roles", Some(&lines("theirs", "9")))], "Meanwhile").await;
    assert!(world.standin.merge_as(iid, "alice").await.unwrap());
    assert_eq!(world.standin.git(&["show", "main:roles"]).unwrap(), lines("theirs", "ours").trim_end());
    let merge = world.head().await;
    let other = Containment::OtherContent { commit: merge.clone(), paths: vec!["roles".to_owned()] };
    assert_eq!(asked(&world, &world.carried(&plan, Some(&head), &[&merge])).await, other);
}

#[tokio::test]
async fn a_squashed_batch_is_found_on_the_target() {
    let world = World::with(PipelinePlan::None).await;
    world.standin.set_knobs(|knobs| {
        knobs.project.pipelines_must_succeed = false;
        knobs.project.squash_option = SquashOption::Always;
    });
    let plan = world.plan().await;
    let head = world.committed(&plan).await;
    let iid = world.open(&head).await;
    assert_eq!(world.arm_until(iid, &head, |answer| !is_waiting(answer)).await, ArmAnswer::Merged);
    let facts = world.facts(iid).await;
    let merge = facts.merge_commit_sha.unwrap();
    let squash = facts.squash_commit_sha.unwrap();
    assert_eq!(squash, head, "GitLab keeps our commit, with its message");
    let by_both = asked(&world, &world.carried(&plan, Some(&head), &[&merge, &squash])).await;
    assert_eq!(by_both, Containment::Yes { commit: merge });
    assert_eq!(asked(&world, &world.carried(&plan, Some(&head), &[&squash])).await, Containment::Yes { commit: squash });
}

#[tokio::test]
async fn a_batch_in_an_unknown_commit_is_found_by_its_trailer() {
    let world = World::new().await;
    let plan = world.plan().await;
    world.committed(&plan).await;
    let picked = world.push("main", &[("roles/ann.json", Some("{\"role\":\"admin\"}\n"))], &plan.message).await;
    // These commits move the merged commit to the second page of the target's commits.
    for number in 0..105 {
        world.push("main", &[("noise", Some(&number.to_string()))], "Noise").await;
    }
    assert_eq!(asked(&world, &world.carried(&plan, None, &[])).await, Containment::Yes { commit: picked });
}

#[tokio::test]
async fn a_commit_with_our_trailer_and_other_content_names_the_paths() {
    let world = World::new().await;
    world.push("main", &[("keep", Some("k"))], "Before").await;
    let plan = plan_of(&world.head().await, vec![create("a", "a"), create("b", "b"), delete("keep")]);
    let commit = world.push("main", &[("a", Some("a")), ("b", Some("other"))], &plan.message).await;
    let paths = vec!["b".to_owned(), "keep".to_owned()];
    let other = Containment::OtherContent { commit: commit.clone(), paths };
    assert_eq!(asked(&world, &world.carried(&plan, None, &[])).await, other);
    assert_eq!(asked(&world, &world.carried(&plan, None, &[&commit])).await, other);
}

#[tokio::test]
async fn a_commit_without_our_trailer_is_our_batch_only_if_gitlab_names_it() {
    let world = World::new().await;
    let plan = world.plan().await;
    let message = format!("Grant\n\nMuster-Batch: {BATCH}0");
    let commit = world.push("main", &[("roles/ann.json", Some("{\"role\":\"admin\"}\n"))], &message).await;
    assert_eq!(asked(&world, &world.carried(&plan, None, &[])).await, Containment::No);
    assert_eq!(asked(&world, &world.carried(&plan, None, &[&commit])).await, Containment::Yes { commit });
}

#[tokio::test]
async fn a_missing_target_branch_is_an_error() {
    let mut world = World::new().await;
    let plan = world.plan().await;
    let head = world.committed(&plan).await;
    world.project.target_branch = "gone".to_owned();
    let answer = world.gitlab.target_contains(&world.project, &world.carried(&plan, Some(&head), &[])).await;
    assert!(matches!(answer, Err(ForgeError::NotFound { .. })), "{answer:?}");
}

/// GitLab lists no commits if it does not know one end of a range.
#[tokio::test]
async fn an_unknown_branch_or_start_commit_is_an_error() {
    let mut world = World::with(PipelinePlan::Hang).await;
    let plan = world.plan().await;
    let unknown = Carried { start_sha: "f".repeat(40), ..world.carried(&plan, None, &[]) };
    let answer = world.gitlab.target_contains(&world.project, &unknown).await;
    assert!(matches!(answer, Err(ForgeError::NotFound { .. })), "{answer:?}");
    world.project.target_branch = "renamed".to_owned();
    let answer = world.gitlab.target_contains(&world.project, &world.carried(&plan, None, &[])).await;
    assert!(matches!(answer, Err(ForgeError::NotFound { .. })), "{answer:?}");
}
