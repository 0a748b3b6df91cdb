//! `muster set`: gives keys of files new values, or removes them.

mod by_name;

use std::path::Path;

use clap::Args;
use edits::{Action, Edit, Format, Step};
use model::decide::claim::words::asked;
use model::invisible;
use model::request::short_form::{self, WrongBecause};
use model::request::{Change, FileEdit, ValueChange, Writes, subject, text_mistake};
use model::secrets::Patterns;
use serde_json::{Value, json};

use super::assignment::{Assignment, has_json, list_edit, place, text_value, without_value};
use super::location::Location;
use super::operands::Reading;
use super::{Options, dry_run, forms, types, wrong};
use crate::client::Connection;
use crate::client::failure::Failure;
use crate::commands::base::repository::Files;
use crate::screen::Screen;

const FORMS: &str = r"By the name of a service:
  muster set shop --env staging 1.4.2 --sequence 812
  muster set shop --env staging 1.4.2@sha256:4f2a --image shop-worker

Forms of FILE and KEY:
  muster set shop.yaml image.tag=v2 replicas=3 image.digest-
  muster set shop.yaml cart.yaml image.tag=v2 prod.env TAG=v2 VERSION .=2.0
  muster set 'all.yaml#Deployment/shop' \
    'spec.template.spec.containers[name=shop].image.|tag=v2'
  muster set kustomization.yaml 'resources[^=https://example.com/base].|ref=v2'
  muster set kustomization.yaml 'resources[+]=pr-2' 'resources[-]=pr-1'
  muster set application.yaml 'spec.source.helm.values.|yaml.image.tag=v2'";

#[derive(Debug, Args)]
#[command(after_help = FORMS)]
pub struct Set {
    /// The file: from the current folder in a checkout of its repository, else from the root of the repository. With --env: the service
    file: String,
    /// KEY=TEXT sets a text, or a number or a boolean if the key has one. KEY:=JSON sets any JSON, and KEY- removes the key. [+] or [-]
    /// after KEY adds or removes an item of its list. More files can follow, each before its keys; files in a row share their keys. Write
    /// ./ before a file with = in its path. Muster changes all files or none. With --env: the version
    #[arg(required = true, value_name = "KEY=VALUE")]
    words: Vec<String>,
    /// Give a service its version in this environment; Muster finds the file and the key
    #[arg(long = "env", value_name = "ENV", conflicts_with_all = ["was", "create", "document", "format"])]
    environment: Option<String>,
    /// The image or the chart that gets the version, if the service has several: its name, or its key
    #[arg(long, value_name = "NAME", requires = "environment")]
    image: Option<String>,
    /// Change the files only if the key has this value now; with several keys, write KEY=VALUE and repeat the option
    #[arg(long, value_name = "[KEY=]VALUE")]
    was: Vec<String>,
    /// Create a missing file and the parents of a key, and add a key that looks like a typing error, or that the file has deeper
    #[arg(long)]
    create: bool,
    /// Also change a value with a YAML anchor, or inside one; its aliases then repeat the change
    #[arg(long)]
    anchors: bool,
    /// Set the values also if an environment may not get them, or if another use of the image stays behind
    #[arg(long)]
    anyway: bool,
    #[command(flatten)]
    reading: Reading,
    #[command(flatten)]
    options: Options,
}

