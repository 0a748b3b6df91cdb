//! These tests take too long for `make test`.

use super::*;

#[tokio::test]
async fn a_csv_table_lists_thousands_of_accesses_and_names_the_next_page() {
    let scene = Scene::new().await;
    // Half of the accesses are in force. `somebody` requested all of them.
    scene.world.add_history(4_400).await;
    scene
        .ask(
            ALICE,
            grant_body("=cmd"),
            json!({ "subject_id": "+1", "approval_ref": "=HYPERLINK(\"x\")", "attributes": { "role": "Prüfer" } }),
        )
        .await;
    scene.land("one").await;
    let all = scene.api.table(OLGA, "/accesses?format=csv").await;
    assert_eq!(all.lines().count(), 1 + 2_200 + 1);
    assert!(
        all.starts_with("\u{feff}\"subject_id\",") && all.contains("\r\n\"'+1\",\"db\",\"ACTIVE\",\"role: Prüfer\","),
        "{}",
        &all[..600]
    );
    assert!(all.contains(",\"'=HYPERLINK(\"\"x\"\")\","));
    let of_caller = scene.api.table("somebody", "/accesses?format=csv").await;
    assert_eq!(of_caller.lines().count(), 1 + 2_200, "a caller with thousands of requests sees all of them");
    let cut = scene.api.table(OLGA, "/accesses?format=csv&limit=700").await;
    assert_eq!(cut.lines().count(), 1 + 700 + 1);
    let cursor =
        cut.lines().last().and_then(|line| line.split_once("cursor=")).and_then(|(_, rest)| rest.split(',').next()).expect("a cursor");
    let rest = scene.api.table(OLGA, &format!("/accesses?format=csv&cursor={cursor}")).await;
    assert_eq!(rest.lines().count(), 1 + 1_501);
}
