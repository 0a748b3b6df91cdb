//! Persons ask and decide with the commands, and Muster tells the chat, other programs and Git.

use std::sync::Arc;

use model::rules::FILE;
use muster_tests::deadline::until;
use muster_tests::journey::Journey;
use muster_tests::{OPERATOR, principal, subject};
use serde_json::{Value, json};
use shared::transactions::access::names::{LinkNames, LinkSource};
use shared::transactions::command::Command;

use crate::events::{Receiver, assert_described};
use crate::issuer::Issuer;
use crate::running::{Done, Server, muster, run};

const RULES: &str = "readers: ['person:rita@x.org']
rules:
  - {name: two, actions: grant, targets: db, callers: everyone, roles: reader, longest: 8h, approvers: [ann@x.org, Bob@x.org, cy@x.org], approvals: 2}
  - {name: one, actions: grant, targets: 'wiki*', callers: everyone, approvers: bob@x.org, review_every: 90d}
  - {name: deploy, actions: change, targets: default, callers: everyone, subjects: '*', paths: access/, approvers: bob@x.org}
  - {name: fire, actions: grant, targets: db, callers: 'person:ann@x.org', roles: admin, longest: 1h, break_glass: true}
  - {name: team, actions: grant, targets: lab, callers: everyone, approvers: 'group:acme:leads', approvals: 2}
  - {name: give-up, actions: revoke, targets: '*', callers: everyone}
";

struct Company {
    journey: Journey,
    issuer: Arc<Issuer>,
    server: Server,
    receiver: Receiver,
}

impl Company {
    async fn start(form: &str) -> Self {
        let (journey, issuer, (receiver, url)) = tokio::join!(Journey::new(), Issuer::start(), Receiver::start(&[]));
        journey.forge.push_as("dora", "main", &[(FILE, Some(RULES))], "Add rules").await.expect("a push");
        journey.world.set_rules(RULES).await;
        let sign_in = [("JWT_ISSUER", issuer.url.as_str()), ("JWT_AUDIENCE", "muster"), ("PERSON_CLAIM", "email")];
        let notify = [("NOTIFY_URL", url.as_str()), ("NOTIFY_FORM", form), ("PUBLIC_URL", "https://muster.example.com/")];
        let server = Server::start(&journey, &[sign_in, notify].concat()).await;
        Self { journey, issuer, server, receiver }
    }

    /// Runs a command as this person, and checks its exit code.
    async fn run(&self, person: &str, line: &str, code: i32) -> Done {
        let mut command = muster(&line.split(' ').chain(["--url", &self.server.url]).collect::<Vec<_>>());
        // Outside a checkout, the file of `set` starts at the root of the repository.
        command.current_dir("/");
        let group = if ["lea", "leo"].contains(&person) { "acme:leads" } else { "acme:staff" };
        let claims = json!({ "sub": format!("00u{person}"), "email": format!("{person}@x.org"), "groups": [group] });
        command.env("MUSTER_TOKEN", self.issuer.sign(&claims));
        let done = run(command).await;
        assert_eq!(done.code, Some(code), "{person}: {line}: {done:?}");
        done
    }

    /// Ann's command must open a proposal.
    async fn propose(&self, line: &str) -> String {
        self.run("ann", &format!("{line} --json"), 0).await.json()["proposal_id"].as_str().expect("a proposal").to_owned()
    }

    async fn told(&self, words: &str) {
        let has = |message: &Value| message["text"].as_str().is_some_and(|text| text.contains(words));
        until(words, async || self.receiver.taken().iter().any(has).then_some(())).await;
    }
}

fn has(text: &str, parts: &[&str]) {
    assert!(parts.iter().all(|part| text.contains(part)), "{parts:#?}\n{text}");
}

