//! Long lists of reviews and decisions have each entry once.

use model::ids::{OperationId, TargetKey};
use muster_tests::World;
use serde_json::json;
use shared::read::access::reviews::decisions::decisions;
use shared::read::view::{Page, SCAN_MAX};

use super::{Company, RULES};
use crate::http::Api;

#[tokio::test]
async fn the_pages_of_a_large_target_skip_what_the_last_release_has_kept() {
    let world = World::new().await.with_target("db", "default", None).await;
    // Each second access is in force. Release 0.2.0 stores a decision without `confirmed_at`.
    world.add_history(500).await;
    for table in ["binding", "operation", "review"] {
        world.sql(&format!("UPDATE {table} SET target_key = 'db'"), ()).await;
    }
    let due = ["old-1", "old-3", "old-301", "old-499", "old-99"];
    world.sql("UPDATE review SET decided_at = CURRENT_TIMESTAMP(6) WHERE NOT FIND_IN_SET(folded_subject, ?)", (due.join(","),)).await;
    world.set_rules(RULES).await;
    let company = Company { api: Api::of(&world), world: &world };
    assert_eq!(company.due("bob", "").await, due.map(|name| format!("{name} db")));
    assert_eq!(company.decide("bob", "keep", &[("old-3", "db")]).await, ["kept"]);
    assert_eq!(world.count("binding WHERE unreviewed_since > CURRENT_TIMESTAMP(6) - INTERVAL 1 DAY").await, 1);
}

#[tokio::test]
async fn decisions_continue_behind_many_that_the_caller_may_not_see() {
    let world = World::new().await;
    world.add_history(100).await;
    let hidden = "INSERT INTO review (review_id, began_by, granted_by, target_key, folded_subject, reviewer, is_owner, verdict, commit_sha, due_at) \
        SELECT CONCAT('01870000-0000-7000-8000-', RIGHT(a.operation_id, 6), RIGHT(b.operation_id, 6)), a.operation_id, a.operation_id, \
            'hidden', 'ann', 'bob', 1, 1, '', a.created_at FROM operation a, operation b LIMIT ?";
    world.sql(hidden, (SCAN_MAX,)).await;
    world.sql("INSERT INTO target (target_key, partition_key) SELECT DISTINCT target_key, 'default' FROM review", ()).await;
    // Eleven targets are read one by one, and fifty by a scan.
    for (start, sizes) in [("old-1", json!([20, 2])), ("old-", json!([0, 20, 20, 20, 20, 20]))] {
        let mut page = Page { after: None, limit: 20 };
        let mut pages: Vec<Vec<String>> = Vec::new();
        while pages.is_empty() || page.after.is_some() {
            let listed =
                decisions(&world.store(), None, &page, |_, target: &TargetKey| target.as_str().starts_with(start)).await.expect("a page");
            page.after = listed.next_cursor.map(|cursor| OperationId::parse(cursor).expect("a cursor"));
            pages.push(listed.items.into_iter().map(|one| one.review_id).collect());
        }
        let wanted = world.rows::<String>("SELECT review_id FROM review WHERE target_key LIKE ? ORDER BY 1", (format!("{start}%"),)).await;
        assert_eq!((pages.concat(), json!(pages.iter().map(Vec::len).collect::<Vec<_>>())), (wanted, sizes));
    }
}
