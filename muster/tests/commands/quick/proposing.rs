//! `muster init`.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use places::{Access, Attributes, Files, Places, Wish};
use serde_json::{Value, json};
use tempfile::TempDir;

use crate::running::{Done, muster, run};

fn checkout<'f>(files: impl IntoIterator<Item = (&'f str, &'f str)>) -> TempDir {
    let folder = tempfile::tempdir().expect("a folder");
    for (path, text) in files {
        let path = folder.path().join(path);
        std::fs::create_dir_all(path.parent().expect("a folder")).and_then(|()| std::fs::write(path, text)).expect("it can be written");
    }
    folder
}

async fn init(folder: &Path, options: &[&str]) -> Done {
    let mut command = muster(&[&["init"], options].concat());
    command.current_dir(folder);
    run(command).await
}

fn written(folder: &Path) -> Option<Value> {
    let text = std::fs::read_to_string(folder.join("muster-places.yaml")).ok()?;
    Some(serde_saphyr::from_str::<Value>(&text).expect("YAML")["places"].take())
}

#[tokio::test]
async fn the_proposed_places_find_the_accesses_of_every_layout() {
    let cases = std::fs::read_to_string(local::places::checkout().join("crates/places/tests/cases.json")).expect("the cases");
    let cases: Value = serde_json::from_str(&cases).expect("JSON");
    let cases = cases.get("cases").unwrap_or(&cases).as_array().expect("a list");
    assert!(cases.len() >= 21);
    let text = |value: &Value| value.as_str().expect("a text").to_owned();
    // A target may have another prefix than in the case.
    let access = |subject: String, target: String| (subject, target.rsplit('/').next().map(str::to_owned));
    for case in cases {
        let files = case["files"].as_object().expect("a map").iter().map(|(path, text)| (path.as_str(), text.as_str().expect("a text")));
        let folder = checkout(files.clone());
        let done = init(folder.path(), &["--yes"]).await;
        let places = Places::parse(&written(folder.path()).unwrap_or_default()).unwrap_or_else(|why| panic!("{why:?}: {done:?}"));
        let entries = files.flat_map(|(path, text)| places.read(path, text).entries);
        let found: BTreeSet<_> = entries.map(|entry| access(entry.access.subject, entry.access.target)).collect();
        let listed = case["accesses"].as_array().expect("a list").iter().map(|one| access(text(&one["subject"]), text(&one["target"])));
        assert_eq!(found, listed.collect(), "{}: {done:?}", case["name"]);
    }
}

/// What is wrong with the result of a case. Without `places`, `init` writes them.
async fn faults_of(case: &Value) -> Vec<String> {
    let text = |value: &Value| value.as_str().unwrap_or_default().to_owned();
    let texts = |map: &Value| map.as_object().into_iter().flatten().map(|(path, one)| (path.clone(), text(one))).collect::<Vec<_>>();
    let given = texts(&case["files"]);
    let expected = &case["expected"];
    let mut faults = Vec::<String>::new();
    let folder = checkout(given.iter().map(|(path, text)| (path.as_str(), text.as_str())));
    let list = match case.get("places") {
        Some(list) => list.clone(),
        None => init(folder.path(), &["--json"]).await.json()["places"].take(),
    };
    let Ok(places) = Places::parse(&list) else { return vec![format!("{}: the places are wrong: {list}", case["name"])] };
    let mut accesses: BTreeSet<Access> = BTreeSet::new();
    for reading in given.iter().map(|(path, text)| places.read(path, text)) {
        faults.extend(reading.unreadable);
        accesses.extend(reading.entries.into_iter().map(|entry| entry.access));
    }
    let mut counts: BTreeMap<&String, usize> = BTreeMap::new();
    accesses.iter().for_each(|access| *counts.entry(&access.subject).or_default() += 1);
    faults.extend(expected.get("accesses").filter(|wanted| **wanted != json!(counts)).map(|_| format!("the accesses are {counts:?}")));
    let mut files: Files = given.iter().map(|(path, text)| (path.clone(), Ok(text.clone()))).collect();
    for step in case["steps"].as_array().expect("a list") {
        let subject = text(&step["subject"]);
        let own: Vec<Access> = accesses.iter().filter(|access| access.subject == subject).cloned().collect();
        let changed = step.get("target").map_or(own, |target| vec![Access { subject, target: text(target) }]);
        let attributes = (step["do"] == "grant").then(|| step["attributes"].as_object().cloned().unwrap_or_default());
        let wishes = changed.into_iter().map(|access| Wish { access, attributes: attributes.clone(), skips_unreadable: false });
        let written = places.write(&files, &wishes.collect::<Vec<_>>());
        let refusals = written.outcomes.into_iter().filter_map(Result::err);
        faults.extend(refusals.filter(|why| step["refused"].as_str().is_none_or(|words| !why.contains(words))));
        files.extend(written.files.into_iter().map(|(path, text)| (path, Ok(text.unwrap_or_default()))));
    }
    let after = |path: &String| files[path].clone().unwrap_or_default();
    let differing = texts(&expected["files_equal"]).into_iter().filter(|(path, text)| after(path) != *text);
    let lacking = texts(&expected["contains"]).into_iter().filter(|(path, text)| !after(path).contains(text));
    let has_gone = |path: &&String| expected["gone"].as_array().into_iter().flatten().any(|name| after(path).contains(&text(name)));
    let wrong = differing.chain(lacking).map(|(path, _)| path).chain(files.keys().filter(has_gone).cloned());
    faults.extend(wrong.map(|path| format!("{path} is {:?}", after(&path))));
    faults.iter().map(|fault| format!("{}: {fault}, with {list}", case["name"])).collect()
}

