//! The members of a place that the cases lack, and their combinations.

use serde_json::{Value, json};

use crate::repository::{Repository, grant, revoke};

fn listed(repository: &Repository) -> Vec<String> {
    let role = |attributes: &Value| attributes["role"].as_str().map(|role| format!(" {role}")).unwrap_or_default();
    repository.accesses().iter().map(|(access, attributes)| format!("{} {}{}", access.subject, access.target, role(attributes))).collect()
}

fn role(role: &str) -> Value {
    json!({ "role": role })
}

#[test]
fn a_revoke_removes_every_spelling_form_and_duplicate() {
    let entry = json!(["{subject_id}", "user:{subject_id}", { "kind": "User", "name": "{subject_id}" }]);
    let text = "m: [Ann, ben, ANN, 'user:ann', {kind: User, name: aNN, since: May}, 4711, 0123, ann]\n---\nm: [ann]\n";
    let places = json!([{ "path": "**/{target_key}.yaml", "at": "m", "entry": entry }]);
    let mut files = Repository::new(places, &[("a/b/Core.yaml", text), ("core.yaml", "m: [ann]\n"), ("web.yaml", "m: [ann]\n")]);
    for name in ["ann", "4711", "0123"] {
        assert_eq!(files.does(revoke(name, "core")).before, Some(serde_json::Map::new()));
    }
    assert_eq!(files.files["a/b/Core.yaml"], "m: [ben]\n---\nm: []\n");
    assert_eq!(listed(&files), ["ann web", "ben Core"]);
}

#[test]
fn captures_stand_in_folders_keys_selectors_and_longer_texts() {
    let at = json!(["**", "groups", { "id": "team-{team}" }, "{role:admin|user}s"]);
    let places =
        json!([{ "path": "env/{env:**}/iam.json", "at": at, "entry": "arn:{subject_id}", "target": "{env}:{team}", "except": "*:old*" }]);
    let text =
        r#"{"orgs": [{"name": "x", "groups": [{"id": "team-db", "users": ["arn:ann"]}, {"id": "team-old", "users": ["arn:eve"]}]}]}"#;
    let mut files = Repository::new(places, &[("env/eu/prod/iam.json", text)]);
    assert_eq!(listed(&files), ["ann eu/prod:db user"]);
    files.does(grant("ann", "eu/prod:db", role("admin")));
    assert_eq!(listed(&files), ["ann eu/prod:db admin"]);
    assert!(files.does(grant("ANN", "eu/prod:DB", json!({}))).edits.is_empty());
    files.refuses(grant("ann", "eu/prod:old", role("user")), "no place of this partition can have the target");
    files.refuses(grant("ann", "eu/prod:bd", role("user")), "looked at env/eu/prod/iam.json: **.groups[id=team-bd].{role}s");
    files.refuses(grant("ann", "eu/prod:db", role("boss")), "the known roles are: admin, user");
    files.refuses(grant("ben", "eu/prod:db", json!({})), "attributes.role is missing");
    files.refuses(grant("ben", "eu/prod:db", json!({ "role": "user", "level": 3 })), "attributes.level has no place");
}

#[test]
fn a_role_may_be_a_file_or_a_key_above_the_target() {
    let mut files = Repository::new(json!([{ "path": "t/{target_key}/{role:lead|dev}.txt" }]), &[("t/db/dev.txt", "ann\nben\n")]);
    files.does(grant("Ann", "db", role("lead")));
    assert_eq!((&*files.files["t/db/dev.txt"], &*files.files["t/db/lead.txt"]), ("ben\n", "ann\n"));
    files.refuses(grant("ann", "bd", role("lead")), "no file has a list");
    let mut files = Repository::new(json!([{ "path": "a.yaml", "at": ["{role}", "{target_key}"] }]), &[("a.yaml", "dev:\n  db: [ann]\n")]);
    files.does(grant("ann", "db", role("lead")));
    assert_eq!(listed(&files), ["ann db lead"]);
    files.refuses(grant("ann", "bd", role("lead")), "no file has a list");
}

#[test]
fn a_person_in_two_lists_has_the_earlier_role() {
    let places = json!([{ "path": "a.yaml", "at": ["**", "{role:owners|members}"], "target": "a" }]);
    let mut files = Repository::new(places, &[("a.yaml", "- title: A\n  members: [ann]\n  owners: [ann]\n")]);
    assert_eq!(listed(&files), ["ann a owners"]);
    files.does(grant("ann", "a", role("members")));
    assert_eq!(files.files["a.yaml"], "- title: A\n  members: [ann]\n  owners: []\n");
}

