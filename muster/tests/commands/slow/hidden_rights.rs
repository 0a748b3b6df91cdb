//! Rights that the places of `muster init --yes` do not remove: `offboard` exits 1, and names their file.
//!
//! The cases are modelled on public repositories. Their texts are model-written, with invented names.

use std::collections::BTreeMap;

use muster_tests::journey::Journey;
use serde::Deserialize;
use serde_json::Value;

use crate::running::{Server, muster, run};

#[derive(Deserialize)]
struct Case {
    name: String,
    files: BTreeMap<String, String>,
    /// `None`: `init` writes them.
    places: Option<Value>,
    person: String,
    says: String,
}

#[tokio::test]
async fn offboard_names_each_right_that_it_cannot_remove() {
    let cases: Vec<Case> = serde_json::from_str(include_str!("hidden_rights.json")).expect("the cases");
    for Case { name, files, places, person, says } in cases {
        let journey = Journey::new().await;
        let folder = tempfile::tempdir().expect("a folder");
        let pushed: Vec<(&str, Option<&str>)> = files.iter().map(|(path, text)| (path.as_str(), Some(text.as_str()))).collect();
        journey.forge.push_as("kim", "main", &pushed, "Add the files").await.expect("a push");
        for (path, text) in &files {
            let path = folder.path().join(path);
            std::fs::create_dir_all(path.parent().expect("a folder")).and_then(|()| std::fs::write(path, text)).expect("it can be written");
        }
        let root = folder.path().to_string_lossy();
        let file = folder.path().join("muster-places.yaml");
        let option = file.to_string_lossy();
        match places {
            Some(places) => std::fs::write(&file, places.to_string()).expect("it can be written"),
            None => assert_eq!(run(muster(&["init", &root, "--yes", "--output", &option])).await.code, Some(0), "{name}"),
        }
        let server = Server::start(&journey, &[]).await;
        if file.exists() {
            let set = server.run(&["partition", "set", "default", "--places", &option, "--allow", "", "-m", "our layout"]).await;
            assert_eq!(set.code, Some(0), "{name}: {set:?}");
        }
        let done = server.run(&["offboard", &person, "-m", "left"]).await;
        let named = done.out.split_once(&format!("may give {person} access:")).is_some_and(|(_, lines)| lines.contains(&says));
        assert!(done.code == Some(1) && named, "{name}: {done:?}");
        server.end().await;
    }
}
