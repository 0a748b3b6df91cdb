//! Copies the data of a folder as they are at one moment.

use std::path::Path;

use anyhow::{Context, Result, ensure};
use mysql_async::Value;
use mysql_async::prelude::Queryable;

use super::{DATA, UNFINISHED, connect, short_socket, stop_earlier, upgrade};
use crate::datadir;

/// Whether the folder has a complete database.
pub fn has_data(folder: &Path) -> bool {
    folder.join(DATA).exists() && !folder.join(UNFINISHED).exists()
}

/// The running server of `folder` makes the copy, and goes on with its work. `to` is an absolute path, and gets the layout of `folder`.
///
/// # Errors
/// If the server does not answer, lacks its plugin `clone`, or cannot write there.
pub async fn copy_running(folder: &Path, to: &Path) -> Result<()> {
    let (socket, _link) = short_socket(folder)?;
    let mut connection = connect(&socket).await.context("Muster's MySQL does not answer; try again when the server has started")?;
    let plugin: Option<u8> = connection.query_first("SELECT 1 FROM information_schema.plugins WHERE plugin_name = 'clone'").await?;
    if plugin.is_none() {
        let installed = connection.query_drop("INSTALL PLUGIN clone SONAME 'mysql_clone.so'").await;
        installed.context("this MySQL cannot copy its data while it runs; stop `muster serve`, and try again")?;
    }
    let copy = to.join(DATA);
    let path = Value::from(copy.to_str().context("the path of the backup is not UTF-8")?).as_sql(false);
    connection.query_drop(format!("CLONE LOCAL DATA DIRECTORY = {path}")).await.context("MySQL could not copy its data")?;
    connection.disconnect().await?;
    Ok(upgrade::copy_record(&folder.join(DATA), &copy)?)
}

/// As [`copy_running`], for a caller that is the only user of the folder.
///
/// # Errors
/// If the folder has no database, or a file cannot be copied.
pub async fn copy_stopped(folder: &Path, to: &Path) -> Result<()> {
    ensure!(has_data(folder), "{} has no database", folder.display());
    stop_earlier(&folder.join(DATA)).await?;
    datadir::copy_durably(&folder.join(DATA), &to.join(DATA)).context("the data cannot be copied; is the disk full?")
}
