//! Persons edit the entries in Git, and Muster's lists follow.

use std::sync::Arc;
use std::time::Duration;

use adapters::rounds::Rounds;
use api::accesses::Access;
use local::gitlab::PipelinePlan;
use muster_tests::probes::{At, Pause};
use muster_tests::{grant, revoke, with_role};
use pipeline::branch::follow_all;
use pipeline::relay::Relay;
use shared::read::access::access_list::{AccessFilter, accesses};
use shared::read::view::Page;
use shared::transactions::admit::{Terms, admit_one};
use shared::transactions::sweep::purge::Purge;

use crate::http::{Api, OLGA};
use crate::places::*;

pub(crate) const BILLING: &str = "teams/billing.yaml";

pub(crate) fn team(members: &str) -> String {
    format!("members: {{{members}}}\n")
}

pub(crate) async fn adopted(members: &str) -> Journey {
    let places = json!([{ "path": "teams/{target_key}.yaml", "at": ["members", "{subject_id}"], "value": "{role}" }]);
    let journey = with_places(places, &[(CORE, &team(members))]).await;
    adopt(&journey).await;
    journey
}

pub(crate) fn admin_for_a_time(person: &str) -> Request {
    let body = json!({ "attributes": { "role": "admin" }, "expires_at": "2098-01-01T00:00:00Z", "temporary": true, "approval_ref": "T-1" });
    grant_with(person, "core", body)
}

/// Ann is a reader, and an admin until 2098.
pub(crate) async fn promoted() -> Journey {
    let journey = adopted("ann: reader").await;
    assert_eq!(ended(&journey, admin_for_a_time("ann")).await, "MERGED");
    journey
}

pub(crate) async fn commit(journey: &Journey, files: &[(&str, Option<&str>)]) {
    journey.forge.push_as("dora", "main", files, "By hand").await.expect("a push");
    follow_all(&journey.relay).await;
}

pub(crate) async fn revert(journey: &Journey, files: &[(&str, Option<&str>)]) {
    journey.forge.push_as("dora", "main", files, "Revert \"Muster: 1 request for default\"").await.expect("a push");
    follow_all(&journey.relay).await;
}

pub(crate) async fn edit(journey: &Journey, members: &str) {
    commit(journey, &[(CORE, Some(&team(members)))]).await;
}

/// Each access with its role, the year of its end, its approval, and the author of its edit. A question mark: the edit is not confirmed.
pub(crate) async fn listed(journey: &Journey) -> Vec<String> {
    let page = accesses(&journey.relay.store, &AccessFilter::default(), &Page { after: None, limit: 100 }).await.expect("a page");
    let line = |access: Access| {
        let role = access.attributes.and_then(|all| Some(all.get("role")?.as_str()?.to_owned()));
        let author = access.by_hand.map(|edit| format!("by {}{}", edit.author.unwrap_or_default(), if edit.confirmed { "" } else { "?" }));
        let year = access.expires_at.map(|end| end[..4].to_owned());
        let words = [Some(access.subject_id), Some(access.target_key), role, year, access.approval_ref, author];
        words.into_iter().flatten().collect::<Vec<_>>().join(" ")
    };
    page.items.into_iter().map(Access::from).map(line).collect()
}

/// The problem that this check of `doctor` finds.
pub(crate) async fn problem(journey: &Journey, check: &str) -> String {
    let answer = order(journey, "doctor", json!({})).await;
    let checks = answer["doctor"]["checks"].as_array().expect("checks");
    checks.iter().filter(|one| one["name"] == check).filter_map(|one| one["problem"].as_str()).collect()
}

pub(crate) async fn adopt_all(journey: &Journey) -> Value {
    order(journey, "adopt", json!({ "partition": "default", "end_at_most": 9 })).await
}

