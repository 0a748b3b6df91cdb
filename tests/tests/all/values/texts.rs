//! What reviewers and linters read: the commit messages and the description of a batch.

use model::request::Request;
use muster_tests::journey::{Journey, order, stop_at};
use muster_tests::*;
use serde_json::{Value, json};

use crate::places::{CORE, finish, teams, with_places};

const SHOP: &str = "apps/production/shop.yaml";
const SIGNED: &str = "Signed-off-by: Muster <muster@example.com>";
const COMMIT_ID: &str = "8b47c1d691aae2059f57bfe291b77141c59eeda0";

async fn shop() -> Journey {
    with_places(teams(), &[(SHOP, "image: {tag: v1}\nreplicas: 1.10\ndebug: true\n"), (CORE, "reader: [ben]\nadmin: [cy]\n")]).await
}

async fn set_template(journey: &Journey, template: Value) {
    let fields = json!({ "partition": "default", "message_template": template });
    let answer = ops::handle(&journey.relay, order("set_partition", fields), stop_at()).await.expect("ops answers");
    assert_eq!(answer["outcome"], "done", "{answer}");
}

fn change(edits: &Value) -> Value {
    json!({ "subject_id": "shop", "target_key": "default", "action": "change", "change": { "edits": edits }, "approval_ref": "OPS-1234" })
}

fn tag(value: &str) -> Request {
    request(&change(&json!([{ "path": SHOP, "at": ["image", "tag"], "set": value }])))
}

fn role(subject: &str, role: &str) -> Request {
    request(&json!({ "subject_id": subject, "target_key": "core", "action": "grant", "attributes": { "role": role } }))
}

async fn land(journey: &Journey, request: Request) {
    journey.world.admitted(request).await;
    finish(journey).await;
}

/// Of the last merge, and of Muster's own commit in it.
fn logs(journey: &Journey, format: &str) -> [String; 2] {
    ["main", "main^2"].map(|commit| journey.forge.git(&["log", "-1", &format!("--format={format}"), commit]).expect("a log"))
}

/// The rules of `@commitlint/config-conventional` that depend on Muster's text.
#[tokio::test]
async fn a_conventional_template_gives_conventional_commits() {
    let journey = shop().await;
    set_template(&journey, json!(format!("chore(deploy): {{changes}} [{{approval_refs}}]\n\nRefs: {{approval_refs}}\n{SIGNED}"))).await;
    let digest = format!("sha256:{}", "0a1b".repeat(16));
    for (value, subject) in [
        ("v2".to_owned(), format!("change {SHOP}: image.tag = v2")),
        (COMMIT_ID.to_owned(), format!("change {SHOP}: image.tag = 8b47c1d691aa…")),
        (format!("{COMMIT_ID}@{digest}"), format!("change {SHOP}")),
    ] {
        land(&journey, tag(&value)).await;
        for log in logs(&journey, "%B") {
            assert!(log.starts_with(&format!("chore(deploy): {subject} [OPS-1234]\n\n")), "{log}");
            assert!(log.lines().all(|line| line.encode_utf16().count() <= 100), "{log}");
            assert!(value.split('@').all(|part| log.contains(part)), "{log}");
        }
        for trailers in logs(&journey, "%(trailers)") {
            let trailers = Vec::from_iter(model::message::restrictions::Restrictions::other_lines(&trailers)).join("\n");
            assert!(trailers.starts_with(&format!("Refs: OPS-1234\n{SIGNED}\nMuster-Batch: ")), "{trailers}");
        }
    }
}

#[tokio::test]
async fn null_removes_the_template() {
    let journey = shop().await;
    set_template(&journey, json!("chore: {changes}")).await;
    set_template(&journey, Value::Null).await;
    land(&journey, tag("v2")).await;
    assert_eq!(journey.forge.merge_requests()[0].title, "Change shop · production · v1 → v2");
    assert_eq!(logs(&journey, "%s")[1].trim_end(), format!("Change {SHOP}: image.tag = v2"));
}

#[tokio::test]
async fn a_merge_request_names_the_service_and_its_environments() {
    let paths = ["staging", "dev"].map(|environment| format!("apps/cart/overlays/{environment}/kustomization.yaml"));
    let text = "images: [{name: example.com/cart, newTag: 1.4.0}]\n";
    let journey = with_places(teams(), &[(paths[0].as_str(), text), (paths[1].as_str(), text)]).await;
    let edit = |path: &String| json!({ "path": path, "at": ["images", { "name": "example.com/cart" }, "newTag"], "set": "1.5.0" });

    land(&journey, request(&change(&json!([edit(&paths[0]), edit(&paths[1])])))).await;

    let opened = journey.forge.merge_requests().pop().expect("a merge request");
    assert_eq!(opened.title, "Change cart · dev, staging · 1.4.0 → 1.5.0");
    for part in ["| 1 | `cart · dev, staging` · `1.4.0 → 1.5.0` |", paths[0].as_str(), paths[1].as_str()] {
        assert!(opened.description.contains(part), "{part}\n{}", opened.description);
    }
}

