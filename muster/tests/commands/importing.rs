//! `muster import`.

use model::state::FailCause;
use muster_tests::journey::Journey;
use muster_tests::{begin_fail, fail, grant, revoke, succeed};
use serde_json::Value;

use crate::running::{Done, Server};

const SHEET: &str = "\u{feff}Changes in May;;;;\r\n\r\nE-Mail;Team;Action;Role;Valid until\r\n\
    ann@example.com;db;grant;reader;31.01.2097\r\n\
    ben@example.com;db;grant;;\r\n\
    Ben@example.com;db;revoke;;\r\n\
    cy@example.com;db;revoke;;\r\n\
    cy@example.com;db;Add; admin ;\r\n\
    dan@example.com;db;grant;;03/04/2097\r\n\
    eve@example.com;db;revoke;;\r\n";

async fn import(server: &Server, text: impl AsRef<[u8]>, options: &[&str]) -> Done {
    let file = tempfile::NamedTempFile::new().expect("a file");
    std::fs::write(&file, text).expect("it can be written");
    server.run(&[&["import", file.path().to_str().expect("a path of plain letters"), "--json"], options].concat()).await
}

fn results(done: &Done) -> String {
    let rows = done.json()["rows"].as_array().cloned().unwrap_or_else(|| panic!("{done:?}"));
    rows.iter().map(|row| format!("{} {}", row["row"], row["result"].as_str().expect("a result"))).collect::<Vec<_>>().join(", ")
}

#[tokio::test]
async fn a_repeated_import_requests_only_what_is_missing() {
    let journey = Journey::new().await;
    let server = Server::start(&journey, &[]).await;
    let requests = async || server.run(&["--json", "list"]).await.json().as_array().map(Vec::len);
    let check = async |options: &[&str], ann: &str, cy: &str| {
        let done = import(&server, SHEET, options).await;
        let expected = format!("4 {ann}, 5 skipped, 6 unchanged, 7 skipped, 8 {cy}, 9 failed, 10 failed");
        assert_eq!((done.code, results(&done)), (Some(1), expected), "{done:?}");
    };
    check(&["--dry-run"], "would_request", "would_request").await;
    assert_eq!(requests().await, Some(0));

    // An interrupted import has sent only its first row.
    assert_eq!(server.run(&["pause", "-m", "keep the requests waiting"]).await.code, Some(0));
    let first = import(&server, SHEET.split_inclusive('\n').take(4).collect::<String>(), &[]).await;
    assert_eq!((first.code, results(&first).as_str()), (Some(0), "4 requested"));
    check(&["--dry-run"], "under_way", "would_request").await;
    check(&[], "under_way", "requested").await;
    assert_eq!(server.run(&["resume", "-m", "go on"]).await.code, Some(0));
    let waited = import(&server, SHEET, &["--wait"]).await;
    assert_eq!(waited.json()["counts"]["failed"], 2, "{waited:?}");
    let file = |name: &str| journey.file_on_main(&format!("access/db/{name}%40example.com.json"));
    let content = |name: &str| serde_json::from_str::<Value>(&file(name).expect("its file")).expect("JSON");
    assert_eq!(
        (&content("cy")["attributes"]["role"], &content("ann")["expires_at"]),
        (&"admin".into(), &"2097-02-01T00:00:00.000000Z".into())
    );
    check(&["--dry-run"], "unchanged", "unchanged").await;
    check(&[], "unchanged", "unchanged").await;
    assert_eq!(requests().await, Some(2));

    // The merged request of a row does not hide that its access has ended since.
    let export = server.run(&["accesses", "--csv", "--subject", "cy@example.com"]).await.out;
    assert_eq!(import(&server, &export, &[]).await.code, Some(2), "the file has no action");
    for (action, result) in [("grant", "2 unchanged"), ("revoke", "2 merged"), ("revoke", "2 unchanged")] {
        assert_eq!(results(&import(&server, &export, &["--action", action, "--wait"]).await), result);
    }
    assert_eq!(file("cy"), None);
    check(&["--wait"], "unchanged", "merged").await;
    assert!(file("cy").is_some());
    assert_eq!(server.end().await, Some(0));
}