#[tokio::test]
async fn two_owners_approve_what_they_saw_and_git_and_the_chat_name_them() {
    let company = Company::start("slack").await;
    let refused = company.run("ann", "grant ann@x.org db --role admin --for 8h", 3).await;
    assert!(refused.err.contains("needs one of the roles reader") && !refused.err.contains("MUSTER_TOKEN"), "{refused:?}");
    let ask = "grant ann@x.org db --role reader --for 8h --reason incident --approval by-the-boss --key k";
    let asked = company.run("ann", ask, 0).await;
    let id = company.propose(ask).await;
    has(
        &asked.out,
        &[
            &format!("Proposal {id} is OPEN: grant ann@x.org db (role: reader) for 8h\n"),
            "2 of these owners must approve",
            "UTC: Bob@x.org, cy@x.org\n",
            "muster watch",
        ],
    );
    let news = "Approval needed: grant of db for ann@x.org as reader for 8h, requested by ann@x.org.";
    company.told(&format!("{news} https://muster.example.com/#/proposals/{id}\n2 of these owners must approve before 20")).await;
    company.told("UTC: Bob@x.org, cy@x.org.\nReason: “incident”").await;

    assert_eq!(company.run("ann", "inbox", 0).await.out, "");
    has(&company.run("ann", "inbox --mine", 0).await.out, &[&id]);
    has(&company.run("bob", "inbox", 0).await.out, &[&format!("{id}\tOPEN\tgrant\tann@x.org\tdb\trole: reader\tann@x.org\t0 of 2\t")]);
    company.run("ann", &format!("approve {id} --yes"), 3).await;
    let unconfirmed = company.run("bob", &format!("approve {id}"), 2).await;
    has(&unconfirmed.out, &["attributes\trole: reader\n", "ends\t8h after the last approval", "reason\tincident\n", "changes\taccess/db/"]);
    company.run("bob", &format!("approve {id} --hash {}", "0".repeat(64)), 1).await;
    let hash = company.run("bob", &format!("show {id} --json"), 0).await.json()["hash"].as_str().expect("a hash").to_uppercase();
    has(&company.run("bob", &format!("approve {id} --hash {hash}"), 0).await.out, &["has 1 of 2 approvals"]);
    has(&company.run("ann", &format!("watch {id} --timeout 1s"), 6).await.err, &["has 1 of 2 approvals"]);

    let wait = format!("{ask} --wait --json");
    let approve = format!("approve {id} --yes --json");
    let (merged, approved) = tokio::join!(company.run("ann", &wait, 0), company.run("cy", &approve, 0));
    assert_eq!((&merged.json()["status"], &merged.json()["operation_id"]), (&json!("MERGED"), &approved.json()["operation_id"]));
    has(
        &company.run("ann", &format!("show {id}"), 0).await.out,
        &["MERGED", "asked by\tann@x.org\n", "approved by\tBob@x.org, cy@x.org\n"],
    );
    company.told("Approved by Bob@x.org, cy@x.org: grant of db for ann@x.org").await;
    company.told("ann@x.org has access to db, requested by ann@x.org.").await;

    company.run("ann", "grant ann@x.org db --role admin --for 1h --break-glass --reason outage --wait", 0).await;
    company.told("Break-glass, without approval: grant of db for ann@x.org as admin for 1h, requested by ann@x.org.").await;
    company.told("Owners, please review it: ann@x.org, Bob@x.org, cy@x.org.\nReason: “outage”").await;
    let descriptions: String = company.journey.forge.merge_requests().into_iter().map(|one| one.description).collect();
    has(
        &descriptions,
        &["| `ann@x.org` | `Bob@x.org`, `cy@x.org` | `by-the-boss` |", "| `ann@x.org` | **break-glass** by rule `fire` |  |"],
    );
    let log = company.journey.forge.git(&["log", "--format=%B", "main"]).expect("a log");
    let approval = "Requested by ann@x.org, approved by Bob@x.org, cy@x.org (rule two):\nRequest ";
    has(&log, &[approval, "Requested by ann@x.org, BREAK-GLASS without approval (rule fire):\nRequest "]);
    assert!(!log.contains("by-the-boss"), "{log}");
}

