//! Adds the profile of a stack to `profiles.toml`. It changes no other profile and sets no default, so no command gets another server.

use std::fs::{self, OpenOptions};
use std::io::{ErrorKind, Write};
use std::path::PathBuf;

use serde_json::json;

use super::deployed::Stack;
use crate::client::failure::Failure;
use crate::commands::start::setup::wrong;
use crate::home;

pub struct NewProfile {
    pub path: PathBuf,
    text: String,
}

impl NewProfile {
    /// `None`: the file has this profile already.
    pub fn plan(name: &str, stack: &Stack) -> Result<Option<Self>, Failure> {
        let path = home::profiles().ok_or_else(|| wrong("there is no folder for your profiles; set HOME or XDG_CONFIG_HOME"))?;
        let shown = path.display();
        let file: toml::Table = if path.exists() { crate::input::settings(&path).map_err(wrong)? } else { toml::Table::new() };
        if let Some(known) = file.get("profile").and_then(|profiles| profiles.get(name)) {
            let url = known.get("url").and_then(toml::Value::as_str).unwrap_or("no address");
            if stack.has_address(url) {
                return Ok(None);
            }
            let advice = "Choose another name with --profile, or remove that profile.";
            return Err(wrong(format!("nothing was done, because the profile {name} in {shown} is for {url}")).then(advice));
        }
        let signs = stack.parameter("CallersSignInWith") != Some("tokens");
        // An older `muster` that reads this file finds the stack only by `functions`.
        let entry = json!({ "url": stack.url, "functions": stack.name, "aws": signs });
        let entry = toml::to_string(&json!({ "profile": { name: entry } })).map_err(wrong)?;
        let text = match fs::read_to_string(&path) {
            Err(why) if why.kind() == ErrorKind::NotFound => entry,
            Ok(before) if format!("{before}\n{entry}").parse::<toml::Table>().is_ok() => format!("\n{entry}"),
            _ => return Err(wrong(format!("nothing was done, because Muster cannot extend {shown}. Add this profile yourself:\n{entry}"))),
        };
        Ok(Some(Self { path, text }))
    }

    /// It appends, so the file keeps its comments, its mode and its links.
    pub fn write(&self) -> Result<(), Failure> {
        let append = || {
            self.path.parent().map_or(Ok(()), fs::create_dir_all)?;
            OpenOptions::new().create(true).append(true).open(&self.path)?.write_all(self.text.as_bytes())
        };
        append().map_err(|why| wrong(format!("cannot write {}: {why}", self.path.display())))
    }
}
