//! What a server of `muster setup` has in addition: its folder, an operator's token, and its own MySQL.

use std::collections::BTreeMap;
use std::fs::File;
use std::path::PathBuf;

use admit::bearer::tokens::{Token, new_secret};
use anyhow::Result;
#[cfg(unix)]
pub(super) use own_mysql::kept::Upgrade;
#[cfg(unix)]
use own_mysql::{kept::Kept, places::keep_in};

use super::metrics::Metrics;
use super::settings::Sources;
use super::{Server, schema, wrong};
use crate::installation::Installation;
#[cfg(not(unix))]
pub(super) use no_database::Upgrade;
#[cfg(not(unix))]
use no_database::{Kept, keep_in};

/// The caller's name of the user who has run `muster setup`.
const OPERATOR: &str = "operator@localhost";

#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Purpose {
    Work,
    /// The server migrates nothing, and starts no round or sweep.
    DryRun,
}

pub struct Installed {
    /// Each start has a new one.
    pub token: String,
    database: Option<Kept>,
    _lock: File,
}

impl Installed {
    /// Reserves the folder. If no setting names a database, starts the MySQL of the folder.
    pub(super) async fn open(
        installation: &Installation,
        given: BTreeMap<&'static str, String>,
        upgrade: Upgrade,
        purpose: Purpose,
    ) -> Result<(Self, Sources)> {
        let lock = installation.lock()?;
        let token = new_secret();
        let mut database = None;
        let path = Some(installation.configuration()).filter(|path| path.exists());
        let mut sources = Sources::new(given, path.as_deref()).map_err(wrong)?.installed(Token::of_operator(OPERATOR, &token));
        if sources.get("DATABASE_URL").is_none() {
            // `muster setup` writes the settings last. So a folder with settings has had a database.
            #[cfg(unix)]
            if path.is_some() && !own_mysql::kept::backup::has_data(&installation.folder) {
                return Err(wrong(format!(
                    "the database of this installation is missing: {} has its settings, but no complete folder `mysql`. Nothing was changed.\n\
                     Put that folder back, or restore a backup. To begin with an empty database, move muster.toml away and run `muster setup`",
                    installation.folder.display()
                )));
            }
            keep_in(crate::home::cache()?);
            let prepare = async |url: &str| {
                migrations::apply(url).await?;
                anyhow::Ok(())
            };
            let own = database.insert(Kept::start(&installation.folder, upgrade, prepare).await?);
            if purpose == Purpose::Work && !migrations::missing(migrations::options(&own.url, &[])?).await?.is_empty() {
                migrations::apply(&own.url).await?;
            }
            sources.or("DATABASE_URL", &own.url);
        }
        sources.or("LISTEN", &format!("127.0.0.1:{}", installation.last_port().unwrap_or(0)));
        Ok((Self { token, database, _lock: lock }, sources))
    }

    /// Serves the calls of `muster setup` while `work` runs with the server's address and token. It migrates a database that is given.
    pub async fn serve_for<T>(
        installation: &Installation,
        mut given: BTreeMap<&'static str, String>,
        purpose: Purpose,
        work: impl AsyncFnOnce(String, String) -> T,
    ) -> Result<T> {
        let may_migrate = purpose == Purpose::Work && given.contains_key("DATABASE_URL");
        given.insert("LISTEN", "127.0.0.1:0".to_owned());
        let (installed, sources) = Self::open(installation, given, Upgrade::NotAsked, purpose).await?;
        let mut settings = sources.settings().map_err(wrong)?;
        settings.works = purpose == Purpose::Work;
        // A user with only the rights of a server cannot even repeat a migration.
        settings.migrate = may_migrate && schema::prepare(&settings).await.is_err();
        let server = Server::start(settings, Metrics::default(), Vec::new(), installed.data_folder()).await?;
        let done = work(server.url.clone(), installed.token.clone()).await;
        server.end().await;
        installed.end().await.map(|()| done)
    }

    /// `None`: the database is another server.
    pub(super) fn data_folder(&self) -> Option<PathBuf> {
        self.database.as_ref().map(|own| own.data.clone())
    }

    /// Returns only if the own MySQL has ended, and does not start again.
    pub(super) async fn failure(this: Option<&mut Self>) -> anyhow::Error {
        match this.and_then(|this| this.database.as_mut()) {
            Some(database) => database.keep_running().await,
            None => std::future::pending().await,
        }
    }

    pub(super) async fn end(self) -> Result<()> {
        match self.database {
            Some(database) => database.stop().await,
            None => Ok(()),
        }
    }
}

#[cfg(not(unix))]
mod no_database {
    use anyhow::{Result, anyhow};

    const MISSING: &str = "muster cannot start MySQL on this system; give the address of a database with --database";

    pub struct Kept {
        pub url: String,
        pub data: std::path::PathBuf,
    }

    pub enum Upgrade {
        NotAsked,
        Asked,
    }

    pub fn keep_in(_: std::path::PathBuf) {}

    impl Kept {
        pub async fn start(_: &std::path::Path, _: Upgrade, _: impl AsyncFnOnce(&str) -> Result<()>) -> Result<Self> {
            Err(crate::serve::wrong(MISSING))
        }

        pub async fn keep_running(&mut self) -> anyhow::Error {
            anyhow!(MISSING)
        }

        pub async fn stop(self) -> Result<()> {
            Ok(())
        }
    }
}
