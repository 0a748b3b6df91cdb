//! HCL blocks as entries.

use serde_json::json;

use crate::repository::{Repository, grant, revoke};

fn text(users: &[(&str, &str)]) -> String {
    let block = |(name, role): &(&str, &str)| format!("  user {{\n    name = \"{name}\"\n    role = \"{role}\"\n  }}\n");
    format!("resource \"repo\" \"web\" {{\n  title = \"Web\"\n{}}}\n", users.iter().map(block).collect::<String>())
}

#[test]
fn blocks_are_read_changed_and_removed_down_to_the_last_one() {
    let entry = json!({ "name": "{subject_id}", "role": "{role}" });
    let places = json!([{ "path": "a.tf", "at": ["resource", "repo", "{target_key}", "user"], "entry": entry }]);
    let mut files = Repository::new(places, &[("a.tf", &text(&[("ann", "push"), ("Ben", "push")]))]);
    let mut together = files.clone();
    assert!(together.write(&[revoke("ann", "web"), revoke("ben", "web")]).iter().all(Result::is_ok));
    assert_eq!(together.files["a.tf"], text(&[]));

    files.does(revoke("ann", "web"));
    assert_eq!((files.accesses().len(), files.unreadable().len()), (1, 0));
    files.does(grant("ben", "web", json!({ "role": "admin" })));
    assert_eq!(files.files["a.tf"], text(&[("Ben", "admin")]));
    files.refuses(grant("eve", "web", json!({ "role": "push" })), "but not added");
    files.does(revoke("ben", "web"));
    assert_eq!(files.files["a.tf"], text(&[]));
    files.refuses(grant("eve", "web", json!({ "role": "push" })), "but not added");
}
