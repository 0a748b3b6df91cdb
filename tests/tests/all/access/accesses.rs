//! `GET /accesses`: who has access to what, now and at an earlier moment.

mod costly;
mod periods;

use model::ids::{BatchId, OperationId};
use model::state::FailCause;
use muster_tests::*;
use serde_json::{Value, json};

use crate::http::{ALICE, Api, BOB, HttpAnswer, OLGA, grant_body};

struct Scene {
    world: World,
    api: Api,
}

impl Scene {
    async fn new() -> Self {
        let world = World::new().await;
        Self { api: Api::of(&world), world }
    }

    /// Merges one batch with all waiting requests.
    async fn land(&self, token: &str) -> BatchId {
        let batch = self.world.claimed(token).await;
        let _ = self.world.run(&succeed(batch, token)).await;
        batch
    }

    /// Convicts the only waiting request: its pipeline fails.
    async fn convict(&self, token: &str) {
        let batch = self.world.claimed(token).await;
        let _ = self.world.run(&begin_fail(batch, FailCause::Content)).await;
        let _ = self.world.run(&fail(batch, token)).await;
    }

    async fn ask(&self, who: &str, mut body: Value, more: Value) {
        body.as_object_mut().expect("an object").extend(more.as_object().expect("an object").clone());
        let answer = self.api.post(who, OperationId::new().as_str(), &body).await;
        assert_eq!(answer.status, 201, "{answer:?}");
    }

    async fn revoke(&self, who: &str, subject: &str) {
        self.ask(who, grant_body(subject), json!({ "action": "revoke" })).await;
    }

    async fn list(&self, who: &str, query: &str) -> HttpAnswer {
        let answer = self.api.get(who, &format!("/accesses?{query}")).await;
        assert_eq!(answer.status, 200, "{answer:?}");
        answer
    }

    async fn subjects(&self, who: &str, query: &str) -> Vec<String> {
        self.list(who, query).await.each("accesses", "subject_id")
    }

    async fn now(&self) -> String {
        self.world.scalar("SELECT DATE_FORMAT(CURRENT_TIMESTAMP(6), '%Y-%m-%dT%H:%i:%s.%fZ')", ()).await
    }
}

#[tokio::test]
async fn an_access_is_listed_with_role_approval_and_merge_request() {
    let scene = Scene::new().await;
    let more = json!({ "attributes": { "role": "reader" }, "approval_ref": "CHG-1", "expires_at": "2999-01-31T09:00:00Z" });
    scene.ask(ALICE, grant_body("ann"), more).await;
    assert_eq!(scene.subjects(OLGA, "").await, [""; 0], "it is not granted yet");
    let batch = scene.land("one").await;
    let url = "https://gitlab.example.com/-/merge_requests/12";
    scene.world.sql("UPDATE merge_batch SET mr_iid = 12, mr_url = ? WHERE id = ?", (url, batch.0)).await;
    let (operation, since): (String, String) =
        scene.world.rows("SELECT operation_id, DATE_FORMAT(settled_at, '%Y-%m-%dT%H:%i:%s.%fZ') FROM operation", ()).await.remove(0);
    let access = json!({
        "subject_id": "ann", "target_key": "db", "partition": "default", "status": "ACTIVE", "attributes": { "role": "reader" },
        "requested_by": ALICE, "approval_ref": "CHG-1", "since": since, "first_since": since,
        "expires_at": "2999-01-31T09:00:00.000000Z",
        "operation_id": operation, "merge_request": { "iid": "12", "url": url },
    });
    for query in ["", "subject=ann", "target_key=db", "subject_id=ann&target=db&partition=default&status=ACTIVE&expires_before=2999-02-01"]
    {
        assert_eq!(scene.list(OLGA, query).await.body, json!({ "accesses": [access], "next_cursor": null }), "{query}");
    }
    for query in ["subject=ben", "target=dc", "partition=other", "status=REVOKING", "expires_before=2999-01-31", "subject=ann&target=dc"] {
        assert_eq!(scene.subjects(OLGA, query).await, [""; 0], "{query}");
    }
}

#[tokio::test]
async fn an_access_is_listed_until_its_revoke_is_merged() {
    let scene = Scene::new().await;
    for subject in ["ann", "ben", "cat"] {
        scene.api.grant(ALICE, subject).await;
    }
    scene.land("grants").await;
    scene.api.grant(ALICE, "dan").await;
    scene.convict("a bad grant").await;
    scene.revoke(ALICE, "ann").await;
    scene.convict("a bad revoke").await;
    scene.revoke(ALICE, "ben").await;
    let states = async |query: &str| {
        let list = scene.list(OLGA, query).await;
        list.each("accesses", "subject_id").into_iter().zip(list.each("accesses", "status")).collect::<Vec<_>>()
    };
    let is = |subject: &str, status: &str| (subject.to_owned(), status.to_owned());
    let all = [is("ann", "FAILED"), is("ben", "REVOKING"), is("cat", "ACTIVE")];
    let at = format!("at={}", scene.now().await);
    for query in ["", "target=db", at.as_str()] {
        assert_eq!(states(query).await, all, "{query}");
    }
    for one in &all {
        assert_eq!(states(&format!("status={}", one.1)).await, std::slice::from_ref(one));
        assert_eq!(states(&format!("{at}&status={}", one.1)).await, std::slice::from_ref(one));
    }
    scene.land("last revoke").await;
    assert_eq!(scene.subjects(OLGA, "target=db").await, ["ann", "cat"]);
    assert_eq!(scene.subjects(OLGA, &at).await, ["ann", "ben", "cat"]);
}

