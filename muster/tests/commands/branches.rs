//! Commands that read the target branch: `adopt`, `drift`, `audit` and `offboard`.

use local::gitlab::Fault;
use muster_tests::journey::Journey;
use muster_tests::port::ClosedPort;
use serde_json::json;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};

use crate::running::{Done, Server, muster, run};

const PLACES: &str = "\u{feff}places:\r\n- path: teams/{target_key}.yaml\r\n  at: ['{role:leads|members}']\r\n";

async fn push(journey: &Journey, path: &str, text: Option<&str>) {
    journey.forge.push_as("dora", "main", &[(path, text)], "Change by hand").await.expect("the push is accepted");
}

async fn set_places(server: &Server, text: &str) -> Done {
    let file = tempfile::NamedTempFile::new().expect("a file");
    std::fs::write(&file, text).expect("it can be written");
    let path = file.path().to_str().expect("a path of plain letters");
    server.run(&["partition", "set", "default", "--places", path, "--allow", "teams/", "-m", "our layout"]).await
}

#[track_caller]
fn expect(done: Done, code: i32, words: &str) {
    assert!(done.code == Some(code) && format!("{}{}", done.out, done.err).contains(words), "{code}, {words}: {done:?}");
}

#[tokio::test]
async fn audit_and_drift_fail_until_the_accesses_and_the_branch_agree() {
    let journey = Journey::new().await;
    let server = Server::start(&journey, &[]).await;
    push(&journey, "access/db/ann.json", Some("{}\n")).await;
    for command in ["audit", "drift"] {
        expect(server.run(&[command]).await, 1, "ann\tdb");
    }
    expect(server.run(&["adopt", "-m", "given by hand"]).await, 0, "Adopted 1 access.");
    for command in ["audit", "drift"] {
        expect(server.run(&[command]).await, 0, "none differs");
    }
    push(&journey, "access/db/ann.json", None).await;
    for command in ["drift", "audit"] {
        expect(server.run(&[command]).await, 1, "ann\tdb\t");
    }
    for (text, cause) in [
        ("", "no list of places"),
        ("[", "neither YAML nor JSON"),
        (&"[".repeat(100_000), "neither YAML nor JSON"),
        ("- at: [{target_key}: 1, {[a]: b}]", "in quotes"),
    ] {
        expect(set_places(&server, text).await, 2, cause);
    }
}