#[tokio::test]
async fn a_message_names_its_revokes_and_no_grant() {
    let journey = shop().await;
    land(&journey, role("ann", "reader")).await;
    journey.world.admitted(revoke("ann", "core")).await;
    journey.world.admitted(role("dora", "reader")).await;
    land(&journey, tag("v2")).await;
    for log in logs(&journey, "%B") {
        assert!(log.contains("image.tag = v2\n\n- revoke of core for ann\n\n") && !log.contains("dora"), "{log}");
    }
}

#[tokio::test]
async fn a_reviewer_reads_who_asked_why_the_old_and_new_value_and_how_to_withdraw() {
    let journey = shop().await;
    let declared = crate::places::order(&journey, "set_partition", json!({ "partition": "default", "plain_values": ["note"] })).await;
    assert_eq!(declared["outcome"], "done", "{declared}");
    land(&journey, role("ann", "reader")).await;
    let mut body = change(&json!([
        { "path": SHOP, "at": ["image", "tag"], "set": "v2" },
        { "path": SHOP, "at": ["replicas"], "set": 3 },
        { "path": SHOP, "at": ["debug"], "unset": true },
        { "path": SHOP, "at": ["note"], "set": "`@all` | <b>" },
    ]));
    body["reason"] = json!("fixes #7 for @ann `x` | [ok](y)");
    let deploy = journey.world.admitted(request(&body)).await;
    let promotion = journey.world.admitted(role("ann", "admin")).await;
    finish(&journey).await;

    let description = journey.forge.merge_requests().pop().expect("a merge request").description;
    let values = [
        "`shop · production` · `v1 → v2`",
        "`shop · production · replicas` · `1.10 → 3`",
        "`shop · production · debug` · `true → (none)`",
        "`shop · production · note` · `(none) → '@\u{2060}all' ¦ <b>`",
    ];
    let reason = "`fixes\u{a0}#\u{2060}7 for @\u{2060}ann 'x' ¦ [ok](y)`";
    for part in [
        format!("| 1 | {} | `{REQUESTER}` |  | `OPS-1234` | {reason} |\n", values.join("<br>")),
        "| 2 | change | `ann` | `core` | `reader` → `admin` |".to_owned(),
        format!("1. `muster withdraw {deploy}`\n2. `muster withdraw {promotion}`\n"),
    ] {
        assert!(description.contains(&part), "{part}\n{description}");
    }
}

#[test]
fn a_change_writes_no_invisible_character_but_can_repair_one() {
    for (mut edit, problem) in [
        (json!({ "at": ["tag"], "set": "1.\u{2060}5" }), Some("U+2060")),
        (json!({ "at": ["\u{feff}tag"], "set": 1 }), Some("U+FEFF")),
        (json!({ "at": ["list"], "add": { "é": ["v\u{200d}1"] } }), Some("U+200D")),
        (json!({ "at": ["tag"], "set": "é\u{202e}" }), Some("U+202E")),
        (json!({ "at": ["tag"], "set": "1.5", "was": "1.\u{2060}5" }), None),
        (json!({ "at": ["\u{2060}tag"], "unset": true }), None),
        (json!({ "at": ["text"], "set": "👩\u{200d}💻 ❤\u{fe0f} می\u{200c}روم\n" }), None),
    ] {
        edit["path"] = json!("a.yaml");
        let body = json!({ "action": "change", "subject_id": "shop", "target_key": "default", "change": { "edits": [edit] } });
        let problems = model::request::Request::parse(body.to_string().as_bytes()).err().unwrap_or_default().concat();
        assert!(problem.map_or(problems.is_empty(), |code| problems.contains(code)), "{body}: {problems}");
    }
}

#[tokio::test]
async fn the_commits_and_the_title_name_only_the_values_that_change() {
    const CART: &str = "apps/production/cart.yaml";
    const NOTES: &str = "apps/notes.txt";
    let journey = shop().await;
    crate::places::push(&journey, &[(CART, "image: {tag: v7}\nreplicas: 2\n"), (NOTES, "same\n")]).await;
    let edit = |path: &str, at: Value, value: Value| json!({ "path": path, "at": at, "set": value });
    let edits = [
        edit(SHOP, json!(["image", "tag"]), json!("v2")),
        edit(SHOP, json!(["debug"]), json!(true)),
        edit(CART, json!(["image", "tag"]), json!("v7")),
    ];
    journey.world.admitted(request(&change(&json!(edits)))).await;
    let mut idle = change(&json!([edit(CART, json!(["replicas"]), json!(2))]));
    idle["subject_id"] = json!("cart");
    journey.world.admitted(request(&idle)).await;
    finish(&journey).await;

    for log in logs(&journey, "%B") {
        assert!(log.starts_with(&format!("Change {SHOP}: image.tag = v2\n")), "{log}");
        assert!(!log.contains("cart") && !log.contains("debug"), "{log}");
    }
    let opened = journey.forge.merge_requests().remove(0);
    assert_eq!(opened.title, "Change shop · production · v1 → v2");
    assert!(opened.description.contains("stays v7"), "{}", opened.description);

    let mut with_file = change(&json!([edit(SHOP, json!(["image", "tag"]), json!("v3"))]));
    with_file["change"]["files"] = json!([{ "path": NOTES, "content": "same\n" }, { "path": "apps/new.txt", "content": "new\n" }]);
    land(&journey, request(&with_file)).await;
    for log in logs(&journey, "%B") {
        assert!(log.contains("apps/new.txt: written") && !log.contains(NOTES), "{log}");
    }
}
