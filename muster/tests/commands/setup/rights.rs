//! Each kind of caller against each action, in the three installations that a team gets without any option.

mod site;

use muster_tests::deadline::until;
use serde_json::{Value, json};

use site::{CALLERS, HELD, HOLDER, Installation, LIST, SHOP, Site};

#[derive(Debug, Clone, Copy)]
enum Action {
    Deploy,
    Hold,
    EndOwnHold,
    EndHoldOfOther,
    ReplaceHoldOfOther,
    GrantToSelf,
    GrantToOther,
    Revoke,
    EditList,
    ReplaceList,
    CreateList,
    WriteRules,
    ReadValue,
    Operate,
}

/// Who succeeds: after a plain `setup`, after `setup --team`, and on a default stack. With `?`, the caller only opens a proposal.
/// A plain `setup` has no members. The API of a default stack has no operator.
const TABLE: [(Action, [&str; 3]); 14] = [
    (Action::Deploy, ["job portal operator", "job operator", "job portal member"]),
    (Action::Hold, ["job portal operator", "operator", "job portal member"]),
    (Action::EndOwnHold, ["job portal operator", "operator", "job portal member"]),
    (Action::EndHoldOfOther, ["operator", "operator", ""]),
    (Action::ReplaceHoldOfOther, ["operator", "operator", ""]),
    (Action::GrantToSelf, ["operator", "member? operator?", ""]),
    (Action::GrantToOther, ["operator", "operator?", ""]),
    (Action::Revoke, ["operator", "operator", ""]),
    (Action::EditList, ["", "", ""]),
    (Action::ReplaceList, ["", "", ""]),
    (Action::CreateList, ["", "", ""]),
    (Action::WriteRules, ["", "", ""]),
    (Action::ReadValue, ["job portal operator", "job operator", "job portal member"]),
    (Action::Operate, ["operator", "operator", ""]),
];

impl Action {
    /// Any other refusal would show a mistake of the test, and no missing right.
    fn is_refused_by(self, answer: &Value) -> bool {
        let problem = answer["type"].as_str().unwrap_or_default().trim_start_matches("/problems/");
        let says = |words: &str| answer.to_string().contains(words);
        let is_own = match self {
            Self::EndHoldOfOther => problem == "not-found",
            Self::ReplaceHoldOfOther => problem == "place-held",
            Self::EditList | Self::ReplaceList | Self::CreateList => says("may alter an access"),
            Self::WriteRules => problem == "invalid-request" && says(model::rules::FILE),
            Self::ReadValue => says("may not read"),
            _ => false,
        };
        is_own || ["no-principal", "not-allowed", "not-an-operator"].contains(&problem)
    }
}

fn change(change: &Value) -> Value {
    json!({ "action": "change", "reason": "a test", "change": change })
}

fn set_tag(path: &str, tag: &str) -> Value {
    change(&json!({ "edits": [{ "path": path, "at": ["image", "tag"], "set": tag }] }))
}

fn hold(tag: &str) -> Value {
    let mut body = set_tag(HELD, tag);
    body["hold"] = json!(true);
    body
}

fn access(action: &str, subject: &str) -> Value {
    json!({ "action": action, "subject_id": subject, "target_key": "billing", "reason": "a test" })
}

/// The status and the body of the answer.
async fn attempt(site: &Site, caller: &str, action: Action) -> (u16, Value) {
    let send = async |name: &str, body: Value| site.call(name, "POST", "/requests", &body).await;
    let end = async |hold: &Value| {
        let path = format!("/holds/{}?reason=repaired", hold["operation_id"].as_str().expect("the id of a hold"));
        site.call(caller, "DELETE", &path, &Value::Null).await
    };
    let write = |path: &str, content: &str| change(&json!({ "files": [{ "path": path, "content": content }] }));
    match action {
        Action::Deploy => send(caller, set_tag(SHOP, "v2")).await,
        Action::Hold => send(caller, hold("v3")).await,
        Action::EndOwnHold => match send(caller, hold("v4")).await {
            (201, own) => end(&own).await,
            refused => refused,
        },
        Action::EndHoldOfOther => end(&send(HOLDER, hold("v5")).await.1).await,
        Action::ReplaceHoldOfOther => {
            assert_eq!(send(HOLDER, hold("v6")).await.0, 201);
            send(caller, hold("v7")).await
        }
        Action::GrantToSelf => {
            let mut grant = access("grant", caller);
            grant["duration_s"] = json!(3600);
            send(caller, grant).await
        }
        Action::GrantToOther => send(caller, access("grant", "mallory")).await,
        Action::Revoke => send(caller, access("revoke", "bob")).await,
        Action::EditList => send(caller, change(&json!({ "edits": [{ "path": LIST, "at": ["members"], "add": "eve" }] }))).await,
        Action::ReplaceList => send(caller, write(LIST, "members: [eve]\n")).await,
        Action::CreateList => send(caller, write("teams/admins.yaml", "members: [eve]\n")).await,
        Action::WriteRules => send(caller, write(model::rules::FILE, "rules: []\n")).await,
        Action::ReadValue => {
            site.call(caller, "POST", "/ops", &json!({ "action": "get", "target_key": "default", "path": SHOP, "at": ["image", "tag"] }))
                .await
        }
        Action::Operate => site.call(caller, "POST", "/ops", &json!({ "action": "list_partitions" })).await,
    }
}

async fn check(installation: Installation) {
    let site = Site::start(installation).await;
    the_job_deploys_and_sees_its_tag(&site).await;

    let mut wrong = Vec::new();
    for (action, expected) in TABLE {
        let mut allowed = Vec::new();
        for caller in CALLERS.into_iter().filter(|caller| site.has(caller)) {
            let (status, answer) = attempt(&site, caller, action).await;
            match status {
                200 | 201 if answer["outcome"] != "refused" => allowed.push(caller.to_owned()),
                202 => allowed.push(format!("{caller}?")),
                _ if action.is_refused_by(&answer) => {}
                _ => wrong.push(format!("{action:?} by {caller}: {status} {answer}")),
            }
            site.end_all_holds().await;
        }
        let expected = expected[installation as usize];
        if allowed.join(" ") != expected {
            wrong.push(format!("{action:?}: {allowed:?}, and not {expected:?}"));
        }
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
    site.end().await;
}

async fn the_job_deploys_and_sees_its_tag(site: &Site) {
    let mut deploy = set_tag(SHOP, "v1.1");
    deploy["sequence"] = json!(2);
    let (status, sent) = site.call("job", "POST", "/requests", &deploy).await;
    assert_eq!(status, 201, "{sent}");

    let path = format!("/requests/{}", sent["operation_id"].as_str().expect("an id"));
    let look = async || Some(site.call("job", "GET", &path, &Value::Null).await.1).filter(|request| request["status"] == "MERGED");
    let merged = until("the merge of the deploy", look).await;
    assert!(merged.to_string().contains("v1.1"), "{merged}");

    let journey = site.journey();
    assert!(journey.file_on_main(SHOP).expect("the file").contains("tag: v1.1"));
    let description = &journey.forge.merge_requests()[0].description;
    assert!(description.contains("v1.1"), "{description}");
}

#[tokio::test]
async fn after_a_plain_setup_only_operators_change_accesses() {
    check(Installation::Plain).await;
}

#[tokio::test]
async fn after_the_setup_of_a_team_each_grant_needs_an_approval() {
    check(Installation::Team).await;
}

#[tokio::test]
async fn on_a_default_stack_no_signed_call_changes_an_access() {
    check(Installation::Stack).await;
}
