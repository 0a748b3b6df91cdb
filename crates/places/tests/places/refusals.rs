//! What cannot be read, parsed or allowed.

use places::{Files, Places};
use serde_json::{Value, json};

use crate::repository::{Repository, grant, revoke};

#[test]
fn a_wrong_place_is_refused_with_its_cause() {
    for (members, said) in [
        (json!({ "pth": "x" }), "\"pth\" is no member"),
        (json!({ "path": "/a/{target_key}.yaml" }), "from the root"),
        (json!({ "path": "{target_key.yaml" }), "a brace"),
        (json!({ "path": "a.yaml" }), "{target_key} must be in"),
        (json!({ "path": "{target_key}.bin" }), "does not show the format"),
        (json!({ "path": "{target_key}.txt" }), "in a file of lines"),
        (json!({ "at": [1] }), "a step is a key"),
        (json!({ "at": ["m", { "a": "b" }] }), "must end with the key of a list"),
        (json!({ "entry": ["{subject_id}", "x"] }), "{subject_id} must be in"),
        (json!({ "entry": { "subject_id": null } }), "with quotes"),
        (json!({ "entry": "{subject_id}", "value": 1 }), "not both"),
        (json!({ "value": "{role}" }), "a key that names the person"),
        (json!({ "role": "a", "at": ["{role}"] }), "not both"),
        (json!({ "target": "db" }), "does not use it"),
        (json!({ "order": "up" }), "one of: caseless"),
        (json!({ "requires": "{org}" }), "does not capture"),
        (json!({ "requires": "{target_key}" }), "no other place"),
        (json!({ "leavers": { "at": ["m"] } }), "another list"),
        (json!({ "leavers": { "at": ["*", "old"] } }), "wildcard"),
        (json!({ "record": { "path": "a.toml", "value": { "a": 1 } } }), "needs {subject_id}"),
    ] {
        let mut place = json!({ "path": "{target_key}.yaml", "at": ["m"] });
        place.as_object_mut().unwrap().extend(members.as_object().unwrap().clone());
        let problems = Places::parse(&json!([place])).unwrap_err();
        assert!(problems.iter().any(|one| one.starts_with("place 1: ") && one.contains(said)), "{members}: {problems:?}");
    }
    assert!(Places::parse(&json!([])).is_err());
}

#[test]
fn what_cannot_be_read_is_named_and_stops_only_a_revoke_that_it_may_hide() {
    let hcl = json!({ "path": "{target_key}.tf", "at": ["module", "*", "m"] });
    let yaml = json!({ "path": "{target_key}.yaml", "at": ["m"] });
    let lines = json!({ "path": "{target_key}.txt", "entry": "username={subject_id}" });
    for (place, path, text, said) in [
        (&hcl, "db.tf", "module \"a\" {\n  m = toset([\"ann\"])\n}\n", "db.tf: module.a.m: \"toset("),
        (&hcl, "db.tf", "module \"a\" {\n  m = [local.ann]\n}\n", "is an expression"),
        (&yaml, "db.yaml", "m: [{login: Ann}]\n", "db.yaml: m: {\"login\":\"Ann\"} fits no form"),
        (&yaml, "db.yaml", "m: ann, joanna\n", "is not a list"),
        (&lines, "db.txt", "title = x\nusername = ann; until = May\n", "db.txt: \"username = ann; until = May\" fits no form"),
    ] {
        let mut files = Repository::new(json!([place]), &[(path, text)]);
        assert!(matches!(&files.unreadable()[..], [one] if one.contains(said)), "{:?}", files.unreadable());
        assert!(files.accesses().is_empty());
        files.refuses(revoke("ann", "db"), said);
        files.refuses(grant("ann", "db", json!({})), said);
        files.does(revoke("anna", "db"));
        files.does(revoke("ann", "web"));
    }
}