#[tokio::test]
async fn with_places_nothing_is_skipped_silently_and_an_offboard_leaves_no_entry() {
    let journey = Journey::new().await;
    let server = Server::start(&journey, &[]).await;
    expect(set_places(&server, PLACES).await, 0, "Changed the partition");
    expect(server.run(&["partition", "list"]).await, 0, "\tteams/{target_key}.yaml\t");
    expect(server.run(&["drift"]).await, 1, "no match: ");
    push(&journey, "teams/core.yaml", Some("# ann has the spare key\nleads: []\nmembers: [ann, ben]\n")).await;
    push(&journey, "teams/broken.yaml", Some("members: [ann\n")).await;
    expect(server.run(&["adopt", "-m", "given by hand"]).await, 1, "not read: teams/broken.yaml");
    expect(server.run(&["drift"]).await, 1, "not read: teams/broken.yaml");
    expect(
        server.run(&["offboard", "ann", "-m", "left", "--dry-run"]).await,
        1,
        "they may give access:\n  partition default: teams/broken.yaml",
    );

    // Muster has no record of this entry.
    push(&journey, "teams/broken.yaml", Some("members: [ann, cy]\n")).await;
    expect(server.run(&["offboard", "ann", "-m", "left", "--dry-run"]).await, 0, "would revoke 2 accesses of ann");
    expect(server.run(&["offboard", "ann", "-m", "left"]).await, 0, "can stay:\n  teams/core.yaml:1: # ann");
    assert_eq!(journey.file_on_main("teams/broken.yaml").as_deref(), Some("members: [cy]"));
    assert_eq!(journey.file_on_main("teams/core.yaml").as_deref(), Some("# ann has the spare key\nleads: []\nmembers: [ben]"));
    let again = server.run(&["--json", "offboard", "ann", "-m", "left"]).await;
    assert_eq!((again.code, &again.json()["outcome"], &again.json()["entries"]), (Some(0), &json!("already"), &json!([])), "{again:?}");

    push(&journey, "teams/web.yaml", Some("members: [ann-marie, '']\n")).await;
    let commented = server.run(&["offboard", "ann", "-m", "left"]).await;
    assert!(commented.code == Some(0) && !commented.out.contains("web.yaml"), "{commented:?}");
    push(&journey, "teams/web.yaml", Some("members: [ben]\npush: [ann]\n")).await;
    expect(server.run(&["offboard", "ann", "-m", "left"]).await, 1, "may give ann access:\n  teams/web.yaml:2: push: [ann]");

    // The file of places replaces the paths that give no access.
    expect(set_places(&server, &format!("{PLACES}no_access: [teams/web.yaml]")).await, 0, "no access in: none → teams/web.yaml");
    expect(server.run(&["offboard", "ann", "-m", "left"]).await, 0, "no entry");
    expect(set_places(&server, "no_access: [teams/web.yaml]").await, 0, "the stored places stay in force");
    expect(set_places(&server, PLACES).await, 0, "no access in: teams/web.yaml → none");
    for _ in 0..2 {
        expect(server.run(&["offboard", "anm", "-m", "left"]).await, 0, "Neither Muster nor a target branch knows the name anm");
    }
    expect(server.run(&["offboard", "bem", "-m", "left"]).await, 1, "muster offboard bem --not ben -m REASON");
    expect(server.run(&["offboard", "bem", "--not", "ben", "-m", "left"]).await, 0, "knows the name bem");

    push(&journey, "teams/core.yaml", Some("members: [ben\n")).await;
    let refused = server.run(&["offboard", "ben", "-m", "left"]).await;
    assert!(
        refused.out.contains("REJECTED\tcore\tan edit of the request cannot be applied to its file: teams/core.yaml")
            && !refused.out.contains("edit_refused"),
        "{refused:?}"
    );
}

#[tokio::test]
async fn status_and_the_export_of_accesses_say_that_a_file_is_unread() {
    let journey = Journey::new().await;
    let server = Server::start(&journey, &[]).await;
    push(&journey, "access/db/ann.json", Some("{}\n")).await;
    expect(server.run(&["adopt", "-m", "given by hand"]).await, 0, "");
    journey.leave_unread(json!([{ "path": "access/db/ben.json" }]), 60).await;

    let words = "Its lists may be out of date for 1 file: access/db/ben.json. The last attempt failed: the forge answered 502";
    expect(server.run(&["status"]).await, 0, words);
    let list = server.run(&["accesses"]).await;
    assert!(list.err.contains(words) && list.out.lines().count() == 1, "{list:?}");
    let table = server.run(&["accesses", "--csv"]).await;
    assert!(table.out.lines().last().is_some_and(|line| line.contains("NOT UP TO DATE") && line.contains(words)), "{table:?}");
}

#[tokio::test]
async fn offboard_fails_while_the_persons_record_has_other_members() {
    let journey = Journey::new().await;
    let server = Server::start(&journey, &[]).await;
    let places = "- {path: teams/all.yaml, at: [users, '{subject_id}', groups], entry: '{target_key}'}";
    expect(set_places(&server, places).await, 0, "Changed the partition");
    push(&journey, "teams/all.yaml", Some("users:\n  ann: {groups: [], admin: true}\n")).await;
    let refused = server.run(&["offboard", "ann", "-m", "left"]).await;
    assert!(refused.out.contains("may give ann access:\n  teams/all.yaml:2"), "{refused:?}");
    expect(refused, 1, "own record, delete the record");

    push(&journey, "teams/all.yaml", Some("users:\n  ann: {groups: []}\n")).await;
    push(&journey, "vault.yaml", Some("$ANSIBLE_VAULT;1.1;AES256\n6162\n")).await;
    expect(
        server.run(&["offboard", "ann", "-m", "left"]).await,
        1,
        "they may give access:\n  partition default: vault.yaml: it is encrypted",
    );
    push(&journey, "vault.yaml", None).await;
    expect(server.run(&["offboard", "ann", "-m", "left"]).await, 0, "no entry on the target branches");
}

