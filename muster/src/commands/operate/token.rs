//! `muster token`: makes an API token, or lists those of a file.

use std::path::PathBuf;
use std::process::ExitCode;

use admit::bearer::tokens::{Token, new_secret};
use anyhow::Result;
use clap::Args;
use model::ids::Principal;
use serde_json::json;

use crate::input;
use crate::installation::Installation;
use crate::screen::Screen;
use crate::serve::{tokens_in, wrong};

/// A user who types one of these words probably means a subcommand.
const VERBS: [&str; 12] = ["list", "ls", "show", "help", "add", "create", "new", "delete", "remove", "rm", "revoke", "rotate"];
const UNKNOWN_FILE: &str = "the file that `muster serve --config` reads, or that `muster setup --callers` stores in your stack";

#[derive(Debug, Args)]
pub struct TokenOptions {
    /// Name of the caller who uses the token, or `list` to show the existing tokens
    #[arg(value_parser = |name: &str| Principal::parse(name))]
    name: Principal,
    /// The caller is an operator
    #[arg(long)]
    operator: bool,
    /// Make the token, also if its name is a word such as `list`
    #[arg(long)]
    create: bool,
    /// The file with the entries of the tokens [default: in a checkout, the file of `muster setup`]
    #[arg(long, value_name = "FILE", env = "MUSTER_CONFIG")]
    config: Option<PathBuf>,
}

impl TokenOptions {
    fn file(&self) -> Option<PathBuf> {
        self.config.clone().or_else(|| Installation::of_checkout().map(|found| found.configuration()))
    }
}

pub fn token(options: &TokenOptions, screen: &Screen) -> Result<ExitCode> {
    match options.name.as_str() {
        name if options.create || !VERBS.contains(&name) => create(options, screen),
        "list" | "ls" if !options.operator => list(options, screen)?,
        name => {
            return Err(wrong(format!(
                "nothing was done, because `{name}` may be a command or a name.\n\
                 To make a token with this name: muster token {name} --create\n\
                 To see the tokens: muster token list. To end one, delete its entry in that file."
            )));
        }
    }
    Ok(ExitCode::SUCCESS)
}

fn list(options: &TokenOptions, screen: &Screen) -> Result<()> {
    let path = options.file();
    let path =
        path.ok_or_else(|| wrong("Muster is not set up here; name the server's settings, or a stack's callers, with --config FILE"))?;
    let tokens = input::unicode(&path).and_then(|text| tokens_in(&text)).map_err(|why| wrong(format!("{}: {why}", path.display())))?;
    let listed = Vec::from_iter(tokens.iter().map(|one| json!({ "name": one.name, "operator": one.operator, "sha256": one.sha256() })));
    screen.answer(&json!({ "file": path.display().to_string(), "tokens": listed }), |screen| {
        screen.progress(&format!("API tokens in {}: {}", path.display(), tokens.len()));
        let row = |one: &Token| [one.name.clone(), if one.operator { "operator" } else { "caller" }.to_owned(), one.sha256()];
        screen.table(&["NAME", "ROLE", "SHA256"], tokens.iter().map(row));
    });
    Ok(())
}

fn create(options: &TokenOptions, screen: &Screen) {
    let secret = new_secret();
    let name = options.name.as_str();
    let token = if options.operator { Token::of_operator(name, &secret) } else { Token::of(name, &secret) };
    let entry = token.to_toml();
    let file = options.file().map_or_else(|| UNKNOWN_FILE.to_owned(), |path| path.display().to_string());
    screen.answer(&json!({ "name": options.name, "token": secret, "operator": options.operator, "configuration": entry }), |screen| {
        eprintln!("This is the token. Muster does not show it again. The caller sets MUSTER_TOKEN to it:");
        screen.say(&secret);
        eprintln!("\nAdd this entry at the end of {file}. Muster needs no restart:\n{entry}");
    });
}
