//! A person renames the file of a team. Each story ends as it does without the rename, apart from the name.

use std::sync::Arc;

use adapters::rounds::Rounds;
use local::gitlab::PipelinePlan;
use model::rules::FILE;
use model::state::OwnerVerdict;
use muster_tests::probes::{At, Pause};
use muster_tests::{grant, revoke, with_role, withdraw};
use pipeline::branch::follow_all;
use pipeline::relay::Relay;
use shared::Store;
use shared::read::sweep::rules_files::rules_files;
use shared::transactions::admit::proposals::DecideOutcome;
use shared::transactions::admit::{Admissions, AdmitOutcome, Terms};

use super::by_hand::{BILLING, admin_for_a_time, adopt_all, adopted, commit, edit, listed, problem, promoted, revert, team};
use crate::http::{Api, OLGA};
use crate::operate::ops::rules::proposals::{decided, proposed};
use crate::places::*;

async fn push_move(journey: &Journey, from: &str, to: &str) {
    let text = file(journey, from);
    journey.forge.push_as("dora", "main", &[(from, None), (to, Some(text.as_str()))], "Rename").await.expect("a push");
}

async fn rename(journey: &Journey, from: &str, to: &str) {
    push_move(journey, from, to).await;
    follow_all(&journey.relay).await;
}

async fn set_capacity(journey: &Journey, capacity: u64) {
    assert_eq!(order(journey, "set_target", json!({ "target_key": "core", "capacity": capacity })).await["outcome"], "done");
}

#[tokio::test]
async fn an_access_keeps_its_expiry_approval_and_seat_and_the_log_shows_no_revoke() {
    let journey = promoted().await;
    set_capacity(&journey, 1).await;
    rename(&journey, CORE, BILLING).await;

    assert_eq!(listed(&journey).await, ["ann billing admin 2098 T-1"]);
    assert_eq!(journey.world.count("target WHERE target_key = 'billing' AND capacity = 1 AND used = 1").await, 1);
    assert_eq!(journey.world.count("operation").await, 2);
    let page = order(&journey, "log", json!({ "target_key": "core", "limit": 1, "of_action": "rename" })).await;
    assert!(page["records"][0]["reason"].as_str().is_some_and(|reason| reason.starts_with("core renamed to billing by dora")), "{page}");
    assert_agree(&journey).await;

    expire(&journey, "ann").await;
    assert_eq!((listed(&journey).await, file(&journey, BILLING)), (vec!["ann billing reader".to_owned()], team("ann: reader")));
}

#[tokio::test]
async fn an_access_is_the_same_after_each_way_to_a_new_name() {
    const OUTSIDE: &str = "archive/core.yaml";
    let journey = promoted().await;
    for (from, to) in [(CORE, BILLING), (BILLING, CORE), (CORE, OUTSIDE), (OUTSIDE, "teams/pay.yaml")] {
        rename(&journey, from, to).await;
    }
    assert_eq!(listed(&journey).await, ["ann pay admin 2098 T-1"]);

    commit(&journey, &[(BILLING, Some(&file(&journey, "teams/pay.yaml")))]).await;
    commit(&journey, &[("teams/pay.yaml", None)]).await;
    assert_eq!(listed(&journey).await, ["ann billing admin 2098 T-1"], "a copy and a deletion are a move, too");
    assert_agree(&journey).await;

    let text = file(&journey, BILLING);
    commit(&journey, &[(BILLING, None)]).await;
    commit(&journey, &[("teams/ops.yaml", Some(&text))]).await;
    assert_eq!(listed(&journey).await, ["ann ops admin 2098 T-1"], "and so are a deletion and a copy");
    expire(&journey, "ann").await;
    assert_eq!(listed(&journey).await, ["ann ops reader"]);
    assert_agree(&journey).await;
}

#[tokio::test]
async fn only_the_edit_in_a_renamed_file_is_by_hand() {
    let journey = adopted("ann: reader, ben: reader, cy: reader").await;
    commit(&journey, &[(CORE, None), (BILLING, Some(&team("ann: reader, ben: reader, cy: reader, eve: admin")))]).await;
    assert_eq!(listed(&journey).await, ["ann billing reader", "ben billing reader", "cy billing reader", "eve billing admin by dora?"]);
}

