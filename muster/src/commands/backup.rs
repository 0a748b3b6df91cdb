//! `muster backup`: copies the folder of `muster setup`, also while its server runs.

use std::fs;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result};
use clap::Args;
use serde_json::json;

use crate::installation::Installation;
use crate::screen::Screen;
use crate::serve::wrong;

#[derive(Debug, Args)]
pub struct Backup {
    /// A new folder for the copy
    folder: PathBuf,
    /// The settings of the installation [default: those that `muster setup` wrote for this checkout]
    #[arg(long, value_name = "FILE", env = "MUSTER_CONFIG")]
    config: Option<PathBuf>,
}

const OF_SERVER: &str = "For a database server, use `mysqldump --single-transaction` or the backups of your provider";

/// The copy gets its name only when it is complete.
pub async fn backup(options: &Backup, screen: &Screen) -> Result<()> {
    let installation = options.config.as_deref().map_or_else(Installation::of_checkout, Installation::with_configuration);
    let installation = installation
        .ok_or_else(|| wrong(format!("run this in a checkout for which `muster setup` was run, or give --config. {OF_SERVER}")))?;
    let settings: toml::Table = crate::input::settings(&installation.configuration()).map_err(wrong)?;
    if settings.contains_key("database_url") {
        return Err(wrong(format!("this installation keeps its data in another MySQL. {OF_SERVER}")));
    }
    let to = std::path::absolute(&options.folder).map_err(|why| wrong(format!("the folder of the backup is not valid: {why}")))?;
    if fs::read_dir(&to).map_or(to.exists(), |mut entries| entries.next().is_some()) {
        return Err(wrong(format!("{} exists already; name a new folder, so that no older backup is lost", to.display())));
    }
    let parent = to.parent().unwrap_or(&to);
    fs::create_dir_all(parent).with_context(|| format!("cannot create {}", parent.display()))?;
    let unfinished = tempfile::Builder::new().prefix(".muster-backup-").tempdir_in(parent);
    let unfinished = unfinished.with_context(|| format!("cannot write in {}", parent.display()))?;
    installation.copy_settings(unfinished.path()).with_context(|| format!("cannot write in {}", parent.display()))?;
    copy_data(&installation, unfinished.path()).await?;
    fs::rename(unfinished.path(), &to).with_context(|| format!("cannot name the folder {}", to.display()))?;
    fs::File::open(parent)?.sync_all()?;
    screen.answer(&json!({ "backup": to, "of": installation.folder }), |screen| {
        screen.say(&format!("Copied the data and the settings to {}. The copy contains the token of the forge.", to.display()));
        screen.say(&format!("To restore it, stop `muster serve`, and replace {} by the copy.", installation.folder.display()));
    });
    Ok(())
}

#[cfg(unix)]
async fn copy_data(installation: &Installation, to: &Path) -> Result<()> {
    use own_mysql::kept::backup::{copy_running, copy_stopped};
    if installation.running().is_some() {
        return copy_running(&installation.folder, to).await;
    }
    let _lock = installation.lock()?;
    copy_stopped(&installation.folder, to).await
}

#[cfg(not(unix))]
async fn copy_data(_: &Installation, _: &Path) -> Result<()> {
    Err(wrong(OF_SERVER))
}