/// The cases are modelled on public repositories. Their texts are model-written, with invented names.
#[tokio::test]
async fn the_proposed_places_need_no_correction() {
    let cases: Vec<Value> = serde_json::from_str(include_str!("proposing.json")).expect("JSON");
    let mut faults: Vec<String> = Vec::new();
    for case in &cases {
        faults.extend(faults_of(case).await);
    }
    assert!(cases.len() >= 25 && faults.is_empty(), "{}", faults.join("\n"));
}

#[tokio::test]
async fn removed_accounts_and_unreadable_files_are_named_and_no_file_is_replaced() {
    let folder = checkout([
        ("teams/core.yaml", "members: [ann, ben]\nalumni: [old1]\nbanned_users: [old2]\n"),
        ("teams/data.yaml", "members: [cy]\nshadows: [eli]\n"),
        ("people/cy.toml", "[permissions]\nperf = true\n"),
        ("teams/absent.yaml", "members: [old3]\n"),
        ("teams/broken.yaml", "members: [ann\n"),
        ("teams/archive/web.yaml", "members: [old4]\n"),
        ("repos/core.yaml", "members: [dan]\n"),
    ]);
    let shown = init(folder.path(), &[]).await;
    for words in [
        "files: 2, targets: 2, entries: 3",
        "not read: teams/broken.yaml",
        "too few names in \"shadows\"",
        "people/cy.toml and 1 more: known persons are named",
        "Place 1 is not taken: it cannot read all of teams/broken.yaml",
        "\"alumni\" looks",
        "\"banned_users\" looks",
        "\"absent\" looks",
        "\"archive\" look",
    ] {
        assert!(shown.code == Some(0) && shown.out.contains(words), "{words}: {shown:?}");
    }
    assert_eq!(written(folder.path()), None, "nobody has confirmed the places");
    init(folder.path(), &["--yes"]).await;
    let file = std::fs::read_to_string(folder.path().join("muster-places.yaml")).expect("the file");
    assert_eq!(written(folder.path()).map(|places| places[0]["path"].clone()), Some(json!("repos/{file}.yaml")), "{file}");
    assert!(file.contains("#   people/cy.toml\n") && file.contains("#   teams/archive/web.yaml\n"), "{file}");
    std::fs::write(folder.path().join("muster-places.yaml"), file.replace("#  - ", "  - ").replace("#    ", "    "))
        .expect("it can be written");
    let uncommented = written(folder.path());

    std::fs::remove_file(folder.path().join("teams/broken.yaml")).expect("it can be removed");
    let answer = init(folder.path(), &["--yes", "--force", "--json"]).await.json();
    assert_eq!(uncommented.as_ref(), Some(&answer["places"]));
    let places = json!([
        { "path": "teams/{target_key}.yaml", "at": ["members"], "except": ["absent"], "leavers": { "at": ["alumni"] } },
        { "path": "repos/{file}.yaml", "at": ["members"], "target": "repos/{file}" },
    ]);
    assert_eq!((&answer["places"], written(folder.path())), (&places, Some(places.clone())));
    assert_eq!(answer["next"], json!(["muster setup"]));
    let advice = init(folder.path(), &["--yes", "--output", "other.yaml"]).await.out;
    for line in ["setup --places other.yaml --allow repos/ --allow teams/\n", "partition set PARTITION --places other.yaml -m REASON\n"] {
        assert!(advice.contains(line), "{advice}");
    }
    std::fs::remove_file(folder.path().join("other.yaml")).expect("it can be removed");
    std::fs::write(folder.path().join("muster-places.yaml"), "places: mine").expect("it can be written");
    assert_eq!((init(folder.path(), &["--yes"]).await.code, written(folder.path())), (Some(2), Some(json!("mine"))));
    assert_eq!((init(folder.path(), &["--yes", "--force"]).await.code, written(folder.path())), (Some(0), Some(places)));
}

