//! `muster token`: makes an API token.

use std::process::ExitCode;

use admit::bearer::tokens::{Token, new_secret};
use anyhow::Result;
use clap::Args;
use model::ids::Principal;
use serde_json::json;

use crate::screen::Screen;

#[derive(Debug, Args)]
pub struct TokenOptions {
    /// Name of the caller who uses the token
    #[arg(value_parser = |name: &str| Principal::parse(name))]
    name: Principal,
    /// The caller is an operator
    #[arg(long)]
    operator: bool,
}

pub fn token(options: &TokenOptions, screen: &Screen) -> Result<ExitCode> {
    let secret = new_secret();
    let name = options.name.as_str();
    let token = if options.operator { Token::of_operator(name, &secret) } else { Token::of(name, &secret) };
    let entry = token.to_toml();
    screen.answer(&json!({ "name": options.name, "token": secret, "operator": options.operator, "configuration": entry }), |screen| {
        eprintln!("This is the token. Muster does not show it again. The caller sets MUSTER_TOKEN to it:");
        screen.say(&secret);
        eprintln!("\nAdd this entry to the file that `muster serve --config` reads, or that `muster setup --callers` stores in your stack:\n{entry}");
    });
    Ok(ExitCode::SUCCESS)
}
