//! Turns FILE and KEY of a command line into the place of an edit.

use std::path::Path;

use clap::Args;
use edits::{Action, Edit, Format, Step};
use model::request::FileEdit;
use serde_json::json;

use super::assignment;
use super::location::Location;

#[derive(Debug, Args)]
pub struct FileAndKey {
    /// The file: from the current folder in a checkout of its repository, else from the root of the repository
    file: String,
    /// The key, such as image.tag or 'images[name=shop].newTag'; a dot for a file with one value
    key: String,
    #[command(flatten)]
    reading: Reading,
}

// How the files of a command are read.
#[derive(Debug, Default, Args)]
pub struct Reading {
    /// The document of a YAML file with several: KIND/NAME, or its number from 0; for one file only, write FILE#DOCUMENT
    #[arg(long)]
    document: Option<String>,
    /// yaml, json, toml, hcl, lines, env, dockerfile or text, if the name of the file does not show it
    #[arg(long, value_parser = |name: &str| serde_json::from_value::<Format>(json!(name)))]
    format: Option<Format>,
}

impl FileAndKey {
    /// An edit that only names the place.
    pub fn edit(&self, location: &Location) -> Result<FileEdit, String> {
        self.reading.edit(location, &self.file, assignment::place(&self.key)?, Action::Unset)
    }
}

impl Reading {
    pub fn edit(&self, location: &Location, file: &str, at: Vec<Step>, action: Action) -> Result<FileEdit, String> {
        let own = file.rsplit_once('#').filter(|(file, _)| Format::of(file) == Some(Format::Yaml));
        let (file, selector) = own.map_or((file, self.document.as_deref()), |(file, selector)| (file, Some(selector)));
        let path = location.repository_path(Path::new(file))?;
        model::paths::check_path(&path)?;
        let is_of_list = matches!(action, Action::Add { .. } | Action::Remove { .. });
        let format = if is_of_list { self.format } else { self.format.or_else(|| Format::guessed(&path, &at)) };
        if at.is_empty() && !is_of_list && format != Some(Format::Text) {
            return Err(format!("{path} is not a file with one value; name a key instead of the dot"));
        }
        if selector.is_some_and(|selector| selector.split('/').any(str::is_empty)) {
            return Err("a part of the document's KIND/NAME is empty; check the variable that gives it".to_owned());
        }
        let document = selector.and_then(|selector| selector.parse().ok());
        let named = if document.is_none() { selector.map(str::to_owned) } else { None };
        let edit = Edit {
            at,
            action,
            was: None,
            format,
            document,
            named,
            create: false,
            any_case: false,
            order: None,
            anchors: false,
            anchored_value: false,
        };
        Ok(FileEdit { path, edit })
    }
}
