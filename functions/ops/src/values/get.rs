//! The action `get`: reads one value from the target branch.

use api::values::{FoundValue, NoValue};
use edits::is_single;
use model::decide::admit::route::route;
use model::files::Kind;
use model::ids::{OperationId, TargetKey};
use model::input_error::InputError;
use model::paths;
use model::request::{Change, FileEdit, Writes};
use model::rules::Identity;
use model::rules::rights::{About, Act, Rights};
use model::secrets::{Audience, Origin, Patterns, is_secret};
use model::state::Action;
use pipeline::contents::base;
use pipeline::forge::ProjectRef;
use pipeline::relay::{EffectError, Relay};
use serde_json::{Value, json};
use shared::read::partitions::{Partition, partition, unknown_partition};
use shared::read::rules::rule_sets;
use shared::read::{moves, siblings, spellings, targets};
use shared::store::Store;

use crate::answer::{Answered, OpsAnswer};
use crate::fields::Fields;

/// `caller` is `None` for an operator.
pub async fn value(relay: &Relay, mut fields: Fields, caller: Option<&Identity>) -> Answered {
    let target = fields.needed_id("target_key", TargetKey::parse);
    let mut edit = json!({ "unset": true });
    for name in ["path", "at", "document", "format"] {
        edit[name] = fields.value_or_null(name).unwrap_or_default();
    }
    let path = edit["path"].clone();
    let file = serde_json::from_value::<FileEdit>(edit.clone()).map_err(|why| match path {
        serde_json::Value::Null => InputError::missing("path", why.to_string()),
        serde_json::Value::String(_) => wrong_place(&edit, why.to_string()),
        _ => InputError::invalid("path", why.to_string()),
    });
    let file = file.and_then(|file| paths::check_path(&file.path).map(|()| file).map_err(|why| InputError::invalid("path", why)));
    let file = file.map_err(|error| fields.all_wrong([error])).ok();
    let (target, file) = fields.checked(target.zip(file))?;
    let path = &file.path;
    let readable = match readable_partition(&relay.store, caller, &target, &[(path, Some(&file.edit))]).await? {
        Ok(readable) => readable,
        Err(refusal) => return Ok(refusal),
    };
    let found = &readable.partition;
    let project = ProjectRef::of(&found.settings);
    let places = found.settings.places();
    let members = vec![(OperationId::new(), Change::of(Action::Change, Writes::of_edits(vec![file.clone()])))];
    let read = match pipeline::branch::follow_files(relay, &project, &[path.clone()].into()).await {
        Ok(head) => base(project.at(&*relay.forge, &head), &places, &members).await.map(|mut files| (head, files.remove(path))),
        Err(EffectError::Forge(error)) => Err(error),
        Err(EffectError::Store(error)) => return Err(error.into()),
    };
    if let Ok((_, Some(found))) = &read
        && found.kind != Kind::File
    {
        return Ok(refused(
            NoValue::NotFound,
            format!("{path} is {} on the branch {}; name a file", found.kind.name(), project.target_branch),
        ));
    }

    // A secret may just have moved to this file.
    let secrets = partition(&relay.store, &found.key).await?.map_or_else(|| found.settings.secrets.clone(), |now| now.settings.secrets);
    Ok(match read.map(|(head, found)| (head, found.and_then(|found| found.text))) {
        // A refusal names the commit, too.
        Ok((head, Some(Ok(text)))) => {
            let is_generated = paths::is_generated(path, &found.settings.generated_paths);
            shown(&file, &text, &head, &secrets, readable.audience(path), is_generated).with("commit", head.into())
        }
        Ok((_, Some(Err(why)))) => refused(NoValue::Unreadable, format!("{path}: {why}")),
        Ok((_, None)) => match moves::away_from(&relay.store, &project.path, &project.target_branch, path).await? {
            Some(moved) => refused(NoValue::NotFound, moved.in_words(path)),
            None => refused(NoValue::NotFound, format!("the branch {} has no file {path}", project.target_branch)),
        },
        Err(error) => refused(NoValue::Unavailable, error),
    })
}

/// Finds the field that makes an edit with a path unreadable.
fn wrong_place(edit: &Value, why: String) -> InputError {
    let with_document = json!({ "unset": true, "at": ["key"], "document": edit["document"] });
    if edit["at"].is_null() {
        InputError::missing("at", why)
    } else if serde_json::from_value::<Vec<edits::Step>>(edit["at"].clone()).is_err() {
        InputError::invalid("at", why)
    } else if serde_json::from_value::<edits::Edit>(with_document).is_err() {
        InputError::invalid("document", why)
    } else if serde_json::from_value::<Option<edits::Format>>(edit["format"].clone()).is_err() {
        InputError::invalid("format", why)
    } else {
        // The fields do not fit each other.
        InputError::general(why)
    }
}