#[tokio::test]
async fn edits_are_listed_with_their_authors_and_differ_until_adopt_confirms_them() {
    let journey = adopted("ann: reader, ben: reader").await;
    let raised = journey.forge.push_as("eve", "main", &[(CORE, Some(&team("ann: admin, ben: reader")))], "Raise").await.expect("a push");
    let texts = ["ann: admin, finn: reader", "cy: reader", ""].map(team);
    commit(&journey, &[(CORE, Some(&texts[0])), (BILLING, Some(&texts[1])), ("teams/new.yaml", Some(&texts[2]))]).await;
    assert_eq!(listed(&journey).await, ["ann core admin by eve?", "cy billing reader by dora?", "finn core reader by dora?"]);
    assert_eq!(journey.world.count("target WHERE target_key = 'new'").await, 1);
    let found = drift(&journey).await;
    assert_eq!([&found["differing"]["count"], &found["without_access"]["count"]], [2, 2], "{found}");
    assert_eq!(found["differing"]["accesses"][0]["by_hand"]["commit"], raised);

    let done = adopt_all(&journey).await;
    assert_eq!((&done["after"], &done["held"]), (&json!({ "adopted": 3, "ended": 1 }), &json!(0)), "{done}");
    assert_eq!(listed(&journey).await, ["ann core admin by eve", "cy billing reader by dora", "finn core reader by dora"]);
    assert_agree(&journey).await;

    push(&journey, &[("muster-places.yaml", "places: [{path: 'groups/{target_key}.yaml'}]\n")]).await;
    assert!(problem(&journey, "places_file").await.contains("differs"));
}

#[tokio::test]
async fn a_returned_entry_is_adopted_only_if_the_order_names_its_person() {
    let journey = adopted("ann: reader, ben: reader, cy: reader").await;
    journey.world.admitted(revoke("ben", "core")).await;
    journey.world.admitted(admin_for_a_time("ann")).await;
    order(&journey, "offboard", json!({ "subject_id": "cy" })).await;
    finish(&journey).await;
    expire(&journey, "ann").await;
    revert(&journey, &[(CORE, Some(&team("ann: admin, ben: reader"))), (BILLING, Some(&team("cy: reader")))]).await;
    let returned = problem(&journey, "returned_entries").await;
    assert!(["ann on core", "ben on core", "cy on billing"].iter().all(|one| returned.contains(one)), "{returned}");

    let done = order(&journey, "adopt", json!({ "partition": "default", "take_back": ["Ann", "ben"] })).await;
    assert_eq!((&done["after"]["adopted"], &done["returned"][0]["subject_id"]), (&json!(2), &json!("cy")), "{done}");
    assert_eq!(ended(&journey, revoke("cy", "billing")).await, "MERGED");
    assert_eq!(problem(&journey, "returned_entries").await, "");
    assert_agree(&journey).await;
}

#[tokio::test]
async fn a_person_joins_after_an_expiry_without_an_alarm_but_not_after_a_revoke() {
    let journey = adopted("ann: reader, cy: reader").await;
    for request in [admin_for_a_time("ann"), admin_for_a_time("ben"), revoke("cy", "core")] {
        journey.world.admitted(request).await;
    }
    finish(&journey).await;
    expire(&journey, "ann").await;
    expire(&journey, "ben").await;

    edit(&journey, "ann: admin, ben: admin, cy: reader").await;
    let returned = problem(&journey, "returned_entries").await;
    assert!(returned.contains("cy on core") && !returned.contains("ann") && !returned.contains("ben"), "{returned}");
    assert_eq!(listed(&journey).await, ["ann core admin by dora?", "ben core admin by dora?", "cy core reader by dora?"]);
}

#[tokio::test]
async fn a_past_expiry_removes_a_later_entry_only_if_it_has_the_same_role() {
    let journey = adopted("ben: reader").await;
    for person in ["ann", "cy"] {
        ended(&journey, admin_for_a_time(person)).await;
    }
    edit(&journey, "ben: reader").await;
    journey.world.sql("UPDATE binding SET expires_at = created_at WHERE expires_at IS NOT NULL", ()).await;

    edit(&journey, "ben: reader, ann: writer, cy: admin").await;
    journey.sweep().await;
    finish(&journey).await;
    assert_eq!(listed(&journey).await, ["ann core writer by dora?", "ben core reader"]);
}

#[tokio::test]
async fn doctor_names_the_expiry_of_a_role_that_has_moved_to_another_entry_of_the_person() {
    let journey = promoted().await;
    commit(&journey, &[(BILLING, Some(&team("ann: reader")))]).await;
    adopt_all(&journey).await;

    commit(&journey, &[(CORE, Some(&team(""))), (BILLING, Some(&team("ann: admin")))]).await;
    assert!(problem(&journey, "ends_without_entry").await.contains("ann on core until 2098-01-01"));
}

