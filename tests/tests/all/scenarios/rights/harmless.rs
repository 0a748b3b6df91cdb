//! A wide audience reads only the values that are known to be harmless. Each made-up secret has the word FAKE.

use std::time::Duration;

use local::gitlab::PipelinePlan;
use model::ids::ProposalId;
use serde_json::{Value, json};

use super::company::{Company, RULES, change, who};
use crate::e2e::failed_jobs::run_batch;
use crate::places::{finish, order, push};
use crate::values::SHOP;

const FILE: &str = "tag: v41\nreplicas: one\nNEO4J_AUTH: neo4j/oldFAKEpw\nhook: https://chat.example/hooks/oldFAKE\nenv: [A=1]\n";
const NEW_AUTH: &str = "neo4j/newFAKEpw99";

/// `holder` sends these edits, which need no approval. Returns the id of the request.
async fn ended(company: &Company, edits: Value) -> String {
    let mut edits: Vec<Value> = serde_json::from_value(edits).expect("a list");
    edits.iter_mut().for_each(|edit| edit["path"] = json!(SHOP));
    let id = company.sent("holder", &json!({ "action": "change", "target_key": "production", "change": { "edits": edits } })).await;
    finish(&company.journey).await;
    id
}

/// Nothing is held. The newest change has set `NEO4J_AUTH`, and the one before it has added an item.
async fn with_secrets() -> Company {
    let company = Company::new().await;
    assert!(company.deletes("holder", &format!("/holds/{}", company.hold)).await);
    push(&company.journey, &[(SHOP, FILE)]).await;
    pipeline::branch::follow_all(&company.journey.relay).await;

    ended(&company, json!([{ "at": ["tag"], "set": "sha-1a2b3c4" }, { "at": ["hook"], "set": "https://chat.example/hooks/FAKE" }])).await;
    ended(&company, json!([{ "at": ["env"], "add": "BROKER=itemFAKE" }])).await;
    ended(&company, json!([{ "at": ["NEO4J_AUTH"], "set": NEW_AUTH }])).await;
    assert_eq!(company.journey.file_on_main(SHOP).expect("the file").matches("FAKE").count(), 3);
    company
}

async fn read(company: &Company, name: &str, path: &str) -> Value {
    company.api.call(&who(name), "GET", path, None).await.body
}

async fn get(company: &Company, name: &str, at: Value) -> String {
    company.order(name, &json!({ "action": "get", "target_key": "production", "path": SHOP, "at": at })).await.1
}

fn of_file(route: &str, key: &str) -> String {
    format!("/values/{route}?path={SHOP}&target=production{key}")
}

#[tokio::test]
async fn events_commits_merge_requests_and_the_log_have_the_tag_but_no_secret() {
    let company = with_secrets().await;
    let journey = &company.journey;
    let rejected = ended(&company, json!([{ "at": ["NEO4J_AUTH"], "set": "setFAKE", "was": "guessFAKE" }])).await;
    let mut proposal = change("NEO4J_AUTH", "proposedFAKE", false);
    proposal["change"]["edits"] = json!([{ "path": SHOP, "at": ["env"], "add": "B=proposedFAKE" }, proposal["change"]["edits"][0]]);
    proposal.as_object_mut().expect("an object").remove("subject_id");
    company.sent("proposer", &proposal).await;
    journey.sweep().await;

    let events = json!(journey.published.bodies()).to_string();
    assert!(events.contains("the value is (not shown), not (not shown)") && events.contains("proposal.opened"), "{events}");
    let merge_requests = journey.forge.merge_requests().into_iter().map(|opened| format!("{}\n{}", opened.title, opened.description));
    let stored: Vec<String> = journey.world.rows("SELECT CONCAT_WS(' ', reason, before_state, after_state) FROM audit_record", ()).await;
    for text in [
        events,
        journey.forge.git(&["log", "--format=%B", "main"]).expect("git"),
        merge_requests.collect(),
        order(journey, "log", json!({})).await.to_string(),
        stored.concat(),
    ] {
        assert!(text.contains("sha-1a2b3c4") && text.contains("NEO4J_AUTH") && !text.contains("FAKE"), "{text}");
    }

    // An earlier release has stored such values.
    journey.world.sql("UPDATE audit_record SET after_state = REPLACE(after_state, '(not shown)', 'storedFAKE')", ()).await;
    let log = order(journey, "log", json!({})).await.to_string();
    assert!(log.contains("NEO4J_AUTH = (not shown)") && !log.contains("FAKE"), "{log}");
    assert!(company.shows("approver", &format!("/requests/{rejected}"), &format!("the value is {NEW_AUTH}")).await);
}

