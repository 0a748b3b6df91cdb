//! Only a sure move carries anything. `doctor` names the other ones if they concern a hold, an expiry or a build number.

use pipeline::branch::follow_all;
use shared::transactions::admit::AdmitOutcome;
use shared::transactions::values::release_hold::ReleaseHold;

use super::moved_files::{STORE, build, commit, held, hold_in, move_file};
use crate::places::{CORE, finish, grant_with, order, teams, with_places};
use crate::values::recording::*;

pub(super) fn service(line: &str, tag: &str) -> String {
    format!("tag: {tag}\n{line}\nreplicas: 2\nport: 80\ncpu: 100m\nmemory: 64Mi\n")
}

/// The problems and the cures of the checks whose names begin like this.
async fn failed_checks(journey: &Journey, name: &str) -> String {
    follow_all(&journey.relay).await;
    let answer = order(journey, "doctor", json!({})).await;
    let has_failed = |check: &&Value| check["ok"] == false && check["name"].as_str().is_some_and(|own| own.starts_with(name));
    answer["doctor"]["checks"].as_array().expect("checks").iter().filter(has_failed).map(ToString::to_string).collect()
}

#[tokio::test]
async fn a_new_service_from_the_same_template_gets_no_number_and_no_history() {
    let journey = shop().await;
    push(&journey, &[(SHOP, &service("image: fax", "v1"))]).await;
    landed(&journey, job(812, &[("tag", "v812")])).await;

    commit(&journey, &[(SHOP, None), (STORE, Some(&service("image: chat", "v1")))]).await;
    landed(&journey, build(2, STORE)).await;

    let page = get(&journey.world, "/values/history", &format!("path={STORE}&key=tag")).await;
    assert_eq!((page["changes"].as_array().map(Vec::len), &page["moves"]), (Some(1), &Value::Null), "{page}");
    assert_eq!(journey.world.count("audit_record WHERE action = 'file_moved'").await, 0);
}

#[tokio::test]
async fn a_new_service_gets_nothing_of_a_deleted_one_if_the_files_name_no_image() {
    let overlay = |tag: &str| format!("tag: {tag}\nreplicaCount: 2\nport: 80\n");
    let journey = shop().await;
    push(&journey, &[(SHOP, &overlay("fax-811"))]).await;
    landed(&journey, job(812, &[("tag", "fax-812")])).await;

    commit(&journey, &[(SHOP, None), (STORE, Some(&overlay("chat-1")))]).await;
    landed(&journey, build(2, STORE)).await;

    let page = get(&journey.world, "/values/history", &format!("path={STORE}&key=tag")).await;
    assert!(!page.to_string().contains("fax"), "{page}");
    assert_eq!(get(&journey.world, "/values/rollback", &format!("path={STORE}")).await["values"][0]["new"], "chat-1");
}

#[tokio::test]
async fn an_edited_copy_continues_its_original_only_if_that_was_at_rest() {
    #[derive(Debug, PartialEq)]
    enum Original {
        AtRest,
        ChangedAndRestored,
        HeldBeforeTheCopy,
    }

    for original in [Original::AtRest, Original::ChangedAndRestored, Original::HeldBeforeTheCopy] {
        let journey = shop().await;
        push(&journey, &[(SHOP, &service("image: lark", "v0"))]).await;
        let first = if original == Original::HeldBeforeTheCopy { hold(&[("tag", "v1")]) } else { job(1, &[("tag", "v1")]) };
        landed(&journey, first).await;

        push(&journey, &[(STORE, &service("image: lark", "v1"))]).await;
        if original == Original::ChangedAndRestored {
            landed(&journey, job(2, &[("tag", "wrong")])).await;
            landed(&journey, by_person(&[("tag", "v1")])).await;
        }
        landed(&journey, build(3, STORE)).await;
        commit(&journey, &[(SHOP, None)]).await;

        landed(&journey, build(4, STORE)).await;
        let page = get(&journey.world, "/values/history", &format!("path={STORE}&key=tag")).await;
        assert_eq!(page["moves"].is_array(), original == Original::AtRest, "{original:?}: {page}");
        assert!(!page.to_string().contains("wrong"), "{original:?}: {page}");
    }
}

#[tokio::test]
async fn a_copy_that_has_become_another_service_completes_no_move() {
    let journey = shop().await;
    push(&journey, &[(SHOP, &service("image: fax", "v1"))]).await;
    landed(&journey, hold(&[("tag", "v8")])).await;

    for copy in [service("image: fax", "v8"), service("image: chat", "v1")] {
        push(&journey, &[(STORE, &copy)]).await;
        follow_all(&journey.relay).await;
    }
    commit(&journey, &[(SHOP, None)]).await;
    assert_eq!(held(&journey).await, format!("default {SHOP}"));
}