#[tokio::test]
async fn the_log_has_edits_by_hand_among_the_grants_and_revokes() {
    let journey = adopted("ann: reader, carl: reader").await;
    edit(&journey, "ann: reader, eve: reader").await;

    for (action, person, what) in [("revoke", "carl", "removed by hand in commit "), ("grant", "eve", "added by hand in commit ")] {
        let page = order(&journey, "log", json!({ "of_action": "admit", "of_request": action })).await;
        let [record] = &page["records"].as_array().expect("records")[..] else { panic!("{page}") };
        let reason = record["reason"].as_str().expect("a reason");
        assert!(record["subject_id"] == person && reason.starts_with(what) && reason.ends_with(" by dora"), "{record}");
    }
}

#[tokio::test]
async fn a_postponed_edit_gives_its_author_to_no_other_entry() {
    let journey = adopted("ann: admin").await;
    journey.world.admitted(with_role("ann", "core", "reader")).await;
    edit(&journey, "ann: guest").await;
    // An entry that Muster has never recorded is a difference at each comparison.
    push(&journey, &[(CORE, &team("ann: guest, ben: reader"))]).await;
    let head = journey.forge.git(&["rev-parse", "main"]).expect("a commit");
    journey.world.sql("UPDATE branch_position SET head_sha = ?", (head.trim(),)).await;

    finish(&journey).await;
    follow_all(&journey.relay).await;
    assert_eq!(listed(&journey).await, ["ann core guest by dora?", "ben core reader by ?"]);
}

#[tokio::test]
async fn an_offboard_just_after_a_rename_leaves_no_lost_end() {
    let journey = promoted().await;
    let text = file(&journey, CORE);
    journey.forge.push_as("dora", "main", &[(CORE, None), (BILLING, Some(text.as_str()))], "Rename").await.expect("a push");
    order(&journey, "offboard", json!({ "subject_id": "ann" })).await;
    finish(&journey).await;
    assert_eq!(listed(&journey).await, [""; 0]);
    assert_agree(&journey).await;
}

#[tokio::test]
async fn doctor_names_an_end_whose_list_has_left_the_places() {
    let journey = with_places(teams(), &[(CORE, "reader: [ben]\nadmin: []\n")]).await;
    ended(&journey, admin_for_a_time("ann")).await;
    commit(&journey, &[(CORE, Some("reader: [ben]\nadmins: [ann]\n"))]).await;
    assert!(problem(&journey, "ends_without_file").await.contains("ann on core"));
    assert_eq!(listed(&journey).await, ["ben core reader by ?"], "this commit has not added him");
    let text = "reader: [ben]\nadmin: [ann]\n";
    commit(&journey, &[(CORE, Some(text))]).await;
    assert_eq!(problem(&journey, "ends_without_file").await, "");
    commit(&journey, &[(CORE, None), ("groups/core.yaml", Some(text))]).await;
    assert!(problem(&journey, "ends_without_file").await.contains("ann on core"));
    assert_eq!(listed(&journey).await.len(), 2);
}

#[tokio::test]
async fn the_earlier_role_returns_when_its_file_is_repaired() {
    let journey = promoted().await;
    commit(&journey, &[(CORE, Some("members: {\n"))]).await;
    for _ in 0..3 {
        expire(&journey, "ann").await;
    }
    edit(&journey, "ann: admin").await;
    expire(&journey, "ann").await;
    assert_eq!(file(&journey, CORE), team("ann: reader"));
}

#[tokio::test]
async fn a_revoke_of_a_waiting_grant_is_not_merged_if_an_entry_by_hand_has_moved_away() {
    for moves_first in [false, true] {
        let journey = adopted("ben: reader").await;
        journey.world.admitted(with_role("ann", "core", "admin")).await;
        edit(&journey, "ann: reader, ben: reader").await;
        // With these members, the move is doubtful.
        let text = team("ann: reader, cy: reader, eve: reader");
        let rename = [(CORE, None), (BILLING, Some(text.as_str()))];
        if moves_first {
            commit(&journey, &rename).await;
        }
        journey.world.admitted(revoke("ann", "core")).await;
        if !moves_first {
            commit(&journey, &rename).await;
        }
        finish(&journey).await;
        assert_eq!(journey.world.count("operation WHERE code = 'entry_file_missing'").await, 1, "the move is first: {moves_first}");
        follow_all(&journey.relay).await;
        assert_eq!(listed(&journey).await, ["ann billing reader by dora?", "cy billing reader by dora?", "eve billing reader by dora?"]);
        journey.world.assert_invariants().await;
    }
}

