//! Random edits at any place in random files, compared with their effect on plain JSON values.

use std::collections::BTreeSet;

use edits::{Action, Cause, Edit, Format, Order, Refusal, Step, apply};
use proptest::collection::{btree_map, vec};
use proptest::prelude::*;
use proptest::sample::select;
use proptest::test_runner::RngSeed;
use serde_json::{Map, Value, json};

const KEYS: [&str; 6] = ["a", "b", "c", "name", "on", "x: y"];

fn key() -> impl Strategy<Value = String> {
    select(&KEYS[..]).prop_map(str::to_owned)
}

fn single() -> impl Strategy<Value = Value> {
    prop_oneof![4 => select(&["ann", "ben", "- x", "it's", "a: b", "ü", "#x"][..]).prop_map(Value::from), 1 => (1..4_i64).prop_map(Value::from)]
}

fn person() -> impl Strategy<Value = Value> {
    (select(&["ann", "ben", "cat"][..]), single()).prop_map(|(name, role)| json!({"name": name, "role": role}))
}

fn value() -> impl Strategy<Value = Value> {
    let list = prop_oneof![vec(single(), 0..4), vec(person(), 1..4)].prop_map(Value::from);
    prop_oneof![single(), list].prop_recursive(3, 24, 4, |inner| map(inner).prop_map(Value::Object))
}

fn map(inner: impl Strategy<Value = Value>) -> impl Strategy<Value = Map<String, Value>> {
    btree_map(key(), inner, 0..5).prop_map(|pairs| pairs.into_iter().collect())
}

fn edit() -> impl Strategy<Value = Edit> {
    let step = prop_oneof![
        5 => key().prop_map(Step::Key),
        1 => select(&["ann", "ben"][..]).prop_map(|name| Step::Item(Map::from_iter([("name".to_owned(), name.into())]))),
    ];
    let item = prop_oneof![3 => single(), 1 => person()];
    let action = prop_oneof![
        4 => item.clone().prop_map(|value| Action::Add { value, by: None }),
        3 => item.prop_map(|value| Action::Remove { value, by: None }),
        3 => prop_oneof![3 => single(), 1 => value()].prop_map(Action::Set),
        2 => Just(Action::Unset),
    ];
    (vec(step, 0..3), key(), action).prop_map(|(mut at, last, action)| {
        at.push(Step::Key(last));
        Edit {
            at,
            action,
            was: None,
            format: None,
            document: None,
            create: false,
            any_case: false,
            order: Some(Order::Append),
            anchors: false,
            named: None,
            anchored_value: false,
        }
    })
}

/// The effect of an edit on a value. `None`: it must be refused.
fn follow(value: &Value, at: &[Step], edit: &Edit) -> Option<Value> {
    let takes_away = matches!(edit.action, Action::Remove { .. } | Action::Unset);
    let Some((step, rest)) = at.split_first() else { return act(value, edit) };
    let makes = edit.create || rest.is_empty() && matches!(edit.action, Action::Set(_));
    let mut value = match (value, step) {
        (Value::Null, _) if takes_away => return Some(Value::Null),
        (Value::Null, _) if !makes => return None,
        (Value::Null, Step::Key(_)) => json!({}),
        (Value::Null, Step::Item(_)) => json!([]),
        (value, _) => value.clone(),
    };
    let missing = |make: &dyn Fn() -> Value| match () {
        () if takes_away => Some(None),
        () if makes => follow(&make(), rest, edit).map(Some),
        () => None,
    };
    match (&mut value, step) {
        (Value::Object(pairs), Step::Key(key)) => match pairs.get(key) {
            Some(_) if rest.is_empty() && edit.action == Action::Unset => drop(pairs.remove(key)),
            Some(inner) => drop(pairs.insert(key.clone(), follow(inner, rest, edit)?)),
            None => drop(missing(&|| Value::Null)?.map(|new| pairs.insert(key.clone(), new))),
        },
        (Value::Array(items), Step::Item(pairs)) => {
            let wanted = Value::Object(pairs.clone());
            let found: Vec<usize> = (0..items.len()).filter(|at| fits(&items[*at], &wanted)).collect();
            match found[..] {
                [at] => items[at] = follow(&items[at], rest, edit)?,
                [] => items.extend(missing(&|| wanted.clone())?),
                _ => return None,
            }
        }
        _ => return None,
    }
    Some(value)
}