#[test]
fn an_empty_item_names_nobody_and_stops_nothing() {
    let list = |path: &str, entry: Value| json!({ "path": path, "target": "db", "at": ["m"], "entry": entry });
    let lines = |path: &str, entry: &str| json!({ "path": path, "target": "db", "entry": entry });
    for (place, text) in [
        (list("a.yaml", json!("{subject_id}")), "m:\n- ''\n- ' '\n- ~\n-\n- []\n- {}\n- \"\\u200b\\t\"\n- ann\n"),
        (list("a.yaml", json!("user:{subject_id}")), "m: ['user:', 'user: ', '', 'user:ann']\n"),
        (list("a.yaml", json!({ "user": "{subject_id}" })), "m: [{user: ''}, {user: null, role: a}, '', null, {user: ann}]\n"),
        (list("a.json", json!("{subject_id}")), "{\"m\": [\"\", null, \"ann\"]}\n"),
        (list("a.toml", json!("{subject_id}")), "m = ['', \" \", 'ann']\n"),
        (list("a.tf", json!("{subject_id}")), "m = [\"\", null, \"ann\"]\n"),
        (lines("a.csv", "{subject_id},*"), "ann,a\n,\n,admin\n\"\",admin\n"),
        (lines("a.txt", "user={subject_id}"), "user =\nuser = ann\n"),
        (json!({ "path": "a.yaml", "target": "db", "at": ["m", "{subject_id}"], "value": 1 }), "m: {'': 1, ' ': 1, ann: 1}\n"),
        (
            json!({ "path": "a.yaml", "at": ["m", { "user": "{subject_id}" }, "t"], "entry": "{target_key}" }),
            "m:\n- {user: null, t: [db]}\n- ''\n- {user: ann, t: ['', db]}\n",
        ),
        (json!({ "path": "a.yaml", "at": ["{target_key}"] }), "web: ''\ndb: [ann]\n"),
    ] {
        let mut files = Repository::new(json!([place]), &[(place["path"].as_str().unwrap(), text)]);
        assert_eq!(
            (files.unreadable(), Vec::from_iter(files.accesses().into_keys())),
            (vec![], vec![revoke("ann", "db").access]),
            "{text}"
        );
        files.does(grant("ben", "db", json!({})));
        files.does(revoke("ann", "db"));
        assert_eq!(Vec::from_iter(files.accesses().into_keys()), [revoke("ben", "db").access], "{text}");
    }
}

#[test]
fn a_name_is_explained_only_in_entries_leavers_and_a_bare_record_of_the_person() {
    let places = Places::parse(&json!([
        { "path": "t.yaml", "at": ["{target_key}", "members"], "leavers": { "at": ["alumni"] },
          "record": { "at": ["users", "{subject_id}"], "value": { "a": 1 } } },
        { "path": "u.yaml", "at": ["users", { "login": "{subject_id}" }, "teams"], "entry": "{target_key}" },
        { "path": "people/{subject_id}.yaml", "at": ["teams"], "entry": "{target_key}" },
    ]));
    for (path, text, is_left) in [
        ("t.yaml", "db: {members: [Ann]} # ann\nalumni: [ann]\nusers: {ann: {login: Ann}}\n", false),
        ("t.yaml", "db: {members: [ben]}\nusers: {ann: {admin: true}}\n", true),
        ("t.yaml", "db: {members: [ben], push: [ann]}\n", true),
        ("t.yaml", "db: {members: [ben]}\nkeys: {ann: 1}\n", true),
        ("u.yaml", "users:\n- {login: ann, teams: []}\n", false),
        ("u.yaml", "users:\n- {login: ann}\n", false),
        ("u.yaml", "users:\n- {login: ann, teams: [db]}\n", false),
        ("u.yaml", "users:\n- {login: ann, teams: [db], admin: true}\n", true),
        ("u.yaml", "users:\n- {login: ben, deputy: ann}\n", true),
        ("people/ann.yaml", "login: ann\n", false),
        ("people/ann.yaml", "login: ann\nteams: [db]\n", false),
        ("people/ann.yaml", "login: ann\nsudo: []\n", true),
        ("people/ben.yaml", "deputy: ann\n", true),
    ] {
        let words = places.as_ref().unwrap().rest_without(path, text, &["ann".to_owned()]).words;
        assert_eq!(words.to_lowercase().contains("ann"), is_left, "{text}: {words}");
    }
}

#[test]
fn a_broken_file_stops_only_wishes_that_may_be_in_it() {
    let places = json!([{ "path": "own/{target_key}.yaml", "at": ["m"] }, { "path": "all/*.yaml", "at": ["{target_key}"] }]);
    let mut files = Repository::new(places, &[("own/db.yaml", "m: [\n"), ("all/a.yaml", "x: [eve\n"), ("all/b.yaml", "web: [ann, eve]\n")]);
    files.refuses(revoke("ann", "db"), "own/db.yaml: the file cannot be read");
    files.refuses(revoke("eve", "web"), "all/a.yaml: the file cannot be read");
    files.refuses(grant("kim", "x", json!({})), "all/a.yaml: the file cannot be read");
    files.does(revoke("ann", "web"));
    let unknown = Files::from([("all/a.yaml".into(), Err("it is a link".into())), ("all/b.yaml".into(), Ok("web: []\n".into()))]);
    let outcomes = files.places.write(&unknown, &[revoke("ann", "web"), grant("ben", "web", json!({}))]).outcomes;
    assert!(matches!(&outcomes[..], [Err(why), Ok(_)] if why.starts_with("all/a.yaml: it is a link")), "{outcomes:?}");
}