#[tokio::test]
async fn an_expiry_or_a_closed_target_needs_no_file_of_a_later_entry() {
    for is_expiry in [false, true] {
        let journey = adopted("ben: reader").await;
        let world = &journey.world;
        world.admitted(with_role("ann", "core", "admin")).await;
        edit(&journey, "ann: reader, ben: reader").await;
        commit(&journey, &[(CORE, None), (BILLING, Some(&team("ann: reader, cy: reader, eve: reader")))]).await;
        let operation = world.admitted(revoke("ann", "core")).await;
        if is_expiry {
            world.sql("UPDATE operation SET requested_by = 'muster:expiry' WHERE operation_id = ?", (&operation,)).await;
        } else {
            world.sql("UPDATE target SET closed_at = CURRENT_TIMESTAMP(6) WHERE target_key = 'core'", ()).await;
        }
        finish(&journey).await;
        let end = end_of(&journey, &operation).await;
        assert!(end.starts_with("MERGED"), "{end}; it is an expiry: {is_expiry}");
    }
}

#[tokio::test]
async fn a_dry_run_just_after_a_rename_has_the_plan_of_adopt() {
    let journey = promoted().await;
    let text = file(&journey, CORE);
    journey.forge.push_as("dora", "main", &[(CORE, None), (BILLING, Some(text.as_str()))], "Rename").await.expect("a push");
    for dry_run in [true, false] {
        let done = order(&journey, "adopt", json!({ "partition": "default", "dry_run": dry_run })).await;
        assert_eq!(json!([done["outcome"], done["absent"]["count"], done["lost_ends"]]), json!(["already", 0, null]), "{done}");
    }
}

#[tokio::test]
async fn doctor_and_adopt_name_the_end_of_an_entry_that_may_have_a_new_name() {
    let journey = adopted("ben: reader").await;
    edit(&journey, "ben: reader, cy: reader").await;
    ended(&journey, admin_for_a_time("ann")).await;
    edit(&journey, "ben: admin, cy: reader").await;
    assert_eq!(problem(&journey, "ends_without_entry").await, "", "both were there before her");
    edit(&journey, "ben: admin, cy: reader, anna: admin").await;
    assert_eq!(adopt(&journey).await["lost_ends"][0]["subject_id"], "ann");
    assert!(problem(&journey, "ends_without_entry").await.contains("ann on core until 2098-01-01"));
    adopt_all(&journey).await;
    assert_eq!(problem(&journey, "ends_without_entry").await, "");
}

#[tokio::test]
async fn doctor_and_adopt_name_the_end_in_a_moved_file_whose_path_has_another_file() {
    let journey = promoted().await;
    commit(&journey, &[(CORE, Some(&team(""))), (BILLING, Some(&file(&journey, CORE)))]).await;
    assert!(problem(&journey, "ends_without_entry").await.contains("ann on core until 2098-01-01"));
    assert_eq!(adopt_all(&journey).await["lost_ends"][0]["subject_id"], "ann");
    assert_eq!(problem(&journey, "ends_without_entry").await, "");
}

#[tokio::test]
async fn the_mark_stays_until_a_grant_replaces_what_a_person_wrote() {
    let journey = adopted("ben: reader, cy: reader").await;
    edit(&journey, "ann: guest, ben: admin, cy: admin").await;
    journey.world.admitted(admin_for_a_time("ann")).await;
    journey.world.admitted(grant_with("ben", "core", json!({ "expires_at": "2098-01-01T00:00:00Z" }))).await;
    journey.world.admitted(with_role("cy", "core", "reader")).await;
    finish(&journey).await;
    expire(&journey, "ann").await;
    assert_eq!(listed(&journey).await, ["ann core guest by dora?", "ben core admin 2098 by dora?", "cy core reader"]);
    assert_eq!(drift(&journey).await["differing"]["count"], 2);
    adopt(&journey).await;
    assert_agree(&journey).await;
}

