use std::collections::BTreeMap;

use adapters::forge::{Depth, EDITED_BYTES_MAX, ExistingFile, FileContent, Forge, ForgeError, Kind, PathQuery};
use local::gitlab::{Fault, FaultEffect};
use sha2::{Digest, Sha256};

use crate::gitlab::world::World;

fn with_hash(path: &str) -> PathQuery {
    PathQuery { path: path.to_owned(), hash: true }
}

fn without_hash(path: &str) -> PathQuery {
    PathQuery { path: path.to_owned(), hash: false }
}

fn sha256(content: &str) -> Option<String> {
    Some(hex::encode(Sha256::digest(content)))
}

#[tokio::test]
async fn one_call_looks_up_a_hundred_paths() {
    let world = World::new().await;
    let contents: Vec<(String, String)> = (0..130).map(|number| (format!("f/{number:03}"), format!("{number}\n"))).collect();
    let files: Vec<(&str, Option<&str>)> = contents.iter().map(|(path, content)| (path.as_str(), Some(content.as_str()))).collect();
    let commit = world.push("main", &files, "Many").await;
    let asked: Vec<PathQuery> = (0..250).map(|number| PathQuery { path: format!("f/{number:03}"), hash: number % 2 == 0 }).collect();
    let before = world.gitlab.calls();
    let found = world.gitlab.existing_paths(&world.project, &commit, &asked).await.unwrap();
    assert_eq!(world.gitlab.calls() - before, 3 + 65, "three for the ids, and one for each content");
    let expected: BTreeMap<String, ExistingFile> = contents
        .iter()
        .enumerate()
        .map(|(number, (path, content))| {
            let sha256 = if number % 2 == 0 { sha256(content) } else { None };
            (path.clone(), ExistingFile { kind: Kind::File, blob_id: world.blob_id(content), sha256 })
        })
        .collect();
    assert_eq!(found, expected);
}

#[tokio::test]
async fn files_are_looked_up_at_the_given_commit() {
    let world = World::new().await;
    let old = world.push("main", &[("a", Some("1")), ("d/e", Some("x"))], "One").await;
    world.push("main", &[("a", Some("2")), ("b", Some("new"))], "Two").await;
    let asked = [with_hash("a"), without_hash("a"), with_hash("b"), with_hash("d")];
    let found = world.gitlab.existing_paths(&world.project, &old, &asked).await.unwrap();
    // A folder is reported as a folder, and a path that was asked for twice is listed once.
    let a = ExistingFile { kind: Kind::File, blob_id: world.blob_id("1"), sha256: sha256("1") };
    assert_eq!((found.len(), &found["a"]), (2, &a));
    assert_eq!((found["d"].kind, &found["d"].sha256), (Kind::Folder, &None));
    assert!(world.gitlab.existing_paths(&world.project, &old, &[]).await.unwrap().is_empty());
}

#[tokio::test]
async fn all_pages_of_a_folder_are_listed() {
    let world = World::new().await;
    let paths: Vec<String> = (0..230).map(|number| format!("access/{}/{number:03}.json", number % 3)).collect();
    let mut files: Vec<(&str, Option<&str>)> = paths.iter().map(|path| (path.as_str(), Some("{}"))).collect();
    files.push(("accessories", Some("x")));
    let commit = world.push("main", &files, "Many").await;
    let listed = async |folder, depth| world.gitlab.list_folder(&world.project, &commit, folder, depth).await.unwrap();
    let all = listed("access", Depth::All).await;
    let mut found: Vec<&str> = all.iter().filter(|entry| entry.kind == Kind::File).map(|entry| entry.path.as_str()).collect();
    let mut expected: Vec<&str> = paths.iter().map(String::as_str).collect();
    found.sort_unstable();
    expected.sort_unstable();
    assert_eq!(found, expected);
    assert!(all.iter().all(|entry| entry.kind == Kind::Folder || entry.blob_id == world.blob_id("{}")));
    let folders: Vec<String> = listed("access", Depth::One).await.into_iter().map(|entry| entry.path).collect();
    assert_eq!(folders, ["access/0", "access/1", "access/2"]);
    assert!(listed("", Depth::One).await.iter().any(|entry| entry.path == "accessories"));
    assert!(listed("nothing/here", Depth::All).await.is_empty());
}