#[tokio::test]
async fn doctor_names_a_doubtful_move_until_the_hold_is_at_the_right_file() {
    let journey = shop().await;
    push(&journey, &[(SHOP, &service("host: fax", "v1"))]).await;
    let operation = landed(&journey, hold(&[("tag", "v8")])).await;

    commit(&journey, &[(SHOP, None), (STORE, Some(&service("host: telefax", "v9")))]).await;
    assert_eq!(held(&journey).await, format!("default {SHOP}"));
    let said = failed_checks(&journey, "holds").await;
    assert!(said.contains(&format!("may have moved the file {SHOP} to {STORE}")), "{said}");
    assert!(said.contains(&format!("muster set {STORE} KEY=VALUE --hold")), "{said}");

    landed(&journey, hold_in(STORE, 8)).await;
    journey.world.run(&ReleaseHold { operation, actor: principal(OPERATOR), reason: None }).await;
    assert_eq!(failed_checks(&journey, "holds").await, "");
}

#[tokio::test]
async fn doctor_names_a_held_file_that_is_back_at_its_old_path_until_it_is_held_there() {
    let journey = shop().await;
    landed(&journey, hold(&[("tag", "v41")])).await;
    move_file(&journey, SHOP, STORE, "v41").await;
    assert_eq!(failed_checks(&journey, "holds").await, "");

    push(&journey, &[(SHOP, "other: file\n")]).await;
    assert_eq!(failed_checks(&journey, "holds").await, "");
    push(&journey, &[(SHOP, &text("v41", "one"))]).await;
    let said = failed_checks(&journey, "holds").await;
    assert!(said.contains(&format!("muster set {SHOP} KEY=VALUE --hold")), "{said}");

    landed(&journey, hold_in(SHOP, 41)).await;
    assert_eq!(failed_checks(&journey, "holds").await, "");
    assert!(matches!(journey.world.run(&admit(build(43, SHOP))).await, AdmitOutcome::PlaceHeld { .. }));
}

#[tokio::test]
async fn doctor_names_an_entry_that_is_back_at_the_old_path_until_it_has_an_expiry() {
    let journey = with_places(teams(), &[(CORE, "reader: [ann]\n")]).await;
    let until_2097 = || grant_with("kim", "core", json!({ "attributes": { "role": "reader" }, "expires_at": "2097-01-01T00:00:00Z" }));
    landed(&journey, until_2097()).await;
    let team = crate::places::file(&journey, CORE);

    commit(&journey, &[(CORE, None), ("teams/base.yaml", Some(&team))]).await;
    assert_eq!(failed_checks(&journey, "ends_").await, "");
    push(&journey, &[(CORE, &team)]).await;
    let said = failed_checks(&journey, "ends_of_returned_files").await;
    assert!(said.contains("kim on core"), "{said}");

    journey.world.admitted(until_2097()).await;
    finish(&journey).await;
    assert_eq!(failed_checks(&journey, "ends_").await, "");
}

#[tokio::test]
async fn doctor_names_each_possible_path_and_the_numbers_that_have_stayed() {
    let journey = shop().await;
    let [eu, us, europe, america] = ["eu", "us", "europe", "america"].map(|region| format!("access/{region}/web.yaml"));
    let content = |tag| service("image: web", tag);
    push(&journey, &[(&eu, &content("v1")), (&us, &content("v1"))]).await;
    landed(&journey, build(10, &eu)).await;
    landed(&journey, hold_in(&us, 10)).await;
    let warning = async || {
        follow_all(&journey.relay).await;
        let answer = order(&journey, "doctor", json!({})).await;
        let checks = answer["doctor"]["checks"].as_array().expect("checks");
        checks.iter().filter(|check| check["name"] == "build_numbers.default").map(ToString::to_string).collect::<String>()
    };
    assert_eq!(warning().await, "");

    commit(&journey, &[(&eu, None), (&us, None), (&europe, Some(&content("v10"))), (&america, Some(&content("v10")))]).await;
    let said = failed_checks(&journey, "holds").await;
    assert!(said.contains(&format!("{us} to {america} or {europe}")) && said.contains("muster set NEW_FILE"), "{said}");
    let said = warning().await;
    assert!(said.contains("build 10") && said.contains(&format!("{eu} to {america} or {europe}")) && !said.contains(&us), "{said}");

    landed(&journey, build(10, &europe)).await;
    assert!(matches!(journey.world.run(&admit(build(9, &europe))).await, AdmitOutcome::StaleSequence { sequence: 10, .. }));
    let said = warning().await;
    assert!(said.contains(&format!("{eu} to {america} or {europe}")), "{said}");
    journey.world.sql("UPDATE file_move SET found_at = found_at - INTERVAL 8 DAY", ()).await;
    assert_eq!(warning().await, "");
}