#[tokio::test]
async fn an_edit_shows_while_a_request_for_its_entry_is_underway() {
    let journey = adopted("ann: reader, ben: reader, eve: reader").await;
    journey.forge.set_pipeline(PipelinePlan::Hang);
    journey.world.admitted(with_role("eve", "core", "admin")).await;
    journey.armed(journey.claimed().await).await;
    for request in [revoke("ann", "core"), with_role("ben", "core", "admin"), with_role("cy", "core", "reader")] {
        journey.world.admitted(request).await;
    }
    edit(&journey, "ann: admin, cy: admin, eve: guest").await;
    assert_eq!(listed(&journey).await, ["ann core admin by dora?", "eve core guest by dora?"]);
    let found = drift(&journey).await;
    assert_eq!([&found["differing"]["count"], &found["without_access"]["count"]], [3, 1], "{found}");
    assert_eq!(adopt_all(&journey).await["refused"].as_array().map(Vec::len), Some(4));

    edit(&journey, "ann: reader, ben: reader, eve: admin").await;
    assert_eq!(listed(&journey).await, ["ann core reader", "ben core reader", "eve core admin by dora?"], "her batch has not merged");
}

#[tokio::test]
async fn what_a_merged_batch_has_written_is_no_edit_before_its_settlement() {
    let journey = adopted("eve: reader").await;
    journey.world.admitted(with_role("eve", "core", "admin")).await;
    journey.armed(journey.claimed().await).await;
    until("the merge", async || file(&journey, CORE).contains("admin").then_some(())).await;

    edit(&journey, "eve: admin, ben: reader").await;
    assert_eq!(listed(&journey).await, ["ben core reader by dora?", "eve core reader"]);
}

#[tokio::test]
async fn a_revoke_waits_only_for_the_repositories_that_may_have_its_target() {
    let places = json!([{ "path": "org.yaml", "at": ["members"], "target": "org" }]);
    let journey = with_places(places, &[("org.yaml", "members: [ann]\n")]).await;
    let gone = "INSERT INTO merge_partition (partition_key, project, target_branch, path_template, allowed_prefixes) \
        VALUES ('old', 'acme/gone', 'main', 'access/{target_key}/{subject_id}.json', '[\"access/\"]')";
    journey.world.sql(gone, ()).await;
    let (runner, mut asked) = tokio::sync::mpsc::channel(8);
    let mut api = Api::of(&journey.world).strict();
    api.state.rounds = Some(Arc::new(Rounds::within(runner)));
    let [found, misspelt] = ["org", "ogr"].map(|target| json!({ "action": "revoke", "subject_id": "ann", "target_key": target }));
    let reading = async {
        muster_tests::deadline::within("the call for a round", asked.recv()).await;
        follow_all(&journey.relay).await;
    };
    let (answer, ()) = tokio::join!(api.post(OLGA, "found", &found), reading);
    assert_eq!(answer.status, 201, "{answer:?}");

    api.state.call_limit = Duration::from_secs(4);
    let answer = api.post(OLGA, "misspelt", &misspelt).await;
    assert!(answer.status == 503 && answer.text("detail").contains("the repository acme/gone (partition old) in time"), "{answer:?}");
    assert_eq!(journey.world.count("due_comparison").await, 0);
}

#[tokio::test]
async fn a_revoke_of_a_removed_entry_stores_its_key_only_after_the_branch_was_read() {
    let journey = adopted("ann: reader, ben: reader").await;
    edit(&journey, "ben: reader").await;
    let member = muster_tests::rules::asking(&muster_tests::rules::operator("hana"), revoke("ann", "core"));

    for (doubts_stored_names, name, keys) in [(true, "binding_held", 0), (false, "replayed", 1)] {
        let terms = Terms { doubts_stored_names, ..Terms::default() };
        let outcome = admit_one(&journey.world.store(), member.clone(), terms).await.expect("an outcome");
        assert_eq!((outcome.name(), journey.world.count("revoke_key").await), (name, keys));
    }
}

#[tokio::test]
async fn a_failed_grant_does_not_hide_an_entry() {
    let journey = adopted("ann: reader").await;
    journey.forge.set_pipeline(PipelinePlan::FailIfContent { substring: "ben: admin".into(), after: Duration::ZERO });
    assert!(ended(&journey, with_role("ben", "core", "admin")).await.starts_with("FAILED"));
    edit(&journey, "ann: reader, ben: reader").await;
    journey.sweep().await;
    follow_all(&journey.relay).await;
    assert_eq!(listed(&journey).await, ["ann core reader", "ben core reader by dora?"]);
    journey.world.assert_invariants().await;
}

