//! Tokens, lost access, and rate limits.

use std::time::Duration;

use adapters::forge::github::GitHub;
use adapters::forge::{BadForgeOptions, Forge, ForgeError, ForgeKind, TokenTerm};
use local::github::{PROJECT_ID, TOKEN};
use serde_json::json;

use super::{as_app, as_user, count, refuse, sign_in};
use muster_tests::forge::options;

#[tokio::test]
async fn an_apps_token_is_kept_until_it_is_refused_or_about_to_expire() {
    let tested = as_app().await;
    let renewals_after_two_reads = async || {
        tokio::join!(tested.head(), tested.head());
        count(&tested, &["access_tokens"]).await
    };
    assert_eq!(renewals_after_two_reads().await, 1);
    assert_eq!(tested.forge.token_term().await, Ok(TokenTerm::default()));

    tested.github().await.tokens.clear();
    tested.github().await.token_lasts_s = 200;
    tested.head().await;
    let after_refusal = count(&tested, &["access_tokens"]).await;
    assert!(after_refusal > 1);
    assert!(renewals_after_two_reads().await >= after_refusal + 2, "a token with so little time is not used again");
}

#[tokio::test]
async fn a_new_token_is_kept_while_github_does_not_know_it_yet() {
    let tested = as_app().await;
    for _ in 0..2 {
        refuse(&tested, "query Settings", 401, "Bad credentials").await;
    }
    tested.head().await;
    assert_eq!(count(&tested, &["access_tokens"]).await, 1);
}

#[tokio::test]
async fn the_guide_for_aws_stores_the_whole_key() {
    let mut tested = as_user().await;
    let key = tested.github().await.new_app_key().expect("a key");
    let line = include_str!("../../../../docs/reference/STACK.md")
        .lines()
        .find_map(|line| line.strip_suffix("| secret muster"))
        .expect("a command");
    let output = std::process::Command::new("sh").args(["-c", line]).env("FORGE_TOKEN", key).output().expect("a shell");
    let secret: serde_json::Value = serde_json::from_slice(&output.stdout).expect("the secret is JSON");
    sign_in(&mut tested, secret["gitlab_token"].as_str().expect("the token"));
    tested.head().await;
}

#[tokio::test]
async fn a_key_is_read_in_each_form_and_a_wrong_one_is_refused() {
    let mut tested = as_user().await;
    let key = tested.github().await.new_app_key().expect("a key");
    for form in [key.replace('\n', "\\n"), key.replace('\n', " "), key.replace('\n', "\r\n")] {
        sign_in(&mut tested, &form);
        tested.head().await;
    }
    for wrong in ["", TOKEN, &key[..400]] {
        assert_eq!(GitHub::of_app("7", options(tested.forge.place(), wrong)).err(), Some(BadForgeOptions::AppKey));
    }
    tested.github().await.new_app_key().expect("another key");
    tested.github().await.tokens.clear();
    assert!(matches!(tested.forge.target_head(&tested.project).await, Err(ForgeError::Unauthorized { .. })));
}

#[tokio::test]
async fn a_personal_token_has_an_end() {
    let term = as_user().await.forge.token_term().await.expect("an answer");
    assert!(term.expires_at.as_deref() == Some("2099-01-31") && term.days_left > Some(365), "{term:?}");
}

#[tokio::test]
async fn lost_access_is_an_error_and_never_an_absence() {
    let tested = as_user().await;
    let proposal = tested.propose(1).await;
    let forge = &tested.forge;
    let project = &tested.project;
    tested.github().await.is_hidden = true;
    let errors = [
        forge.observe(project, &proposal.plan.branch, Some(proposal.iid)).await.err(),
        forge.observe(project, &proposal.plan.branch, None).await.err(),
        forge.is_on_target(project, &proposal.head).await.err(),
        forge.delete_branch(project, &proposal.plan.branch).await.err(),
        forge.ensure_commit(project, &proposal.plan).await.err(),
    ];
    assert!(errors.iter().all(|error| matches!(error, Some(ForgeError::NotFound { .. }))), "{errors:?}");
}

#[tokio::test]
async fn a_renamed_repository_is_found_by_its_old_name() {
    let tested = as_app().await;
    tested.github().await.name = "acme/renamed";
    tested.land(&tested.propose(1).await).await;
}

#[tokio::test]
async fn a_copy_with_the_old_name_is_neither_changed_nor_believed() {
    let tested = as_user().await;
    let project = &tested.project;
    let open = tested.propose(1).await;
    let closed = tested.propose(2).await;
    tested.close_by_hand(&closed).await;

    // The client has read the settings of the original. Then the name leads to a repository with another number.
    let outdated_client = async || {
        let client = GitHub::new(options(tested.forge.place(), TOKEN)).expect("a client").with_settings_recent_for(Duration::ZERO);
        tested.github().await.settings["databaseId"] = json!(PROJECT_ID);
        client.target_head(project).await.expect("the head of the original");
        tested.github().await.settings["databaseId"] = json!(PROJECT_ID + 1);
        client
    };
    let errors = [
        ("a closed pull request", outdated_client().await.observe(project, &closed.plan.branch, Some(closed.iid)).await.err()),
        ("one of another branch", outdated_client().await.observe(project, &closed.plan.branch, Some(open.iid)).await.err()),
        ("a missing one", outdated_client().await.observe(project, "muster/default/unknown", None).await.err()),
        ("a withdrawal", outdated_client().await.withdraw(project, open.iid).await.err()),
        ("new commits", outdated_client().await.commits_between(project, &open.plan.start_sha, &open.head).await.err()),
    ];

    for (case, error) in errors {
        let is_refused = matches!(&error, Some(ForgeError::NotFound { what }) if what.contains("another repository has this name"));
        assert!(is_refused, "{case}: {error:?}");
    }
    assert!(tested.github().await.pulls[0].closed_by.is_none(), "the pull request of the copy stays open");
}

#[tokio::test]
async fn a_rate_limit_stops_all_calls() {
    let tested = as_user().await;
    let wait_s = async |forge: &std::sync::Arc<dyn Forge>| {
        let first = forge.target_head(&tested.project).await;
        let calls = forge.calls();
        assert!(matches!(forge.target_head(&tested.project).await, Err(ForgeError::RateLimited { .. })) && forge.calls() == calls);
        let Err(ForgeError::RateLimited { retry_after_s }) = first else { panic!("{first:?}") };
        retry_after_s
    };
    refuse(&tested, "GET git/ref", 403, "You have exceeded a secondary rate limit.").await;
    assert_eq!(wait_s(&tested.forge).await, 60);
    // The first call of a client goes to GraphQL, which reports the limit inside a 200. The second goes to REST.
    for calls_left in [0, 1] {
        tested.github().await.calls_left = calls_left;
        let forge = muster_tests::forge::client(ForgeKind::GitHub, tested.forge.place(), TOKEN);
        assert!(wait_s(&forge).await > 1_000);
    }
}
