//! The audit records: `muster log` shows them, and the database user of `muster serve` cannot remove them.

use muster_tests::journey::Journey;
use serde_json::json;
use shared::{Store, StoreOptions};

use crate::running::{Server, muster, run};

const PASSWORD: &str = "serve-of-a-test-1";

/// A user with the rights that an earlier guide gave it, and its address.
async fn user_with_all_writes(journey: &Journey) -> (String, String) {
    let database: String = journey.world.scalar("SELECT DATABASE()", ()).await;
    let user = format!("{database}_serve");
    journey.world.sql(&format!("DROP USER IF EXISTS {user}"), ()).await;
    let unknown = run(muster(&["migrate", "--database", journey.world.url(), "--serve-user", &user])).await;
    assert!(unknown.code == Some(1) && unknown.err.contains("create the user"), "{unknown:?}");
    journey.world.sql(&format!("CREATE USER {user} IDENTIFIED BY '{PASSWORD}'"), ()).await;
    journey.world.sql(&format!("GRANT SELECT, INSERT, UPDATE, DELETE ON {database}.* TO {user}"), ()).await;
    let mut url: reqwest::Url = journey.world.url().parse().expect("a lease has a URL");
    url.set_username(&user).and(url.set_password(Some(PASSWORD))).expect("a user fits into it");
    (user, url.into())
}

#[tokio::test]
async fn the_database_user_of_serve_does_all_work_and_cannot_remove_a_record() {
    let journey = Journey::new().await;
    let (user, url) = user_with_all_writes(&journey).await;
    let administrator: reqwest::Url = journey.world.url().parse().expect("a lease has a URL");
    let own = run(muster(&["migrate", "--database", journey.world.url(), "--serve-user", administrator.username()])).await;
    assert!(own.code == Some(1) && own.err.contains("its own rights"), "{own:?}");
    for _ in 0..2 {
        let migrated = run(muster(&["migrate", "--database", journey.world.url(), "--serve-user", &user])).await;
        assert!(migrated.code == Some(0) && migrated.out.contains(&user), "{migrated:?}");
    }
    let server = Server::start(&journey, &[("DATABASE_URL", &url)]).await;
    for words in ["target set db --partition default --capacity 3 --reason seats", "grant ann db --wait", "offboard ann --reason left"] {
        let done = server.run(&words.split(' ').collect::<Vec<_>>()).await;
        assert_eq!(done.code, Some(0), "{words}: {done:?}");
    }
    journey.world.sql("UPDATE idempotency_record SET expires_at = '2000-01-01'", ()).await;
    muster_tests::deadline::until("a purge", async || (journey.world.count("idempotency_record").await == 0).then_some(())).await;
    journey.world.sql("UPDATE outbox SET delivered_at = CURRENT_TIMESTAMP(6) WHERE delivered_at IS NULL AND given_up_at IS NULL", ()).await;
    let forgotten = server.run(&["forget", "ann", "--reason", "left", "--yes"]).await;
    assert_eq!((forgotten.code, journey.world.count("binding_history WHERE subject_id = 'ann'").await), (Some(0), 0), "{forgotten:?}");
    assert_eq!(server.end().await, Some(0));

    let store = Store::new(StoreOptions::new(url)).expect("an address");
    for statement in [
        "DELETE FROM audit_record",
        "TRUNCATE TABLE audit_record",
        "REPLACE INTO audit_record (dedup_key, action, actor) VALUES ('a', 'b', 'c')",
        "UPDATE audit_record SET action = 'other'",
        "UPDATE audit_record SET at = '2000-01-01'",
        "UPDATE audit_record SET operation_id = NULL",
        "DELETE FROM binding_history",
        "UPDATE binding_history SET to_status = 6",
        "DELETE FROM operation",
        "DELETE FROM refinery_schema_history",
    ] {
        let answer = store.rows::<(u8,)>(statement, ()).await;
        assert!(answer.as_ref().is_err_and(|error| error.missing_right().is_some()), "{statement}: {answer:?}");
    }
}

