//! `muster migrate`: updates the schema, and sets the rights of the server.

use std::path::PathBuf;
use std::process::ExitCode;

use anyhow::Result;
use clap::Args;
use migrations::MigrationError;
use serde_json::json;

use crate::screen::Screen;
use crate::serve::wrong;

#[derive(Debug, Args)]
pub struct MigrateOptions {
    /// mysql://user:password@host:port/database; another host gets TLS, unless the URL ends with ?require_ssl=false
    #[arg(long, env = "DATABASE_URL", hide_env_values = true, value_name = "URL")]
    database: String,
    /// A PEM file of certificate authorities to trust in addition to the public ones
    #[arg(long, env = "DATABASE_CA", value_name = "FILE")]
    authorities: Option<PathBuf>,
    /// Give this database user the rights that `muster serve` needs, and end its right to write to all tables
    #[arg(long, value_name = "USER[@HOST]")]
    serve_user: Option<String>,
    /// Has no effect; the manual of 0.7.0 tells scripts to give it
    #[arg(long = "fence", hide = true)]
    _fence: bool,
}

pub async fn migrate(options: MigrateOptions, screen: &Screen) -> Result<ExitCode> {
    // `rds` names authorities that are always trusted, as in the functions.
    let authorities = match options.authorities.filter(|path| path.as_os_str() != "rds") {
        Some(path) => {
            std::fs::read(&path).map_err(|why| wrong(format!("cannot read the certificate authorities in {}: {why}", path.display())))?
        }
        None => Vec::new(),
    };
    let explained = |error| match error {
        MigrationError::Malformed | MigrationError::NoDatabase => wrong(error),
        other => other.into(),
    };
    if let Some(warning) = migrations::server_warning(&options.database, &authorities).await.map_err(explained)? {
        screen.progress(&format!("warning: {warning}"));
    }
    let applied = migrations::apply_trusting(&options.database, &authorities).await.map_err(explained)?;
    match applied.as_slice() {
        [] => screen.say("the schema is up to date"),
        names => screen.say(&format!("applied {}", names.join(", "))),
    }
    if let Some(user) = &options.serve_user {
        migrations::grant_to_server(&options.database, &authorities, user).await?;
        screen.say(&format!("{user} has the rights that `muster serve` needs"));
    }
    screen.answer(&json!({ "applied": applied }), |_| {});
    Ok(ExitCode::SUCCESS)
}