#[test]
fn null_takes_an_attribute_away() {
    let places = json!([{ "path": "{target_key}.txt", "entry": ["user={subject_id}", "user={subject_id};until={until}"] }]);
    let mut files = Repository::new(places, &[("db.txt", "user = ann; until = May\n")]);
    files.does(grant("ann", "db", json!({ "until": "June" })));
    assert_eq!(files.files["db.txt"], "user = ann; until = June\n");
    files.does(grant("ann", "db", json!({ "until": null })));
    assert_eq!(files.files["db.txt"], "user = ann\n");
}

#[test]
fn a_chair_stays_a_member() {
    let chairs = json!({ "path": "{target_key}.toml", "at": ["chairs"], "role": "chair", "requires": "{target_key}" });
    let mut files = Repository::new(json!([{ "path": "{target_key}.toml", "at": ["members"] }, chairs]), &[("db.toml", "members = []\n")]);
    assert_eq!(files.does(grant("ann", "db", role("chair"))).implied, []);
    assert_eq!(files.files["db.toml"], "members = [\"ann\"]\nchairs = [\"ann\"]\n");
    assert!(files.does(grant("ann", "db", json!({}))).edits.is_empty());
    assert_eq!(files.does(grant("ann", "db", json!({ "role": null }))).before, role("chair").as_object().cloned());
    assert_eq!(files.files["db.toml"], "members = [\"ann\"]\nchairs = []\n");
}

#[test]
fn requirements_are_transitive_and_end_on_cycles() {
    let places = json!([
        { "path": "{org}/org.yaml", "at": ["{role:admins|members}"], "target": "{org}", "requires": "all" },
        { "path": "{org}/*/teams.yaml", "at": ["{team}"], "target": "{org}/{team}", "requires": "{org}" },
        { "path": "all.txt", "target": "all", "requires": "all2" },
        { "path": "all2.txt", "target": "all2", "requires": "all" },
    ]);
    let before = [("a/org.yaml", "admins: [ben]\nmembers: []\n"), ("a/x/teams.yaml", "db: []\n"), ("all.txt", ""), ("all2.txt", "")];
    let mut files = Repository::new(places, &before);
    let outcomes = files.clone().write(&[grant("ann", "a", role("admins")), grant("ann", "a/db", json!({}))]);
    assert_eq!(outcomes[1].as_ref().unwrap().implied, []);
    let implied = files.does(grant("ann", "a/db", json!({}))).implied;
    assert_eq!(implied, [grant("ann", "a", role("members")), grant("ann", "all", json!({})), grant("ann", "all2", json!({}))]);
    files.does(grant("ben", "a/db", json!({})));
    assert_eq!(files.files["a/org.yaml"], "admins: [ben]\nmembers: [ann]\n");
    assert_eq!(files.does(revoke("ann", "all2")).implied, [revoke("ann", "a"), revoke("ann", "a/db"), revoke("ann", "all")]);
    assert_eq!(listed(&files), ["ben a admins", "ben a/db", "ben all", "ben all2"]);
    assert!(!files.places.is_source("b/x/teams.yaml", Some(&revoke("ann", "a"))));
    assert_eq!(files.places.sources(Some(&revoke("ann", "a/db"))).folders, [("a".to_owned(), true)].into());
}

#[test]
fn the_last_access_moves_a_person_to_the_leavers_and_the_first_makes_a_record() {
    let places = json!([{ "path": "data.yaml", "at": ["groups", "{target_key}", "members"], "except": ["absent"], "order": "bytes",
        "leavers": { "at": ["groups", "absent", "members"], "when": "last" },
        "record": { "at": ["users", "{subject_id}"], "value": { "uid": "{uid}" } } }]);
    let text = |a: &str, absent: &str, users: &str| {
        format!(
            "groups:\n  a:\n    members: [{a}]\n  b:\n    members: [{a}]\n  absent:\n    members: [{absent}]\nusers:\n  ben:\n    uid: 1\n{users}"
        )
    };
    let mut files = Repository::new(places, &[("data.yaml", &text("ben", "", ""))]);
    files.refuses(grant("Zoe", "a", json!({})), "attributes.uid is missing");
    assert!(files.write(&[grant("Zoe", "a", json!({ "uid": 2 })), grant("Zoe", "b", json!({}))]).iter().all(Result::is_ok));
    let full = files.files["data.yaml"].clone();
    assert_eq!(full.replace("users:\n  Zoe:\n    uid: 2\n", "users:\n"), text("Zoe, ben", "", ""));
    files.clone().does(revoke("ben", "a")).edits.values().for_each(|edits| assert_eq!(edits.len(), 1));
    files.write(&[revoke("ben", "a"), revoke("ben", "b")]);
    assert!(
        files.files["data.yaml"]
            .starts_with("groups:\n  a:\n    members: [Zoe]\n  b:\n    members: [Zoe]\n  absent:\n    members: [ben]\n")
    );
    files.write(&[grant("ben", "a", json!({})), grant("ben", "b", json!({}))]);
    assert_eq!(files.files["data.yaml"], full);
}

