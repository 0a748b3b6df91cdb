//! A promotion has one id, which stands for all its services.

use model::rules::FILE;

use super::{Shop, path};

const RULES: &str = "rules:
  - {name: operators, paths: envs/, callers: 'person:olga@x.org', hold: true}
  - {name: on-call, paths: envs/prod/, callers: 'person:cy@x.org', hold: true}
  - {name: money, paths: envs/prod/pay/, callers: 'person:ann@x.org', approvers: eve@x.org}
  - {name: reviewed, paths: envs/, callers: 'person:ann@x.org', approvers: bob@x.org}
";

/// Staging has v2 of each service, and production has v1.
async fn with_services(names: &[&str]) -> Shop {
    let shop = Shop::new(&[]).await;
    let paths: Vec<[String; 2]> =
        names.iter().map(|name| ["staging", "prod"].map(|environment| path(&format!("{environment}/{name}")))).collect();
    let files = paths.iter().flat_map(|[staging, prod]| [(staging.as_str(), "imageTag: v2\n"), (prod.as_str(), "imageTag: v1\n")]);
    shop.commit(&Vec::from_iter(files.chain([(FILE, RULES)]))).await;
    shop.journey.world.set_rules(RULES).await;
    shop.expect("olga", "adopt -m setup", 0, "").await;
    shop
}

async fn statuses(shop: &Shop, id: &str) -> Vec<String> {
    let shown = shop.expect("ann", &format!("show {id} --json"), 0, "").await.json();
    let services = shown["services"].as_array().expect("services").iter();
    services.map(|service| format!("{} {}", service["service"], service["status"]).replace('"', "")).collect()
}

#[tokio::test]
async fn one_command_each_approves_undoes_and_releases_eleven_services() {
    let names = ["a", "b", "c", "d", "e", "f", "g", "h", "i", "j", "k"];
    let shop = with_services(&names).await;
    let versions = || names.map(|name| shop.text(&format!("prod/{name}")));
    let whole_id = shop.promotion("ann", "--all").await;
    let id = &whole_id[whole_id.len() - 8..];
    let bob = shop.read_as("bob", "me").await;
    assert_eq!((bob["waiting_for_me"].as_u64(), bob["decisions_for_me"].as_u64()), (Some(11), Some(1)));
    let inbox = shop.expect("bob", "inbox", 0, "").await.out;
    assert_eq!(Vec::from_iter(inbox.lines().map(|line| line.split('\t').nth(9))), [Some(whole_id.as_str()); 11]);

    shop.expect("bob", &format!("approve {id} --yes"), 0, "envs/prod/k/values.yaml imageTag v1 → v2").await;
    shop.expect("ann", &format!("watch {id}"), 0, "MERGED").await;
    assert_eq!((versions(), shop.journey.forge.merge_requests().len()), (["imageTag: v2"; 11].map(str::to_owned), 1));

    shop.expect("ann", &format!("show {id}"), 0, "v1 → v2\n  approved by bob@x.org").await;

    // On-call has neither sent nor approved the promotion.
    assert!(!shop.expect("ann", &format!("show {id}"), 0, "is MERGED").await.out.contains("rolled back"));
    let first = shop.expect("cy", &format!("rollback {id} --yes --wait -m bad"), 0, "muster release").await;
    assert!(first.out.contains("\nk:\n") && first.out.contains("Rolled back 11 services"), "{first:?}");
    assert_eq!(versions(), ["imageTag: v1"; 11]);
    shop.expect("cy", &format!("rollback {id} --yes --wait -m bad"), 0, "Nothing was sent, because the rollback is done").await;
    shop.expect("ann", &format!("show {id}"), 0, "is MERGED, and was rolled back by cy@x.org").await;
    shop.expect("olga", &format!("set {} imageTag=v3", path("prod/k")), 8, "").await;

    shop.expect("cy", &format!("release {id}"), 0, "Released").await;
    assert_eq!(shop.expect("olga", "holds --json", 0, "").await.json().as_array().map(Vec::len), Some(0));
    shop.expect("stranger", &format!("show {whole_id}"), 4, "").await;
    shop.journey.world.assert_invariants().await;
}

