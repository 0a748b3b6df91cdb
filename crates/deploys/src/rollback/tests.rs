//! Histories without a server: changes are rendered, recorded, planned back and restored.

use std::collections::BTreeMap;

use model::decide::claim::render::render;
use model::decide::settle::landed::{Judged, missing};
use model::files::{BaseFile, BaseFiles, Kind};
use model::ids::{BatchId, OperationId, PartitionKey, TargetKey};
use model::moment::Moment;
use model::request::{Change, EarlierFile, Request};
use model::secrets::Patterns;
use places::Places;
use serde_json::{Value, json};

use super::*;
use crate::recording::of_batch;

const FILE: &str = "a.yaml";

fn row(commit: usize, key: &str, old: Kept, new: Kept) -> Landed {
    Landed {
        batch_id: BatchId(commit as u64),
        entry: String::new(),
        number: 0,
        operation_id: Some(OperationId::new()),
        path: FILE.to_owned(),
        first_path: None,
        partition_key: PartitionKey::parse("default").expect("a name"),
        target_key: TargetKey::parse("default").expect("a name"),
        key: key.to_owned(),
        place: serde_json::from_value(json!({ "at": [key], "unset": true })).ok(),
        old,
        new,
        is_hold: false,
        asked_by: String::new(),
        reason: None,
        sequence: None,
        merged_at: Moment::EPOCH,
        merge_sha: Some(format!("{commit:07}")),
        old_sha: Some(format!("{:07}", commit - 1)),
        apply_status: None,
        had_failed: false,
    }
}

/// Each key begins with 1. `job` and `hold` are requests, `hand` is a commit, and `file` a commit that creates the file. `-` is no value.
fn history(story: &str) -> Vec<Landed> {
    let kept = |text: &str| if text == "-" { Kept::Missing } else { Kept::Value(text.into()) };
    let mut values = BTreeMap::new();
    let mut rows = Vec::new();
    for (number, (who, pairs)) in story.split(", ").filter_map(|change| change.split_once(' ')).enumerate() {
        for (key, new) in pairs.split(' ').filter_map(|pair| pair.split_once('=')) {
            let mut row = row(number + 1, key, kept(values.insert(key, new).unwrap_or("1")), kept(new));
            row.is_hold = who == "hold";
            row.operation_id.take_if(|_| matches!(who, "hand" | "file"));
            row.old_sha.take_if(|_| who == "file");
            rows.insert(0, row);
        }
    }
    rows
}

#[test]
fn a_commit_by_hand_gives_two_readings_only_if_its_meaning_matters() {
    let words = |steps: &[Step<'_>]| {
        Vec::from_iter(steps.iter().map(|step| format!("{}={}", step.present.key, step.to.in_words().expect("a value")))).join(" ")
    };
    for (story, expected) in [
        ("job a=2, job b=10, hand b=1", "b=10 or a=1"),
        ("job a=2, hand a=1", "a=2 or a=1"),
        ("job a=2 b=2, hand a=1 b=1", "a=2 b=2 or a=1 b=1"),
        ("job a=2, job a=3, job a=4, hand a=2", "a=4 or a=1"),
        ("job a=2, job a=3, job a=4, hand a=2, hold a=4", "a=3"),
        ("job a=2, job a=3, hand a=2, job a=4", "a=2"),
        ("job a=2, job a=3, hand a=2, job a=4, hold a=2", "a=3 or a=1"),
        ("job a=2, hand a=1, job b=2", "b=1"),
        ("job a=2, hand a=9", "a=2"),
        ("job a=2, job a=3, hold a=2", "a=1"),
        ("job a=2, job a=3, hold a=2, hand a=3", "a=2"),
        ("job a=2, hand a=-", "a=2"),
        ("job a=2 b=2, hand a=- b=-, file a=3 b=2", "a=2"),
        ("job a=2, job a=3, hand a=-, file a=3", "a=2"),
        ("job a=2, hand a=-, hand a=3", "a=(none) or a=2"),
    ] {
        let found = match of_newest(&history(story)) {
            Ok(steps) => words(&steps),
            Err(Obstacle::TwoReadings(both)) => Vec::from_iter(both.iter().map(|one| words(&one.steps))).join(" or "),
            Err(other) => format!("{other:?}"),
        };
        assert_eq!(found, expected, "{story}");
    }
}

/// The file in each commit, and its history.
struct Branch {
    texts: Vec<String>,
    rows: Vec<Landed>,
}

impl Branch {
    fn new(text: &str) -> Self {
        Self { texts: vec![text.to_owned()], rows: Vec::new() }
    }

    fn text(&self) -> &str {
        &self.texts[self.texts.len() - 1]
    }

    fn files(&self) -> BaseFiles {
        let text = Some(Ok(self.text().to_owned()));
        [(FILE.to_owned(), BaseFile { kind: Kind::File, blob_id: String::new(), sha256: None, text })].into()
    }

    fn land(&mut self, changes: Vec<Change>) -> Result<(), String> {
        let is_hold = changes[0].is_rollback();
        let members = Vec::from_iter(changes.into_iter().map(|change| (OperationId::new(), change)));
        let base = self.files();
        let rendered = render(&members, &base, &[String::new()]);
        let file = rendered.files.first().ok_or_else(|| format!("{:?}", rendered.expelled))?;
        for (number, change) in (0..).zip(of_batch(
            &Places::of_path_template("access/{target_key}/{subject_id}.json"),
            &members,
            &base,
            &rendered,
            Patterns::NONE,
        )) {
            let row = row(self.texts.len(), &change.key, change.old, change.new);
            self.rows.insert(0, Landed { number, is_hold, place: change.place, entry: change.operation.to_string(), ..row });
        }
        self.texts.extend(file.content.clone());
        let [before, after] = [&base, &self.files()].map(|now| missing(&members, &base, now, Judged::AsRendered).len());
        if after > 0 || is_hold && before == 0 { Err(format!("missing before: {before}, after: {after}")) } else { Ok(()) }
    }