/// An edit that changes the pair by which it selects an item cannot be repeated.
fn changes_selector(edit: &Edit) -> bool {
    let ([.., Step::Item(pairs), Step::Key(key)], Action::Set(value)) = (&edit.at[..], &edit.action) else { return false };
    pairs.get(key).is_some_and(|selects| selects != value)
}

fn act(value: &Value, edit: &Edit) -> Option<Value> {
    match (&edit.action, value) {
        (Action::Add { value: new, .. }, Value::Null) => Some(json!([new])),
        (Action::Add { value: new, .. }, Value::Array(items)) => {
            let new = (!items.iter().any(|item| fits(item, new))).then_some(new);
            Some(items.iter().chain(new).cloned().collect())
        }
        (Action::Remove { value: gone, .. }, Value::Array(items)) => Some(items.iter().filter(|item| !fits(item, gone)).cloned().collect()),
        (Action::Remove { .. }, Value::Null) => Some(Value::Null),
        (Action::Set(new), old) if new == old => Some(new.clone()),
        (Action::Set(_), Value::Array(items)) if !items.is_empty() => None,
        (Action::Set(_), Value::Object(pairs)) if !pairs.is_empty() => None,
        (Action::Set(new), _) => Some(new.clone()),
        _ => None,
    }
}

fn fits(item: &Value, wanted: &Value) -> bool {
    match (item, wanted) {
        (Value::Object(item), Value::Object(wanted)) => {
            wanted.iter().all(|(key, value)| item.get(key).is_some_and(|held| fits(held, value)))
        }
        _ => item == wanted,
    }
}

/// The value as a file, with comments if the format has them.
fn write(format: Format, style: u8, value: &Value) -> String {
    let noted = |text: String| text.lines().map(|line| format!("{line}  # note\n# line\n")).collect::<String>();
    let text = match (format, style) {
        (Format::Toml, _) => toml::to_string(value).expect("TOML"),
        (Format::Yaml, 0) => serde_saphyr::to_string(value).expect("YAML"),
        (Format::Yaml, 1) => noted(serde_saphyr::to_string(value).expect("YAML")),
        (_, 2) => serde_json::to_string(value).expect("JSON"),
        _ => serde_json::to_string_pretty(value).expect("JSON"),
    };
    if style == 3 { text.replace('\n', "\r\n") } else { text }
}

fn read(format: Format, text: &str) -> Option<Value> {
    match format {
        Format::Yaml => crate::team::yaml(text),
        Format::Toml => toml::from_str(text).ok(),
        _ => serde_json::from_str(text).ok(),
    }
}

/// Without empty values, and with sorted lists: an entry that comes back is at the end of its list.
fn essence(value: &Value) -> Option<Value> {
    match value {
        Value::Null => None,
        Value::Array(items) => {
            let mut items: Vec<Value> = items.iter().filter_map(essence).collect();
            items.sort_by_key(ToString::to_string);
            items.dedup();
            (!items.is_empty()).then_some(Value::Array(items))
        }
        Value::Object(pairs) => {
            let pairs: Map<_, _> = pairs.iter().filter_map(|(key, value)| Some((key.clone(), essence(value)?))).collect();
            (!pairs.is_empty()).then_some(Value::Object(pairs))
        }
        single => Some(single.clone()),
    }
}

