//! The one grant from the terminal that `make test` runs.

use super::*;

#[tokio::test]
async fn a_grant_from_the_terminal_lands_and_a_refusal_names_a_command() {
    let journey = Journey::new().await;
    let server = Server::start(&journey, &[]).await;
    let merged = server.run(&["--json", "grant", "ann@example.com", "billing-db", "--role", "reader", "--wait", "--key", "k-1"]).await;
    assert_eq!((merged.code, &merged.json()["status"]), (Some(0), &json!("MERGED")), "{merged:?}");
    let file = journey.file_on_main("access/billing-db/ann%40example.com.json").expect("the file of the access");
    assert!(file.contains("reader"), "{file}");

    let accesses = server.run(&["accesses", "--target", "billing-db", "--csv"]).await;
    assert!(
        accesses.code == Some(0) && accesses.out.contains("\"ann@example.com\",\"billing-db\",\"ACTIVE\",\"role: reader\","),
        "{accesses:?}"
    );
    let ending = server.run(&["--json", "accesses", "--expires-before", "30d"]).await;
    assert_eq!((ending.code, ending.json()), (Some(0), json!([])), "{ending:?}");

    let again = server.run(&["--json", "grant", "ann@example.com", "billing-db", "--role", "reader", "--key", "k-1"]).await;
    assert_eq!((again.code, &again.json()["duplicate"]), (Some(0), &json!(true)), "one key is one request: {again:?}");
    let id = again.json()["operation_id"].as_str().expect("an id").to_owned();

    assert!(server.run(&["show", &id]).await.out.contains("attributes\trole: reader\n"));
    let held = server.run(&["grant", "ann@example.com", "billing-db"]).await;
    assert!(held.code == Some(1) && held.err.contains(&format!("muster show {id}")), "{held:?}");
    let typo = server.run(&["grant", "ben@example.com", "biling-db"]).await;
    assert!(typo.code == Some(0) && typo.out.contains("If you meant billing-db, withdraw the request: muster withdraw "), "{typo:?}");
    let other = server.run(&["grant", "ben@example.com", "payroll"]).await;
    assert!(other.code == Some(0) && !other.out.contains("If you meant"), "{other:?}");
    let unknown = server.run(&["--json", "show", "01890000-0000-7000-8000-000000000000"]).await;
    assert_eq!((unknown.code, &unknown.json()["type"]), (Some(4), &json!("/problems/not-found")));
    let wrong = server.run(&["grant", "ann@example.com", "billing-db", "--until", "yesterday"]).await;
    assert!(wrong.code == Some(2) && wrong.err.contains("30d"), "{wrong:?}");
    for role in ["", " "] {
        let empty = server.run(&["grant", "ann@example.com", "payroll", "--role", role]).await;
        assert!(empty.code == Some(2) && empty.err.contains("--role"), "{empty:?}");
    }
    assert_eq!(server.end().await, Some(0), "SIGTERM is no failure");
}