    fn roll_back(&mut self) -> Result<&str, String> {
        let steps = of_newest(&self.rows).and_then(|steps| completed(steps, &self.rows)).map_err(|obstacle| format!("{obstacle:?}"))?;
        let (edits, written_in): (Vec<_>, Vec<_>) = steps.iter().filter_map(Step::edit).unzip();
        let mut change = parsed(&json!({ "edits": edits, "written_in": written_in }))?;
        assert!(!format!("{change:?} {:?}", self.rows).contains("hunter"), "{change:?}");
        let file = |commit: &str| EarlierFile::Text(self.texts[commit.parse::<usize>().expect("a number")].as_str().into());
        if let Change::Value(change) = &mut change {
            for one in &mut change.written_in {
                one.file = file(one.earlier_commit());
                one.replaced = one.replaced_commit().map(file).unwrap_or_default();
            }
        }
        if !is_from_history(&change, &self.rows) || !undoes_only_its_change(&change, &self.rows) {
            return Err("not as in the history".to_owned());
        }
        self.land(vec![change])?;
        Ok(self.text())
    }
}

fn parsed(change: &Value) -> Result<Change, String> {
    let body = serde_json::to_vec(&edits::AsWritten(&json!({ "action": "change", "subject_id": "shop", "change": change })));
    Ok(Request::parse(&body.expect("JSON")).map_err(|problems| problems.join("; "))?.change.expect("a change"))
}

fn change(mut edits: Value) -> Change {
    edits.as_array_mut().into_iter().flatten().for_each(|edit| edit["path"] = FILE.into());
    parsed(&json!({ "edits": edits })).expect("valid edits")
}

const VALUES: &str = "m:\n  # why\n  b: '1'\n  a: [x,y]\nrun: >-\n  one\n  two\npassword: hunter1 # old\nargs:\n- --token=hunter1\n- --password\n- hunter1\n- serve\n\
    env:\n- {name: DB_PASSWORD, value: hunter1}\n- name: A # first\n- name: B\n";

#[test]
fn rollbacks_restore_maps_lists_long_items_and_secrets_one_after_the_other() {
    let long = "word ".repeat(300);
    let secret = |value: &str| json!({ "name": "DB_PASSWORD", "value": value });
    let mut branch = Branch::new(VALUES);
    for edits in [
        json!([{ "at": ["new"], "set": { "k": [1, { "l": 2 }] } }, { "at": ["run"], "set": format!("{long}\nend\n") }]),
        json!([{ "at": ["m", "a"], "set": ["y", "z"], "was": ["x", "y"] }]),
        json!([{ "at": ["new", "more"], "set": 1 }]),
        json!([{ "at": ["m"], "unset": true }, { "at": ["run"], "unset": true }]),
        json!([{ "at": ["env"], "remove": { "name": "B" } }, { "at": ["env"], "add": { "name": "D" } }, { "at": ["env"], "add": { "name": "B" } }]),
        json!([{ "at": ["password"], "set": "hunter2" }]),
        json!([{ "at": ["password"], "set": "hunter3" }]),
        json!([{ "at": ["args"], "remove": "--token=hunter1" }, { "at": ["args"], "add": "--token=hunter2" }]),
        json!([{ "at": ["args"], "remove": "--password" }, { "at": ["args"], "remove": "hunter1" }]),
        json!([{ "at": ["args"], "add": long }, { "at": ["env"], "add": { "name": "C", "value": long } }]),
        json!([{ "at": ["env"], "remove": secret("hunter1") }, { "at": ["env"], "add": secret("hunter2") }]),
        json!([{ "at": ["env"], "remove": { "name": "A" } }, { "at": ["env"], "add": { "name": "A", "value": "1" } }]),
    ] {
        branch.land(vec![change(edits)]).expect("a change");
    }
    for earlier in branch.texts.clone().iter().rev().skip(1) {
        assert_eq!(branch.roll_back(), Ok(earlier.as_str()));
    }
    assert_eq!(branch.roll_back(), Err("NoEarlierValue".to_owned()));
}

#[test]
fn the_rollback_of_a_hidden_item_leaves_the_items_of_others() {
    let other = || change(json!([{ "at": ["args"], "add": "more" }]));
    let removal = |item: &str| change(json!([{ "at": ["args"], "remove": item }]));
    let with_other = |text: &str| text.replace("- serve\n", "- serve\n- more\n");
    for (item, expected) in [("--token=hunter1", Some(with_other(VALUES))), ("hunter1", None)] {
        let [mut same_batch, mut same_merge, mut later] = [VALUES; 3].map(Branch::new);
        same_batch.land(vec![other(), removal(item)]).expect("a batch");
        same_merge.land(vec![removal(item)]).expect("a batch");
        same_merge.texts[1] = with_other(same_merge.text());
        later.land(vec![removal(item)]).expect("a batch");
        later.texts.push(with_other(later.text()));
        for mut branch in [same_batch, same_merge, later] {
            assert_eq!(branch.roll_back().ok(), expected.as_deref(), "{item}");
        }
    }
}