#[tokio::test]
async fn a_caller_who_may_only_propose_reads_the_tag_but_no_secret() {
    let company = with_secrets().await;
    let proposal = format!("/proposals/{}", company.sent("proposer", &change("NEO4J_AUTH", "own-value", false)).await);
    assert!(company.shows("proposer", &proposal, "\"new\":\"own-value\"").await);

    for path in ["/values".to_owned(), "/values?value=fake".to_owned(), of_file("history", ""), of_file("rollback", ""), proposal] {
        let answer = read(&company, "proposer", &path).await.to_string();
        assert!(!answer.contains("FAKE") && answer.contains("NEO4J_AUTH") != path.contains("fake"), "{path}: {answer}");
        for name in ["approver", "reader", "operator"] {
            assert!(company.shows(name, &path, NEW_AUTH).await, "{name} {path}");
        }
    }
    assert!(company.shows("proposer", &of_file("history", ""), "sha-1a2b3c4").await);
    assert!(get(&company, "proposer", json!(["tag"])).await.contains("sha-1a2b3c4"));
    assert!(get(&company, "proposer", json!(["missing"])).await.contains("not_found"));

    // A right and a wrong beginning get the same answer.
    for at in [json!(["NEO4J_AUTH"]), json!(["hook"]), json!(["env", { "^": "BROKER=it" }]), json!(["env", { "^": "BROKER=x" }])] {
        let answer = get(&company, "proposer", at).await;
        assert!(answer.contains("forbidden") && answer.contains("--plain") && !answer.contains("FAKE"), "{answer}");
    }
    for name in ["approver", "holder", "reader", "operator"] {
        assert!(get(&company, name, json!(["NEO4J_AUTH"])).await.contains(NEW_AUTH), "{name}");
    }

    let declared = order(&company.journey, "set_partition", json!({ "partition": "default", "plain_values": ["hook"] })).await;
    assert_eq!(declared["outcome"], "done", "{declared}");
    assert!(get(&company, "proposer", json!(["hook"])).await.contains("hooks/FAKE"));
    assert!(company.shows("proposer", &of_file("history", "&key=hook"), "hooks/oldFAKE").await);
}

#[tokio::test]
async fn a_job_whose_rule_names_keys_reads_the_tag_but_no_secret() {
    let company = with_secrets().await;
    assert!(get(&company, "job", json!(["NEO4J_AUTH"])).await.contains(NEW_AUTH));

    company.journey.world.set_rules(&RULES.replace("{name: deploy,", "{name: deploy, keys: [tag],")).await;
    assert!(get(&company, "job", json!(["NEO4J_AUTH"])).await.contains("forbidden"));
    assert!(get(&company, "job", json!(["tag"])).await.contains("sha-1a2b3c4"));
}

#[tokio::test]
async fn a_proposer_rolls_back_a_value_that_it_never_reads() {
    let company = with_secrets().await;
    let tried = async |plan: &Value| {
        company.order("proposer", &json!({ "action": "try_rollback", "target_key": "production", "change": plan["change"] })).await.1
    };
    let with_values = read(&company, "approver", &of_file("rollback", "&key=NEO4J_AUTH")).await;
    assert!(tried(&with_values).await.contains("forbidden"), "a trial must not confirm a guess");
    let item = read(&company, "proposer", &of_file("rollback", "&key=env")).await.to_string();
    assert!(item.contains("ask an approver") && !item.contains("FAKE"), "{item}");

    let plan = read(&company, "proposer", &of_file("rollback", "&key=NEO4J_AUTH")).await;
    let trial = tried(&plan).await;
    assert!(trial.contains("\"rejection\":null"), "{trial}");
    let edits: Value = serde_json::from_str(plan["change"].as_str().expect("a change")).expect("JSON");
    let body = json!({ "action": "change", "target_key": "production", "subject_id": plan["subject_id"], "hold": true, "change": edits });
    let proposal = company.sent("proposer", &body).await;
    let _ = company.journey.world.approve(&ProposalId::parse(proposal.as_str()).expect("an id"), "approver").await;
    finish(&company.journey).await;

    assert!(company.journey.file_on_main(SHOP).expect("the file").contains("NEO4J_AUTH: neo4j/oldFAKEpw\n"));
    for path in [format!("/proposals/{proposal}"), "/requests".to_owned(), "/status?view=queue".to_owned(), "/values".to_owned()] {
        let answer = read(&company, "proposer", &path).await.to_string();
        assert!(answer.contains("NEO4J_AUTH") && !answer.contains("FAKE"), "{path}: {answer}");
    }
}

#[tokio::test]
async fn a_proposer_reads_no_secret_in_a_rejection_or_in_the_errors_of_a_job() {
    let company = with_secrets().await;
    let journey = &company.journey;
    let approved = async |body: &Value| {
        let proposal = company.sent("proposer", body).await;
        let _ = journey.world.approve(&ProposalId::parse(proposal.as_str()).expect("an id"), "approver").await;
        let shown = read(&company, "proposer", &format!("/proposals/{proposal}")).await;
        format!("/requests/{}", shown["operation_id"].as_str().expect("a request"))
    };

    let mut guess = change("NEO4J_AUTH", "x", false);
    guess["change"]["edits"][0]["was"] = json!("guess");
    let rejected = approved(&guess).await;
    finish(journey).await;

    journey.forge.set_pipeline(PipelinePlan::FailIfPath { substring: "shop".to_owned(), after: Duration::ZERO });
    journey.forge.set_knobs(|knobs| knobs.job_log = format!("{SHOP}: error: {NEW_AUTH} is too short\n"));
    let failed = approved(&change("tag", "v43", false)).await;
    for _ in 0..3 {
        if read(&company, "proposer", &failed).await["status"] != "FAILED" {
            run_batch(journey).await;
        }
    }

    let batch: u64 = journey.world.scalar("SELECT batch_id FROM merge_batch_member WHERE evidence LIKE '%FAKE%'", ()).await;
    for (path, part) in
        [(format!("/batches/{batch}"), "the value is (not shown)"), (rejected, "the value is (not shown)"), (failed, "/-/jobs/")]
    {
        let answer = read(&company, "proposer", &path).await.to_string();
        assert!(answer.contains(part) && !answer.contains("FAKE"), "{answer}");
        assert!(company.shows("approver", &path, NEW_AUTH).await, "{path}");
    }
}