/// A partition, and the caller who reads in it.
pub struct Readable<'c> {
    pub partition: Partition,
    /// `None`: an operator.
    pub rights: Option<Rights<'c>>,
}

impl Readable<'_> {
    pub fn audience(&self, path: &str) -> Audience {
        self.rights.as_ref().map_or(Audience::Trusted, |rights| rights.audience(self.partition.key.as_str(), path))
    }
}

/// The partition of these files, or the refusal if the caller may not read one of the places.
pub async fn readable_partition<'c>(
    store: &Store,
    caller: Option<&'c Identity>,
    target: &TargetKey,
    places: &[(&str, Option<&edits::Edit>)],
) -> Answered<Result<Readable<'c>, OpsAnswer>> {
    let target = spellings::target(store, target).await?;
    let Some(home) = targets::home(store, &target).await? else {
        return Ok(Err(refused(NoValue::NotFound, format!("there is no target {target}"))));
    };
    let files: Vec<&str> = places.iter().map(|(path, _)| *path).collect();
    let key = match route(&target, &home, &siblings::of_target(store, &target).await?, &files) {
        Ok(key) => key,
        Err(why) => return Ok(Err(refused(NoValue::Forbidden, why))),
    };
    let Some(found) = partition(store, &key).await? else { return Ok(Err(refused(NoValue::NotFound, unknown_partition(&key)))) };
    if let Some(path) = files.iter().find(|path| found.settings.closed || !paths::is_allowed(path, &found.settings.allowed_prefixes)) {
        return Ok(Err(refused(NoValue::Forbidden, format!("{path} lies outside the folders that requests for {target} may change"))));
    }
    let Some(caller) = caller else { return Ok(Ok(Readable { partition: found, rights: None })) };
    let rights = Rights::new(caller, rule_sets(store).await?);
    for &(path, edit) in places {
        let (act, why) = if edit.is_some() && found.settings.places().touches_access(path, edit) {
            (Act::ReadAccessInFile, "it is part of an access, which only operators read in the file")
        } else {
            (Act::ReadValue, "readers may, and callers whom a rule lets ask for or approve a change of this file")
        };
        if !rights.may(act, &About::file(&key, &target, path)) {
            return Ok(Err(refused(NoValue::Forbidden, format!("{} may not read this value of {path}: {why}", caller.name()))));
        }
    }
    Ok(Ok(Readable { partition: found, rights: Some(rights) }))
}

fn shown(
    FileEdit { path, edit }: &FileEdit,
    text: &str,
    commit: &str,
    patterns: &Patterns,
    audience: Audience,
    is_generated: bool,
) -> OpsAnswer {
    let place = format!("{path}: {}", edits::place(&edit.at));
    let origin = Origin::of_file(path, text, edit, patterns);
    let file = patterns.in_file(path, origin);
    let found = edits::value_at(path, text, edit).map(|found| found.map(|value| edits::written(&value).map(Value::from).unwrap_or(value)));

    let is_hidden = match &found {
        Ok(Some(value)) if is_single(value) && !value.is_null() => is_secret(&edit.at, value, file.read_by(audience)),
        // Another answer would tell whether the selector has guessed a value, or its beginning.
        _ => edit.at.iter().any(selects_by_value),
    };
    if audience == Audience::Wide && is_hidden {
        let why = "you may only read versions, images, digests, booleans and small numbers in this file; read the value with Git, \
                   or ask an operator to declare the key with `muster partition set --plain`, unless it is secret";
        return refused(NoValue::Forbidden, format!("{place}: {why}"));
    }

    match found {
        Ok(Some(value)) if (is_single(&value) || origin == Origin::InSecret) && is_secret(&edit.at, &value, file) => {
            refused(NoValue::Forbidden, format!("{place}: the value is secret or encrypted, so Muster does not show it; read it with Git"))
        }
        Ok(Some(value)) if !is_single(&value) => refused(NoValue::Unreadable, format!("{place}: this is a list or a map; name one value")),
        Ok(None | Some(Value::Null)) => refused(NoValue::NotFound, format!("{place}: there is no value")),
        Ok(Some(value)) => OpsAnswer::done(&FoundValue { value, commit: commit.to_owned(), is_generated }),
        Err(refusal) => refused(NoValue::Unreadable, refusal),
    }
}

fn selects_by_value(step: &edits::Step) -> bool {
    matches!(step, edits::Step::Item(pairs) if pairs.keys().any(|key| key != "name"))
}

pub fn refused(code: NoValue, reason: impl std::fmt::Display) -> OpsAnswer {
    OpsAnswer::refused(reason, Value::Null).with("code", json!(code))
}