#[tokio::test]
async fn each_end_of_a_proposal_reaches_its_requester_and_other_programs() {
    let company = Company::start("json").await;
    let denied = company.propose("set access/shop.yaml tag=v2 --create").await;
    has(
        &company.run("bob", &format!("deny {denied} --yes --comment frozen"), 0).await.out,
        &["In access/shop.yaml, sets tag to \"v2\"; creates what is missing\n", "is DENIED"],
    );
    has(&company.run("ann", &format!("watch {denied}"), 1).await.err, &["DENIED: bob@x.org denied: frozen"]);
    let withdrawn = company.propose("grant ann@x.org wiki").await;
    has(&company.run("ann", "grant ann@x.org wiki", 1).await.err, &["muster inbox --mine"]);
    has(&company.run("ann", &format!("withdraw {withdrawn}"), 0).await.out, &["is WITHDRAWN"]);
    company.propose("grant ann@x.org wiki").await;
    has(&company.run("ann", "revoke ann@x.org wiki --wait", 0).await.out, &["no access to revoke"]);

    let folder = tempfile::tempdir().expect("a folder");
    let sheet = folder.path().join("rows.csv");
    std::fs::write(&sheet, "person,target\nann@x.org,wiki-a\nann@x.org,wiki-b\nben@x.org,wiki-a\n").expect("it can be written");
    let import = format!("import {} --action grant --reason onboarding --json", sheet.display());
    let first = company.run("ann", &import, 1).await.json();
    assert_eq!(first["counts"], json!({ "proposed": 2, "failed": 1 }), "{first:#}");
    let [one, other] = [0, 1].map(|row| first["rows"][row]["proposal_id"].as_str().expect("a proposal").to_owned());
    company.run("ann", &format!("withdraw {other}"), 0).await;
    let second = company.run("ann", &import, 1).await.json();
    let renewed = second["rows"][1]["proposal_id"].as_str().expect("a proposal");
    assert!(second["rows"][0]["proposal_id"] == one && renewed != other, "{second:#}");
    let decide = async {
        for id in [&one, renewed] {
            company.run("bob", &format!("approve {id} --yes"), 0).await;
        }
    };
    let wait = format!("{import} --wait");
    let counts = tokio::join!(company.run("ann", &wait, 1), decide).0.json()["counts"].take();
    // A row whose request has merged before the import starts is unchanged.
    assert_eq!(["merged", "unchanged"].iter().filter_map(|result| counts[result].as_u64()).sum::<u64>(), 2, "{counts}");

    std::fs::write(&sheet, "person,target\nann@x.org,wiki-c\n").expect("it can be written");
    let asked = company.run("ann", &import, 0).await.json();
    company.run("bob", &format!("deny {} --yes", asked["rows"][0]["proposal_id"].as_str().expect("a proposal")), 0).await;
    has(&company.run("ann", &import, 1).await.out, &["an owner has denied this row before"]);

    company.run("ann", "grant ann@x.org db --role admin --for 1h --break-glass --reason outage", 0).await;
    let of = async |kind: &str| until(kind, async || company.receiver.taken().into_iter().find(|event| event["type"] == kind)).await;
    for (kind, member, value) in [
        ("proposal.opened", "owners", json!(["bob@x.org"])),
        ("proposal.denied", "denied_by", json!("bob@x.org")),
        ("proposal.withdrawn", "proposal_id", json!(withdrawn)),
        ("proposal.refused", "code", json!("revoked")),
        ("proposal.approved", "request_reason", json!("onboarding")),
        ("request.break_glass", "role", json!("admin")),
    ] {
        let event = of(kind).await;
        assert_eq!((&event[member], &event["requester"]), (&value, &json!("ann@x.org")), "{event:#}");
    }
    assert_described(&company.receiver.taken());
}

#[tokio::test]
async fn a_reader_sees_who_approved_and_both_parties_read_that_a_request_shortens() {
    let company = Company::start("slack").await;
    let id = company.propose("grant ann@x.org wiki --until 2d --reason handbook").await;
    company.run("bob", &format!("approve {id} --yes"), 0).await;
    company.run("ann", &format!("watch {id}"), 0).await;
    company.told("The grant of wiki for ann@x.org ends on 20").await;
    has(&company.run("rita", "accesses --target wiki", 0).await.out, &["\tbob@x.org\thandbook\n"]);
    has(
        &company.run("rita", "log --actor BOB@x.org --target wiki", 0).await.out,
        &["\tbob@x.org\tapprove\t", "\tann@x.org\twiki\tgrant\t"],
    );
    has(&company.run("bob", "log", 3).await.err, &["bob@x.org is not an operator; ask an operator\n"]);
    company.run("rita", "pause --reason audit", 3).await;
    company.journey.world.sql("INSERT INTO audit_record (dedup_key, action, actor) VALUES ('whole', 'offboard', 'olga')", ()).await;
    let other = "INSERT INTO merge_partition (partition_key, project, target_branch, path_template, allowed_prefixes, closed_at) \
        SELECT 'other', project, 'other', path_template, allowed_prefixes, created_at FROM merge_partition";
    company.journey.world.sql(other, ()).await;
    has(&company.run("rita", "log --action offboard", 0).await.out, &["olga"]);
    company.journey.world.sql("UPDATE merge_partition SET closed_at = NULL", ()).await;
    assert_eq!(company.run("rita", "log --action offboard", 0).await.out, "", "she does not read all open partitions any more");

    let asked = company.run("ann", "grant ann@x.org wiki --until 1h", 0).await.out;
    has(&asked, &["This shortens the access, which lasts until 20"]);
    has(&company.run("bob", &format!("show {}", asked.split(' ').nth(1).expect("an id")), 0).await.out, &["this shortens the access"]);
    company.told(", which shortens the access, requested by ann@x.org.").await;
}