#[tokio::test]
async fn the_owners_of_a_folder_are_named_after_it() {
    let files = [("OWNERS", "approvers: [ann]\n"), ("teps/OWNERS", "approvers: [ann, ben, cy]\n")];
    let answer = init(checkout(files).path(), &["--json"]).await.json();

    let places = Places::parse(&answer["places"]).expect("valid");
    let targets = files.map(|(path, text)| places.read(path, text).entries.remove(0).access.target);
    assert_eq!(targets, ["OWNERS", "teps"], "{answer}");
}

#[tokio::test]
async fn a_version_is_no_person() {
    let folder = checkout([
        ("teams/web.yaml", "members: [ann, ben]\n"),
        ("teams/VERSION", "latest\n"),
        ("services/users/VERSION", "1.4.0\n"),
        ("apps/admin/TAG", "v2.0.1-rc1\n"),
    ]);
    let answer = init(folder.path(), &["--json"]).await.json();
    assert_eq!((answer["proposals"].as_array().map(Vec::len), &answer["left_out"]), (Some(1), &json!([])), "{answer}");
}

#[tokio::test]
async fn a_word_of_the_layout_is_told_from_the_name_of_a_target() {
    let folder = checkout([
        ("teams/core.toml", "[people]\nleads = ['a']\nmembers = ['a', 'b', 'c', 'd', { github = 'e', roles = ['scribe'] }]\n"),
        ("OWNERS_ALIASES", "aliases:\n  net-leads: [a, b]\n  disk-leads: [a, b]\n"),
        ("repos/web.toml", "[access.individuals]\na = 'write'\nb = 'read'\nc = 'read'\n"),
        ("orgs/one/net/teams.yaml", "teams: {bots: {members: [a]}}\n"),
        ("orgs/two/disk/teams.yaml", "teams: {bots: {members: [a]}}\n"),
        ("infra/teams.tf", "locals {\n  teams = { ops = { members = [\"a\"] } }\n}\n"),
    ]);
    let places = json!([
        { "path": "teams/{target_key}.toml", "at": ["people", "members"], "entry": ["{subject_id}", { "github": "{subject_id}" }] },
        { "path": "teams/{target_key}.toml", "at": ["people", "leads"], "role": "leads", "requires": "{target_key}" },
        { "path": "OWNERS_ALIASES", "format": "yaml", "at": ["aliases", "{target_key}"] },
        { "path": "repos/{target_key}.toml", "at": ["access", "individuals", "{subject_id}"], "value": "{role}" },
        { "path": "orgs/{folder}/*/teams.yaml", "at": ["teams", "{name}", "members"], "target": "{folder}/{name}" },
        { "path": "infra/teams.tf", "at": ["locals", "teams", "{target_key}", "members"] },
    ]);
    assert_eq!(init(folder.path(), &["--json"]).await.json()["places"], places);
    assert_eq!(Places::parse(&places).err(), None);
}

#[tokio::test]
async fn a_checkout_without_accesses_gets_no_place() {
    let folder = checkout([
        ("Cargo.toml", "[workspace]\nmembers = [\"shared\", \"edits\"]\n"),
        ("package.json", "{\"maintainers\": [{\"email\": \"ann@example.com\"}]}"),
        ("compose.yaml", "services:\n  db:\n    user: root\n    ports: ['80:80']\n    depends_on: [cache]\n"),
        ("charts/shop/values.yaml", "auth: {users: [app]}\npostgres: {users: [{name: app, databases: [shop]}]}\n"),
        ("base/db.yaml", "apiVersion: example.com/v1\nkind: Cluster\nspec: {users: [{name: app, databases: [shop]}]}\n"),
        ("renovate.json", "{\"reviewers\": [\"ann\"]}"),
        ("review.yaml", "rules: [{name: billing, approvers: [ann@example.com]}]\n"),
        ("review.json", "{\"pull_request\": {\"requested_reviewers\": [{\"login\": \"ann\"}]}}"),
        ("base/issuer.yaml", "apiVersion: v2\nkind: HelmRelease\nspec: {values: {issuers: [{name: acme, email: ops@example.com}]}}\n"),
        ("elections/users.csv", "Rank,Login,Score\n1,ann,90\n2,ben,70\n"),
        ("alerts.yaml", "recipients: [ann@example.com]\n"),
        ("requirements.txt", "requests\nflask\n"),
        ("LICENSE", "Written by ann@example.com\n"),
        ("logo", "\0\x01ann@example.com"),
        (".git/teams/core.yaml", "members: [ann]\n"),
    ]);
    let outside = checkout([("core.yaml", "members: [ann]\n")]);
    std::os::unix::fs::symlink(outside.path(), folder.path().join("teams")).expect("a link");
    std::os::unix::fs::symlink(outside.path().join("core.yaml"), folder.path().join("core.yaml")).expect("a link");
    let done = init(folder.path(), &["--yes", "--json"]).await;
    assert_eq!((done.code, &done.json()["proposals"], written(folder.path())), (Some(0), &json!([]), None), "{done:?}");
    assert_eq!(init(folder.path(), &["missing"]).await.code, Some(2));
}