pub async fn set(connection: &Connection, mut set: Set, screen: &Screen) -> Result<(), Failure> {
    let mut location = Location::current().map_err(wrong)?;
    let mut change = if let Some(environment) = set.environment.clone() {
        Box::pin(by_name::change(connection, &mut set, environment, screen)).await?
    } else {
        // A wrong word is reported also if the server does not answer.
        set.change(&location).map_err(wrong)?;
        location = set.options.locate(connection, location).await?;
        set.change(&location).map_err(wrong)?
    };
    if let Change::Value(value) = &mut change {
        value.anyway = set.anyway;
    }
    change.edits().iter().try_for_each(|file| invisible::check_edit(&file.edit)).map_err(wrong)?;
    let body = set.options.body(&subject::of_edits(change.edits()), members(&change));
    let asked = asked([&change], Patterns::NONE).join("; ");
    let paths = change.writes().paths();
    let files = Files(&paths);
    if !set.options.dry_run {
        let is_expected = |file: &&FileEdit| !file.edit.create && matches!(file.edit.action, Action::Set(_)) && file.edit.was != Some(None);
        let expected: Vec<FileEdit> = change.edits().iter().filter(is_expected).cloned().collect();
        let (client, to) = set.options.connect(connection, files, screen).await?;
        forms::check(&client, &to.target, &change).await.map_err(wrong)?;
        // With --wait, the round's rejection is the result.
        if !set.options.sending.wait {
            types::check(&client, &to.target, &change).await?;
        }

        set.options.send(&client, &to, body, &asked, &expected, screen).await?;
        if !set.options.sending.wait && change.edits().iter().any(|file| file.edit.order.is_some()) {
            screen.progress("An item that its list already has will be left out. With --wait, the command names it.");
        }
        return Ok(());
    }
    let diff = dry_run::rendered(&location, &change, screen)?;
    dry_run::show(connection, &set.options, files, body, &asked, diff.as_deref(), screen).await
}

/// The member `change` of the request.
fn members(change: &Change) -> Value {
    let mut members = json!({ "edits": change.edits() });
    // Only a value from `:=` can have passed the checks with such a mistake.
    for (position, file) in change.edits().iter().enumerate() {
        if text_mistake(&file.edit).is_some() && !change.keep_form().contains(&position) {
            members["edits"][position]["insist"] = json!(true);
        }
    }
    if change.accepts_doubts() {
        members["anyway"] = json!(true);
    }
    for (name, positions) in [("keep_type", change.keep_type()), ("keep_form", change.keep_form())] {
        if !positions.is_empty() {
            members[name] = json!(positions);
        }
    }
    members
}

/// The place and the action of a word. `None`: the word is a file.
fn operand(word: &str) -> Result<Option<(Vec<Step>, Action)>, String> {
    if let Some(Ok(at)) = word.strip_suffix('-').map(place) {
        return Ok(Some((at, Action::Unset)));
    }
    if !word.contains('=') || is_file(word) {
        return Ok(None);
    }
    if let Some(edit) = list_edit(word) {
        return edit.map(Some).map_err(|why| format!("{}: {why}", without_value(word)));
    }
    Assignment::parse(word)
        .map(|Assignment { at, value }| Some((at, Action::Set(value))))
        .map_err(|why| format!("{}: {why}", without_value(word)))
}

/// Whether a word with `=` is a file, such as `env=prod/values.yaml`. The file may be new, or have a `#DOCUMENT`. If the command cannot see
/// its folder, the word becomes a key, and [`edits::mistakes`] refuses that.
fn is_file(word: &str) -> bool {
    let file = word.rsplit_once('#').map_or(word, |(file, _)| file);
    let folder_with_sign = Path::new(word).ancestors().skip(1).filter(|folder| folder.to_string_lossy().contains('=')).last();
    word.starts_with("./")
        || word.starts_with("../")
        || Path::new(word).is_file()
        || Path::new(file).is_file()
        || folder_with_sign.is_some_and(Path::is_dir)
}

