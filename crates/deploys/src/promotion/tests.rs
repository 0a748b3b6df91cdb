#![allow(clippy::unwrap_used)]

use model::decide::values::Kept;
use model::decide::values::changed::Landed;
use model::ids::{BatchId, OperationId, PartitionKey, TargetKey};
use model::moment::Moment;
use model::request::ChangedPlace;
use model::secrets::{Audience, Patterns};
use model::state::ApplyStatus;
use places::Places;
use serde_json::json;

use super::*;
use crate::deployed;
use crate::file::{File, Files};
use crate::table::{Key, Known, Table};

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
    plans_for(Audience::Trusted, texts, of_jobs)
}

fn plans_for(audience: Audience, texts: &[(&str, &str)], of_jobs: &[&str]) -> Vec<(String, Plan)> {
    let found = texts.iter().flat_map(|(path, text)| deployed::keys(path, text).into_iter().map(move |place| (*path, place)));
    let places =
        found.chain(of_jobs.iter().map(|key| (texts[0].0, place(key)))).chain([("envs/prod/other/values.yaml", place("image.tag"))]);
    let key = |(path, place): (&str, edits::Edit)| Key {
        path: path.to_owned(),
        name: ChangedPlace(Some(&place)).key(),
        place: Some(place),
        value: Kept::Value("0".into()),
        is_requested: true,
    };
    let mut known = Known { keys: places.map(key).collect(), ..Known::default() };

    let layout = Places::of_path_template("access/{target_key}/{subject_id}.json");
    let mut files: Files<'_> = texts.iter().map(|&(path, text)| (path, Ok(File::new(path, text, &layout, Patterns::NONE, None)))).collect();
    files.values_mut().flatten().for_each(|file| file.audience = audience);
    known.read(&texts.iter().map(|(path, _)| (*path).to_owned()).collect(), &files);
    let table = Table::new(known);
    let services = select(&table, Selection::All, DIRECTION).unwrap();
    Planner::new(&table, &files, DIRECTION, &[], false).plans(services).into_iter().filter(|(name, _)| name != "other").collect()
}

fn in_words((name, plan): &(String, Plan)) -> String {
    let values = plan.values.iter().map(Copied::shown).map(|value| format!("{} {}", value.key, value.arrow()));
    let doubts = plan.doubts.iter().map(|doubt| format!("{}: {}", json!(doubt.code).as_str().unwrap(), doubt.message));
    let sentences = plan.reason.iter().chain(&plan.other_image).chain(&plan.notes).cloned().chain(doubts);
    format!("{name} {:?}: {}", plan.state, values.chain(sentences).collect::<Vec<_>>().join("; "))
}

#[test]
fn a_plan_for_a_wide_audience_has_only_harmless_values() {
    let planned =
        |audience, source, destination| in_words(&plans_for(audience, &[(SOURCE, source), (DESTINATION, destination)], &["doorDigest"])[0]);
    for (source, destination, expected) in [
        ("image: {tag: v2}\nlicenseSha: 2FAKE", "image: {tag: v1}\nlicenseSha: 1FAKE", "cart Ready: image.tag v1 → v2; "),
        ("image: {tag: v2}\ndoorDigest: 2FAKE", "image: {tag: v1}\ndoorDigest: 1FAKE", "cart Refused: Muster does not know that"),
    ] {
        let [wide, trusted] = [Audience::Wide, Audience::Trusted].map(|audience| planned(audience, source, destination));
        assert!(wide.starts_with(expected) && !wide.contains("FAKE"), "{wide}");
        assert!(trusted.starts_with("cart Ready") && trusted.contains("2FAKE"), "{trusted}");
    }
}

