//! Muster deletes the branch of a batch only if nobody's work is lost with it.

use muster_tests::deadline::until;
use muster_tests::grant;
use muster_tests::journey::Journey;
use pipeline::settlement::Progress;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Later {
    Nothing,
    Commit,
    Amendment,
    OtherMessage,
    /// A runner makes the commit a second time.
    SameCommit,
    MergedCommit,
}

#[tokio::test]
async fn a_branch_stays_only_if_it_has_unmerged_work_of_a_person() {
    let with_head = [Later::Nothing, Later::Commit, Later::Amendment, Later::OtherMessage, Later::SameCommit, Later::MergedCommit]
        .map(|later| (later, true));
    let without_head = [Later::Amendment, Later::OtherMessage, Later::SameCommit].map(|later| (later, false));
    for (later, is_head_stored) in with_head.into_iter().chain(without_head) {
        let journey = Journey::new().await;
        let Journey { world, forge, .. } = &journey;
        let git = |arguments: &[&str]| forge.git(arguments).expect("git works").trim().to_owned();
        world.admitted(grant("ann", "db")).await;
        let batch = journey.claimed().await;
        journey.settle_until(batch, Progress::Succeeded).await;
        let branch = git(&["branch", "--list", "muster/*"]);
        let own_message = git(&["log", "-1", "--format=%B", &branch]);
        let start = git(&["rev-parse", &format!("{branch}^")]);
        let replace_commit = |message: &str| {
            let tree = format!("{branch}^{{tree}}");
            let by_dora = ["-c", "user.name=dora", "-c", "user.email=dora@example.com"];
            let commit = git(&[by_dora.as_slice(), &["commit-tree", &tree, "-p", &start, "-m", message]].concat());
            git(&["branch", "--force", &branch, &commit]);
        };
        if !is_head_stored {
            world.sql("UPDATE merge_batch SET head_sha = NULL", ()).await;
        }

        let files = [("notes.txt", Some("by hand\n"))];
        match later {
            Later::Nothing => {}
            Later::Commit => drop(forge.push_as("dora", &branch, &files, "Add notes").await.expect("a push")),
            Later::Amendment => {
                forge.push_as("dora", &branch, &files, &own_message).await.expect("a push");
                replace_commit(&own_message);
            }
            Later::OtherMessage => replace_commit(&format!("Agreed with the auditor\n\n{own_message}")),
            Later::SameCommit => replace_commit(&own_message),
            Later::MergedCommit => {
                forge.push_as("dora", "main", &files, "Add notes").await.expect("a push");
                git(&["branch", "--force", &branch, "main"]);
            }
        }

        world.age_seconds(3_600).await;
        until("the last effect of the batch", async || {
            journey.sweep().await;
            (world.count("outbox WHERE kind = 'delete_branch' AND delivered_at IS NULL").await == 0).then_some(())
        })
        .await;
        let stays = matches!(later, Later::Commit | Later::Amendment | Later::OtherMessage);
        assert_eq!(git(&["branch", "--list", "muster/*"]) == branch, stays, "{later:?}, stored: {is_head_stored}");
    }
}
