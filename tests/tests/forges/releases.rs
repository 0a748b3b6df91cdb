//! The edits of real releases, right and wrong ones, in one batch on Gitea.

use local::gitea::Ci;
use serde_json::{Value, json};

use crate::serve::{muster, serve};
use crate::site::{LIMIT, Site};

const TWO: &str = "kind: App\nmetadata: {name: kiosk}\nimage: {repo: k}\n---\nkind: App\nmetadata: {name: ledger}\nimage: {tag: v7}\n";
const PINNED: &str = "images:\n  - name: k\n    newTag: v1\n    digest: sha256:aa\n";
const VALUES: &str = "image:\n  tag: v1 # {\"$imagepolicy\": \"a:b:tag\"}\ncanary: true\n";

/// A file, its text, the keys of one command, and the part of the text that they change. A refused command has only its reason.
type Case<'c> = (&'c str, &'c str, &'c str, Result<(&'c str, &'c str), &'c str>);

const CASES: [Case<'static>; 16] = [
    ("which.yaml", TWO, "image.tag=v2", Err("--document")),
    ("named.yaml", TWO, "image.tag=v2 --document App/kiosk", Ok(("repo: k}", "repo: k, tag: v2}"))),
    ("slip.yaml", VALUES, "image.tga=v2", Err("--create")),
    ("boolean.yaml", VALUES, "canary=false", Ok(("true", "false"))),
    ("empty.yaml", "image: k:v1\n", "image=reg.test/k:", Err("is empty")),
    ("pinned.yaml", PINNED, "images[name=k].newTag=v2", Err("digest")),
    ("unpinned.yaml", PINNED, "images[name=k].newTag=v2 images[name=k].digest-", Ok(("v1\n    digest: sha256:aa", "v2"))),
    ("sops.yaml", "password: ENC[x]\nsops: {mac: m}\n", "password=plain", Err("SOPS")),
    ("anchor.yaml", "a: &t v1\nb: *t\n", "a=v2 --anchors", Ok(("v1", "v2"))),
    ("list.yaml", "r:\n  - g/a?ref=aaa\n  # more\n  - b  # ours\n", "r[^=g/a].|ref=bbb", Ok(("aaa", "bbb"))),
    ("port.yaml", "image: reg:5000/k:v1\n", "image.|tag=v2", Ok(("v1", "v2"))),
    ("Dockerfile", "ARG TAG=v1\nFROM k:$TAG\n", "TAG=v2 apps/prod.env KIOSK_TAG=v2 apps/VERSION .=2.0", Ok(("v1", "v2"))),
    ("half.yaml", VALUES, "image.tag=v2 apps/missing.yaml tag=v2", Err("does not exist")),
    ("flux.yaml", VALUES, "image.tag=v2 --anyway", Ok(("v1", "v2"))),
    ("entry.yaml", "images:\n  - name: a\n", "images[name=k].newTag=v2 --create", Ok(("a\n", "a\n  - name: k\n    newTag: v2\n"))),
    ("number.yaml", "build: 41\n", "build:=42 --was 41", Ok(("41", "42"))),
];

#[tokio::test]
async fn right_edits_land_in_one_commit_and_wrong_ones_are_rejected() {
    let paths = CASES.map(|(name, ..)| format!("apps/{name}"));
    let mut files: Vec<(&str, &str)> = paths.iter().zip(CASES).map(|(path, (_, text, ..))| (path.as_str(), text)).collect();
    files.extend([("apps/prod.env", "KIOSK_TAG=v1\n"), ("apps/VERSION", "1.0\n")]);
    let site = Site::with_files(&files).await;
    site.world.sql("DELETE FROM merge_partition", ()).await;
    site.set_partition(json!({ "project": site.repository.project(), "target_branch": "main", "allowed_prefixes": ["apps/"] })).await;
    site.order("pause", json!({ "partition": "default" })).await;
    let _ci = Ci::new(&site.repository).in_background();
    let (_server, url) = serve(&site, "1").await;
    let run = async |line: &str| {
        let done = muster(&["--url", &url]).args(line.split(' ')).current_dir("/").output();
        tokio::time::timeout(LIMIT, done).await.expect("the command ends").expect("it starts")
    };
    let mut ids = Vec::new();
    for (name, _, keys, _) in CASES {
        let sent = run(&format!("set apps/{name} {keys} --json")).await;
        let answer: Value = serde_json::from_slice(&sent.stdout).expect("JSON");
        ids.push(answer["operation_id"].as_str().unwrap_or_else(|| panic!("{sent:?}")).to_owned());
    }
    site.order("resume", json!({ "partition": "default" })).await;
    let git = async |words: &[&str]| site.repository.git(words).await.expect("Git answers");
    for (id, (name, before, _, expected)) in ids.iter().zip(CASES) {
        let done = run(&format!("watch {id}")).await;
        let after = expected.map_or_else(|_| before.to_owned(), |(old, new)| before.replace(old, new));
        let is_told = expected.err().is_none_or(|why| String::from_utf8_lossy(&done.stderr).contains(why));
        assert!(done.status.success() == expected.is_ok() && is_told, "{name}: {done:?}");
        assert_eq!(git(&["show", &format!("main:apps/{name}")]).await.trim_end(), after.trim_end());
    }
    assert_eq!([run("get apps/prod.env KIOSK_TAG").await.stdout, run("get apps/VERSION .").await.stdout], [&b"v2\n"[..], b"2.0\n"]);
    let log = git(&["log", "-1", "--format=%B", "main", "--", "apps/port.yaml"]).await;
    assert!(
        log.contains("\n- apps/VERSION: 2.0\n") && log.contains("\n- apps/port.yaml: image.|tag = v2\n") && !log.contains("slip"),
        "{log}"
    );
    assert_eq!(site.world.count("merge_batch").await, 1);
    site.order("audit", json!({})).await;
}