#[tokio::test]
async fn a_file_that_is_broken_or_deleted_loses_no_end() {
    let journey = promoted().await;
    commit(&journey, &[(CORE, Some("members: {\n"))]).await;
    assert_eq!(listed(&journey).await, ["ann core admin 2098 T-1"]);
    commit(&journey, &[(CORE, None)]).await;
    assert_eq!(listed(&journey).await, [""; 0]);
    assert!(problem(&journey, "ends_without_file").await.contains("ann on core until 2098-01-01"));
    assert_eq!(adopt(&journey).await["lost_ends"][0]["subject_id"], "ann");
    journey.world.sql("UPDATE outbox SET delivered_at = CURRENT_TIMESTAMP(6) WHERE delivered_at IS NULL", ()).await;
    let _ = journey.world.run(&Purge).await;
    edit(&journey, "ann: admin").await;
    assert_eq!(listed(&journey).await, ["ann core admin 2098 T-1 by dora?"]);

    journey.world.sql("UPDATE binding SET expires_at = created_at - INTERVAL 1 HOUR", ()).await;
    assert!(problem(&journey, "overdue_accesses").await.contains("ann on core"));
    expire(&journey, "ann").await;
    assert_eq!(listed(&journey).await, ["ann core reader"]);
    assert_agree(&journey).await;
}

#[tokio::test]
async fn no_earlier_role_returns_over_the_role_that_a_person_has_chosen() {
    let journey = promoted().await;
    edit(&journey, "ann: guest").await;
    assert_eq!(listed(&journey).await, ["ann core guest by dora?"]);
    assert_eq!(adopt(&journey).await["lost_ends"][0]["subject_id"], "ann");
    edit(&journey, "ann: admin").await;
    assert_eq!(listed(&journey).await, ["ann core admin 2098 by dora?"]);

    journey.world.sql("UPDATE binding SET expires_at = created_at", ()).await;
    order(&journey, "pause", json!({ "partition": "default" })).await;
    journey.sweep().await;
    edit(&journey, "ann: guest").await;
    order(&journey, "resume", json!({ "partition": "default" })).await;
    finish(&journey).await;
    journey.sweep().await;
    finish(&journey).await;
    assert_eq!(listed(&journey).await, ["ann core guest by dora?"], "the return was waiting");
    journey.world.assert_invariants().await;
}

#[tokio::test]
async fn a_waiting_change_does_not_undo_an_edit_and_the_edit_is_recorded_after_it() {
    let journey = adopted("ann: admin, ben: reader").await;
    let shorter = journey.world.admitted(grant_with("ann", "core", json!({ "expires_at": "2098-01-01T00:00:00Z" }))).await;
    let raised = journey.world.admitted(with_role("ben", "core", "admin")).await;
    edit(&journey, "ann: guest").await;
    finish(&journey).await;
    for request in [shorter, raised] {
        assert!(end_of(&journey, &request).await.starts_with("REJECTED changed_by_others"));
    }
    follow_all(&journey.relay).await;
    assert_eq!(listed(&journey).await, ["ann core guest by dora?"]);
    assert_eq!(journey.world.count("due_comparison").await, 0);
    journey.world.assert_invariants().await;
}

#[tokio::test]
async fn an_equal_entry_by_hand_outlasts_a_temporary_grant_whose_batch_is_made_again() {
    let journey = adopted("ben: reader").await;
    journey.forge.set_pipeline(PipelinePlan::Hang);
    journey.world.admitted(admin_for_a_time("ann")).await;
    journey.armed(journey.claimed().await).await;
    edit(&journey, "ben: reader, cy: reader, ann: admin").await;
    finish(&journey).await;
    expire(&journey, "ann").await;
    assert_eq!(file(&journey, CORE), team("ben: reader, cy: reader, ann: admin"));
}