#[tokio::test]
async fn a_failed_grant_is_not_listed_as_an_access() {
    let scene = Scene::new().await;
    scene.api.grant(ALICE, "ann").await;
    scene.land("first").await;
    scene.revoke(ALICE, "ann").await;
    scene.land("revoke").await;
    scene.ask(ALICE, grant_body("ann"), json!({ "approval_ref": "again" })).await;
    scene.convict("a bad grant").await;
    for query in ["target=db".to_owned(), format!("target=db&at={}", scene.now().await)] {
        assert_eq!(scene.subjects(OLGA, &query).await, [""; 0], "{query}");
    }
}

#[tokio::test]
async fn a_grant_that_is_revoked_before_its_merge_never_was_an_access() {
    let scene = Scene::new().await;
    scene.api.grant(ALICE, "ann").await;
    scene.land("first").await;
    scene.revoke(ALICE, "ann").await;
    scene.land("revoke").await;
    let again = scene.world.admitted(grant("ann", "db")).await;
    let revoke = scene.world.admitted(revoke("ann", "db")).await;
    let revoking = scene.now().await;
    let _ = scene.world.run(&withdraw(&revoke)).await;
    for query in ["target=db".to_owned(), format!("at={revoking}"), format!("at={}", scene.now().await)] {
        assert_eq!(scene.subjects(OLGA, &query).await, [""; 0], "{query}");
    }
    // The row is ACTIVE until the sweep revokes it again, but no reader takes it for an access.
    assert_eq!(scene.api.get(OLGA, &format!("/requests/{again}")).await.body["binding"]["status"], "REVOKING");
    let store = scene.world.store();
    assert!(shared::read::access::accesses::some(&store, 10).await.expect("a sample").accesses.is_empty());
    assert_eq!(shared::read::admit::offers::access_counts(&store, &[&target("db")]).await.expect("counts")[&target("db")], 0);
}

#[tokio::test]
async fn an_access_that_ends_without_a_revoke_is_listed_until_then() {
    let scene = Scene::new().await;
    scene.api.grant(ALICE, "ann").await;
    scene.land("first").await;
    let before = scene.now().await;
    let end = "INSERT INTO binding_history (subject_id, target_key, operation_id, from_status, to_status, actor) \
        SELECT subject_id, target_key, operation_id, 2, 6, 'olga' FROM binding";
    scene.world.sql(end, ()).await;
    scene.world.sql("UPDATE binding SET status = 6", ()).await;
    let after = scene.now().await;
    scene.world.admitted(grant("ann", "db")).await;
    scene.world.admitted(revoke("ann", "db")).await;
    for (moment, count) in [(before, 1), (after, 0), (scene.now().await, 0)] {
        assert_eq!(scene.subjects(OLGA, &format!("at={moment}")).await.len(), count, "{moment}");
    }
}

#[tokio::test]
async fn the_history_shows_who_had_access_at_a_given_time() {
    let scene = Scene::new().await;
    let mut moments = vec![scene.now().await];
    scene.api.grant(ALICE, "ann").await;
    scene.land("first").await;
    moments.push(scene.now().await);
    scene.revoke(ALICE, "ann").await;
    scene.land("revoke").await;
    moments.push(scene.now().await);
    scene.ask(BOB, grant_body("ann"), json!({ "approval_ref": "again" })).await;
    moments.push(scene.now().await);
    scene.land("second").await;
    moments.push(scene.now().await);
    for filter in ["", "subject=ann&", "target=db&"] {
        let mut askers = Vec::new();
        for moment in &moments {
            askers.push(scene.list(OLGA, &format!("{filter}at={moment}")).await.each("accesses", "requested_by"));
        }
        let none = Vec::<String>::new();
        assert_eq!(askers, [none.clone(), vec![ALICE.into()], none.clone(), none, vec![BOB.into()]], "{filter}");
    }
    let of_bob = [scene.subjects(BOB, &format!("at={}", moments[1])).await, scene.subjects(BOB, &format!("at={}", moments[4])).await];
    assert_eq!(of_bob, [vec![], vec!["ann".to_owned()]], "only the caller who asked at that time sees it");
    let today = &moments[4][..10];
    let days = [today, "2001-01-01"].map(|day| format!("at={day}"));
    assert_eq!((scene.subjects(OLGA, &days[0]).await, scene.subjects(OLGA, &days[1]).await), (vec!["ann".to_owned()], vec![]));
}