#[tokio::test]
async fn a_requester_learns_who_paused_and_the_position_but_nothing_of_other_requests() {
    let company = Company::start("json").await;
    company.journey.world.sql("UPDATE merge_partition SET pause_reason = 'release freeze', pause_by = 'olga'", ()).await;
    let pause = "olga has paused `default` until an operator resumes it: release freeze";
    let of_cy = company.run("cy", "grant cy@x.org wiki-secret --json", 0).await.json()["proposal_id"].as_str().expect("an id").to_owned();
    company.run("bob", &format!("approve {of_cy} --yes"), 0).await;
    let id = company.propose("grant ann@x.org wiki -m handbook").await;
    let why = format!("why {}", &id[28..]);
    has(&company.run("ann", &why, 0).await.out, &["OPEN: it has 0 of 1 approvals. bob@x.org must approve", pause, "muster approve"]);
    company.run("bob", &format!("approve {} --yes -m fine", &id[28..]), 0).await;
    let waiting = company.run("ann", &why, 0).await.out;
    assert_eq!(waiting.lines().next(), Some(format!("WAITING: {pause} (number 2 in the queue)").as_str()));
    assert!(!waiting.contains("secret") && !waiting.contains("cy@"), "{waiting}");
    for hidden in [&of_cy, &of_cy[28..]] {
        let refused = company.run("ann", &format!("why {hidden}"), 4).await;
        assert!(!refused.err.contains("secret") && !refused.err.contains("OPERATOR_CLAIM"), "{refused:?}");
    }

    // On AWS, Lambda refuses a requester.
    let lambda = tokio::net::TcpListener::bind("127.0.0.1:0").await.expect("a free port");
    let endpoint = format!("http://{}", lambda.local_addr().expect("an address"));
    let refusing = axum::Router::new().fallback(async || (axum::http::StatusCode::FORBIDDEN, r#"{"Message":"not authorized"}"#));
    tokio::spawn(async move { axum::serve(lambda, refusing).await });
    let profiles = tempfile::NamedTempFile::new().expect("a file");
    std::fs::write(&profiles, format!("[profile.aws]\nurl = '{}'\naws = true\nactor = 'ann'\n", company.server.url))
        .expect("it can be written");
    let mut on_aws = muster(&["--profile", "aws", "why", &id]);
    on_aws.env("MUSTER_PROFILES", profiles.path()).env("AWS_ENDPOINT_URL", endpoint).envs(crate::cloud::KEYS);
    on_aws.env("MUSTER_TOKEN", company.issuer.sign(&json!({ "sub": "00uann", "email": "ann@x.org" })));
    let on_aws = run(on_aws).await;
    assert_eq!((on_aws.code, &on_aws.out), (Some(0), &waiting), "{on_aws:?}");
}

#[tokio::test]
async fn a_part_of_an_id_is_resolved_among_what_the_caller_may_see() {
    let company = Company::start("json").await;
    let first = company.propose("grant ann@x.org wiki-a").await;
    let second = company.propose("grant ann@x.org wiki-b").await;
    let of_cy = company.run("cy", "grant cy@x.org wiki-c --json", 0).await.json()["proposal_id"].as_str().expect("an id").to_owned();
    // An id begins with its time, so these are the ids that no clock makes different.
    let alike = ["01890000-0000-7000-8000-00000000000a", "01890000-0000-7000-8000-000012345678", "01890000-0000-7000-8000-00000000000c"];
    for (id, new) in [&first, &second, &of_cy].into_iter().zip(alike) {
        company.journey.world.sql("UPDATE proposal SET proposal_id = ? WHERE proposal_id = ?", (new, id)).await;
    }
    let ambiguous = company.run("ann", "withdraw 01890000-", 2).await.err;
    has(&ambiguous, &[&format!("{}  OPEN proposal: grant ann@x.org wiki-a", alike[0]), alike[1]]);
    assert!(!ambiguous.contains(alike[2]), "{ambiguous}");
    has(&company.run("bob", "deny 01890000- --yes", 2).await.err, &alike);
    has(&company.run("cy", "show 01890000-", 0).await.out, &[alike[2]]);
    has(&company.run("ann", "show 12345678", 0).await.out, &["wiki-b"]);
    for (person, line) in [("ann", "withdraw 000A"), ("bob", "approve 000a --yes"), ("bob", "recover 000a --to closed -m short")] {
        has(&company.run(person, line, 2).await.err, &["last 8 characters"]);
    }
    has(&company.run("ann", "show 000A", 0).await.out, &["OPEN"]);
    has(&company.run("ann", "withdraw 0000000A", 0).await.out, &[&format!("{} is WITHDRAWN", alike[0])]);
    company.run("ann", "watch 000c", 4).await;

    // The link makes the only owner the subject of the proposal.
    let command = Command::new("link", principal(OPERATOR), "one person");
    let link = LinkNames { person: subject("bob@x.org"), names: vec![subject("ann@x.org")], source: LinkSource::Operator, command };
    let _ = company.journey.world.run(&link).await;
    has(&company.run("ann", "why 12345678", 0).await.out, &["No owner can approve it", "muster withdraw"]);
}

#[tokio::test]
async fn two_members_of_a_group_approve() {
    let company = Company::start("slack").await;
    let id = company.propose("grant ann@x.org lab").await;
    company.told("2 of these owners must approve").await;
    has(&company.run("ann", &format!("why {id}"), 0).await.out, &["2 members of acme:leads must approve it"]);
    has(&company.run("lea", "whoami", 0).await.out, &["Your groups in the rules: acme:leads."]);
    has(&company.run("lea", "inbox", 0).await.out, &["lab"]);
    has(&company.run("lea", &format!("approve {id} --yes"), 0).await.out, &["has 1 of 2 approvals"]);
    has(&company.run("leo", &format!("approve {id} --yes"), 0).await.out, &["is APPROVED"]);
    company.told("Approved by lea@x.org, leo@x.org").await;
}

#[tokio::test]
async fn a_mistyped_target_is_named_although_the_rules_refuse_it() {
    let company = Company::start("json").await;
    let other = "  - {name: bill, actions: grant, targets: billing, callers: everyone}\n  - {name: operators, actions: grant, targets: '*', callers: operators}\n";
    let rules = format!("{RULES}{other}");
    company.journey.forge.push_as("dora", "main", &[(FILE, Some(&rules))], "Add two rules").await.expect("a push");
    let stored = "rule_set WHERE content LIKE '%billing%'";
    until("the sweep that reads the rules", async || (company.journey.world.count(stored).await == 1).then_some(())).await;
    company.run("ann", "grant ann@x.org billing", 0).await;
    let refused = company.run("ann", "grant ann@x.org biling", 3).await.err;
    has(&refused, &["by ann@x.org, who may ask for the targets billing", "\nDid you mean billing?\n"]);
    assert!(!refused.contains("operators"), "{refused}");
}

#[tokio::test]
async fn the_doctor_warns_if_no_owner_would_be_told() {
    let journey = Journey::new().await;
    journey.world.set_rules(RULES).await;
    let server = Server::start(&journey, &[]).await;
    has(&server.run(&["doctor"]).await.out, &["tells no owner", "NOTIFY_URL"]);
}

#[tokio::test]
async fn an_owner_reviews_a_target_with_the_command() {
    let company = Company::start("slack").await;
    let world = &company.journey.world;
    for name in ["ann", "bob", "cy", "dee"] {
        world.admitted(muster_tests::with_role(&format!("{name}@x.org"), "wiki", "editor")).await;
    }
    until("the merge", async || (world.count("binding WHERE status = 2").await == 4).then_some(())).await;
    world.sql("UPDATE binding SET confirmed_at = created_at - INTERVAL 100 DAY", ()).await;
    world.sql("UPDATE operation SET settled_at = settled_at - INTERVAL 100 DAY", ()).await;
    company.journey.sweep().await;
    assert!(company.run("bob", "inbox", 0).await.err.contains("muster review"));
    let listed = company.run("bob", "review", 0).await.out;
    assert!(listed.contains("dee@x.org") && listed.contains("overdue") && !listed.contains("bob@x.org"), "{listed}");

    has(&company.run("bob", "review wkii", 0).await.err, &["Muster knows no target wkii"]);
    company.run("bob", "review wiki --keep-rest", 2).await;
    company.run("bob", "review wiki --keep cy@x.org --remove cy@x.org --yes", 2).await;
    let misspelt = company.run("bob", "review wiki --remove ce@x.org --keep-rest --yes", 1).await;
    assert!(misspelt.err.contains("nothing was done") && world.count("review").await == 0, "{misspelt:?}");
    let decided = company.run("bob", "review wiki --remove CY@x.org --keep-rest -m quarterly --yes", 0).await;
    assert!(decided.out.contains("You kept 2, and removed 1."), "{decided:?}");
    company.told("cy@x.org no longer has access to wiki").await;
    let table = company.run("rita", "review --csv", 0).await.out;
    assert!(table.lines().count() == 4 && table.contains(r#""cy@x.org","wiki","role: editor","remove","bob@x.org""#), "{table}");
    assert!(company.run("rita", "log --action keep", 0).await.out.contains("quarterly"));
    assert!(company.run("rita", "review --all", 0).await.out.contains("bob@x.org"));
}
