//! The files that commits have changed.

use adapters::forge::{FileDifference, ForgeError, ForgeKind};
use model::request::blob_id;
use muster_tests::forge::TestForge;

pub async fn all_changed_files_are_listed_and_one_costs_few_calls(kind: ForgeKind) {
    const ODD: &str = "a/ann%40x + ö#.txt";
    let tested = TestForge::new(kind).await;
    let TestForge { forge, project, .. } = &tested;
    let first = tested.push("main", &[(ODD, Some("1")), ("a/b/old", Some("moves")), ("gone", Some("g")), ("stays", Some("s"))]).await;
    let second = tested.push("main", &[(ODD, Some("2")), ("a/b/old", None), ("c/new", Some("moves")), ("gone", None)]).await;
    let files = [(ODD, Some("1"), Some("2")), ("a/b/old", Some("moves"), None), ("c/new", None, Some("moves")), ("gone", Some("g"), None)];
    let forward = files.map(|(path, old, new)| FileDifference { path: path.into(), before: old.map(blob_id), after: new.map(blob_id) });
    assert_eq!(tested.head().await, second);
    let calls = forge.calls();
    assert_eq!(forge.changed_files(project, &first, &second).await.expect("a list"), forward);
    assert!(forge.calls() - calls <= 4, "three calls, and perhaps one for the settings: {}", forge.calls() - calls);

    // More files than a comparison lists. Muster uses none on Gitea.
    let count = if kind == ForgeKind::Gitea { 3 } else { 301 };
    let paths: Vec<String> = (0..count).map(|number| format!("a/{}/{number}", number % 12)).collect();
    let third = tested.push("main", &paths.iter().map(|path| (path.as_str(), Some("x"))).collect::<Vec<_>>()).await;
    assert_eq!(forge.changed_files(project, &first, &third).await.expect("a list").len(), count + files.len());
    for (path, most, expected) in [(ODD, 5, vec![&second, &first]), (ODD, 1, vec![&second]), ("never", 5, vec![])] {
        let commits = forge.commits_of_file(project, &third, path, most).await.expect("a list");
        assert_eq!(commits.iter().map(|commit| &commit.id).collect::<Vec<_>>(), expected);
    }
    let of_moved = forge.commits_of_file(project, &third, "a/b/old", 5).await.expect("a list");
    assert_eq!((&of_moved[0].id, &of_moved[0].parents), (&second, &vec![first.clone()]), "the commit that has deleted a path");

    let ancestors = forge.ancestors(project, &second).await.expect("a list");
    assert_eq!((&ancestors[0].id, &ancestors[0].parents, &ancestors[1].id), (&second, &vec![first.clone()], &first));

    tested.force_push(&first).await;
    let backward = forward.map(|file| FileDifference { path: file.path, before: file.after, after: file.before });
    assert_eq!(forge.changed_files(project, &second, &first).await.expect("a list"), backward);
    let lost = forge.changed_files(project, &"1".repeat(40), &first).await;
    assert!(matches!(lost, Err(ForgeError::NotFound { .. })), "{lost:?}");
}