#[tokio::test]
async fn lists_below_the_same_keys_get_the_same_roles() {
    let folder = checkout([
        ("net/teams.yaml", "teams: {net: {maintainers: [a], members: [b, c, d]}}\n"),
        ("disk/groups.yaml", "teams: {disk: {admins: [a], members: [b, c]}}\n"),
        ("org.yaml", "teams: {root: {maintainers: [a, b]}}\n"),
        ("ci/config.yaml", "teams: {ci: {reviewers: [a]}}\n"),
        ("web/main.yaml", "teams: {web: [a]}\n"),
    ]);
    let answer = init(folder.path(), &["--json"]).await.json();
    let keys: Vec<_> = answer["places"].as_array().expect("a list").iter().map(|place| &place["at"][2]).collect();
    let all = "{role:admins|maintainers|members}";
    assert_eq!(json!(keys), json!([all, all, all, null, "reviewers"]), "{answer}");
}

#[tokio::test]
async fn the_suggested_requirement_adds_a_new_person_to_the_organisation() {
    let orgs = [("orgs/one/org.yaml", "members: [Ann, ben, cy]\n"), ("orgs/two/org.yaml", "members: [dan]\n")];
    let net = ("orgs/one/net/teams.yaml", "teams: {net: {members: [ann]}}\n");
    for (other, target) in [
        (("orgs/one/web/teams.yaml", "teams: {web: {members: [ben]}}\n"), Some("net")),
        (("orgs/two/web/teams.yaml", "teams: {web: {members: [dan]}}\n"), Some("one/net")),
        (("orgs/two/web/teams.yaml", "teams: {net: {members: [dan]}}\n"), Some("one/net")),
        // This person is only in the other organisation.
        (("orgs/two/web/teams.yaml", "teams: {web: {members: [ben]}}\n"), None),
    ] {
        let files = [orgs[0], orgs[1], net, other];
        let mut answer = init(checkout(files).path(), &["--json"]).await.json();
        let note = answer["proposals"][1]["notes"][0].as_str().unwrap_or_default().to_owned();
        assert_eq!((&answer["proposals"][0]["notes"], note.is_empty()), (&json!([]), target.is_none()), "{answer}");
        let Some(target) = target else { continue };
        for (name, value) in note.split('`').skip(1).step_by(2).filter_map(|member| member.split_once(": ")) {
            answer["places"][1][name] = serde_json::from_str(value).expect("JSON");
        }
        let places = Places::parse(&answer["places"]).unwrap_or_else(|why| panic!("{why:?}: {note}"));
        let files = files.iter().map(|(path, text)| ((*path).to_owned(), Ok((*text).to_owned()))).collect();
        let wish = Wish {
            access: Access { subject: "eve".into(), target: target.into() },
            attributes: Some(Attributes::new()),
            skips_unreadable: false,
        };
        let written = places.write(&files, &[wish]);
        assert_eq!(Vec::from_iter(written.files.keys()), [net.0, orgs[0].0], "{note}: {written:?}");
    }
}

#[tokio::test]
async fn a_free_role_and_blocks_get_a_note() {
    let user = |name: &str| format!("  user {{\n    username = \"{name}\"\n    permission = \"admin\"\n  }}\n");
    let map = "module \"api\" {\n  collaborators = { a = \"push\", b = \"pull\", c = \"push\" }\n}\n";
    let text = format!("{map}resource \"github_repository_collaborators\" \"web\" {{\n{}{}}}\n", user("a"), user("b"));
    let shown = init(checkout([("repos.tf", text.as_str())]).path(), &[]).await.out;
    let (map, blocks) = shown.split_once("Place 2 of 2").expect("two places");
    assert!(map.contains("write `{role:pull|push}` in `value`") && !map.contains("will refuse"), "{shown}");
    assert!(blocks.contains("write `{role:admin}` in `entry`"), "{shown}");
    assert!(blocks.contains("note: Muster will refuse to add") && blocks.contains("blocks can be changed and removed"), "{shown}");
}
