//! An operator turns the rules of a partition on and off.

use muster_tests::journey::Journey;

use crate::running::{Done, Server, muster, run};

const RULES: &str = "\
rules:
  - name: billing
    actions: [grant]
    targets: [billing-*]
    callers: [operators, 'token:ana']
    subjects: ['*']
    approvers: [bob@example.com]
";

#[track_caller]
fn expect(done: Done, code: i32, words: &str) {
    assert!(done.code == Some(code) && format!("{}{}", done.out, done.err).contains(words), "{code}, {words}: {done:?}");
}

#[tokio::test]
async fn rules_go_on_and_doctor_warns_while_they_are_off() {
    let journey = Journey::new().await;
    let token = run(muster(&["token", "ana", "--operator", "--json"])).await.json();
    let file = tempfile::NamedTempFile::new().expect("a file");
    std::fs::write(&file, token["configuration"].as_str().expect("a text")).expect("it can be written");
    // The operator has an API token, so the issuer needs no keys.
    let config = file.path().to_str().expect("a path of plain letters");
    let issuer = journey.forge.url();
    let server = Server::start(&journey, &[("MUSTER_CONFIG", config), ("JWT_ISSUER", &issuer), ("JWT_AUDIENCE", "muster")]).await;
    let operate = async |words: &[&str]| {
        let mut command = muster(&[&["--url", &server.url], words].concat());
        command.env("MUSTER_TOKEN", token["token"].as_str().expect("a token"));
        run(command).await
    };
    let warning = "warning\trules.default\tthe partition has no rules";
    assert!(operate(&["doctor"]).await.out.contains(warning));
    expect(operate(&["rules", "show"]).await, 0, "No partition has rules");
    expect(operate(&["rules", "on", "-m", "owners decide"]).await, 1, "has no file muster-rules.yaml");

    let commit = journey.forge.push_as("kim", "main", &[("muster-rules.yaml", Some(RULES))], "Add rules").await.expect("a push");
    expect(
        operate(&["rules", "on", "-m", "owners decide"]).await,
        0,
        &format!("Rules are on for `default`, from muster-rules.yaml of commit {}.", &commit[..8]),
    );
    expect(
        operate(&["rules", "show", "--partition", "default"]).await,
        0,
        "billing\tgrant\tbilling-*\toperators, token:ana\t\tbob@example.com",
    );
    assert!(!operate(&["doctor"]).await.out.contains(warning));
    expect(operate(&["grant", "ann", "billing-db"]).await, 0, "bob@example.com");
    expect(operate(&["forget", "bob@example.com", "-m", "has left", "--dry-run"]).await, 0, "partition default names the person");

    expect(operate(&["rules", "off", "-m", "rollback"]).await, 0, "The open proposal");
}

#[tokio::test]
async fn rules_on_and_doctor_report_a_role_that_no_place_has() {
    let journey = Journey::new().await;
    expect(run(muster(&["migrate", "--database", journey.world.url(), "--fence"])).await, 0, "the schema is up to date");
    let rules = format!("{RULES}    roles: [reader]\n");
    let files = [("muster-rules.yaml", Some(rules.as_str())), ("teams/billing-db.yaml", Some("members: [ann]\n"))];
    journey.forge.push_as("kim", "main", &files, "Add rules").await.expect("a push");
    let server = Server::start(&journey, &[]).await;
    let set_places = async |at: &str| {
        let places = format!(r#"places=[{{"path": "teams/{{target_key}}.yaml", "at": ["{at}"]}}]"#);
        server.run(&["partition", "set", "default", "--allow", "teams/", "--allow", "apps/", "--set", &places, "-m", "our layout"]).await
    };
    expect(set_places("members").await, 0, "accesses: access/{target_key}/{subject_id}.json → teams/{target_key}.yaml");
    let finding = "the rule billing allows the role reader for billing-*, which has no roles";
    expect(server.run(&["rules", "on", "-m", "owners decide", "--dry-run"]).await, 0, &format!("Warning: {finding}"));
    expect(server.run(&["rules", "on", "-m", "owners decide", "--dry-run"]).await, 0, "Warning: nobody can change apps/, not even");
    expect(server.run(&["rules", "on", "-m", "owners decide"]).await, 0, &format!("Warning: {finding}"));
    assert!(server.run(&["doctor"]).await.out.contains(&format!("warning\trules.default\t{finding}")));

    expect(set_places("{role:members|reader}").await, 0, "accesses: other places in teams/{target_key}.yaml");
    assert!(!server.run(&["doctor"]).await.out.contains("the rule billing"));
}

#[tokio::test]
async fn the_list_shows_the_role_that_the_places_have_chosen() {
    let journey = Journey::new().await;
    journey
        .forge
        .push_as("kim", "main", &[("teams/db.yaml", Some("members: [ann]\nadmins: [kim]\n"))], "Add a team")
        .await
        .expect("a push");
    let server = Server::start(&journey, &[]).await;
    let places = r#"places=[{"path": "teams/{target_key}.yaml", "at": ["{role:members|admins}"]}]"#;
    expect(server.run(&["partition", "set", "default", "--allow", "teams/", "--set", places, "-m", "our layout"]).await, 0, "");

    expect(server.run(&["grant", "ben", "db", "--wait"]).await, 0, "MERGED");
    expect(server.run(&["accesses", "--subject", "ben", "--csv"]).await, 0, "role: members");
}