#[test]
fn a_person_may_have_a_file_or_a_key() {
    let places =
        json!([{ "path": "people/{subject_id}.yaml", "at": ["teams", "{target_key}"], "value": { "role": "{role}" }, "empty": "remove" }]);
    let mut files =
        Repository::new(places, &[("people/ben%40x.yaml", "name: Ben\nteams:\n  db:\n    role: dev # trial\n    since: May\n")]);
    files.does(grant("ben@x", "DB", role("lead")));
    assert_eq!(files.files["people/ben%40x.yaml"], "name: Ben\nteams:\n  db:\n    role: lead # trial\n    since: May\n");
    files.does(revoke("ben@x", "db"));
    assert_eq!(files.files["people/ben%40x.yaml"], "name: Ben\n");
    files.does(grant("ann@x", "db", role("dev")));
    files.does(grant("../eve", "db", role("dev")));
    assert_eq!(files.files.keys().collect::<Vec<_>>(), ["people/..%2Feve.yaml", "people/ann@x.yaml", "people/ben%40x.yaml"]);
    assert!(!files.does(revoke("kim", "db")).is_file_missing);
}

#[test]
fn a_parent_goes_only_if_nothing_else_is_in_it() {
    let places =
        json!([{ "path": "u.yaml", "at": [{ "login": "{subject_id}" }, "{role:in|leads}"], "entry": "{target_key}", "empty": "remove" }]);
    let text = "- login: ann\n  in: [a, b]\n  leads: [c]\n- login: ben\n  in: [a]\n  mail: x\n- login: eve\n  in: [a]\n- login: eve\n  in: [a, b]\n";
    let mut files = Repository::new(places, &[("u.yaml", text)]);
    let wishes = [("ann", "a"), ("ann", "b"), ("ann", "c"), ("ben", "a"), ("eve", "a")].map(|(subject, target)| revoke(subject, target));
    files.write(&wishes).into_iter().for_each(|outcome| drop(outcome.unwrap()));
    assert_eq!(files.files["u.yaml"], "- login: ben\n  mail: x\n- login: eve\n  in: []\n- login: eve\n  in: [b]\n");
}

#[test]
fn a_line_keeps_its_rest_and_a_new_line_is_spaced_like_its_neighbour() {
    let places = json!([{ "path": "a.csv", "entry": ["{subject_id},{target_key},{role}", "{subject_id},{target_key},{role},*"] }]);
    let mut files = Repository::new(places, &[("a.csv", "\u{feff}User,Team,Role\r\n\"Lee, Kim\",db,dev\r\nann, db, dev, since  May\r\n")]);
    assert_eq!(listed(&files), ["Lee, Kim db dev", "ann db dev"]);
    files.does(grant("ann", "db", role("lead")));
    files.does(grant("ben", "web", role("dev")));
    files.does(revoke("lee, kim", "db"));
    assert_eq!(files.files["a.csv"], "\u{feff}User,Team,Role\r\nann, db, lead, since  May\r\nben, web, dev\r\n");
    files.refuses(grant("eve;x", "db", role("dev")), "contains a separator");
    for entry in ["allow {subject_id} *", "allow {subject_id}*"] {
        let places = json!([{ "path": "{target_key}.list", "entry": entry }]);
        let mut files = Repository::new(places, &[("db.list", "allow   ann from home\nallow ben\nallowance 3\n")]);
        files.does(grant("kim", "db", json!({})));
        assert_eq!((listed(&files), files.unreadable()), (vec!["ann db".into(), "ben db".into(), "kim db".into()], vec![]));
    }
}

#[test]
fn an_item_gets_the_form_that_has_a_place_for_its_role() {
    let entry = json!(["{subject_id}", { "kind": "User", "name": "{subject_id}", "role": "{role}" }]);
    let places = json!([{ "path": "{target_key}.yaml", "at": ["m"], "entry": entry }]);
    let mut files =
        Repository::new(places, &[("db.yaml", "m:\n- ann\n- {kind: User, name: ben, role: a}\n- {kind: User, name: Ben, role: b}\n")]);
    files.does(grant("ann", "db", role("a")));
    files.does(grant("ben", "db", role("c")));
    files.does(grant("ann", "db", role("b")));
    assert_eq!(listed(&files), ["ann db b", "ben db c"]);
}

