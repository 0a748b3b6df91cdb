//! The action `get`: reads one value from the target branch.

use api::values::{FoundValue, GetValue, NoValue};
use edits::is_single;
use model::decide::admit::route::route;
use model::files::Kind;
use model::ids::TargetKey;
use model::input_error::InputError;
use model::paths;
use model::request::FileEdit;
use model::rules::Identity;
use model::rules::rights::{About, Act, Rights};
use model::secrets::{Audience, Origin, Patterns, is_secret};
use pipeline::contents::{at_paths, texts};
use pipeline::forge::ProjectRef;
use pipeline::relay::{EffectError, Relay};
use serde_json::{Value, json};
use shared::read::partitions::{Partition, partition, unknown_partition};
use shared::read::rules::rule_sets;
use shared::read::{moves, siblings, spellings, targets};
use shared::store::Store;

use crate::answer::{Answered, OpsAnswer};
use crate::event::{Event, valid};

/// `caller` is `None` for an operator.
pub async fn value(relay: &Relay, event: Event, caller: Option<&Identity>) -> Answered {
    let GetValue { target_key, path, at, document, format } = event.read()?;
    let target = valid("target_key", TargetKey::parse(target_key))?;
    valid("path", paths::check_path(&path))?;
    let file = as_edit(json!({ "path": path, "at": at, "document": document, "format": format }))?;
    let path = &file.path;

    let readable = match readable_partition(&relay.store, caller, &target, &[(path, Some(&file.edit))]).await? {
        Ok(readable) => readable,
        Err(refusal) => return Ok(refusal),
    };
    let settings = &readable.partition.settings;

    let (head, text) = match read_at_head(relay, &ProjectRef::of(settings), path).await {
        Ok(AtHead::Text { head, text }) => (head, text),
        Ok(AtHead::NoFile { why }) => return Ok(refused(NoValue::NotFound, why)),
        Ok(AtHead::Unreadable { why }) => return Ok(refused(NoValue::Unreadable, format!("{path}: {why}"))),
        Err(EffectError::Forge(error)) => return Ok(refused(NoValue::Unavailable, error)),
        Err(EffectError::Store(error)) => return Err(error.into()),
    };

    // A secret may just have moved to this file.
    let now = partition(&relay.store, &readable.partition.key).await?;
    let secrets = now.as_ref().map_or(&settings.secrets, |now| &now.settings.secrets);
    let is_generated = paths::is_generated(path, &settings.generated_paths);
    // A refusal names the commit, too.
    Ok(shown(&file, &text, &head, secrets, readable.audience(path), is_generated).with("commit", head.into()))
}

/// What the target branch has at a path.
enum AtHead {
    Text { head: String, text: String },
    NoFile { why: String },
    Unreadable { why: String },
}

async fn read_at_head(relay: &Relay, project: &ProjectRef, path: &str) -> Result<AtHead, EffectError> {
    let branch = &project.target_branch;
    let head = pipeline::branch::follow_files(relay, project, &[path.to_owned()].into()).await?;
    let at = project.at(&*relay.forge, &head);

    let Some(found) = at_paths(at, &[path]).await?.remove(path) else {
        let why = match moves::away_from(&relay.store, &project.path, branch, path).await? {
            Some(moved) => moved.in_words(path),
            None => format!("the branch {branch} has no file {path}"),
        };
        return Ok(AtHead::NoFile { why });
    };
    if found.kind != Kind::File {
        return Ok(AtHead::NoFile { why: format!("{path} is {} on the branch {branch}; name a file", found.kind.name()) });
    }

    Ok(match texts(at, &[(path.to_owned(), found.blob_id)]).await?.remove(0) {
        Ok(text) => AtHead::Text { head, text },
        Err(why) => AtHead::Unreadable { why },
    })
}

/// The editor names a place by an edit there, and needs an action for that. This edit is never applied.
fn as_edit(mut place: Value) -> Result<FileEdit, InputError> {
    place["unset"] = true.into();
    serde_json::from_value(place.clone()).map_err(|why| wrong_place(&place, why.to_string()))
}

/// Finds the field that makes an edit with a path unreadable.
fn wrong_place(edit: &Value, why: String) -> InputError {
    let with_document = json!({ "unset": true, "at": ["key"], "document": edit["document"] });
    if serde_json::from_value::<edits::Edit>(with_document).is_err() {
        InputError::invalid("document", why)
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
    pub(super) fn may_read(&self, target: &TargetKey, path: &str) -> bool {
        self.rights.as_ref().is_none_or(|rights| rights.reads_values(&self.partition.key, target, path))
    }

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

pub(super) fn selects_by_value(step: &edits::Step) -> bool {
    matches!(step, edits::Step::Item(pairs) if pairs.keys().any(|key| key != "name"))
}

pub fn refused(code: NoValue, reason: impl std::fmt::Display) -> OpsAnswer {
    OpsAnswer::refused(reason, Value::Null).with("code", json!(code))
}