#[test]
fn a_promotion_copies_versions_and_nothing_else() {
    let cases: [(&str, &str, &[&str], &str); 24] = [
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
            "Ready: image.tag v1 → v2; image.repository is a in staging, and b in prod",
        ),
        (
            "chart: {version: 2.0.0}\nworker: {image: {tag: v2}}",
            "chart: {version: 1.0.0}\nworker: {image: {tag: v1}}",
            &[],
            "Ready: chart.version 1.0.0 → 2.0.0; worker.image.tag v1 → v2",
        ),
        ("image: cart@x:2", "image: cart:v1", &["image"], "Ready: image cart:v1 → cart@x:2"),
        ("cart: {chart: a, version: 2.0.0}", "cart: {chart: a, version: 1.0.0}", &[], "Ready: cart.version 1.0.0 → 2.0.0"),
        (
            "chart: {version: 2.0.0}",
            "chart: {version: 1.x}",
            &[],
            "Same: stays_behind: chart.version is 1.x in prod, and 2.0.0 in staging. Muster copies no branch and no range",
        ),
        (
            "spec: {source: {targetRevision: 2.0.0}}",
            "spec: {source: {targetRevision: main}}",
            &[],
            "Same: stays_behind: spec.source.targetRevision is main in prod, and 2.0.0 in staging. Muster copies no branch and no range",
        ),
        (
            "imageTag: v1\nplugin: a-2.0.0.zip\nhost: 10.0.0.2\napi: https://s.org/1.0.0\npassword: 2.0.0-Xy7!kq",
            "imageTag: v1\nplugin: a-1.0.0.zip\nhost: 10.0.0.1\napi: https://p.org/1.0.0\npassword: 1.0.0-Xy7!kq",
            &[],
            "Same: not_compared: envs/prod/cart/values.yaml plugin is 1.0.0 in prod, and 2.0.0 in staging. Muster does not know it as a \
             version; muster-services.yaml can name it under versions",
        ),
        (
            "imageTag: v2",
            "imageTag: v1\nworker: {imageTag: v0}",
            &[],
            "Ready: imageTag v1 → v2; stays_behind: envs/prod/cart/values.yaml worker.imageTag is v0 in prod, and staging has no such value",
        ),
        ("imageTag: 1.9.0", "imageTag: 1.10.0", &[], "Ready: imageTag 1.10.0 → 1.9.0; 1.9.0 is lower than 1.10.0."),
        (
            "imageTag: latest",
            "imageTag: v1",
            &[],
            "Ready: imageTag v1 → latest; moving_tag: the tag latest names no fixed image, so prod may run one that nobody has tested",
        ),
        (
            "image: a/cart-staging:v2",
            "image: a/cart:v1",
            &[],
            "Ready: image.|tag v1 → v2; image.|name is a/cart-staging in staging, and a/cart in prod. That name stays.",
        ),
        ("tag: v2", "tag: v1", &["tag"], "Ready: tag v1 → v2"),
        ("image: {tag: v2}", "replicas: 1", &[], "Same: stays_behind: prod lacks envs/prod/cart/values.yaml image.tag"),
        (
            "imageTag: v2\npostgres: {version: 16}",
            "imageTag: v1\npostgres: {version: 14}",
            &[],
            "Ready: imageTag v1 → v2; envs/prod/cart/values.yaml postgres.version is 14 in prod, and 16 in staging. Muster does not know it \
             as a version.",
        ),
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
    let lacks = "prod lacks versions.yaml prod.pay.imageTag";
    assert_eq!(found, ["cart Ready: prod.cart.imageTag v1 → v2", "mail Same: ", &format!("pay Missing: {lacks}; stays_behind: {lacks}")]);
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
        let found = unapplied(&copied(), &History::new(history.clone()), DIRECTION);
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

#[test]
fn a_hotfix_is_a_later_version_that_the_source_never_had() {
    let is_hotfix = |[new, old]: [&str; 2], source: &[[&str; 2]], destination: &[[&str; 2]]| {
        let texts = [new, old].map(|tag| format!("image: {{tag: {tag}}}"));
        let copied = plans(&[(SOURCE, &texts[0]), (DESTINATION, &texts[1])], &[]).remove(0).1.values.remove(0);
        let [source, destination] =
            [source, destination].map(|all| Vec::from_iter(all.iter().map(|values| request("image.tag", 1, *values, None))));
        hotfix(&copied, &source, &destination, DIRECTION).is_some()
    };

    assert!(is_hotfix(["1.4.0", "1.4.1"], &[], &[]));
    assert!(is_hotfix(["a1b2c3d", "f9e8d7c"], &[], &[["a1b2c3d", "f9e8d7c"]]));
    assert!(is_hotfix(["a1b2c3d", "f9e8d7c"], &[], &[["0a0a0a0", "f9e8d7c"]]));
    assert!(!is_hotfix(["a1b2c3d", "f9e8d7c"], &[["0a0a0a0", "a1b2c3d"]], &[["0a0a0a0", "f9e8d7c"]]));
    assert!(!is_hotfix(["a1b2c3d", "f9e8d7c"], &[], &[]));
    assert!(is_hotfix(["1.5.0", "1.4.1"], &[], &[["1.4.0", "1.4.1"]]));
    assert!(!is_hotfix(["1.5.0", "1.4.1"], &[["1.4.0", "1.5.0"]], &[["1.4.0", "1.4.1"]]));
    assert!(!is_hotfix(["1.5.0", "1.3.0"], &[], &[["1.4.0", "1.3.0"], ["1.3.0", "1.4.0"]]));
    assert!(!is_hotfix(["1.4.0", "1.4.1"], &[["1.4.1", "1.4.0"]], &[["1.4.0", "1.4.1"]]));
}

#[test]
fn the_files_of_one_service_land_together() {
    let names = |files: &[(&str, &str)]| {
        let texts = files.iter().flat_map(|(path, text)| {
            [("staging", "v2"), ("prod", "v1")].map(|(name, tag)| (path.replace("ENV", name), text.replace("TAG", tag)))
        });
        let texts: Vec<(String, String)> = texts.collect();
        let found = plans(&Vec::from_iter(texts.iter().map(|(path, text)| (path.as_str(), text.as_str()))), &[]);
        found.iter().map(|(name, plan)| format!("{name} {}", plan.values.len())).collect::<Vec<_>>()
    };

    assert_eq!(names(&[("shop/ENV/deployment.yaml", "image: a:TAG"), ("shop/ENV/migrate.yaml", "image: b:TAG")]), ["shop 2"]);
    assert_eq!(names(&[("shop/ENV/api.yaml", "image: a:TAG"), ("shop/ENV/migrate.yaml", "image: a:TAG")]), ["shop 2"]);
    assert_eq!(names(&[("shop/ENV/values.yaml", "api: {imageTag: TAG}\nworker: {imageTag: TAG}")]), ["shop 2"]);
    assert_eq!(names(&[("team/ENV/cart.yaml", "image: a:TAG"), ("team/ENV/mail.yaml", "image: b:TAG")]), ["team/cart 1", "team/mail 1"]);
}