#[tokio::test]
async fn the_work_of_a_batch_that_is_not_settled_is_no_edit() {
    let journey = with_places(organization(), &[("org.yaml", "members: []\n"), (CORE, "members: []\n")]).await;
    adopt(&journey).await;
    journey.world.admitted(grant("ann", "core")).await;
    let pause = Pause::new("adopt", At::Named("adopt.insert_contents"));
    let slow = Relay { store: journey.world.store_probed(pause.clone()), ..journey.relay.clone() };
    let batch = journey.claimed().await;
    let settling = until("the end of the batch", async || {
        let _ = pipeline::settlement::settle(&slow, batch, Duration::ZERO, stop_at()).await;
        (journey.binding_of("ann", "core").await == "ACTIVE").then_some(())
    });
    let meanwhile = async {
        pause.reached().await;
        commit(&journey, &[("org.yaml", Some("members: [ann, ben]\n"))]).await;
        pause.release();
    };
    tokio::join!(settling, meanwhile);
    follow_all(&journey.relay).await;
    assert_eq!(listed(&journey).await, ["ann core", "ann org", "ben org by dora?"]);
}

#[tokio::test]
async fn entries_of_two_unread_pushes_get_their_own_authors() {
    let journey = adopted("ann: reader").await;
    let main = pipeline::forge::ProjectRef::new("acme/access", Some(muster_tests::forge::PROJECT_ID), "main");
    for (author, members) in [("dora", "ann: reader, ben: reader"), ("emil", "ann: reader, ben: reader, cy: reader")] {
        journey.forge.push_as(author, "main", &[(CORE, Some(team(members).as_str()))], "By hand").await.expect("a push");
        pipeline::branch::head(&journey.relay, &main).await.expect("a head");
    }
    follow_all(&journey.relay).await;
    assert_eq!(listed(&journey).await, ["ann core reader", "ben core reader by dora?", "cy core reader by emil?"]);
}

/// Another reader takes the slow one for dead.
async fn end_leases(journey: &Journey) {
    journey.world.sql("UPDATE unread_work SET taken_at = NULL", ()).await;
}

#[tokio::test]
async fn a_slow_reader_does_not_record_an_older_head() {
    for (transaction, statement) in [("note_comparison", "note_comparison.set_other_head"), ("adopt", "by_hand.pin_compared_head")] {
        let journey = adopted("ann: reader").await;
        push(&journey, &[(CORE, &team("ann: reader, finn: admin"))]).await;
        let pause = Pause::new(transaction, At::Named(statement));
        let slow = Relay { store: journey.world.store_probed(pause.clone()), ..journey.relay.clone() };
        let meanwhile = async {
            pause.reached().await;
            end_leases(&journey).await;
            edit(&journey, "ann: reader, cy: reader").await;
            pause.release();
        };
        tokio::join!(follow_all(&slow), meanwhile);
        assert_eq!(listed(&journey).await, ["ann core reader", "cy core reader by dora?"], "{statement}");
    }
}

#[tokio::test]
async fn a_slow_reader_does_not_show_an_older_edit_beside_a_request() {
    let journey = adopted("ann: reader").await;
    journey.world.admitted(revoke("ann", "core")).await;
    push(&journey, &[(CORE, &team("ann: guest"))]).await;
    let pause = Pause::new("note_comparison", At::Named("note_comparison.pin_same_head"));
    let slow = Relay { store: journey.world.store_probed(pause.clone()), ..journey.relay.clone() };
    let meanwhile = async {
        pause.reached().await;
        end_leases(&journey).await;
        edit(&journey, "ann: admin").await;
        pause.release();
    };
    tokio::join!(follow_all(&slow), meanwhile);
    assert_eq!(listed(&journey).await, ["ann core admin by dora?"]);
}

#[tokio::test]
async fn the_lists_follow_a_shared_file_and_a_force_push() {
    let places = json!([{ "path": "groups.yaml", "at": ["{target_key}"] }]);
    let journey = with_places(places, &[("groups.yaml", "core: [ann]\nweb: [ben]\n")]).await;
    adopt(&journey).await;
    let start = journey.forge.git(&["rev-parse", "main"]).expect("a commit");
    commit(&journey, &[("groups.yaml", Some("core: [ann, cy]\n"))]).await;
    assert_eq!(listed(&journey).await, ["ann core", "cy core by dora?"]);
    journey.forge.move_branch("main", &start).await.expect("a force-push");
    follow_all(&journey.relay).await;
    follow_all(&journey.relay).await;
    assert_eq!(listed(&journey).await, ["ann core", "ben web by ?"]);
    journey.world.assert_invariants().await;
}