#[tokio::test]
async fn adopt_ends_a_few_absent_accesses_at_once_and_many_only_with_consent() {
    let journey = Journey::new().await;
    let server = Server::start(&journey, &[]).await;
    expect(set_places(&server, PLACES).await, 0, "Changed the partition");
    let many: Vec<String> = (0..300).map(|number| format!("p{number}")).collect();
    push(&journey, "teams/core.yaml", Some(&format!("leads: [ann, ben]\nmembers: {}\n", json!(many)))).await;
    expect(server.run(&["adopt", "-m", "first"]).await, 0, "Adopted 302 accesses");
    push(&journey, "teams/core.yaml", Some(&format!("leads: [ann, cy]\nmembers: {}\n", json!(many)))).await;
    let few = server.run(&["adopt", "-m", "by hand"]).await;
    assert!(few.out.contains("Adopted 1 access. 301 accesses are already"), "{few:?}");
    expect(few, 0, "Ended 1 access that the branch does not have. Muster made no commit.\nben\tcore");
    let revoke: String = journey.world.scalar("SELECT operation_id FROM operation WHERE action = 2", ()).await;
    expect(server.run(&["why", &revoke]).await, 0, "did not have the access any more");

    expect(set_places(&server, "- {path: 'teams/{target_key}.yaml', at: ['{role:leads|owners}']}").await, 0, "Changed the partition");
    expect(server.run(&["adopt", "-m", "no members", "--dry-run"]).await, 1, "would end 300 accesses");
    expect(server.run(&["adopt", "-m", "no members"]).await, 1, "300 accesses were not ended");
    expect(server.run(&["drift"]).await, 1, "300 differ");
    expect(server.run(&["adopt", "-m", "no members", "--yes"]).await, 0, "Ended 300 accesses");
    for command in ["drift", "audit"] {
        expect(server.run(&[command]).await, 0, "2 recorded accesses with the target branch: none differs");
    }
    assert_eq!(journey.forge.merge_requests().len(), 0);
}

#[tokio::test]
async fn adopt_ends_nothing_unasked_after_the_files_of_a_place_have_moved() {
    let journey = Journey::new().await;
    let server = Server::start(&journey, &[]).await;
    expect(set_places(&server, PLACES).await, 0, "Changed the partition");
    push(&journey, "teams/core.yaml", Some("members: [ann, ben]\n")).await;
    expect(server.run(&["adopt", "-m", "first"]).await, 0, "Adopted 2 accesses");
    push(&journey, "groups/core.yaml", Some("members: [ann, ben]\n")).await;
    push(&journey, "teams/core.yaml", None).await;
    expect(server.run(&["adopt", "-m", "again"]).await, 1, "2 accesses were not ended");
    expect(server.run(&["drift"]).await, 1, "ben\tcore");
}

