//! `GET /accesses` for a period, and what it says about the times that Muster has not seen.

use model::moment::Moment;
use shared::transactions::sweep::advance_branch::AdvanceBranch;

use super::*;

/// Ann is a writer, an admin and a writer again. Ben has left. Returns a time before each of the three merges, and one after them.
async fn three_roles() -> (Scene, Vec<String>) {
    let scene = Scene::new().await;
    let mut times = vec![scene.now().await];
    scene.api.grant(ALICE, "ben").await;
    for (number, role) in ["writer", "admin", "writer"].into_iter().enumerate() {
        if role == "admin" {
            scene.revoke(ALICE, "ben").await;
        }
        scene.ask(ALICE, grant_body("ann"), json!({ "attributes": { "role": role }, "approval_ref": format!("ann {number}") })).await;
        scene.land(&format!("batch {number}")).await;
        times.push(scene.now().await);
    }
    (scene, times)
}

#[tokio::test]
async fn a_period_has_each_role_that_overlaps_it() {
    let (scene, times) = three_roles().await;
    let all = scene.list(OLGA, &format!("since={}", times[0])).await.body["accesses"].clone();
    let roles: Vec<&Value> = (0..3).map(|at| &all[at]["attributes"]["role"]).collect();
    assert_eq!(json!([roles, all[3]["subject_id"], all[4]]), json!([["writer", "admin", "writer"], "ben", null]));
    assert_eq!([&all[0]["ended_at"], &all[1]["ended_at"], &all[2]["ended_at"]], [&all[1]["since"], &all[2]["since"], &Value::Null]);
    let end_of_ben = all[3]["ended_at"].as_str().expect("an end");
    assert!(times[1].as_str() < end_of_ben && end_of_ben < times[2].as_str(), "{end_of_ben}");

    let statuses = async |query: String| {
        let listed = scene.list(OLGA, &format!("since={}{query}", times[0])).await.body["accesses"].clone();
        json!(Vec::from_iter(listed.as_array().expect("a list").iter().map(|access| &access["status"])))
    };
    assert_eq!(statuses(String::new()).await, json!(["CLOSED", "CLOSED", "ACTIVE", "CLOSED"]));
    assert_eq!(statuses(format!("&until={}", times[1])).await, json!(["ACTIVE", "ACTIVE"]));
    assert_eq!(statuses("&status=ACTIVE&target=db".to_owned()).await, json!(["CLOSED", "CLOSED", "ACTIVE", "CLOSED"]));

    let second_merge = all[1]["since"].as_str().expect("a time");
    for (query, expected) in [
        (format!("until={}", times[0]), &[][..]),
        (format!("since={}&until={second_merge}", times[0]), &["ann", "ben"]),
        (format!("since={}&until={}", times[1], times[2]), &["ann", "ann", "ben"]),
        (format!("since={}", times[2]), &["ann", "ann"]),
        (format!("since={}", times[3]), &["ann"]),
    ] {
        for filter in ["", "&target=db"] {
            assert_eq!(scene.subjects(OLGA, &format!("{query}{filter}")).await, expected, "{query}{filter}");
        }
    }

    let table = scene.api.table(OLGA, &format!("/accesses?format=csv&since={}", times[0])).await;
    assert!(table.contains("\"asked_by\",\"ended_at (UTC)\"") && table.contains(&end_of_ben[..19].replace('T', " ")), "{table}");
}

#[tokio::test]
async fn a_page_can_end_among_the_roles_of_one_access() {
    let (scene, times) = three_roles().await;
    for (filter, count) in [("", 4), ("target=db&", 4), ("subject=ann&", 3)] {
        for (who, limit) in [(OLGA, 1), (OLGA, 2), (ALICE, 1), (ALICE, 3)] {
            let seen = paged(&scene, who, &format!("{filter}since={}&", times[0]), limit).await;
            assert_eq!(seen, ["ann", "ann", "ann", "ben"][..count], "{who} {filter} {limit}");
        }
    }
    assert_eq!(scene.subjects(BOB, &format!("since={}", times[0])).await, [""; 0]);

    let query = format!("since={}&limit=1", times[0]);
    let cursor = scene.list(OLGA, &query).await.text("next_cursor").to_owned();
    assert_eq!(scene.subjects(OLGA, &format!("{query}&target=other&cursor={cursor}")).await, [""; 0], "a cursor opens no other target");
    assert_eq!(scene.subjects(OLGA, &format!("{query}&subject=ben&cursor={cursor}")).await, ["ben"]);
}

