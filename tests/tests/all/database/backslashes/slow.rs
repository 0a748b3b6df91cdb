//! The checks of the schema, with both meanings of a backslash.

use super::*;

#[tokio::test]
async fn the_checks_accept_the_same_values_as_before_whoever_opens_their_table() {
    let world = World::empty().await;
    let name = format!("{}_checks", world.scalar::<String>("SELECT DATABASE()", ()).await);
    let url = world.url().replacen(name.trim_end_matches("_checks"), &name, 1);
    world.sql(&format!("DROP DATABASE IF EXISTS {name}"), ()).await;
    world.sql(&format!("CREATE DATABASE {name} CHARACTER SET utf8mb4"), ()).await;
    local::migrations::apply_up_to(&url, BEFORE).await.expect("applied");
    let before = accepted(&url).await;
    // MariaDB parses a CHECK in the same way for every session.
    if !world.scalar::<String>("SELECT VERSION()", ()).await.contains("MariaDB") {
        assert_eq!(refusing(&url).await, TABLES, "the earlier CHECKs show the fault");
    }
    local::migrations::apply(&url).await.expect("applied");
    assert_eq!(refusing(&url).await, Vec::<&str>::new());
    let after = accepted(&url).await;
    assert_eq!(before.symmetric_difference(&after).collect::<Vec<_>>(), Vec::<&(&str, &str, String)>::new());
    world.sql(&format!("DROP DATABASE {name}"), ()).await;
}