#[tokio::test]
async fn a_new_team_without_members_does_not_continue_a_retired_one() {
    let journey = adopted("kim: admin").await;
    assert_eq!(ended(&journey, revoke("kim", "core")).await, "MERGED");
    let empty = file(&journey, CORE);
    commit(&journey, &[(CORE, None)]).await;
    commit(&journey, &[(BILLING, Some(&empty))]).await;
    assert_eq!(journey.world.count("binding WHERE target_key = 'billing'").await, 0);

    commit(&journey, &[(BILLING, Some(&team("kim: reader")))]).await;
    assert_eq!(problem(&journey, "returned_entries").await, "");
}

#[tokio::test]
async fn a_waiting_grant_follows_an_edited_team_only_if_nothing_but_entries_has_changed() {
    const MEMBERS: &str = "ann: reader, ben: writer";
    let described = |about: &str, members: &str| format!("description: {about}\n{}", team(members));
    for (new_text, renames, end) in [
        (described("Hack day", "ann: reader, ben: writer, eve: reader"), 1, "MERGED"),
        (described("Production", MEMBERS), 1, "REJECTED renamed_target_refused: core was renamed to billing"),
        (described("Production", "ann: admin, ben: admin"), 0, "REJECTED"),
    ] {
        let journey = adopted(MEMBERS).await;
        commit(&journey, &[(CORE, Some(&described("Hack day", MEMBERS)))]).await;
        let waiting = journey.world.admitted(with_role("cy", "core", "admin")).await;

        commit(&journey, &[(CORE, None), (BILLING, Some(&new_text))]).await;
        finish(&journey).await;

        let found = end_of(&journey, &waiting).await;
        assert!(found.starts_with(end), "{new_text}: {found}");
        assert_eq!(file(&journey, BILLING).contains("cy: admin"), end == "MERGED", "{new_text}");
        assert_eq!(journey.world.count("audit_record WHERE action = 'rename'").await, renames, "{new_text}");
    }
}