#[tokio::test]
async fn a_revoke_finds_a_new_entry_and_adopt_asks_before_it_comes_back() {
    let journey = Journey::new().await;
    let server = Server::start(&journey, &[("SWEEP_EVERY_S", "3600")]).await;
    expect(set_places(&server, PLACES).await, 0, "Changed the partition");
    push(&journey, "teams/core.yaml", Some("members: [ann]\n")).await;
    expect(server.run(&["adopt", "-m", "first"]).await, 0, "Adopted 1 access");
    push(&journey, "teams/web.yaml", Some("members: [ben, finn]\n")).await;
    expect(server.run(&["revoke", "finn", "web", "--wait"]).await, 0, "MERGED");
    expect(server.run(&["revoke", "bne", "web"]).await, 1, "check both names");
    expect(server.run(&["accesses"]).await, 0, " of dora, not confirmed");
    expect(server.run(&["accesses", "--csv"]).await, 0, r#","dora","false""#);
    push(&journey, "teams/web.yaml", Some("members: [ben, finn]\n")).await;
    expect(server.run(&["adopt", "-m", "again", "--yes"]).await, 1, "--take-back finn");
    expect(server.run(&["adopt", "-m", "he is back", "--take-back", "finn"]).await, 0, "Adopted 1 access");
    expect(server.run(&["drift"]).await, 0, "none differs");
    push(&journey, "teams/web.yaml", Some("members: [ben, cy]\n")).await;
    let sheet = tempfile::NamedTempFile::new().expect("a file");
    std::fs::write(&sheet, "subject,target,action\ncy,web,revoke\n").expect("it can be written");
    expect(server.run(&["import", sheet.path().to_str().expect("a path of plain letters")]).await, 0, "");
    expect(server.run(&["revoke", "finn", "web", "--wait"]).await, 0, "MERGED");
}

#[tokio::test]
async fn the_list_of_a_renamed_target_has_its_new_name() {
    let journey = Journey::new().await;
    let server = Server::start(&journey, &[]).await;
    expect(set_places(&server, PLACES).await, 0, "Changed the partition");
    let team = Some("members: [ann, ben]\n");
    push(&journey, "teams/core.yaml", team).await;
    expect(server.run(&["adopt", "-m", "first"]).await, 0, "Adopted 2 accesses");

    journey.forge.push_as("dora", "main", &[("teams/core.yaml", None), ("teams/base.yaml", team)], "Rename").await.expect("a push");
    expect(server.run(&["revoke", "ben", "base", "--wait"]).await, 0, "MERGED");
    expect(server.run(&["accesses", "--target", "core"]).await, 0, "muster accesses --target base");
}

#[tokio::test]
async fn a_revoke_and_an_offboard_reach_the_end_of_a_chain_beside_an_empty_item() {
    let journey = Journey::new().await;
    let server = Server::start(&journey, &[]).await;
    let places = json!([
        { "path": "teams/members.yaml", "at": ["members"], "target": "org" },
        { "path": "teams/all/{target_key}.yaml", "at": ["members"], "requires": "org" },
        { "path": "teams/all/{target_key}.yaml", "at": ["mentors"], "role": "mentors", "requires": "{target_key}" },
    ]);
    expect(set_places(&server, &places.to_string()).await, 0, "Changed the partition");
    push(&journey, "teams/members.yaml", Some("members:\n- ann\n- ben\n- kim\n")).await;
    push(&journey, "teams/all/web.yaml", Some("members:\n- ann\n- ben\n- kim\nmentors:\n- ann\n- ben\n- kim\n")).await;
    push(&journey, "teams/all/new.yaml", Some("members:\n  - \"\"\n")).await;
    expect(server.run(&["adopt", "-m", "given by hand"]).await, 0, "Adopted 6 accesses");

    expect(server.run(&["offboard", "kim", "-m", "left"]).await, 0, "no entry");
    expect(server.run(&["revoke", "ben", "org", "--wait"]).await, 0, "MERGED");
    assert_eq!(journey.file_on_main("teams/members.yaml").as_deref(), Some("members:\n- ann"));
    assert_eq!(journey.file_on_main("teams/all/web.yaml").as_deref(), Some("members:\n- ann\nmentors:\n- ann"));
    let left = server.run(&["accesses"]).await;
    assert!(left.out.contains("ann") && !left.out.contains("kim"), "{left:?}");
}

#[tokio::test]
async fn a_role_for_a_target_without_roles_is_refused_by_its_option() {
    let journey = Journey::new().await;
    let server = Server::start(&journey, &[]).await;
    expect(set_places(&server, r#"[{"path": "teams/{target_key}.yaml", "at": ["members"]}]"#).await, 0, "");
    let refused = server.run(&["grant", "ann", "core", "--role", "reader"]).await;
    assert!(!refused.err.contains("attributes"), "{refused:?}");
    expect(refused, 2, "--role has no place in the entries of the target \"core\"; leave it out");
}

#[tokio::test]
async fn a_grant_for_some_time_says_what_happens_at_its_end() {
    let journey = Journey::new().await;
    let server = Server::start(&journey, &[]).await;
    expect(server.run(&["grant", "ann", "db", "--for", "never"]).await, 2, "not a duration");
    expect(server.run(&["grant", "ann", "db", "--for", "8h", "--until", "8h"]).await, 2, "cannot be used with");
    let mut notices = Vec::new();
    for (subject, option, end) in [("ann", "--for", "for 8h"), ("ben", "--until", "until 20")] {
        expect(server.run(&["grant", subject, "db", "--role", "reader", "--wait"]).await, 0, "MERGED");
        let asked = server.run(&["grant", subject, "db", "--role", "admin", option, "8h"]).await;
        let notice = asked.out.lines().skip_while(|line| !line.contains(&format!("(role: admin) {end}"))).nth(1).map(str::to_owned);
        notices.push(notice.filter(|line| !line.starts_with("Follow it")).unwrap_or_else(|| panic!("no notice: {asked:?}")));
    }
    let words = |notice: &String| notice.replace("ann", "").replace("ben", "").replace(|one: char| one.is_ascii_digit(), "");
    assert_ne!(words(&notices[0]), words(&notices[1]));
    expect(server.run(&["grant", "cy", "db", "--role", "admin", "--for", "8h", "--wait"]).await, 0, "MERGED");
    expect(server.run(&["grant", "cy", "db", "--role", "writer"]).await, 0, "The present end stays: 20");
}

/// Passes connections on to the server, but ends the first one when its answer begins. Returns its own address.
async fn losing_first_answer(server: &Server) -> String {
    let listener = TcpListener::bind("127.0.0.1:0").await.expect("a free port");
    let url = format!("http://{}", listener.local_addr().expect("an address"));
    let upstream = server.url.replace("http://", "");
    tokio::spawn(async move {
        for most in std::iter::once(1).chain(std::iter::repeat(u64::MAX)) {
            let (mut calls, mut to_command) = listener.accept().await.expect("a connection").0.into_split();
            let (answers, mut to_server) = TcpStream::connect(&upstream).await.expect("the server listens").into_split();
            tokio::spawn(async move { tokio::io::copy(&mut calls, &mut to_server).await });
            tokio::spawn(async move { tokio::io::copy(&mut answers.take(most), &mut to_command).await.and(to_command.shutdown().await) });
        }
    });
    url
}

#[tokio::test]
async fn adopt_and_offboard_continue_after_a_lost_answer_and_a_failing_forge() {
    let journey = Journey::new().await;
    let server = Server::start(&journey, &[("SWEEP_EVERY_S", "3600")]).await;
    push(&journey, "access/db/ann.json", Some("{}\n")).await;
    journey.forge.inject(Fault::broken("GET", "repository/tree").times(1));
    let adopted = run(muster(&["--url", &losing_first_answer(&server).await, "adopt", "-m", "given by hand"])).await;
    assert_eq!(adopted.err.matches("Trying again").count(), 2, "{adopted:?}");
    expect(adopted, 0, "Adopted 1 access.");

    push(&journey, "access/web/ann.json", Some("{}\n")).await;
    journey.forge.inject(Fault::broken("GET", "repository/tree").times(2));
    expect(server.run(&["offboard", "ann", "-m", "left", "--no-wait"]).await, 0, "is revoking 2 accesses of ann");

    let closed = ClosedPort::reserve();
    let url = format!("http://{}", closed.address());
    let unreached = run(muster(&["--url", &url, "adopt", "-m", "too late"])).await;
    assert!(unreached.code == Some(5) && !unreached.err.contains("Trying again"), "{unreached:?}");
}
