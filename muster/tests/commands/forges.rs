//! The options that choose the forge of `muster serve`.

use crate::running::{muster, run};

#[tokio::test]
async fn wrong_forge_options_are_refused_with_a_reason() {
    for (options, said) in [
        (&["--forge", "github"][..], "give gitlab, or gitea"),
        (&["--forge", "Gitea", "--forge-url", "gitea.example"], "not an http or https address; give the root of your Gitea"),
        (&["--forge", "gitea", "--gitlab", "https://a.example"], "GITLAB_URL is set although FORGE is gitea"),
        (&["--forge-url", "https://a.example", "--gitlab", "https://b.example"], "cannot be used with"),
    ] {
        let refused = run(muster(&[&["serve"], options].concat())).await;
        assert!(refused.code != Some(0) && refused.err.contains(said), "{options:?}: {refused:?}");
    }
}
