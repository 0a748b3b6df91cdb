use adapters::forge::{Forge, ForgeError, Preflight, TokenTerm};
use local::gitlab::{Fault, FaultEffect, HookStatus, MergeMethod, SquashOption, Webhook};

use crate::gitlab::world::World;

async fn problems(world: &World) -> Vec<String> {
    let found = world.gitlab.preflight(&world.project).await.unwrap();
    [found.refusals, found.problems].concat()
}

async fn refusals(world: &World) -> Vec<String> {
    world.gitlab.preflight(&world.project).await.unwrap().refusals
}

#[tokio::test]
async fn a_correct_project_has_no_problems() {
    let world = World::new().await;
    let found = world.gitlab.preflight(&world.project).await.unwrap();
    assert_eq!(
        found,
        Preflight { project_id: 7, refusals: Vec::new(), problems: Vec::new(), warnings: Vec::new(), must_be_up_to_date: false }
    );
}

#[tokio::test]
async fn a_token_without_api_scope_is_refused_and_a_required_squash_is_not() {
    let world = World::new().await;
    world.standin.set_knobs(|knobs| {
        knobs.project.squash_option = SquashOption::Always;
        knobs.project.token_scopes = vec!["read_repository".to_owned()];
    });
    let found = problems(&world).await;
    assert!(found.len() == 1 && found[0].contains("`api`"), "{found:?}");
}

#[tokio::test]
async fn a_fine_grained_token_gets_only_a_warning() {
    let world = World::new().await;
    world.standin.set_knobs(|knobs| knobs.project.token_scopes = vec!["granular".to_owned()]);
    assert_eq!(problems(&world).await, Vec::<String>::new());
    let warnings = world.gitlab.preflight(&world.project).await.unwrap().warnings;
    assert!(warnings.iter().any(|warning| warning.contains("fine-grained")), "{warnings:?}");
}

#[tokio::test]
async fn a_fine_grained_token_need_not_read_itself() {
    let world = World::new().await;
    let refusal = FaultEffect::json(403, r#"{"error":"insufficient_granular_scope"}"#);
    world.standin.inject(Fault::new("GET", "/personal_access_tokens/self", refusal).times(3));
    assert_eq!(problems(&world).await, Vec::<String>::new());
    let warnings = world.gitlab.preflight(&world.project).await.unwrap().warnings;
    assert!(warnings.iter().any(|warning| warning.contains("cannot warn before it expires")), "{warnings:?}");
    assert_eq!(world.gitlab.token_term().await, Ok(TokenTerm::default()));
}

#[tokio::test]
async fn each_setting_that_prevents_merging_is_reported() {
    let world = World::new().await;
    let body = r#"{"id":7,"archived":true,"merge_requests_access_level":"disabled",
        "only_allow_merge_if_pipeline_succeeds":true,"builds_access_level":"disabled",
        "permissions":{"project_access":{"access_level":20},"group_access":null}}"#;
    world.standin.inject(Fault::new("GET", "/projects/", FaultEffect::json(200, body)));
    let found = problems(&world).await;
    assert_eq!(refusals(&world).await, Vec::<String>::new(), "the answer was injected once");
    for (number, word) in ["archived", "Merge requests", "CI/CD", "Developer"].into_iter().enumerate() {
        assert!(found[number].contains(word), "{found:?}");
    }
}

#[tokio::test]
async fn a_missing_or_protected_target_branch_is_a_problem() {
    let mut world = World::new().await;
    world.standin.set_knobs(|knobs| knobs.project.may_merge = false);
    let shut = problems(&world).await;
    assert!(shut.len() == 1 && shut[0].contains("protected"), "{shut:?}");
    world.standin.set_knobs(|knobs| knobs.project.may_merge = true);
    world.project.target_branch = "gone".to_owned();
    let gone = problems(&world).await;
    assert!(gone.len() == 1 && gone[0].contains("no branch gone"), "{gone:?}");
}