#[tokio::test]
async fn the_log_is_a_table_a_document_or_a_spreadsheet() {
    let journey = Journey::new().await;
    let old = "INSERT INTO audit_record (dedup_key, action, actor, at) \
        WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 35) \
        SELECT CONCAT_WS(':', a.i, b.i), 'admit', 'portal', '2020-03-01 12:00:00' FROM n a, n b";
    journey.world.sql(old, ()).await;
    let server = Server::start(&journey, &[]).await;
    assert_eq!(server.run(&["pause", "--reason", "=freeze, \"now\""]).await.code, Some(0));

    let newest = server.run(&["log"]).await;
    assert!(newest.out.lines().count() == 50 && newest.err.contains("--all"), "{newest:?}");
    let first: Vec<&str> = newest.out.lines().next().expect("a line").split('\t').skip(2).collect();
    assert_eq!(first, ["pause", "default", "", "", "=freeze, \"now\"", "", "", "", "", ""]);
    let paused = server.run(&["log", "--json", "--since", "1h", "--action", "pause", "--partition", "default"]).await;
    assert_eq!((paused.json().as_array().map(Vec::len), &paused.json()[0]["action"], paused.err.as_str()), (Some(1), &json!("pause"), ""));
    let day = server.run(&["log", "--all", "--actor", "portal", "--since", "2020-03-01", "--until", "2020-03-01"]).await;
    assert_eq!(day.out.lines().count(), 35 * 35);
    let sheet = server.run(&["log", "--csv"]).await.out;
    assert_eq!(sheet.lines().count(), 2 + 35 * 35);
    assert!(sheet.starts_with("\u{feff}\"at (UTC)\",\"actor\",") && sheet.contains(r#""'=freeze, ""now""""#), "{:?}", sheet.get(..600));

    // Only an export that goes on to its limit says that there are more records.
    let export = ["log", "--csv", "-n", "1200", "--url", &server.url];
    assert!(run(muster(&export)).await.err.contains("--all"));
    let (_, closed) = std::io::pipe().expect("a pipe");
    let unread = muster(&export).stdout(closed).stderr(std::process::Stdio::piped()).spawn().expect("it starts");
    let unread = unread.wait_with_output().await.expect("it ends");
    assert!(unread.status.success() && unread.stderr.is_empty(), "{unread:?}");

    for (flag, value) in [("--since", "yesterday"), ("--request", "7"), ("--action", "Pause!"), ("-n", "0")] {
        let wrong = server.run(&["log", flag, value]).await;
        assert!(wrong.code == Some(2) && wrong.out.is_empty(), "{flag}: {wrong:?}");
    }
    assert_eq!(server.end().await, Some(0));
}

#[tokio::test]
async fn the_log_tells_a_grant_from_a_revoke_and_keeps_role_and_value() {
    let journey = Journey::new().await;
    journey.forge.push_as("kim", "main", &[("access/shop.yaml", Some("owner: kim\n"))], "Add a file").await.expect("a push");
    let server = Server::start(&journey, &[]).await;
    let command = async |line: &str| {
        let mut command = muster(&line.split(' ').chain(["--url", &server.url]).collect::<Vec<_>>());
        command.current_dir("/");
        run(command).await
    };
    assert_eq!(command("partition set default --plain owner -m harmless").await.code, Some(0));
    for line in ["grant ann db --role reader --wait", "revoke ann db --wait", "set access/shop.yaml owner=zoe@example.com --wait"] {
        let done = command(line).await;
        assert_eq!(done.code, Some(0), "{line}: {done:?}");
    }
    journey.world.sql("DELETE FROM operation_content", ()).await;
    for (action, end) in [
        ("grant", "\tann\tdb\tgrant\treader\t\n"),
        ("revoke", "\tann\tdb\trevoke\t\t\n"),
        ("change", "\tchange\taccess/shop.yaml: owner = zoe@example.com\t\n"),
    ] {
        let found = command(&format!("log --action {action}")).await.out;
        assert!(found.lines().count() == 1 && found.contains("\tadmit\t") && found.ends_with(end), "{action}: {found:?}");
    }
    assert_eq!(command("log --action admit").await.out.lines().count(), 3);
    let unknown = command("log --action grants").await;
    assert!(unknown.code == Some(2) && unknown.err.contains("grant, revoke, change, abort"), "{unknown:?}");

    assert_eq!(command("forget zoe@example.com -m left --yes").await.code, Some(0));
    assert!(!command("log --json").await.out.contains("zoe@"));
}

#[tokio::test]
async fn forget_counts_a_record_once_that_two_calls_find() {
    let journey = Journey::new().await;
    let server = Server::start(&journey, &[]).await;
    assert_eq!(server.run(&["link", "zoe@example.com", "z0e-gl", "-m", "same"]).await.code, Some(0));
    let insert = "INSERT INTO audit_record (dedup_key, action, actor, reason) SELECT CONCAT('old:', n), 'pause', 'z0e-gl', 'zoe@example.com' \
        FROM JSON_TABLE(?, '$[*]' COLUMNS (n FOR ORDINALITY)) AS numbers";
    journey.world.sql(insert, (json!(vec![0; 10_000]).to_string(),)).await;
    let answer = server.run(&["forget", "zoe@example.com", "-m", "left", "--dry-run", "--json"]).await.json();
    // One more record is that of `link`.
    assert_eq!((&answer["rows"], answer.get("key_hashes")), (&json!({ "audit_record": 10_001 }), None));
}
