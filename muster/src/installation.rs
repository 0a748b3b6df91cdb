//! The folder that `muster setup` makes for a repository. It is outside the checkout, and only its owner can enter it.

use std::fs::{self, File, TryLockError};
use std::io::Write;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, bail};

use crate::home;
use crate::remote::Remote;

pub const CONFIGURATION: &str = "muster.toml";
/// The address of the running server, and an operator's token for it. The server locks this file.
const SERVER: &str = "server";

pub struct Installation {
    pub folder: PathBuf,
}

impl Installation {
    /// All checkouts of a repository share one folder. `None`: the user has no home.
    pub fn of(remote: &Remote) -> Option<Self> {
        let name = format!("{}/{}", remote.site.split_once("://")?.1, remote.path).to_lowercase().replace('/', "+");
        Some(Self { folder: home::data()?.join(name.replace(|one: char| !one.is_ascii_alphanumeric() && !"+-.".contains(one), "_")) })
    }

    /// The complete installation of the current checkout. Without any installation, Git does not run.
    pub fn of_checkout() -> Option<Self> {
        home::data().filter(|folder| folder.exists())?;
        Self::of(&Remote::of_checkout().ok()?).filter(|found| found.configuration().exists())
    }

    /// The installation whose configuration is this file.
    pub fn with_configuration(path: &Path) -> Option<Self> {
        let path = path.canonicalize().ok()?;
        Self::all().find(|one| one.configuration().canonicalize().is_ok_and(|own| own == path))
    }

    /// The token for this address, if one of the user's installations serves it.
    pub fn token_for(url: &str) -> Option<String> {
        Self::all().filter_map(|one| one.running()).find(|(own, _)| own == url).map(|(_, token)| token)
    }

    fn all() -> impl Iterator<Item = Self> {
        let entries = home::data().and_then(|folder| fs::read_dir(folder).ok());
        entries.into_iter().flatten().flatten().map(|entry| Self { folder: entry.path() })
    }

    pub fn configuration(&self) -> PathBuf {
        self.folder.join(CONFIGURATION)
    }

    /// Creates the folder, and reserves it until the returned file is closed.
    pub fn lock(&self) -> Result<File> {
        let opened = || -> std::io::Result<File> {
            fs::create_dir_all(&self.folder)?;
            #[cfg(unix)]
            fs::set_permissions(&self.folder, std::os::unix::fs::PermissionsExt::from_mode(0o700))?;
            // The home folder may be a checkout, too.
            fs::write(self.folder.join(".gitignore"), "*\n")?;
            File::create(self.folder.join("lock"))
        };
        let file = opened().with_context(|| format!("cannot write in {}", self.folder.display()))?;
        match file.try_lock() {
            Err(TryLockError::WouldBlock) => {
                bail!("another `muster serve` or `muster setup` uses {}; stop it first", self.folder.display())
            }
            locked => locked.map(|()| file).with_context(|| format!("cannot lock {}", self.folder.display())),
        }
    }

    /// Replaces a file in one step. The new file has the mode 0600, and is locked until it is closed.
    pub fn write(&self, name: &str, text: &str) -> Result<File> {
        let written = || -> std::io::Result<File> {
            let mut file = tempfile::NamedTempFile::new_in(&self.folder)?;
            file.write_all(text.as_bytes())?;
            file.as_file().sync_all()?;
            file.as_file().lock()?;
            Ok(file.persist(self.folder.join(name))?)
        };
        written().with_context(|| format!("cannot write {name} in {}", self.folder.display()))
    }

    /// Commands find this server until the returned file is closed.
    pub fn announce(&self, url: &str, token: &str) -> Result<File> {
        self.write(SERVER, &format!("{} {token}", url.replace("//0.0.0.0:", "//127.0.0.1:")))
    }

    /// Address and token of the running server. The port of a killed server may belong to another program, so its file does not count.
    pub fn running(&self) -> Option<(String, String)> {
        let file =
            File::open(self.folder.join(SERVER)).ok().filter(|file| matches!(file.try_lock_shared(), Err(TryLockError::WouldBlock)))?;
        std::io::read_to_string(file).ok()?.split_once(' ').map(|(url, token)| (url.to_owned(), token.to_owned()))
    }
}
