//! Each setting that prevents or hinders a merge is named.

use local::github::World;
use serde_json::json;

use super::{as_app, as_user, reviews_rule, rule};
use muster_tests::forge::TestForge;

type Case = (fn(&mut World), &'static str);

/// Gives the target branch a classic protection that differs from a harmless one by this setting.
fn protect(world: &mut World, setting: &str, value: bool) {
    let mut protection = json!({
        "requiredApprovingReviewCount": null, "requiresLinearHistory": false, "requiresSignatures": false,
        "requiresCodeOwnerReviews": false, "viewerCanPush": true,
    });
    protection[setting] = json!(value);
    world.settings["ref"]["refUpdateRule"] = protection;
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum NamedAs {
    Refusal,
    Problem,
    Warning,
}

/// Each change alone must give one sentence, which has this part.
async fn assert_named(tested: &TestForge, named_as: NamedAs, cases: &[Case]) {
    for (change, part) in cases {
        let mut world = tested.github().await;
        let before = (world.settings.clone(), world.rules.clone(), world.permissions.clone(), world.can_bypass);
        change(&mut world);
        drop(world);
        let found = tested.forge.preflight(&tested.project).await.expect("an answer");
        let (named, others) = match named_as {
            NamedAs::Refusal => (&found.refusals, &found.problems),
            NamedAs::Warning => (&found.warnings, &found.problems),
            NamedAs::Problem => (&found.problems, &found.refusals),
        };
        assert!(named.len() == 1 && named[0].contains(part) && others.is_empty(), "{part}: {found:?}");
        let world = &mut *tested.github().await;
        (world.settings, world.rules, world.permissions, world.can_bypass) = before;
    }
}

#[tokio::test]
async fn each_setting_that_prevents_a_merge_is_refused() {
    let cases: &[Case] = &[
        (|world| world.settings["isArchived"] = json!(true), "is archived"),
        (|world| world.settings["viewerPermission"] = json!("TRIAGE"), "may not write"),
        (|world| world.rules.clear(), "requires no status check"),
        (|world| world.rules.push(("main", rule("update"))), "restricts updates"),
        (|world| world.rules.push(("muster/", rule("creation"))), "forbids new branches"),
        (|world| world.rules[0].0 = "", "requires checks for them; exclude `muster/**/*`"),
        (|world| world.rules.push(("muster/", rule("required_signatures"))), "signed commits"),
        (|world| world.rules.push(("main", reviews_rule(0, &["rebase"]))), "no merge method"),
        (|world| world.rules.extend([("main", reviews_rule(0, &["merge"])), ("main", rule("required_linear_history"))]), "no merge method"),
        (|world| protect(world, "requiresSignatures", true), "signed commits"),
        (|world| world.refusals.push(local::github::Refusal { call: "query Checks", status: 403, message: "No" }), "cannot read checks"),
    ];
    assert_named(&as_user().await, NamedAs::Refusal, cases).await;
}

#[tokio::test]
async fn each_missing_permission_of_an_app_is_refused() {
    let tested = as_app().await;
    tested.github().await.rules.push(("", rule("required_signatures")));
    let cases: &[Case] = &[
        (|world| _ = world.permissions.insert("contents", "read"), "Contents: write"),
        (|world| _ = world.permissions.remove("pull_requests"), "Pull requests: write"),
        (|world| _ = world.permissions.insert("actions", "read"), "Actions: write"),
        (|world| _ = world.permissions.remove("checks"), "Checks: read"),
        (|world| _ = world.permissions.remove("statuses"), "Commit statuses: read"),
    ];
    assert_named(&tested, NamedAs::Refusal, cases).await;
    let found = tested.forge.preflight(&tested.project).await.expect("an answer");
    assert!(found.refusals.is_empty() && found.problems.is_empty(), "{found:?}");
}

#[tokio::test]
async fn each_setting_that_hinders_a_merge_is_a_problem() {
    let cases: &[Case] = &[
        (|world| world.rules[0].1["parameters"]["strict_required_status_checks_policy"] = json!(true), "up to date"),
        (|world| world.rules.push(("main", rule("required_deployments"))), "requires deployments"),
        (|world| protect(world, "viewerCanPush", false), "restricts who can push"),
        (|world| world.rules.push(("main", rule("workflows"))), "waits for people: workflows"),
        (|world| world.can_bypass = true, "may bypass"),
        (|world| world.rules.push(("", rule("deletion"))), "forbids the deletion of Muster's branches; exclude `muster/**/*`"),
        (|world| world.rules.push(("", rule("commit_message_pattern"))), "commit_message_pattern"),
    ];
    assert_named(&as_user().await, NamedAs::Problem, cases).await;
    assert_named(&as_app().await, NamedAs::Problem, &[(|world| world.rules.push(("main", rule("merge_queue"))), "Merge queues: write")])
        .await;
}

#[tokio::test]
async fn the_settings_of_the_classic_protection_are_named_too() {
    let tested = as_app().await;
    tested.github().await.protected_checks = vec![local::github::CHECK];
    let cases: &[Case] = &[
        (|world| world.protection_is_strict = Some(true), "must be up to date"),
        // The queue brings each pull request up to date.
        (|world| world.protection_has_queue = true, "Merge queues: write"),
    ];
    assert_named(&tested, NamedAs::Problem, cases).await;
}

#[tokio::test]
async fn a_protection_that_muster_may_not_read_is_a_warning_of_doctor_and_no_failure() {
    let tested = as_app().await;
    let mut world = tested.github().await;
    world.protected_checks = vec![local::github::CHECK];
    world.protection_is_strict = None;
    drop(world);
    let answer = crate::handlers::Handlers::new(&tested).await.try_order("doctor", json!({})).await;
    let checks = answer["doctor"]["checks"].as_array().unwrap_or_else(|| panic!("{answer}"));
    let of_forge: Vec<_> = checks.iter().filter(|check| check["name"] == "forge.default").collect();
    assert!(of_forge.iter().all(|check| check["ok"] == true), "{answer}");
    assert!(of_forge.iter().any(|check| check.to_string().contains("Administration: read")), "{answer}");
}

#[tokio::test]
async fn a_token_that_cannot_do_the_work_is_refused() {
    let mut tested = as_user().await;
    let refusals = async |tested: &TestForge| tested.forge.preflight(&tested.project).await.expect("an answer").refusals.concat();
    tested.github().await.scopes = "public_repo, repo:status";
    assert!(refusals(&tested).await.contains("lacks the scope `repo`"));
    tested.github().await.settings["isPrivate"] = json!(false);
    assert_eq!(refusals(&tested).await, "");

    let fine_grained = "github_pat_11AAAA";
    tested.github().await.tokens.push(fine_grained.to_owned());
    let options = muster_tests::forge::options(tested.forge.place().trim_end_matches('/'), fine_grained);
    tested.forge = adapters::forge::ForgeKind::GitHub.client(options).expect("a client");
    assert_eq!(refusals(&tested).await, "");
    tested.github().await.settings["isPrivate"] = json!(true);
    assert!(refusals(&tested).await.contains("A fine-grained token cannot read the checks"));
}

#[tokio::test]
async fn required_reviews_are_only_a_warning() {
    let cases: &[Case] = &[
        (|world| world.rules.push(("main", reviews_rule(1, &["merge"]))), "requires approvals"),
        (|world| protect(world, "requiresCodeOwnerReviews", true), "code owners"),
    ];
    assert_named(&as_user().await, NamedAs::Warning, cases).await;
}
