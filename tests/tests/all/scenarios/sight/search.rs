//! Finding the requests and accesses of a person.

use shared::read::view::SCAN_MAX;

use super::{Scene, grant, person, portal};

#[tokio::test]
async fn a_search_finds_a_part_of_a_subject_or_a_target() {
    let scene = Scene::new().await;
    for name in ["ann", "joanna", "Müller"] {
        scene.asked(&portal(), &grant(name, "db")).await;
    }
    scene.merged().await;
    scene.asked(&portal(), &grant("hanne", "db-other")).await;
    scene.world.sql("UPDATE operation SET code = 'adopted' WHERE subject_id = 'ann@example.com'", ()).await;
    for (who, query, expected) in [
        ("olga", "search=ANN", "hanne joanna ann"),
        ("olga", "search=m%C3%9C", "Müller"),
        ("olga", "search=-oth", "hanne"),
        ("olga", "search=%25", ""),
        ("olga", "search=ann&adopted=false", "hanne joanna"),
        ("olga", "search=ann&status=WAITING", "hanne"),
        ("olga", "search=ann&target=DB", "joanna ann"),
        ("olga", "search=ann&subject=Ann@example.com", "ann"),
        ("olivia", "search=ann", "joanna ann"),
        ("ann", "search=ann", "ann"),
    ] {
        let found = scene.listed(&person(who), "requests", query, "subject_id").await;
        assert_eq!(found.join(" ").replace("@example.com", ""), expected, "{who} {query}");
    }
}

#[tokio::test]
async fn a_search_continues_after_a_scan_that_found_nothing_and_names_no_hidden_id() {
    let scene = Scene::new().await;
    scene.asked(&portal(), &grant("sue", "db")).await;
    let newer: Vec<String> = (0..SCAN_MAX).map(|number| format!("ffffffff-{number:04}-7000-8000-123456789abc")).collect();
    let insert = "INSERT INTO operation (operation_id, partition_key, subject_id, target_key, action, status, requested_by) \
        SELECT id, 'default', 'ned', 'db', 1, 1, 'portal' FROM JSON_TABLE(?, '$[*]' COLUMNS (id VARCHAR(36) PATH '$')) AS j";
    scene.world.sql(insert, (serde_json::json!(newer).to_string(),)).await;
    assert!(scene.get(&person("olga"), "/requests?search=sue").await.each("requests", "subject_id").is_empty());
    assert_eq!(scene.listed(&person("olga"), "requests", "search=sue", "subject_id").await, ["sue@example.com"]);
    let cursor = scene.get(&person("sue"), "/requests?search=ned").await.text("next_cursor");
    assert!(!newer.contains(&cursor), "{cursor}");
    let rest = scene.get(&person("olga"), &format!("/requests?search=ned&cursor={cursor}")).await;
    assert_eq!(rest.each("requests", "operation_id"), [newer[0].as_str()], "the next scan begins where this one has ended");
}

#[tokio::test]
async fn an_owner_learns_nothing_of_a_persons_other_accesses() {
    let scene = Scene::new().await;
    scene.world.set_rules(&super::RULES.replace("targets: [db], callers", "targets: ['*'], callers")).await;
    for target in ["chat", "db", "db-a", "db-b", "vault"] {
        scene.asked(&portal(), &grant("sue", target)).await;
    }
    scene.merged().await;
    let olivia = person("olivia");
    assert_eq!(scene.listed(&olivia, "accesses", "subject=sue@example.com", "target_key").await, ["db", "db-a", "db-b"]);
    assert!(scene.get(&olivia, "/accesses?subject=sue@example.com&limit=3").await.body["next_cursor"].is_null());
}