/// After a restore, Muster withdraws a request that the backup has, and then records the lost grant with the time of its commit.
#[tokio::test]
async fn an_end_that_was_recorded_before_a_grant_does_not_end_it() {
    let scene = Scene::new().await;
    let waiting = scene.world.admitted(grant("ann", "db")).await;
    let _ = scene.world.run(&withdraw(&waiting)).await;
    scene.api.grant(ALICE, "ann").await;
    scene.land("lost").await;
    scene.world.sql("UPDATE binding_history SET at = CURRENT_TIMESTAMP(6) WHERE to_status = 6", ()).await;

    let now = scene.now().await;
    for query in [format!("at={now}"), format!("since={now}")] {
        assert_eq!(scene.subjects(OLGA, &query).await, ["ann"], "{query}");
    }
}

#[tokio::test]
async fn an_answer_names_an_unknown_target_and_the_start_of_the_records() {
    let (scene, times) = three_roles().await;
    let early = scene.list(OLGA, "target=db&at=2001-01-01").await.body;
    assert_eq!(
        json!([early["gaps"][0]["partition"], early["gaps"][0]["since"], early["is_unknown_target"]]),
        json!(["default", null, null])
    );
    assert!(
        scene.api.table(OLGA, "/accesses?format=csv&at=2001-01-01").await.contains("NOT COMPLETE: The records of the partition default")
    );
    assert_eq!(scene.list(OLGA, &format!("since={}", times[0])).await.body["gaps"], Value::Null);

    assert_eq!(scene.list(OLGA, "target=bd").await.body["is_unknown_target"], true);
    assert_eq!(scene.list(BOB, "target=bd").await.body["is_unknown_target"], Value::Null, "he may not learn which targets exist");
}

#[tokio::test]
async fn an_answer_names_the_times_in_which_the_branch_moved_unwatched() {
    let scene = Scene::new().await;
    scene.world.sql("UPDATE merge_partition SET created_at = '2020-01-01'", ()).await;
    scene.world.sql("INSERT INTO branch_position (project, target_branch) SELECT project, target_branch FROM merge_partition", ()).await;
    let (project, branch): (String, String) = scene.world.rows("SELECT project, target_branch FROM merge_partition", ()).await.remove(0);

    // One usual read, one after a stop, and one after a restore.
    for (number, (clock, lost_after)) in (0..).zip([("09:00", None), ("09:01", None), ("10:00", None), ("10:01", Some("c2"))]) {
        let advance = AdvanceBranch {
            project: project.clone(),
            branch: branch.clone(),
            read_number: number,
            head_sha: format!("c{number}"),
            read_at: Moment::parse(&format!("2021-01-01T{clock}:00Z")).expect("a time"),
            commits: vec![(format!("c{number}"), Vec::new())],
            lost_after: lost_after.map(str::to_owned),
            ..AdvanceBranch::default()
        };
        assert!(scene.world.run(&advance).await);
    }

    for (query, starts) in [
        ("since=2021-01-01&until=2021-01-01", &["09:01", "10:00"][..]),
        ("at=2021-01-01T09:30:00Z", &["09:01"]),
        ("at=2021-01-01T09:00:30Z", &[]),
        ("at=2021-01-02", &[]),
    ] {
        let gaps = scene.list(OLGA, query).await.body["gaps"].as_array().cloned().unwrap_or_default();
        let found: Vec<&str> = gaps.iter().map(|gap| &gap["since"].as_str().expect("a start")[11..16]).collect();
        assert_eq!(found, starts, "{query}");
    }
}
