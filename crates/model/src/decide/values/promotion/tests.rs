#![allow(clippy::unwrap_used)]

use places::Places;
use serde_json::json;

use super::*;
use crate::decide::order::ChangedPlace;
use crate::decide::values::changed::Landed;
use crate::decide::values::{Kept, deployed};
use crate::ids::{BatchId, OperationId, PartitionKey, TargetKey};
use crate::moment::Moment;
use crate::secrets::Patterns;
use crate::state::ApplyStatus;

const DIRECTION: Direction<'static> = Direction { from: "staging", to: "prod" };
const SOURCE: &str = "envs/staging/cart/values.yaml";
const DESTINATION: &str = "envs/prod/cart/values.yaml";

/// A commit by hand.
fn change(path: &str, place: edits::Edit, batch: u64, [old, new]: [&str; 2]) -> Landed {
    Landed {
        batch_id: BatchId(batch),
        entry: String::new(),
        number: 0,
        operation_id: None,
        path: path.to_owned(),
        first_path: None,
        partition_key: PartitionKey::default_partition(),
        target_key: TargetKey::parse("default").unwrap(),
        key: ChangedPlace(Some(&place)).key(),
        place: Some(place),
        old: Kept::Value(old.into()),
        new: Kept::Value(new.into()),
        is_hold: false,
        asked_by: String::new(),
        reason: None,
        sequence: None,
        merged_at: Moment::EPOCH,
        merge_sha: Some("1a2b3c4d".to_owned()),
        old_sha: None,
        apply_status: None,
        had_failed: false,
    }
}

fn place(key: &str) -> edits::Edit {
    serde_json::from_value(json!({ "at": Vec::from_iter(key.split('.')), "unset": true })).unwrap()
}

/// The history knows the keys that `setup` finds, and these keys of jobs in the first file. Its values are outdated.
fn plans(texts: &[(&str, &str)], of_jobs: &[&str]) -> Vec<(String, Plan)> {
    let found = texts.iter().flat_map(|(path, text)| deployed::keys(path, text).into_iter().map(move |place| (*path, place)));
    let places = found.chain(of_jobs.iter().map(|key| (texts[0].0, place(key))));
    let mut present: Vec<Landed> = places.map(|(path, place)| change(path, place, 1, ["0", "0"])).collect();
    present.push(change("envs/prod/other/values.yaml", place("image.tag"), 1, ["0", "0"]));

    let layout = Places::of_path_template("access/{target_key}/{subject_id}.json");
    let files: Files<'_> = texts.iter().map(|&(path, text)| (path, Ok(File { text, layout: &layout, patterns: Patterns::NONE }))).collect();
    let services = select(&present, Selection::All, DIRECTION).unwrap();
    services.into_iter().map(|(name, pairs)| (name, plan(&pairs, &files, DIRECTION))).filter(|(name, _)| name != "other").collect()
}

fn in_words((name, plan): &(String, Plan)) -> String {
    let values = plan.values.iter().map(Copied::shown).map(|value| format!("{} {}", value.key, value.arrow()));
    let parts: Vec<String> = values.chain(plan.reason.clone()).chain(plan.notes.iter().cloned()).collect();
    format!("{name} {:?}: {}", plan.state, parts.join("; "))
}

#[test]
fn a_promotion_copies_versions_and_nothing_else() {
    let cases: [(&str, &str, &[&str], &str); 16] = [
        ("image: {tag: v2}\nreplicas: 1", "image: {tag: v1}\nreplicas: 9", &["replicas"], "Ready: image.tag v1 → v2"),
        ("image: {tag: 1.10}", "image: {tag: 1.1}", &[], "Ready: image.tag 1.1 → 1.10"),
        ("image: {tag: 1.10}", "image: {tag: '1.10'}", &[], "Same: "),
        ("image: {tag: v1, digest: 'x:2'}", "image: {tag: v1, digest: 'x:1'}", &[], "Ready: image.digest x:1 → x:2; image.tag stays v1"),
        ("image: {tag: v2}", "image: {tag: v1, digest: 'x:1'}", &[], "Ready: image.digest x:1 → (none); image.tag v1 → v2"),
        (
            "image: {tag: v1}",
            "image: {tag: v1, digest: 'x:1'}",
            &[],
            "Same: image.digest is x:1 in prod, which pins the image more exactly than staging. That value stays.",
        ),
        (
            "image: cart:v1",
            "image: cart:v1@x:1",
            &[],
            "Same: image.|tag is v1@x:1 in prod, which pins the image more exactly than staging. That value stays.",
        ),
        ("image: cart:v2", "image: cart:v1@x:1", &[], "Ready: image cart:v1@x:1 → cart:v2"),
        (
            "image: a/cart:v2",
            "image: b/cart:v1",
            &["image"],
            "Ready: image.|tag v1 → v2; image.|name is a/cart in staging, and b/cart in prod. That name stays.",
        ),
        (
            "image: {repository: a, tag: v2}",
            "image: {repository: b, tag: v1}",
            &[],
            "Ready: image.tag v1 → v2; image.repository is a in staging, and b in prod. That name stays.",
        ),
        (
            "chart: {version: 2.0.0}\nworker: {image: {tag: v2}}",
            "chart: {version: 1.0.0}\nworker: {image: {tag: v1}}",
            &[],
            "Ready: chart.version 1.0.0 → 2.0.0; worker.image.tag v1 → v2",
        ),
        ("image: cart@x:2", "image: cart:v1", &["image"], "Ready: image cart:v1 → cart@x:2"),
        ("cart: {chart: a, version: 2.0.0}", "cart: {chart: a, version: 1.0.0}", &[], "Ready: cart.version 1.0.0 → 2.0.0"),
        ("tag: v2", "tag: v1", &["tag"], "Ready: tag v1 → v2"),
        ("image: {tag: v2}", "replicas: 1", &[], "Missing: prod lacks envs/prod/cart/values.yaml image.tag"),
        ("image: {tag: v2}", "image: {tag: $TAG}", &[], "Refused: envs/prod/cart/values.yaml image.tag is no version, but $TAG"),
    ];
    for (source, destination, of_jobs, expected) in cases {
        let found: Vec<String> = plans(&[(SOURCE, source), (DESTINATION, destination)], of_jobs).iter().map(in_words).collect();
        assert_eq!(found, [format!("cart {expected}")], "{source}");
    }
}