#[tokio::test]
async fn an_unreadable_expired_or_weak_token_is_a_problem() {
    let world = World::new().await;
    let said = |status, body: &str| Fault::new("GET", "/personal_access_tokens/self", FaultEffect::json(status, body));
    for (fault, word) in [
        (said(404, r#"{"message":"404 Not Found"}"#), "cannot be read"),
        (said(401, r#"{"message":"401 Unauthorized"}"#), "cannot be read"),
        (said(200, r#"{"scopes":["read_api"],"active":true}"#), "`api`"),
        (said(200, r#"{"scopes":["api"],"active":false,"expires_at":"2020-01-01"}"#), "2020-01-01"),
        (said(200, r#"{"scopes":["api"],"active":true,"expires_at":"2020-01-01"}"#), "expires on 2020-01-01, in -"),
    ] {
        world.standin.inject(fault);
        let found = problems(&world).await;
        assert!(found.len() == 1 && found[0].contains(word), "{word}: {found:?}");
    }
}

#[tokio::test]
async fn an_old_gitlab_version_is_a_problem_and_a_hidden_one_is_not() {
    let world = World::new().await;
    world.standin.inject(Fault::new("GET", "/version", FaultEffect::json(200, r#"{"version":"14.10.5-ee"}"#)));
    let old = problems(&world).await;
    assert!(old.len() == 1 && old[0].contains("14.10.5-ee"), "{old:?}");
    world.standin.inject(Fault::new("GET", "/version", FaultEffect::json(403, r#"{"message":"403 Forbidden"}"#)));
    assert_eq!(problems(&world).await, Vec::<String>::new());
}

#[tokio::test]
async fn an_unknown_project_is_an_error() {
    let mut world = World::new().await;
    world.project.path = "acme/nothing".to_owned();
    assert!(matches!(world.gitlab.preflight(&world.project).await, Err(ForgeError::NotFound { .. })));
}

#[tokio::test]
async fn settings_that_prevent_merging_are_refused_and_others_are_reported() {
    let world = World::new().await;
    world.standin.set_knobs(|knobs| {
        knobs.project.archived = true;
        knobs.project.merge_method = MergeMethod::Ff;
    });
    let found = world.gitlab.preflight(&world.project).await.unwrap();
    assert!(found.refusals.len() == 1 && found.refusals[0].contains("archived"), "{found:?}");
    assert!(found.problems.len() == 1 && found.problems[0].contains("merge method is ff"), "{found:?}");
}

#[tokio::test]
async fn a_project_that_does_not_require_pipelines_is_reported() {
    let world = World::new().await;
    world.standin.set_knobs(|knobs| knobs.project.pipelines_must_succeed = false);
    let found = world.gitlab.preflight(&world.project).await.unwrap();
    assert_eq!(found.refusals, Vec::<String>::new());
    assert!(found.problems.len() == 1 && found.problems[0].contains("\"Pipelines must succeed\" is off"), "{found:?}");
}

#[tokio::test]
async fn musters_disabled_webhook_is_reported_and_others_are_ignored() {
    let world = World::new().await;
    let hook = |url: &str| world.standin.set_webhook(Some(Webhook { url: url.to_owned(), secret: "s".to_owned() }));
    hook("http://127.0.0.1:9/webhooks/gitlab?key=hidden");
    assert_eq!(problems(&world).await, Vec::<String>::new());
    world.standin.set_knobs(|knobs| knobs.webhook_status = HookStatus::TemporarilyDisabled);
    let found = problems(&world).await;
    assert!(found.len() == 1 && found[0].contains("temporarily_disabled until 2099") && !found[0].contains("hidden"), "{found:?}");
    hook("http://127.0.0.1:9/somebody/else");
    assert_eq!(problems(&world).await, Vec::<String>::new());
    let hooks = r#"[{"url":"https://x.example/webhooks/gitlab","merge_requests_events":true,"pipeline_events":false}]"#;
    world.standin.inject(Fault::new("GET", "/hooks", FaultEffect::json(200, hooks)));
    let found = problems(&world).await;
    assert!(found.len() == 1 && found[0].contains("pipeline events"), "{found:?}");
    world.standin.inject(Fault::new("GET", "/hooks", FaultEffect::json(403, r#"{"message":"403 Forbidden"}"#)));
    assert_eq!(problems(&world).await, Vec::<String>::new(), "no report if our user may not see them");
}

#[tokio::test]
async fn the_days_until_the_token_expires_come_from_gitlabs_clock() {
    let world = World::new().await;
    let term = world.gitlab.token_term().await.unwrap();
    assert_eq!(term.expires_at.as_deref(), Some("2099-12-31"));
    assert!(term.days_left.is_some_and(|days| days > 10_000), "{term:?}");
    world.standin.set_knobs(|knobs| knobs.project.token_expires_at = None);
    assert_eq!(world.gitlab.token_term().await.unwrap(), TokenTerm::default());
    let hidden = FaultEffect::json(404, r#"{"message":"404 Not Found"}"#);
    world.standin.inject(Fault::new("GET", "/personal_access_tokens/self", hidden));
    assert_eq!(world.gitlab.token_term().await.unwrap(), TokenTerm::default(), "an old GitLab does not say");
}

#[tokio::test]
async fn required_approvals_are_reported_before_the_first_round() {
    let world = World::new().await;
    world.standin.set_knobs(|knobs| knobs.project.approvals_required = 1);
    assert_eq!(problems(&world).await, [""; 0]);
    let found = world.gitlab.preflight(&world.project).await.unwrap().warnings;
    assert!(found.len() == 1 && found[0].contains("requires approvals") && found[0].contains("alice"), "{found:?}");
}

#[tokio::test]
async fn the_preflight_checks_the_read_calls_of_a_round() {
    let world = World::new().await;
    let forbidden = FaultEffect::json(403, r#"{"message":"403 Forbidden"}"#);
    world.standin.inject(Fault::new("GET", "/pipelines?", forbidden.clone()));
    let found = problems(&world).await;
    assert!(found.len() == 1 && found[0].contains("cannot read the pipelines"), "{found:?}");
    world.standin.inject(Fault::new("POST", "/api/graphql", forbidden));
    let found = problems(&world).await;
    assert!(found.len() == 1 && found[0].contains("cannot read the files"), "{found:?}");
}

#[tokio::test]
async fn a_project_with_sha_256_ids_is_refused() {
    let world = World::new().await;
    world.standin.inject(Fault::new("GET", "/projects/", FaultEffect::json(200, r#"{"id":7,"repository_object_format":"sha256"}"#)));
    assert_eq!(refusals(&world).await, ["The project uses SHA-256 ids, and Muster needs SHA-1."]);
}

#[tokio::test]
async fn a_protection_of_the_branches_of_batches_gets_a_warning() {
    let world = World::new().await;
    for (pattern, is_risk) in [("muster/*", true), ("muster/prod/*", true), ("*", true), ("release/*", false), ("*-stable", false)] {
        world.standin.set_knobs(|knobs| knobs.project.protected_branches = vec![pattern.to_owned()]);
        let found = world.gitlab.preflight(&world.project).await.unwrap();
        let warns = found.warnings.concat().contains("gets the protected variables");
        assert_eq!((warns, found.problems.len()), (is_risk, 0), "{pattern}: {found:?}");
    }
    world.standin.inject(Fault::new("GET", "/protected_branches", FaultEffect::json(403, r#"{"message":"403 Forbidden"}"#)));
    assert_eq!(problems(&world).await, Vec::<String>::new());
}

#[tokio::test]
async fn an_include_that_musters_user_cannot_read_gets_a_warning() {
    let world = World::new().await;
    let denied = "Project `acme/templates` not found or access denied!";
    for (error, count) in [(denied, 1), ("Please provide content of .gitlab-ci.yml", 0)] {
        world.standin.set_knobs(|knobs| knobs.project.ci_errors = vec![error.to_owned()]);
        let warnings = world.gitlab.preflight(&world.project).await.unwrap().warnings;
        assert!(warnings.len() == count && warnings.iter().all(|warning| warning.contains(denied)), "{warnings:?}");
    }
}