/// The places in a TOML file without a line of their own: lists of `[[tables]]`, and tables that exist only in the headers of
/// their own tables. They disappear with their last table, because TOML cannot write them empty. Positions in lists do not count.
fn unnamed(value: &Value, at: &mut Vec<String>, found: &mut BTreeSet<Vec<String>>) {
    let is_table = |value: &Value| match value {
        Value::Object(_) => true,
        Value::Array(items) => !items.is_empty() && items.iter().all(Value::is_object),
        _ => false,
    };
    if !is_table(value) {
        return;
    }
    match value {
        Value::Array(items) => {
            found.insert(at.clone());
            items.iter().for_each(|item| unnamed_below(item, at, found));
        }
        Value::Object(pairs) if !pairs.is_empty() && pairs.values().all(is_table) => {
            found.insert(at.clone());
            unnamed_below(value, at, found);
        }
        other => unnamed_below(other, at, found),
    }
}

fn unnamed_below(value: &Value, at: &mut Vec<String>, found: &mut BTreeSet<Vec<String>>) {
    for (key, value) in value.as_object().into_iter().flatten() {
        at.push(key.clone());
        unnamed(value, at, found);
        at.pop();
    }
}

/// The value without those of these places that are empty now.
fn without_empty(value: &Value, at: &mut Vec<String>, places: &BTreeSet<Vec<String>>) -> Value {
    match value {
        Value::Object(pairs) => {
            let mut said = Map::new();
            for (key, value) in pairs {
                at.push(key.clone());
                let value = without_empty(value, at, places);
                if !(places.contains(at) && (value == json!({}) || value == json!([]))) {
                    said.insert(key.clone(), value);
                }
                at.pop();
            }
            said.into()
        }
        Value::Array(items) => items.iter().map(|item| without_empty(item, at, places)).collect(),
        single => single.clone(),
    }
}

proptest! {
    #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(1), failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn each_edit_makes_exactly_the_described_change(
        format in select(&[Format::Yaml, Format::Json, Format::Toml][..]), style in 0..4_u8, start in map(value()), edits in vec(edit(), 1..10), create in any::<bool>(),
    ) {
        let start = Value::Object(start);
        let text = write(format, style, &start);
        prop_assert_eq!(read(format, &text), Some(start.clone()));
        let edits: Vec<Edit> = edits.into_iter().map(|edit| Edit { format: Some(format), create, ..edit }).collect();
        let members: Vec<Vec<Edit>> = edits.iter().map(|edit| vec![edit.clone()]).collect();
        let applied = apply("file", Some(&text), &members);
        let mut expected = start.clone();
        for (edit, outcome) in edits.iter().zip(&applied.outcomes) {
            // TOML cannot write some values at some places. There a refusal is right, and a wrong value never is.
            if format == Format::Toml && matches!(outcome, Err(Refusal { cause: Cause::NotWritable { .. }, .. })) {
                continue;
            }
            let next = if changes_selector(edit) { None } else { follow(&expected, &edit.at, edit) };
            prop_assert_eq!(outcome.is_ok(), next.is_some(), "{:?} on {}: {:?}\n{}", edit, expected, outcome, text);
            if let (Ok(result), Some(next)) = (outcome, &next) {
                prop_assert_eq!(result.changed, *next != expected, "{:?} on {}", edit, expected);
            }
            expected = next.unwrap_or(expected);
        }
        let after = applied.text.expect("the file");
        let mut unsayable = BTreeSet::new();
        if format == Format::Toml {
            unnamed_below(&start, &mut Vec::new(), &mut unsayable);
        }
        let sayable = |value: &Value| without_empty(value, &mut Vec::new(), &unsayable);
        prop_assert_eq!(read(format, &after).as_ref().map(sayable), Some(sayable(&expected)), "{}\n{}", text, after);

        if create {
            return Ok(()); // Parents that an edit created stay.
        }
        let back: Vec<Vec<Edit>> = applied.outcomes.iter().rev().flatten().map(|result| result.inverse.clone()).collect();
        let undone = apply("file", Some(&after), &back);
        prop_assert!(undone.outcomes.iter().all(Result::is_ok), "{:?}\n{}", undone.outcomes, after);
        prop_assert_eq!(essence(&read(format, &undone.text.expect("the file")).expect("a readable file")), essence(&start), "{}", text);
    }
}