#[tokio::test]
async fn a_typing_error_in_a_renamed_file_ends_no_access() {
    let journey = adopted("ann: reader, ben: reader").await;
    assert_eq!(ended(&journey, admin_for_a_time("ann")).await, "MERGED");
    let text = file(&journey, CORE);

    commit(&journey, &[(CORE, None), (BILLING, Some(&text.replace('}', "")))]).await;
    assert_eq!(listed(&journey).await, ["ann billing admin 2098 T-1", "ben billing reader"]);

    commit(&journey, &[(BILLING, Some(&text))]).await;
    assert_agree(&journey).await;
    expire(&journey, "ann").await;
    assert_eq!(file(&journey, BILLING), team("ann: reader, ben: reader"));
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Stage {
    Waiting,
    /// The round that claims the requests is the first to read the commit.
    Unread,
    InOpenBatch,
}

/// Ben is revoked, and Cy gets a first grant. Meanwhile, the file moves to this path.
async fn move_beside_requests(journey: &Journey, stage: Stage, to: &str) {
    let requests = [journey.world.admitted(revoke("ben", "core")).await, journey.world.admitted(with_role("cy", "core", "admin")).await];
    if stage == Stage::InOpenBatch {
        journey.forge.set_pipeline(PipelinePlan::Hang);
        journey.armed(journey.claimed().await).await;
    }

    push_move(journey, CORE, to).await;
    if stage != Stage::Unread {
        follow_all(&journey.relay).await;
    }
    journey.world.assert_invariants().await;

    journey.forge.set_pipeline(PipelinePlan::pass(std::time::Duration::ZERO));
    finish(journey).await;
    for request in requests {
        assert_eq!(end_of(journey, &request).await, "MERGED", "{stage:?}");
    }
    assert_eq!(file(journey, to), team("ann: reader, cy: admin"), "{stage:?}");
    assert_eq!(listed(journey).await, ["ann billing reader", "cy billing admin"], "{stage:?}");
    assert_agree(journey).await;
}

#[tokio::test]
async fn a_revoke_and_a_grant_follow_their_file() {
    for stage in [Stage::Waiting, Stage::Unread, Stage::InOpenBatch] {
        move_beside_requests(&adopted("ann: reader, ben: reader").await, stage, BILLING).await;
    }
}

#[tokio::test]
async fn a_revoke_and_a_grant_follow_their_file_into_another_partition() {
    for stage in [Stage::Waiting, Stage::InOpenBatch] {
        let journey = adopted("ann: reader, ben: reader").await;
        let split = order(&journey, "split_partition", json!({ "partition": "groups", "folders": ["groups/"] })).await;
        assert_eq!(split["outcome"], "done", "{split}");
        let places = json!([{ "path": "groups/{target_key}.yaml", "at": ["members", "{subject_id}"], "value": "{role}" }]);
        let set = order(&journey, "set_partition", json!({ "partition": "groups", "places": places })).await;
        assert_eq!(set["outcome"], "done", "{set}");

        move_beside_requests(&journey, stage, "groups/billing.yaml").await;
        assert_eq!(journey.world.count("operation WHERE partition_key <> 'groups'").await, 0, "{stage:?}");
    }
}

#[tokio::test]
async fn after_a_rename_a_revert_raises_the_alarm_and_a_new_team_does_not() {
    let journey = adopted("ann: reader, ben: reader").await;
    ended(&journey, revoke("ben", "core")).await;
    rename(&journey, CORE, BILLING).await;

    commit(&journey, &[(CORE, Some(&team("ben: admin")))]).await;
    assert_eq!(problem(&journey, "returned_entries").await, "");
    revert(&journey, &[(BILLING, Some(&team("ann: reader, ben: reader")))]).await;
    assert!(problem(&journey, "returned_entries").await.contains("ben on billing"));
}

/// Its grants wait for the reader of the branch, as those of a server do.
pub(super) fn waiting_api(store: Store, rounds: Rounds) -> Api {
    let mut api = Api::on(store);
    api.state.rounds = Some(Arc::new(rounds));
    api.state.admissions = Admissions::new(api.state.store.clone(), Terms { doubts_stored_names: true, ..Terms::default() }, None);
    api
}

fn longer_admin(person: &str, target: &str) -> Value {
    json!({
        "action": "grant", "subject_id": person, "target_key": target, "attributes": { "role": "admin" },
        "expires_at": "2098-06-01T00:00:00Z", "temporary": true,
    })
}

/// Muster has seen the commits, but nobody reads their files.
async fn see_commits(journey: &Journey) {
    let project = pipeline::branch::followed(&journey.relay.store).await.expect("the database answers").remove(0);
    pipeline::branch::head(&journey.relay, &project).await.expect("the forge answers");
}

async fn read_when_asked(journey: &Journey) {
    until("a due comparison", async || (journey.world.count("due_comparison").await > 0).then_some(())).await;
    follow_all(&journey.relay).await;
}

#[tokio::test]
async fn a_due_comparison_waits_for_an_unread_rename_and_ends_no_access() {
    let journey = promoted().await;
    follow_all(&journey.relay).await;
    let before = journey.forge.git(&["rev-parse", "main"]).expect("a head");
    for query in [format!("from={before}"), format!("ref={before}")] {
        journey.forge.inject(local::gitlab::Fault::bad_gateway("GET", &query).times(u32::MAX));
    }
    push_move(&journey, CORE, BILLING).await;
    let due = "INSERT INTO due_comparison (operation_id, partition_key, target_key, due_at) VALUES (?, 'default', 'core', '2020-01-01')";
    journey.world.sql(due, (OperationId::new(),)).await;

    follow_all(&journey.relay).await;
    assert_eq!(listed(&journey).await, ["ann core admin 2098 T-1"]);
    assert_eq!(journey.world.count("due_comparison").await, 1);

    journey.forge.clear_faults();
    follow_all(&journey.runner_in(300).await).await;
    assert_eq!(listed(&journey).await, ["ann billing admin 2098 T-1"]);
}

#[tokio::test]
async fn a_grant_for_the_new_name_waits_for_the_read_of_the_rename() {
    let journey = promoted().await;
    push_move(&journey, CORE, BILLING).await;
    let (runner, _asked) = tokio::sync::mpsc::channel(8);
    let mut api = waiting_api(journey.world.store(), Rounds::within(runner));
    let longer = longer_admin("ann", "billing");

    see_commits(&journey).await;
    let call_limit = std::mem::replace(&mut api.state.call_limit, std::time::Duration::from_secs(2));
    let early = api.post(OLGA, "longer", &longer).await;
    assert!(early.status == 503 && early.text("detail").contains("may have renamed"), "{early:?}");
    api.state.call_limit = call_limit;

    let (answer, ()) = tokio::join!(api.post(OLGA, "longer", &longer), read_when_asked(&journey));
    assert_eq!(answer.status, 201, "{answer:?}");

    finish(&journey).await;
    for _ in 0..2 {
        expire(&journey, "ann").await;
    }
    assert_eq!(file(&journey, BILLING), team("ann: reader"));
}

#[tokio::test]
async fn doctor_names_the_end_that_a_grant_during_an_outage_has_lost() {
    let journey = promoted().await;
    push_move(&journey, CORE, BILLING).await;
    let (runner, _asked) = tokio::sync::mpsc::channel(8);
    let mut api = waiting_api(journey.world.store(), Rounds::within(runner));
    api.state.call_limit = std::time::Duration::from_secs(4);

    // No reader gets as far as the head, as in an outage of the forge.
    let answer = api.post(OLGA, "longer", &longer_admin("ann", "billing")).await;
    assert_eq!(answer.status, 201, "{answer:?}");
    finish(&journey).await;
    follow_all(&journey.relay).await;
    assert!(problem(&journey, "ends_without_file").await.contains("ann on core until 2098-01-01"));

    // The cure that `doctor` names.
    let with_end = json!({ "attributes": { "role": "admin" }, "expires_at": "2098-01-01T00:00:00Z" });
    assert!(ended(&journey, grant_with("ann", "billing", with_end)).await.starts_with("MERGED"));
    adopt_all(&journey).await;
    assert_eq!(problem(&journey, "ends_without_file").await, "");
    expire(&journey, "ann").await;
    assert!(!file(&journey, BILLING).contains("admin"), "{}", file(&journey, BILLING));
    journey.world.assert_invariants().await;
}

#[tokio::test]
async fn a_change_of_an_access_finds_the_linked_login_of_an_unread_commit() {
    let journey = promoted().await;
    order(&journey, "link", json!({ "subject_id": "ann", "other_names": ["owl42"], "is_one_person": true })).await;
    push(&journey, &[(CORE, &team("owl42: admin"))]).await;
    let (runner, _asked) = tokio::sync::mpsc::channel(8);
    let mut api = waiting_api(journey.world.store(), Rounds::within(runner));

    let longer = longer_admin("ann", "core");

    // A slow reader has listed the file, and has not recorded its entries yet.
    let pause = Pause::new("note_comparison", At::Named("note_comparison.set_other_head"));
    let slow = Relay { store: journey.world.store_probed(pause.clone()), ..journey.relay.clone() };
    let call_limit = std::mem::replace(&mut api.state.call_limit, std::time::Duration::from_secs(2));
    let meanwhile = async {
        pause.reached().await;
        let early = api.post(OLGA, "longer", &longer).await;
        pause.release();
        early
    };
    let (early, ()) = tokio::join!(meanwhile, follow_all(&slow));
    assert!(early.status == 503 && early.text("detail").contains("has changed the entries"), "{early:?}");
    api.state.call_limit = call_limit;

    let (answer, ()) = tokio::join!(api.post(OLGA, "longer", &longer), read_when_asked(&journey));
    assert_eq!(answer.status, 201, "{answer:?}");

    finish(&journey).await;
    for _ in 0..2 {
        expire(&journey, "owl42").await;
    }
    assert_eq!(file(&journey, CORE), team("owl42: reader"));
}

#[tokio::test]
async fn a_waiting_change_of_an_access_is_told_the_new_login_and_loses_no_end() {
    let journey = promoted().await;
    order(&journey, "link", json!({ "subject_id": "ann", "other_names": ["owl42"], "is_one_person": true })).await;
    let longer = |login| request(&longer_admin(login, "core"));
    let waiting = journey.world.admitted(longer("ann")).await;
    edit(&journey, "owl42: admin").await;
    finish(&journey).await;

    let end = end_of(&journey, &waiting).await;
    assert!(end.starts_with("REJECTED changed_by_others: this person has the access as owl42 now"), "{end}");
    follow_all(&journey.relay).await;
    assert!(ended(&journey, longer("owl42")).await.starts_with("MERGED"));
    for _ in 0..2 {
        expire(&journey, "owl42").await;
    }
    assert_eq!(file(&journey, CORE), team("owl42: reader"));
    journey.world.assert_invariants().await;
}

#[tokio::test]
async fn a_change_of_a_linked_person_is_admitted_although_the_branch_is_not_read() {
    let journey = promoted().await;
    order(&journey, "link", json!({ "subject_id": "ann", "other_names": ["owl42"], "is_one_person": true })).await;
    let (runner, _asked) = tokio::sync::mpsc::channel(8);
    let mut api = waiting_api(journey.world.store(), Rounds::within(runner));
    api.state.call_limit = std::time::Duration::from_secs(4);
    push(&journey, &[(BILLING, &team("cy: reader"))]).await;
    see_commits(&journey).await;

    let answer = api.post(OLGA, "longer", &longer_admin("ann", "core")).await;
    assert_eq!(answer.status, 201, "{answer:?}");
}

#[tokio::test]
async fn a_revoke_and_a_grant_for_the_old_name_are_told_the_new_one() {
    let journey = adopted("ann: reader, ben: reader").await;
    rename(&journey, CORE, "teams/pay.yaml").await;
    rename(&journey, "teams/pay.yaml", BILLING).await;
    let end = ended(&journey, with_role("cy", "core", "reader")).await;
    assert!(end.starts_with("REJECTED") && end.contains("now those of billing"), "{end}");

    let (runner, mut asked) = tokio::sync::mpsc::channel(8);
    let mut api = Api::of(&journey.world);
    api.state.rounds = Some(Arc::new(Rounds::within(runner)));
    api.state.admissions = Admissions::new(api.state.store.clone(), Terms { doubts_stored_names: true, ..Terms::default() }, None);
    let revoked = json!({ "action": "revoke", "subject_id": "ben", "target_key": "core" });
    let reading = async {
        muster_tests::deadline::within("the call for a round", asked.recv()).await;
        follow_all(&journey.relay).await;
    };
    let (answer, ()) = tokio::join!(api.post(OLGA, "old", &revoked), reading);
    assert!(answer.status == 422 && answer.text("detail").contains("now those of billing"), "{answer:?}");
}

#[tokio::test]
async fn teams_keep_their_accesses_and_requests_in_a_chain_of_renames_and_in_a_swap() {
    for (path, target) in [("teams/third.yaml", "third"), (CORE, "core")] {
        let journey = adopted("ann: reader, zoe: reader").await;
        ended(&journey, admin_for_a_time("ann")).await;
        commit(&journey, &[(BILLING, Some(&team("ben: reader, cy: reader")))]).await;
        adopt_all(&journey).await;
        let revoked = journey.world.admitted(revoke("ben", "billing")).await;
        let granted = journey.world.admitted(with_role("dan", "billing", "writer")).await;

        let [of_core, of_billing] = [file(&journey, CORE), file(&journey, BILLING)];
        let mut files = vec![(BILLING, Some(of_core.as_str())), (path, Some(of_billing.as_str()))];
        if path != CORE {
            files.push((CORE, None));
        }
        commit(&journey, &files).await;
        finish(&journey).await;

        assert_eq!([journey.status_of(&revoked).await, journey.status_of(&granted).await], ["MERGED", "MERGED"]);
        assert_eq!([file(&journey, BILLING), file(&journey, path)], [team("ann: admin, zoe: reader"), team("cy: reader, dan: writer")]);
        let wanted = format!("ann billing admin 2098 T-1, cy {target} reader by dora, dan {target} writer, zoe billing reader");
        assert_eq!(listed(&journey).await.join(", "), wanted);

        expire(&journey, "ann").await;
        assert_eq!(file(&journey, BILLING), team("ann: reader, zoe: reader"));
        assert_agree(&journey).await;
    }
}

#[tokio::test]
async fn a_waiting_revoke_finds_a_person_who_stays_in_an_overwritten_file() {
    let journey = adopted("ann: reader, ben: reader, cy: reader").await;
    let next = team("ann: reader, dan: reader, eve: reader");
    commit(&journey, &[(BILLING, Some(&next))]).await;
    adopt_all(&journey).await;
    let revoked = journey.world.admitted(revoke("ann", "core")).await;

    commit(&journey, &[(BILLING, None), (CORE, Some(&next))]).await;
    finish(&journey).await;

    assert_eq!(journey.status_of(&revoked).await, "MERGED");
    assert_eq!(file(&journey, CORE), team("dan: reader, eve: reader"));
}

#[tokio::test]
async fn a_waiting_change_does_not_land_in_the_file_of_another_team_after_a_swap() {
    let with_settings = |members| format!("quota: 1\nzone: eu\nkind: team\nprivacy: closed\nalerts: mail\n{}", team(members));
    let [of_core, of_billing] = ["ann: reader, ben: reader", "cy: reader, dan: reader"].map(with_settings);
    let journey = adopted("ann: reader, ben: reader").await;
    commit(&journey, &[(CORE, Some(&of_core)), (BILLING, Some(&of_billing))]).await;
    adopt_all(&journey).await;
    let edits = json!([{ "path": CORE, "at": ["quota"], "set": 5 }]);
    let change = muster_tests::request(&json!({ "subject_id": "quota", "action": "change", "change": { "edits": edits } }));
    let waiting = journey.world.admitted(change).await;
    follow_all(&journey.relay).await;

    commit(&journey, &[(CORE, Some(&of_billing)), (BILLING, Some(&of_core))]).await;
    finish(&journey).await;

    assert_eq!(journey.status_of(&waiting).await, "REJECTED");
    assert_eq!(file(&journey, CORE), of_billing);
}

#[tokio::test]
async fn two_persons_who_change_their_teams_rename_no_target() {
    let journey = adopted("ann: reader").await;
    commit(&journey, &[(BILLING, Some(&team("ben: reader")))]).await;
    adopt_all(&journey).await;
    commit(&journey, &[(CORE, Some(&team("ben: reader"))), (BILLING, Some(&team("ann: reader")))]).await;
    assert_eq!(listed(&journey).await, ["ann billing reader by dora?", "ben core reader by dora?"]);
}

#[tokio::test]
async fn a_name_with_an_access_of_the_same_person_is_taken() {
    let journey = promoted().await;
    journey.world.admitted(with_role("ann", "billing", "admin")).await;
    rename(&journey, CORE, BILLING).await;

    assert_eq!(journey.world.count("audit_record WHERE action = 'rename'").await, 0);
    assert_eq!(journey.world.count("file_move WHERE state = 2").await, 1, "the move is doubtful");
    assert!(problem(&journey, "ends_without_file").await.contains("ann on core until 2098-01-01"));
    journey.world.assert_invariants().await;
}

#[tokio::test]
async fn a_name_with_accesses_of_its_own_is_taken() {
    let journey = promoted().await;
    commit(&journey, &[(BILLING, Some(&team("")))]).await;
    ended(&journey, with_role("ben", "billing", "admin")).await;
    // The revoke keeps the access in force, although its file is gone.
    journey.world.admitted(revoke("ben", "billing")).await;
    commit(&journey, &[(BILLING, None)]).await;
    rename(&journey, CORE, BILLING).await;

    assert_eq!(journey.world.count("audit_record WHERE action = 'rename'").await, 0);
    assert_eq!(journey.world.count("file_move WHERE state = 2").await, 1, "the move is doubtful");
    journey.world.assert_invariants().await;
}

#[tokio::test]
async fn an_approval_waits_until_the_rename_and_its_rule_are_both_stored() {
    let rules = |target: &str| {
        format!("rules: [{{name: team, actions: [grant], targets: [{target}], callers: [everyone], roles: [reader], approvers: [bob]}}]\n")
    };
    for (ruled_target, is_rule_first, end) in [("billing", false, "APPROVED"), ("billing", true, "APPROVED"), ("core", false, "REFUSED")] {
        let journey = adopted("ann: reader").await;
        let store = &journey.world.store();
        push(&journey, &[(FILE, &rules("core"))]).await;
        assert_eq!(order(&journey, "set_rules", json!({ "partition": "default", "on": true })).await["outcome"], "done");
        follow_all(&journey.relay).await;
        let open = proposed(store, "cy", with_role("cy", "core", "reader")).await;

        let (text, rule) = (file(&journey, CORE), rules(ruled_target));
        let files = [(CORE, None), (BILLING, Some(text.as_str())), (FILE, Some(rule.as_str()))];
        journey.forge.push_as("dora", "main", &files, "Rename").await.expect("a push");
        if is_rule_first {
            let project = pipeline::branch::followed(store).await.expect("the database answers").remove(0);
            let stored = rules_files(store).await.expect("the database answers");
            let head = pipeline::branch::head(&journey.relay, &project).await.expect("the forge answers");
            pipeline::rules_file::refresh(store, project.at(&*journey.relay.forge, &head), &stored).await.expect("the rules");
        } else {
            follow_all(&journey.relay).await;
        }

        let api = Api::of(&journey.world);
        let bob = muster_tests::rules::person("bob");
        let path = format!("/proposals/{open}/decisions");
        let approval = json!({ "verdict": "approve", "hash": journey.world.hash_of(&open).await });
        let early = api.call(&bob, "POST", &path, Some(&approval)).await;
        assert!(early.status == 503 && early.text("detail").contains("may have renamed"), "{early:?}");

        journey.sweep().await;
        let answer = api.call(&bob, "POST", &path, Some(&approval)).await;
        assert_eq!(answer.body["status"], end, "{answer:?}");
    }
}

#[tokio::test]
async fn a_proposal_for_the_new_name_needs_no_sweep() {
    let journey = adopted("ann: reader").await;
    let rules =
        "rules: [{name: team, actions: [grant], targets: [core, billing], callers: [everyone], roles: [reader], approvers: [bob]}]\n";
    push(&journey, &[(FILE, rules)]).await;
    assert_eq!(order(&journey, "set_rules", json!({ "partition": "default", "on": true })).await["outcome"], "done");
    journey.sweep().await;
    let cy = muster_tests::rules::person("cy");
    assert_eq!(journey.world.ask(&cy, with_role("cy", "billing", "reader")).await, AdmitOutcome::TargetInNoFile);

    rename(&journey, CORE, BILLING).await;
    journey.world.proposed(&cy, with_role("cy", "billing", "reader")).await;
    journey.sweep().await;
    assert_eq!(journey.world.ask(&cy, with_role("cy", "core", "reader")).await, AdmitOutcome::TargetInNoFile);
}

#[tokio::test]
async fn the_rules_of_the_new_name_decide_about_a_waiting_grant_and_a_proposal() {
    let rules = |target: &str| {
        format!("rules: [{{name: team, actions: [grant], targets: [{target}], callers: [everyone], roles: [reader], approvers: [bob]}}]\n")
    };
    for (ruled_target, end_of_grant, end_of_proposal) in
        [("billing", "MERGED", "approved"), ("core", "REJECTED renamed_target_refused", "refused")]
    {
        let journey = adopted("ann: reader").await;
        let store = &journey.world.store();
        push(&journey, &[(FILE, &rules("core"))]).await;
        assert_eq!(order(&journey, "set_rules", json!({ "partition": "default", "on": true })).await["outcome"], "done");

        let approved = proposed(store, "ben", with_role("ben", "core", "reader")).await;
        let DecideOutcome::Approved(waiting) = decided(store, &approved, "bob", OwnerVerdict::Approve, "").await else { panic!("refused") };
        let open = proposed(store, "cy", with_role("cy", "core", "reader")).await;

        commit(&journey, &[(CORE, None), (BILLING, Some(&file(&journey, CORE))), (FILE, Some(&rules(ruled_target)))]).await;
        finish(&journey).await;
        let end = end_of(&journey, &waiting.operation).await;
        assert!(end.starts_with(end_of_grant), "{end}");

        journey.sweep().await;
        assert_eq!(decided(store, &open, "bob", OwnerVerdict::Approve, "").await.name(), end_of_proposal);
        finish(&journey).await;
        assert_eq!(file(&journey, BILLING).contains("cy: reader"), end_of_proposal == "approved");
        assert_agree(&journey).await;
    }
}

#[tokio::test]
async fn the_own_file_of_one_person_takes_only_that_access_along() {
    let journey = Journey::new().await;
    ended(&journey, grant_with("ann", "db", json!({ "expires_at": "2098-01-01T00:00:00Z" }))).await;
    ended(&journey, grant("ben", "db")).await;
    rename(&journey, "access/db/ann.json", "access/wiki/ann.json").await;
    assert_eq!(listed(&journey).await, ["ann wiki 2098 by dora?", "ben db"], "nobody has approved her access to the wiki");

    expire(&journey, "ann").await;
    assert_eq!(journey.file_on_main("access/wiki/ann.json"), None);
    assert_agree(&journey).await;
}

/// Stops the rename before its first write to a request, and lets `meanwhile` run.
async fn race(journey: &Journey, meanwhile: impl Future<Output = ()>) {
    push_move(journey, CORE, BILLING).await;
    let pause = Pause::new("rename_target", At::Named("rename_target.read_reviews"));
    let slow = Relay { store: journey.world.store_probed(pause.clone()), ..journey.relay.clone() };
    let others = async {
        pause.reached().await;
        meanwhile.await;
        pause.release();
    };
    tokio::join!(follow_all(&slow), others);
}

#[tokio::test]
async fn a_request_that_is_admitted_during_the_rename_goes_along() {
    for (request, members) in
        [(revoke("ben", "core"), "ann: reader"), (with_role("cy", "core", "admin"), "ann: reader, ben: reader, cy: admin")]
    {
        let journey = adopted("ann: reader, ben: reader").await;
        race(&journey, async { drop(journey.world.admitted(request).await) }).await;
        finish(&journey).await;
        assert_eq!(file(&journey, BILLING), team(members));
        assert_agree(&journey).await;
    }
}

#[tokio::test]
async fn a_capacity_and_a_withdrawal_during_the_rename_count() {
    let journey = adopted("ann: reader").await;
    race(&journey, set_capacity(&journey, 5)).await;
    assert_eq!(journey.world.count("target WHERE target_key = 'billing' AND capacity = 5 AND used = 1").await, 1);

    let journey = adopted("ann: reader").await;
    let waiting = journey.world.admitted(admin_for_a_time("ben")).await;
    race(&journey, async { assert_eq!(journey.world.run(&withdraw(&waiting)).await.name(), "withdrawn") }).await;
    assert_eq!(journey.binding_of("ben", "billing").await, "CLOSED");
    assert_agree(&journey).await;
}

#[tokio::test]
async fn an_edit_beside_a_waiting_request_keeps_its_mark() {
    let journey = adopted("ann: reader, ben: reader").await;
    journey.world.admitted(revoke("ann", "core")).await;
    edit(&journey, "ann: admin, ben: reader").await;
    rename(&journey, CORE, BILLING).await;
    assert_eq!(listed(&journey).await, ["ann billing admin by dora?", "ben billing reader"]);
}