#[tokio::test]
async fn no_name_rests_on_a_guessed_encoding() {
    let journey = Journey::new().await;
    let server = Server::start(&journey, &[]).await;
    let person = async |sheet: &[u8], options: &[&str]| {
        let done = import(&server, sheet, &[&["--action", "grant", "--dry-run"], options].concat()).await;
        assert_eq!(done.code, Some(0), "{done:?}");
        done.json()["rows"][0]["subject_id"].clone()
    };

    let polish = b"person,target\r\n\xa3ukasz,db\r\n";
    let refused = import(&server, polish, &["--action", "grant"]).await;
    assert!(refused.code == Some(2) && format!("{refused:?}").contains("--encoding"), "{refused:?}");
    assert_eq!(person(polish, &["--encoding", "windows-1250"]).await, "Łukasz");
    assert_eq!(person(b"person,target\rm\x9fller,db\r", &["--encoding", "macintosh"]).await, "müller");

    assert_eq!(person("person,target\nŁukasz,db".as_bytes(), &["--encoding", "windows-1252"]).await, "Łukasz");
    assert_eq!(person(b"person,target,Manager\r\nann,db,M\xfcller\r\n", &["--column", "Manager=ignore"]).await, "ann");
    assert_eq!(server.end().await, Some(0));
}

#[tokio::test]
async fn a_row_that_was_already_so_finds_its_later_request() {
    let journey = Journey::new().await;
    let server = Server::start(&journey, &[]).await;
    let imported = async || results(&import(&server, "E-Mail,Team\nann@example.com,db\n", &["--action", "grant"]).await);
    assert_eq!(server.run(&["grant", "ann@example.com", "db", "--wait"]).await.code, Some(0));
    for _ in 0..3 {
        assert_eq!(imported().await, "2 unchanged");
    }
    assert_eq!(journey.world.count("revoke_key").await, 1);

    assert_eq!(server.run(&["revoke", "ann@example.com", "db", "--wait"]).await.code, Some(0));
    assert_eq!(server.run(&["pause", "-m", "keep the request waiting"]).await.code, Some(0));
    assert_eq!([imported().await, imported().await], ["2 requested", "2 under_way"]);
    assert_eq!(server.end().await, Some(0));
}

#[tokio::test]
async fn a_revoke_that_has_failed_or_is_withdrawn_is_not_under_way() {
    let journey = Journey::new().await;
    let world = &journey.world;
    for name in ["ann", "ben"] {
        world.admitted(grant(name, "db")).await;
    }
    let _ = world.run(&succeed(world.claimed("grants").await, "settler")).await;
    world.admitted(revoke("ann", "db")).await;
    let batch = world.claimed("revoke").await;
    let _ = world.run(&begin_fail(batch, FailCause::Content)).await;
    let _ = world.run(&fail(batch, "settler")).await;
    let server = Server::start(&journey, &[("SWEEP_EVERY_S", "3600")]).await;
    assert_eq!(server.run(&["pause", "-m", "keep the requests waiting"]).await.code, Some(0));
    let sheet = "person,target,action\nann,db,revoke\nben,db,revoke\n";

    let first = import(&server, sheet, &[]).await;
    assert_eq!((first.code, results(&first).as_str()), (Some(1), "2 failed, 3 requested"), "{first:?}");
    assert!(first.out.contains("its revoke has failed"), "{first:?}");

    // A real withdrawal would end at the next round, before the import can see it.
    world.sql("UPDATE operation SET withdraw_requested_at = CURRENT_TIMESTAMP(6) WHERE subject_id = 'ben' AND action = 2", ()).await;
    let second = import(&server, sheet, &[]).await;
    assert_eq!(results(&second), "2 failed, 3 failed", "{second:?}");
    assert!(second.out.contains("is being withdrawn"), "{second:?}");
    assert_eq!(server.end().await, Some(0));
}