#[test]
fn a_secret_is_neither_copied_nor_shown() {
    let texts = [(SOURCE, "image: {tag: 'ENC[AES256_GCM,data:abc,type:str]'}"), (DESTINATION, "image: {tag: v1}")];
    let found: Vec<String> = plans(&texts, &[]).iter().map(in_words).collect();
    assert_eq!(found, [format!("cart Refused: {SOURCE} image.tag is a secret, a list or a map")]);
}

#[test]
fn services_and_environments_can_share_one_file() {
    let text =
        "staging: {cart: {imageTag: v2}, mail: {imageTag: v5}, pay: {imageTag: v1}}\nprod: {cart: {imageTag: v1}, mail: {imageTag: v5}}";
    let found: Vec<String> = plans(&[("versions.yaml", text)], &[]).iter().map(in_words).collect();
    assert_eq!(found, ["cart Ready: prod.cart.imageTag v1 → v2", "mail Same: ", "pay Missing: prod lacks versions.yaml prod.pay.imageTag"]);
}

/// The tag goes from v1 to v2.
fn copied() -> Copied {
    plans(&[(SOURCE, "image: {tag: v2}"), (DESTINATION, "image: {tag: v1}")], &[]).remove(0).1.values.remove(0)
}

fn request(key: &str, batch: u64, values: [&str; 2], apply_status: Option<ApplyStatus>) -> Landed {
    Landed { operation_id: Some(OperationId::new()), apply_status, ..change(SOURCE, place(key), batch, values) }
}

#[test]
fn a_version_is_applied_by_its_own_check_or_by_a_later_one() {
    let tag = |status| request("image.tag", 2, ["v1", "v2"], Some(status));
    let other = |batch| request("replicas", batch, ["1", "2"], Some(ApplyStatus::Applied));
    let by_hand = || change(SOURCE, place("image.tag"), 2, ["v1", "v2"]);
    for (history, expected) in [
        (vec![tag(ApplyStatus::Applied)], None),
        (vec![other(3), by_hand()], None),
        (vec![tag(ApplyStatus::Pending), other(1)], Some("has not been applied")),
        (vec![other(3), tag(ApplyStatus::Failed)], Some("has failed to apply")),
        (vec![by_hand(), other(1)], Some("no check of commit 1a2b3c4d")),
        (vec![request("image.tag", 1, ["v0", "v1"], Some(ApplyStatus::Applied))], Some("has not read the commit")),
    ] {
        let found = unapplied(&copied(), &history, DIRECTION);
        assert_eq!(found.is_some(), expected.is_some(), "{history:?}");
        assert!(found.unwrap_or_default().contains(expected.unwrap_or_default()), "{expected:?}");
    }
}

#[test]
fn a_version_is_rolled_back_by_a_hold_or_by_a_revert() {
    let deploy = |batch, values| request("image.tag", batch, values, None);
    let hold = || Landed { is_hold: true, ..deploy(2, ["v2", "v1"]) };
    let by_hand = |new| change(DESTINATION, place("image.tag"), 2, ["v2", new]);
    for (mut history, expected) in [
        (vec![hold()], true),
        (vec![by_hand("v1")], true),
        (vec![by_hand("v3")], false),
        (vec![deploy(2, ["v2", "v3"])], false),
        (vec![deploy(4, ["v2", "v3"]), deploy(3, ["v1", "v2"]), hold()], false),
    ] {
        history.push(deploy(1, ["v1", "v2"]));
        assert_eq!(rolled_back(&copied(), &history, DIRECTION).is_some(), expected, "{history:?}");
    }
}