#[tokio::test]
async fn a_decision_covers_only_what_its_approver_may_decide_and_has_seen() {
    let shop = with_services(&["cart", "mail", "pay"]).await;
    let id = shop.promotion("ann", "--all").await;
    let shown = shop.expect("bob", &format!("show {id} --json"), 0, "").await.json();
    let [hash, mail] = [&shown["hash"], &shown["services"][1]["proposal_id"]].map(|text| text.as_str().expect("a text"));
    shop.expect("ann", &format!("approve {id} --yes"), 1, "no service of this promotion waits for your decision").await;

    shop.expect("ann", &format!("withdraw {mail}"), 0, "").await;
    shop.expect("bob", &format!("approve {id} --hash {hash}"), 1, "read the promotion again").await;
    assert_eq!(statuses(&shop, &id).await, ["cart OPEN", "mail WITHDRAWN", "pay OPEN"]);

    shop.expect("bob", &format!("approve {id} --yes"), 0, "").await;
    shop.expect("eve", &format!("deny {id} --yes -m later"), 0, "").await;
    shop.expect("ann", &format!("watch {id}"), 1, "later").await;
    assert_eq!(statuses(&shop, &id).await, ["cart MERGED", "mail WITHDRAWN", "pay DENIED"]);
}

#[tokio::test]
async fn an_old_promotion_releases_no_hold_of_a_later_one() {
    let shop = with_services(&["cart"]).await;
    let old = shop.promotion("olga", "cart --wait").await;
    shop.push("staging/cart", "imageTag: v3\n").await;
    let new = shop.promotion("olga", "cart --wait").await;
    shop.expect("olga", &format!("rollback {new} --yes --wait"), 0, "").await;

    shop.expect("olga", &format!("release {old}"), 4, "no hold follows this promotion").await;
    shop.expect("olga", &format!("release {new}"), 0, "Released").await;

    // A later value has replaced the rollback, so the command must not say that it is done.
    shop.expect("olga", &format!("set {} imageTag=v4 --wait", path("prod/cart")), 0, "").await;
    shop.expect("olga", &format!("rollback {new} --yes"), 4, "has changed").await;
    assert!(!shop.expect("olga", &format!("show {old}"), 0, "is MERGED").await.out.contains("rolled back"));
}

#[tokio::test]
async fn a_withdrawal_ends_the_proposals_and_the_requests_of_a_promotion() {
    let shop = with_services(&["cart", "pay"]).await;
    shop.expect("olga", "pause -m wait", 0, "").await;
    let id = shop.promotion("ann", "--all").await;
    shop.expect("bob", &format!("approve {id} --yes"), 0, "").await;
    shop.expect("ann", &format!("rollback {id} --yes"), 4, "muster withdraw").await;

    shop.expect("ann", &format!("withdraw {id}"), 0, "").await;

    assert_eq!(statuses(&shop, &id).await, ["cart WITHDRAWN", "pay WITHDRAWN"]);
}

#[tokio::test]
async fn on_call_rolls_back_by_the_id_of_another_persons_proposal() {
    let shop = with_services(&["cart"]).await;
    let sent = shop.promote("ann", "cart --yes --json", 0, "").await.json();
    let proposal = sent["services"][0]["admitted"]["proposal_id"].as_str().expect("an id");
    shop.expect("bob", &format!("approve {proposal} --yes"), 0, "").await;
    shop.expect("ann", &format!("watch {proposal}"), 0, "").await;

    shop.expect("cy", &format!("rollback {proposal} --yes --wait"), 0, "").await;

    assert_eq!(shop.text("prod/cart"), "imageTag: v1");
}