#[tokio::test]
async fn the_hash_of_a_large_file_is_right() {
    let world = World::new().await;
    let large = "0123456789abcdef".repeat(600_000);
    let commit = world.push("main", &[("large", Some(&large)), ("small", Some("s"))], "One").await;
    let asked = [with_hash("large"), with_hash("small")];
    let found = world.gitlab.existing_paths(&world.project, &commit, &asked).await.unwrap();
    assert_eq!(found["large"], ExistingFile { kind: Kind::File, blob_id: world.blob_id(&large), sha256: sha256(&large) });
    assert_eq!(found["small"].sha256, sha256("s"));
}

#[tokio::test]
async fn a_moved_project_is_found_by_its_number() {
    let mut world = World::new().await;
    let head = world.push("main", &[("a", Some("1"))], "One").await;
    let found = async |world: &World| world.gitlab.existing_paths(&world.project, &head, &[without_hash("a")]).await;
    world.standin.set_knobs(|knobs| knobs.moved_to = Some("acme/moved".to_owned()));
    assert!(matches!(found(&world).await, Err(ForgeError::NotFound { .. })), "without its number it cannot be found");
    world.project.id = Some(7);
    assert_eq!(found(&world).await.unwrap()["a"].blob_id, world.blob_id("1"));
}

#[tokio::test]
async fn a_new_project_with_the_old_path_does_not_hide_the_files() {
    let mut world = World::new().await;
    world.project.id = Some(7);
    let head = world.push("main", &[("a", Some("1"))], "One").await;
    world.standin.set_knobs(|knobs| {
        knobs.moved_to = Some("acme/moved".to_owned());
        knobs.old_path_is_taken = true;
    });
    let found = world.gitlab.existing_paths(&world.project, &head, &[without_hash("a")]).await.unwrap();
    assert_eq!(found.keys().collect::<Vec<_>>(), ["a"]);
    assert_eq!(world.gitlab.read_many(&world.project, &head, &[("a".to_owned(), world.blob_id("1"))]).await.unwrap(), ["1"]);
}

#[tokio::test]
async fn a_graphql_timeout_with_null_blobs_is_a_transient_error() {
    let world = World::new().await;
    let head = world.head().await;
    let body = r#"{"data":{"project":{"repository":{"blobs":null}}},"errors":[{"message":"Request timed out"}]}"#;
    world.standin.inject(Fault::new("POST", "/api/graphql", FaultEffect::json(200, body)));
    let answer = world.gitlab.existing_paths(&world.project, &head, &[without_hash("a")]).await;
    assert!(matches!(&answer, Err(error @ ForgeError::Unreachable { .. }) if error.is_transient()), "{answer:?}");
}

#[tokio::test]
async fn a_file_is_read_completely_at_the_given_commit() {
    let world = World::new().await;
    let page = "<members>\nä\n";
    let large = "x".repeat(EDITED_BYTES_MAX + 1);
    let commit = world.push("main", &[("teams/a b.xml", Some(page)), ("large", Some(&large))], "One").await;
    world.push("main", &[("teams/a b.xml", Some("later"))], "Two").await;
    let read = async |path, content| world.gitlab.read_file(&world.project, &commit, path, &world.blob_id(content)).await;
    assert_eq!(read("teams/a b.xml", page).await.unwrap(), FileContent::Text(page.to_owned()));
    assert_eq!(read("large", &large).await.unwrap(), FileContent::TooLarge);
    let other = read("teams/a b.xml", "what a proxy answers").await;
    assert!(matches!(other, Err(ForgeError::Unreachable { .. })), "{other:?}");
}
