//! Large commits, folders and histories, and the refusals of a commit.

use adapters::forge::{CommitAnswer, Containment, Depth, FileAction, ForgeError, PathQuery};
use local::github::Pull;
use sha2::{Digest, Sha256};

use super::{as_user, count, refuse, rule};
use muster_tests::forge::{Proposal, create, merge_request};

#[tokio::test]
async fn a_batch_of_a_thousand_files_needs_at_most_twenty_writing_calls() {
    let tested = as_user().await;
    let content = |number: usize| if number.is_multiple_of(10) { String::new() } else { format!("{number}\n").repeat(2_000) };
    let plan =
        tested.plan(1, (0..1_000).map(|number| create(&format!("access/{}/{number}", number % 9), &content(number))).collect()).await;
    let head = tested.commit(&plan).await;
    let iid = tested.forge.ensure_merge_request(&tested.project, &merge_request(&plan, &head)).await.expect("it opens").iid;
    let proposal = Proposal { plan, head, iid };
    tested.land(&proposal).await;
    tested.forge.delete_branch(&tested.project, &proposal.plan.branch).await.expect("it is deleted");
    assert_eq!(tested.git(&["ls-tree", "-r", "main"]).await.lines().count(), 1_001);
    assert_eq!(tested.git(&["rev-list", "--no-merges", "--count", "main"]).await, "2");
    let writes = count(&tested, &["POST ", "PUT ", "DELETE ", "mutation "]).await;
    assert!(writes <= 20, "{writes}");
}

#[tokio::test]
async fn a_cut_list_or_text_is_read_again_completely() {
    let tested = as_user().await;
    let long = "long\n".repeat(1_000);
    let paths: Vec<String> = (0..12).map(|number| format!("teams/{}/{}/{number}", number % 2, number % 3)).collect();
    let commit = tested.push("main", &paths.iter().map(|path| (path.as_str(), Some(long.as_str()))).collect::<Vec<_>>()).await;
    tested.github().await.tree_entries_max = 5;
    assert_eq!(tested.forge.list_folder(&tested.project, &commit, "teams", Depth::All).await.expect("a list").len(), 2 + 6 + 12);
    let found = tested.forge.existing_paths(&tested.project, &commit, &[PathQuery { path: paths[0].clone(), hash: true }]).await;
    assert_eq!(found.expect("an answer")[&paths[0]].sha256, Some(hex::encode(Sha256::digest(&long))));
}

#[tokio::test]
async fn a_squash_is_found_on_any_page_of_the_history() {
    let tested = as_user().await;
    tested.github().await.settings["mergeCommitAllowed"] = false.into();
    let proposal = tested.propose(1).await;
    let commit = tested.land(&proposal).await.merge_commit_sha.expect("the squash");
    let mut head = commit.clone();
    for _ in 0..110 {
        head = tested
            .git(&["-c", "user.name=p", "-c", "user.email=p@example.com", "commit-tree", "-p", &head, "-m", "x", "main^{tree}"])
            .await;
    }
    tested.force_push(&head).await;
    assert_eq!(tested.contains(&proposal, "reader\n", None).await, Containment::Yes { commit });
    assert_eq!(tested.git(&["rev-list", "--merges", "main"]).await, "");
}

#[tokio::test]
async fn an_update_keeps_the_mode_of_its_file() {
    let tested = as_user().await;
    let blob = tested.git(&["rev-parse", "main:README.md"]).await;
    tested.git(&["update-index", "--add", "--cacheinfo", &format!("100755,{blob},run.sh")]).await;
    let tree = tested.git(&["write-tree"]).await;
    tested.force_push(&tested.git(&["-c", "user.name=p", "-c", "user.email=p@example.com", "commit-tree", "-m", "x", &tree]).await).await;
    let head = tested.commit(&tested.plan(1, vec![FileAction::Update { path: "run.sh".into(), content: "new".into() }]).await).await;
    assert!(tested.git(&["ls-tree", &head]).await.starts_with("100755 "));
}

#[tokio::test]
async fn only_a_refusal_about_a_file_blames_the_content() {
    let tested = as_user().await;
    let plan = tested.plan(1, vec![create("a.txt", "a")]).await;
    let after = async |call, status, message| {
        refuse(&tested, call, status, message).await;
        tested.forge.ensure_commit(&tested.project, &plan).await
    };
    assert_eq!(after("POST git/trees", 422, "Sorry, your request timed out.").await, Ok(CommitAnswer::TooSlow));
    assert_eq!(after("POST git/trees", 502, "Server Error").await, Ok(CommitAnswer::TooSlow));
    assert!(matches!(after("POST git/trees", 404, "Not Found").await, Err(ForgeError::Refused { .. })));
    assert!(matches!(after("POST git/refs", 422, "Reference update failed").await, Err(ForgeError::Busy { .. })));
    let restricted = after("POST git/refs", 422, "Repository rule violations found\n\nFile path is restricted").await;
    assert!(matches!(restricted, Ok(CommitAnswer::Refused { .. })), "{restricted:?}");
    tested.github().await.rules.push(("muster/", rule("creation")));
    assert!(matches!(tested.forge.ensure_commit(&tested.project, &plan).await, Err(ForgeError::Refused { .. })));
}

#[tokio::test]
async fn a_pull_request_from_a_fork_is_never_taken_for_ours() {
    let tested = as_user().await;
    let branch = tested.plan(1, Vec::new()).await.branch;
    tested.github().await.pulls = vec![Pull { branch, is_from_fork: true, ..Pull::default() }; 3];
    assert_eq!(tested.propose(1).await.iid, 4);
    let open = tested.forge.open_with_prefix(&tested.project, "muster/").await.expect("a list");
    assert_eq!(open.iter().map(|one| one.iid).collect::<Vec<_>>(), [4]);
}