#[test]
fn a_revoke_without_an_entry_says_where_it_looked() {
    let places = json!([{ "path": "teams/{target_key}.yaml", "at": ["members"] }]);
    let mut files = Repository::new(places, &[("teams/db.yaml", "owner: ben\n")]);
    for (target, is_missing) in [("db", false), ("web", true)] {
        let outcome = files.does(revoke("ann", target));
        assert_eq!((outcome.looked_at, outcome.is_file_missing), (format!("teams/{target}.yaml: members"), is_missing));
    }
}

#[test]
fn a_refused_edit_leaves_nothing_of_its_wish() {
    let places = json!([{ "path": "org.txt", "target": "org" }, { "path": "t.yaml", "at": ["{target_key}"], "requires": "org" }]);
    let mut files = Repository::new(places, &[("org.txt", ""), ("t.yaml", "db: &a []\ncopy: *a\nweb: []\n")]);
    let outcomes = files.write(&[grant("ann", "db", json!({})), grant("ben", "web", json!({}))]);
    assert!(matches!(&outcomes[..], [Err(why), Ok(_)] if why.contains("anchor")), "{outcomes:?}");
    assert_eq!(files.files["org.txt"], "ben\n");
}

#[test]
fn a_change_that_the_reader_would_not_find_is_refused() {
    let places = json!([{ "path": "{target_key}.yaml", "at": ["m"], "entry": ["{subject_id}", "user:{subject_id}"] }]);
    Repository::new(places, &[("db.yaml", "m: []\n")]).refuses(grant("user:ben", "db", json!({})), "would not have the wanted result");
}

#[test]
fn an_edit_of_a_caller_may_change_only_the_own_entry() {
    let entry = json!({ "user": "{subject_id}", "role": "{role}" });
    let record = json!({ "path": "people/{subject_id}.toml", "value": { "a": 1 } });
    let places = json!([{ "path": "t.yaml", "at": ["teams", { "name": "{target_key}" }, "m"], "entry": entry, "record": record }]);
    let places = Places::parse(&places).unwrap();
    let access = revoke("ann", "db").access;
    let at = |team: &str, more: Value| {
        [json!(["teams", { "name": team }]), more].iter().flat_map(|at| at.as_array().unwrap().clone()).collect::<Value>()
    };
    for (edit, is_allowed) in [
        (json!({ "at": at("db", json!(["m"])), "add": { "user": "Ann", "role": "a" }, "by": "user" }), true),
        (json!({ "at": at("db", json!(["m", { "user": "ann" }, "role"])), "set": "a" }), true),
        (json!({ "at": at("web", json!(["title"])), "set": "a" }), true),
        (json!({ "at": at("web", json!(["title"])), "set": "a", "anchors": "edit" }), false),
        (json!({ "at": at("db", json!(["m"])), "add": { "user": "ben", "role": "a" }, "by": "user" }), false),
        (json!({ "at": at("db", json!(["m"])), "remove": { "user": "ann", "role": "a" }, "by": "role" }), false),
        (json!({ "at": at("web", json!(["m"])), "add": { "user": "ann", "role": "a" } }), false),
        (json!({ "at": at("db", json!(["m", { "role": "a" }, "role"])), "set": "b" }), false),
        (json!({ "at": at("db", json!(["m"])), "unset": true }), false),
        (json!({ "at": at("db", json!(["name"])), "unset": true }), false),
        (json!({ "at": ["teams", { "title": "x" }, "m"], "add": { "user": "ann" } }), false),
        (json!({ "at": ["teams"], "remove": { "name": "db" } }), false),
        (json!({ "at": ["x"], "add": "teams: []", "format": "lines" }), false),
    ] {
        assert_eq!(
            places.touches_others(&access, "t.yaml", Some(&serde_json::from_value(edit.clone()).unwrap())).is_none(),
            is_allowed,
            "{edit}"
        );
    }
    let whole =
        ["t.yaml", "people/ben.toml", "people/ann.toml", "notes.md"].map(|path| places.touches_others(&access, path, None).is_some());
    assert_eq!(whole, [true, true, false, false]);
}