#[tokio::test]
async fn callers_see_their_own_accesses_and_those_they_requested() {
    let scene = Scene::new().await;
    scene.api.grant(ALICE, "ann").await;
    scene.api.grant(ALICE, BOB).await;
    scene.api.grant(BOB, "cat").await;
    scene.land("all").await;
    let at = format!("at={}", scene.now().await);
    for query in ["", "target=db", at.as_str(), "expires_before=2999-01-01&status=ACTIVE"] {
        let no_end = query.starts_with("expires");
        let seen = async |who: &str| scene.subjects(who, query).await;
        let all = [seen(OLGA).await, seen(ALICE).await, seen(BOB).await, seen("eve").await];
        let expected: [&[&str]; 4] = if no_end { [&[]; 4] } else { [&["ann", BOB, "cat"], &["ann", BOB], &[BOB, "cat"], &[]] };
        assert_eq!(all, expected, "{query}");
    }
    assert_eq!(scene.subjects(BOB, "subject=ann").await, [""; 0]);
    assert_eq!(scene.subjects(BOB, &format!("subject={BOB}")).await, [BOB]);
}

/// All pages of a list, each of so many accesses.
async fn paged(scene: &Scene, who: &str, filter: &str, limit: u32) -> Vec<String> {
    let mut seen = Vec::new();
    let mut cursor = String::new();
    loop {
        let page = scene.list(who, &format!("{filter}limit={limit}&cursor={cursor}")).await;
        seen.extend(page.each("accesses", "subject_id"));
        match page.body["next_cursor"].as_str() {
            Some(next) => next.clone_into(&mut cursor),
            None => return seen,
        }
    }
}

#[tokio::test]
async fn pages_list_each_access_once_for_every_caller() {
    let scene = Scene::new().await;
    for number in 0..5 {
        scene.api.grant(ALICE, &format!("s{number}")).await;
    }
    scene.land("all").await;
    let at = format!("at={}&", scene.now().await);
    for filter in ["", "target=db&", "status=ACTIVE&", at.as_str()] {
        for who in [ALICE, OLGA] {
            assert_eq!(paged(&scene, who, filter, 2).await, ["s0", "s1", "s2", "s3", "s4"], "{who} {filter}");
        }
    }
}

#[tokio::test]
async fn an_invalid_query_of_accesses_is_refused() {
    let scene = Scene::new().await;
    for (query, said) in [
        ("status=CLOSED", "ACTIVE, REVOKING, FAILED"),
        ("at=2999-01-01", "future"),
        ("at=yesterday", "2027-01-31"),
        ("since=2999-01-01", "future"),
        ("at=2020-01-01&until=2020-01-02", "either at, or since and until"),
        ("since=2020-01-02&until=2020-01-01", "must end after its start"),
        ("expires_before=2027-02-30", "2027-01-31"),
        ("cursor=xyz", "next_cursor"),
        ("subject=a&subject_id=a", "send one of them"),
        ("format=xlsx", "json, csv"),
        ("user=ann", "is not one of"),
        ("limit=101", "1 to 100"),
        ("format=csv&limit=10001", "1 to 10000"),
    ] {
        let answer = scene.api.get(OLGA, &format!("/accesses?{query}")).await;
        assert_eq!(answer.problem(), (400, "invalid-request".to_owned()), "{query}");
        assert!(answer.text("detail").contains(said), "{query}: {answer:?}");
    }
}

#[tokio::test]
async fn a_search_finds_both_stored_spellings_of_a_person() {
    let scene = Scene::new().await;
    let first = ALICE.to_uppercase();
    for (subject, target) in [(first.as_str(), "db"), ("other", "files")] {
        scene.world.admitted(grant(subject, target)).await;
    }
    scene.land("1").await;
    // A second spelling, as an earlier version stored it.
    for table in ["operation", "binding", "binding_history"] {
        scene.world.sql(&format!("UPDATE {table} SET subject_id = ? WHERE subject_id = 'other'"), (ALICE,)).await;
    }
    scene.world.sql("UPDATE spelling SET folded = ?, twin = 1, spelled = ? WHERE folded = 'other'", (ALICE, ALICE)).await;
    let both = [first.clone(), ALICE.to_owned()];
    for name in &both {
        assert_eq!(scene.subjects(OLGA, &format!("subject={name}")).await, both, "{name}");
        assert_eq!(paged(&scene, OLGA, &format!("subject={name}&"), 1).await.len(), 2, "{name}");
    }
    assert_eq!(scene.subjects(ALICE, "").await, both);
}