#[test]
fn a_file_of_places_with_too_many_aliases_is_refused() {
    let text = format!("a: &a [{}]\nb: [{}]", "1, ".repeat(600), "*a, ".repeat(600));
    let refusal = edits::settings(&text, edits::Format::Yaml).map(drop).expect_err("it has 360,000 values");
    assert!(refusal.to_string().contains("300000 values"), "{refusal}");
}

#[test]
fn leavers_in_another_file_get_the_name_and_give_it_back() {
    let places = json!([
        { "path": "{target_key}/members.yaml", "at": ["members"], "leavers": { "path": "former/{target_key}.json", "at": ["names"] } },
        { "path": "{org}/teams/{team}.yaml", "at": ["members"], "target": "{org}/{team}", "requires": "{org}",
          "leavers": { "path": "former/{org}/{team}.yaml", "at": ["names"] } },
    ]);
    let given = [
        ("acme/members.yaml", "members: [ann, ben]\n"),
        ("acme/teams/db.yaml", "members: [ann, ben]\n"),
        ("former/acme.json", "{\"names\": [\"old\"]}\n"),
        ("former/acme/db.yaml", "names: [old]\n"),
    ];
    let mut files = Repository::new(places, &given);
    let before = files.files.clone();
    files.does(revoke("ben", "acme"));
    let after = ["members: [ann]\n", "members: [ann]\n", "{\"names\": [\"old\", \"ben\"]}\n", "names: [old, ben]\n"];
    assert_eq!(Vec::from_iter(files.files.values()), after);
    assert_eq!(files.accesses().len(), 2);
    files.does(grant("ben", "acme/db", json!({})));
    assert_eq!(files.files, before);
    files.files.insert("former/acme/db.yaml".into(), "names: [old\n".into());
    files.refuses(revoke("ben", "acme/db"), "former/acme/db.yaml");
    files.does(places::Wish { skips_unreadable: true, ..revoke("ben", "acme/db") });
}

#[test]
fn a_line_moves_to_the_leavers_with_its_columns() {
    let mut place = json!({ "path": "teams/{target_key}.csv", "entry": "{subject_id},{email}", "leavers": { "path": "teams/former.csv" } });
    assert!(places::Places::parse(&place).unwrap_err()[0].contains("a file that the place does not read"));
    place["except"] = json!("former");
    let mut files =
        Repository::new(place, &[("teams/core.csv", "login,email\nann,a@example.com\n"), ("teams/former.csv", "login,email\n")]);
    files.does(revoke("ann", "core"));
    assert_eq!(Vec::from_iter(files.files.values()), ["login,email\n", "login,email\nann,a@example.com\n"]);
    files.does(grant("ann", "core", json!({ "email": "b@example.com" })));
    assert_eq!(Vec::from_iter(files.files.values()), ["login,email\nann,b@example.com\n", "login,email\n"]);
}

#[test]
fn a_name_that_is_no_person_is_not_read_granted_or_revoked() {
    let places = json!([{ "path": "{target_key}.yaml", "at": ["members"], "not_persons": ["@*", "Leads"] }]);
    let mut files = Repository::new(places, &[("db.yaml", "members: ['@web', leads, ann]\n")]);
    assert_eq!((files.accesses().len(), files.unreadable()), (1, Vec::new()));
    files.refuses(grant("@api", "db", json!({})), "is no person");
    files.refuses(revoke("leads", "db"), "cannot find its entries");
}

#[test]
fn another_role_keeps_the_rest_of_the_entry() {
    let places = json!([
        { "path": "{target_key}.json", "at": ["{role:admins|members}"], "entry": { "login": "{subject_id}", "name": "{name}" } },
        { "path": "{target_key}.csv", "entry": "{subject_id},{name},{role:read|write}" },
    ]);
    let web = r#"{"admins": [], "members": [{"login": "ann", "name": "Ann", "id": 7}]}"#;
    let mut files = Repository::new(places, &[("web.json", web), ("db.csv", "ann,,read\n")]);
    for (target, role) in [("web", "admins"), ("db", "write"), ("db", "wrong")] {
        let wish = grant("ann", target, json!({ "role": role }));
        let attributes = wish.attributes.clone().unwrap();
        assert!(files.places.check_grant(&wish.access, &attributes).is_err());
        assert_eq!(files.places.check_change(&wish.access, &attributes).is_ok(), role != "wrong");
        assert_eq!(files.write(&[wish])[0].is_ok(), role != "wrong");
    }
    let moved = json!({ "admins": [{ "login": "ann", "name": "Ann", "id": 7 }], "members": [] });
    assert_eq!((files.files["web.json"].parse().ok(), files.files["db.csv"].as_str()), (Some(moved), "ann,,write\n"));
}
