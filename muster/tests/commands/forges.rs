//! The options that choose the forge of `muster serve`, and the trial of the forge.

use muster_tests::journey::Journey;

use crate::running::{Server, muster, run};

#[tokio::test]
async fn wrong_forge_options_are_refused_with_a_reason() {
    for (options, said) in [
        (&["--forge", "svn"][..], "give gitlab, github, or gitea"),
        (&["--forge", "github"], "FORGE_URL is not set; give the root of your GitHub"),
        (&["--forge", "Gitea", "--forge-url", "gitea.example"], "not an http or https address; give the root of your Gitea"),
        (&["--forge", "gitea", "--gitlab", "https://a.example"], "GITLAB_URL is set although FORGE is gitea"),
        (&["--forge-url", "https://a.example", "--gitlab", "https://b.example"], "cannot be used with"),
    ] {
        let refused = run(muster(&[&["serve"], options].concat())).await;
        assert!(refused.code != Some(0) && refused.err.contains(said), "{options:?}: {refused:?}");
    }
}

#[tokio::test]
async fn a_trial_asks_first_and_runs_all_its_parts() {
    let journey = Journey::new().await;
    let server = Server::start(&journey, &[]).await;
    let unasked = server.run(&["doctor", "--trial"]).await;
    assert!(unasked.code == Some(2) && unasked.err.contains("--yes") && journey.forge.merge_requests().is_empty(), "{unasked:?}");
    let unknown = server.run(&["doctor", "--trial", "unknown", "--yes"]).await;
    assert!(unknown.code == Some(1) && unknown.err.contains("no partition unknown"), "{unknown:?}");
    let done = server.run(&["doctor", "--trial", "--yes"]).await;
    assert!(done.code == Some(0) && done.out.contains("trial.close") && done.out.contains("trial.find_merge"), "{done:?}");
    server.end().await;
}
