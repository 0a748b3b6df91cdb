//! `muster backup`: copies the folder of `muster setup`, or writes its data as SQL. Its server may run meanwhile.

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
    #[arg(required_unless_present = "sql")]
    folder: Option<PathBuf>,
    /// Write only the data, as SQL for a database server, into this new file
    #[arg(long, value_name = "FILE", conflicts_with = "folder")]
    sql: Option<PathBuf>,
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
    if let Some(file) = &options.sql {
        return write_sql(&installation, file, screen).await;
    }
    let to = std::path::absolute(options.folder.clone().unwrap_or_default())
        .map_err(|why| wrong(format!("the folder of the backup is not valid: {why}")))?;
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

async fn write_sql(installation: &Installation, file: &Path, screen: &Screen) -> Result<()> {
    let to = std::path::absolute(file).map_err(|why| wrong(format!("the file of --sql is not valid: {why}")))?;
    if to.exists() {
        return Err(wrong(format!("{} exists already; name a new file, so that no older backup is lost", to.display())));
    }
    let parent = to.parent().unwrap_or(&to);
    let mut unfinished = tempfile::NamedTempFile::new_in(parent).with_context(|| format!("cannot write in {}", parent.display()))?;
    dump(installation, unfinished.as_file_mut()).await?;
    unfinished.as_file().sync_all()?;
    unfinished.persist_noclobber(&to).with_context(|| format!("cannot name the file {}", to.display()))?;
    screen.answer(&json!({ "backup": to, "of": installation.folder }), |screen| {
        screen.say(&format!("Wrote the data to {}. Run `muster migrate` on a new database, and then load the file.", to.display()));
        if installation.running().is_some() {
            screen.say("Muster still runs, so the file lacks what happens from now on. For a move, stop Muster first.");
        }
    });
    Ok(())
}

#[cfg(unix)]
async fn dump(installation: &Installation, file: &mut fs::File) -> Result<()> {
    use own_mysql::kept::{Kept, Upgrade, backup::has_data, dump};
    let folder = &installation.folder;
    let tables = dump::Tables { migrations: "refinery_schema_history", in_use: "merge_partition" };
    if installation.running().is_some() {
        return dump::write(folder, tables, file).await;
    }
    let _lock = installation.lock()?;
    anyhow::ensure!(has_data(folder), "{} has no database", folder.display());
    own_mysql::places::keep_in(crate::home::cache()?);
    let database = Kept::start(folder, Upgrade::NotAsked, async |_: &str| anyhow::Ok(())).await?;
    let written = dump::write(folder, tables, file).await;
    written.and(database.stop().await)
}

#[cfg(not(unix))]
async fn dump(_: &Installation, _: &mut fs::File) -> Result<()> {
    Err(wrong(OF_SERVER))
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