impl Set {
    fn change(&self, location: &Location) -> Result<Change, String> {
        let mut edits = Vec::<FileEdit>::new();
        let mut insisted = Vec::new();
        let mut files = vec![&self.file];
        let mut has_keys = false;
        let mut key_before_files = None;
        for word in &self.words {
            let Some((at, action)) = operand(word)? else {
                if has_keys {
                    files.clear();
                    key_before_files =
                        edits.last().filter(|last| last.edit.action != Action::Unset).map(|last| edits::place(&last.edit.at));
                }
                files.push(word);
                has_keys = false;
                continue;
            };
            has_keys = true;
            for file in &files {
                let hide = |why| split_value(key_before_files.as_deref(), &[*file]).unwrap_or(why);
                let FileEdit { path, edit } = self.reading.edit(location, file, at.clone(), action.clone()).map_err(hide)?;
                // A value with a space, but without quotes, must not become a file.
                if **file != self.file && edit.format.or_else(|| Format::of(&path)).is_none() {
                    return Err(hide(format!(
                        "{file} is neither KEY=TEXT nor a file whose name shows its format; for such a file, add --format"
                    )));
                }
                let edit = Edit { create: self.create, anchors: self.anchors, anchored_value: self.anchors, ..edit };
                if has_json(word) {
                    insisted.push(edits.len());
                }
                edits.push(FileEdit { path, edit });
            }
        }
        if !has_keys && let Some(why) = split_value(key_before_files.as_deref(), &files) {
            return Err(why);
        }
        if let Some((_, before_last)) = files.split_last()
            && !has_keys
            && let Some(key) = before_last.iter().copied().find(|word| **word != self.file && Format::of(word).is_none())
        {
            return Err(format!("a key and its value need = between them; write {key}=VALUE"));
        }
        if !has_keys && let Some(last) = files.last() {
            let hint = if Format::of(&self.file).is_none() { ". For the version of a service, add --env" } else { "" };
            return Err(format!("no key follows {last}; write KEY=TEXT, KEY:=JSON or KEY-, and .=TEXT for a file with one value{hint}"));
        }
        for typed in &self.was {
            expect(&mut edits, typed).map_err(|why| format!("--was {}: {why}", without_value(typed)))?;
        }

        let mut change = ValueChange { writes: Writes::of_edits(edits), ..ValueChange::default() };
        let Some(refused) = short_form::complete(&mut change, &insisted).into_iter().next() else { return Ok(Change::Value(change)) };
        Err(match &refused.cause {
            WrongBecause::Text(mistake) => forms::refusal(mistake, &change.writes.edits[refused.position].edit),
            WrongBecause::SetTwice => refused.in_words(&change.writes.edits),
        })
    }
}

/// The error for wrong words that may be the rest of the value of `key`. It omits them, because the value may be a secret.
fn split_value(key: Option<&str>, words: &[&String]) -> Option<String> {
    let key = key?;
    let looks_like_file = |word: &&String| is_file(word) || word.split('#').any(|part| Format::of(part).is_some());
    (!words.iter().all(looks_like_file)).then(|| {
        format!(
            "a word after the value of {key} is not KEY=TEXT; put a value with spaces in quotes. \
             A file needs a valid path and a key after it, and --format if its name does not show its format"
        )
    })
}

/// Adds the condition of one `--was` to the edits of its key, in all files.
fn expect(edits: &mut [FileEdit], typed: &str) -> Result<(), String> {
    let Assignment { at, value } = match &*edits {
        _ if typed.contains('=') => Assignment::parse(typed)?,
        [first, others @ ..] if others.iter().all(|other| other.edit.at == first.edit.at) => {
            Assignment { at: first.edit.at.clone(), value: text_value(typed)? }
        }
        _ => return Err("the command sets several keys; write --was KEY=VALUE".to_owned()),
    };
    let key = edits::place(&at);
    if edits.iter().any(|file| file.edit.at == at && matches!(file.edit.action, Action::Add { .. } | Action::Remove { .. })) {
        return Err(format!("an item of {key} cannot have a condition"));
    }
    let was = Some(value).filter(|value| *value != Value::Null);
    let earlier: Vec<_> = edits.iter_mut().filter(|file| file.edit.at == at).map(|file| file.edit.was.replace(was.clone())).collect();
    match earlier.first() {
        None => Err(format!("the command does not set {key}; write --was KEY=VALUE with a key that it sets")),
        Some(Some(_)) => Err(format!("{key} has two conditions; give one")),
        Some(None) => Ok(()),
    }
}

#[cfg(test)]
mod tests {
    #[test]
    fn a_syntax_error_names_the_key_without_its_value() {
        for key in ["db.password:=", "env[name=PIN].value:=", "tokens[+]:=", "users[0].password=", "db..password="] {
            let error = super::operand(&format!("{key}hunter3")).expect_err("the word is wrong");
            assert!(error.starts_with(key) && !error.contains("hunter3"), "{error}");
        }
    }
}
