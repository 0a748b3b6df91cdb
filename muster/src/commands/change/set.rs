//! `muster set`: gives keys of one file new values.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use clap::Args;
use edits::{Action, Edit, Format};
use serde_json::{Value, json};
use shared::request::FileEdit;

use super::assignment::{Assignment, text_value};
use super::location::Location;
use super::{Options, diff, show_dry_run, wrong};
use crate::client::Connection;
use crate::client::failure::{Failure, Kind};
use crate::screen::Screen;

#[derive(Debug, Args)]
pub struct Set {
    /// A YAML, JSON, TOML or HCL file: from the current folder in a Git checkout, else from the root of the repository
    file: PathBuf,
    /// A key and its text, such as image.tag=1.10 or 'images[name=shop].newTag=v2'; KEY:=JSON sets a number, a boolean or other JSON
    #[arg(required = true, value_name = "KEY=VALUE", value_parser = Assignment::parse)]
    assignments: Vec<Assignment>,
    /// Change the file only if the key has this value now; with several keys, write KEY=VALUE and repeat the option
    #[arg(long, value_name = "[KEY=]VALUE")]
    was: Vec<String>,
    /// Create the file and the parents of a key if they are missing
    #[arg(long)]
    create: bool,
    /// Number of the document in a YAML file with several documents, counted from 0
    #[arg(long, value_name = "NUMBER")]
    document: Option<usize>,
    /// yaml, json, toml or hcl, if the name of the file does not show it
    #[arg(long, value_parser = |name: &str| serde_json::from_value::<Format>(json!(name)))]
    format: Option<Format>,
    #[command(flatten)]
    options: Options,
}

pub async fn set(connection: &Connection, set: Set, screen: &Screen) -> Result<(), Failure> {
    let location = Location::current().map_err(wrong)?;
    let path = location.repository_path(&set.file).map_err(wrong)?;
    shared::paths::check_path(&path).map_err(wrong)?;
    let edits = set.edits().map_err(wrong)?;
    let in_file: Vec<FileEdit> = edits.iter().map(|edit| FileEdit { path: path.clone(), edit: edit.clone() }).collect();
    let body = set.options.body(&set.subject(&path), json!({ "edits": in_file }));
    if !set.options.dry_run {
        return set.options.send(connection, &body, &format!("{path}: {}", edits::describe(&edits)), screen).await;
    }
    let Some(before) = read(&location.root.join(&path)).map_err(|why| wrong(format!("{path} cannot be read: {why}")))? else {
        screen.progress(&format!("{path} is not in the working tree, so there is no diff. This request would be sent:"));
        show_dry_run(&body, None, screen);
        return Ok(());
    };
    let applied = edits::apply(&path, Some(&before), &[edits]);
    if let Some(Err(refusal)) = applied.outcomes.first() {
        return Err(Failure::new(Kind::No, refusal.to_string()));
    }
    let changed = applied.text.filter(|after| *after != before);
    if changed.is_none() {
        screen.progress(&format!("{path} already has these values in the working tree."));
    }
    show_dry_run(&body, Some(&changed.map(|after| diff(&path, Some(&before), Some(&after))).unwrap_or_default()), screen);
    Ok(())
}

fn read(file: &Path) -> std::io::Result<Option<String>> {
    file.try_exists()?.then(|| std::fs::read_to_string(file)).transpose()
}

impl Set {
    /// The keys are part of the subject, because applications that share a file have their own build numbers.
    fn subject(&self, path: &str) -> String {
        let keys: BTreeSet<String> = self.assignments.iter().map(|one| edits::place(&one.at)).collect();
        let document = self.document.map(|number| format!("#{number}")).unwrap_or_default();
        format!("{path}{document}:{}", Vec::from_iter(keys).join(","))
    }

    fn edits(&self) -> Result<Vec<Edit>, String> {
        let mut edits: Vec<Edit> = Vec::new();
        for Assignment { at, value } in &self.assignments {
            if edits.iter().any(|earlier| earlier.at == *at) {
                return Err(format!("{} is set twice; set it once", edits::place(at)));
            }
            edits.push(Edit {
                at: at.clone(),
                action: Action::Set(value.clone()),
                was: None,
                format: self.format,
                document: self.document,
                create: self.create,
                any_case: false,
                order: None,
                anchors: false,
            });
        }
        for typed in &self.was {
            expect(&mut edits, typed).map_err(|why| format!("--was {typed}: {why}"))?;
        }
        Ok(edits)
    }
}

/// Adds the condition of one `--was` to the edit of its key.
fn expect(edits: &mut [Edit], typed: &str) -> Result<(), String> {
    let Assignment { at, value } = match edits {
        _ if typed.contains('=') => Assignment::parse(typed)?,
        [only] => Assignment { at: only.at.clone(), value: text_value(typed)? },
        _ => return Err("the command sets several keys; write --was KEY=VALUE".to_owned()),
    };
    let key = edits::place(&at);
    let edit = edits.iter_mut().find(|edit| edit.at == at);
    let edit = edit.ok_or_else(|| format!("the command does not set {key}; write --was KEY=VALUE with a key that it sets"))?;
    match edit.was.replace(Some(value).filter(|value| *value != Value::Null)) {
        Some(_) => Err(format!("{key} has two conditions; give one")),
        None => Ok(()),
    }
}
