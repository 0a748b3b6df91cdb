//! The folder that `muster setup` makes for a repository, and that others can join. Only its owner can enter it.

use std::fs::{self, File, TryLockError};
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, bail};

use crate::home;
use crate::remote::Remote;

pub const CONFIGURATION: &str = "muster.toml";
/// The address of the running server, and an operator's token for it. The server locks this file.
const SERVER: &str = "server";
/// The forge's number of the repository, which survives a rename.
const PROJECT_ID: &str = "project-id";
/// The name that `muster setup` gave the folder. By this file, a checkout finds a copy that has another name.
const FIRST_NAME: &str = "first-name";

pub struct Installation {
    pub folder: PathBuf,
}

impl Installation {
    /// All checkouts of a repository share one folder. `None`: the user has no home.
    pub fn of(remote: &Remote) -> Option<Self> {
        let data = home::data()?;
        let named = |site: &str| {
            let name = folder_name(site, &remote.path);
            // For a repository that was renamed or has joined, a file with its name contains the name of the folder.
            let own = Self { folder: data.join(fs::read_to_string(data.join(&name)).unwrap_or(name).trim()) };
            match <[Self; 1]>::try_from(own.restored_copies()) {
                Ok([copy]) => copy,
                Err(_) => own,
            }
        };
        // An older release named the folder after the alias.
        let of_alias = remote.alias_site.as_deref().map(named).filter(|found| found.configuration().exists());
        Some(of_alias.unwrap_or_else(|| named(&remote.site)))
    }

    /// The complete installations for repositories on the host of this remote.
    pub fn on_host_of(remote: &Remote) -> Vec<Self> {
        let hosts: Vec<String> = [&remote.site].into_iter().chain(&remote.alias_site).map(|site| folder_name(site, "")).collect();
        Self::complete().filter(|one| hosts.iter().any(|host| one.first_name().starts_with(host))).collect()
    }

    pub fn complete() -> impl Iterator<Item = Self> {
        Self::all().filter(|one| one.configuration().exists())
    }

    fn name(&self) -> String {
        self.folder.file_name().unwrap_or_default().to_string_lossy().into_owned()
    }

    fn first_name(&self) -> String {
        fs::read_to_string(self.folder.join(FIRST_NAME)).unwrap_or_else(|_| self.name())
    }

    /// The copies of this folder under other names. There are none while the folder itself is complete.
    pub fn restored_copies(&self) -> Vec<Self> {
        if self.configuration().exists() {
            return Vec::new();
        }
        Self::complete().filter(|copy| copy.first_name() == self.name()).collect()
    }

    /// Lets [`Self::of`] find this installation for the remote, too. The folder stays, so its server and other checkouts go on.
    pub fn add_name(&self, remote: &Remote) -> Result<()> {
        let path = self.name_file(remote);
        fs::write(&path, self.name()).with_context(|| format!("cannot write {}", path.display()))
    }

    /// Whether the remote has this installation by [`Self::add_name`].
    pub fn has_added_name(&self, remote: &Remote) -> bool {
        self.name_file(remote).is_file()
    }

    /// Undoes [`Self::add_name`], and returns the remote's own installation.
    pub fn remove_name(&self, remote: &Remote) -> Result<Self> {
        let path = self.name_file(remote);
        fs::remove_file(&path).with_context(|| format!("cannot remove {}", path.display()))?;
        Ok(Self { folder: path })
    }

    pub fn name_file(&self, remote: &Remote) -> PathBuf {
        self.folder.with_file_name(folder_name(&remote.site, &remote.path))
    }

    /// `None`: the last `muster setup` was that of an older release.
    pub fn project_id(&self) -> Option<u64> {
        fs::read_to_string(self.folder.join(PROJECT_ID)).ok()?.trim().parse().ok()
    }

    pub fn note_project_id(&self, id: &str) -> Result<()> {
        home::write_private(&self.folder, PROJECT_ID, id).map(drop).with_context(|| format!("cannot write in {}", self.folder.display()))
    }

    /// The complete installation of the current checkout. Without any installation, Git does not run.
    pub fn of_checkout() -> Option<Self> {
        home::data().filter(|folder| folder.exists())?;
        Self::of(&Remote::of_checkout().ok()?).filter(|found| found.configuration().exists())
    }

    /// Fails if the checkout has no installation because several folders are copies of it.
    pub fn check_for_copies() -> Result<()> {
        let own = Self::complete().next().and_then(|_| Self::of(&Remote::of_checkout().ok()?));
        let copies: Vec<String> = own.iter().flat_map(Self::restored_copies).map(|copy| copy.folder.display().to_string()).collect();
        if copies.len() > 1 {
            bail!("these folders are backups of the same installation: {}. Keep one there, and move the others away", copies.join(", "));
        }
        Ok(())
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

    /// The installation whose server runs at this address.
    pub fn serving(url: &str) -> Option<Self> {
        Self::all().find(|one| one.running().is_some_and(|(own, _)| own == url))
    }

    fn all() -> impl Iterator<Item = Self> {
        let entries = home::data().and_then(|folder| fs::read_dir(folder).ok());
        entries.into_iter().flatten().flatten().map(|entry| Self { folder: entry.path() })
    }

    pub fn configuration(&self) -> PathBuf {
        self.folder.join(CONFIGURATION)
    }

    /// Copies the settings into a folder, and lets only the user enter it.
    pub fn copy_settings(&self, to: &Path) -> std::io::Result<()> {
        home::lock_file(to, "lock")?;
        home::write_private(to, FIRST_NAME, &self.first_name())?;
        for name in [CONFIGURATION, PROJECT_ID, ".gitignore"] {
            if self.folder.join(name).exists() {
                home::write_private(to, name, &String::from_utf8_lossy(&fs::read(self.folder.join(name))?))?;
            }
        }
        Ok(())
    }

    /// Creates the folder, and reserves it until the returned file is closed.
    pub fn lock(&self) -> Result<File> {
        // The home folder may be a checkout, too.
        let file = home::lock_file(&self.folder, "lock").and_then(|file| fs::write(self.folder.join(".gitignore"), "*\n").map(|()| file));
        let file = file.with_context(|| format!("cannot write in {}", self.folder.display()))?;
        match file.try_lock() {
            Err(TryLockError::WouldBlock) => {
                bail!("another `muster serve` or `muster setup` uses {}; stop it first", self.folder.display())
            }
            locked => locked.map(|()| file).with_context(|| format!("cannot lock {}", self.folder.display())),
        }
    }

    /// Commands find this server until the returned file is closed.
    pub fn announce(&self, url: &str, token: &str) -> Result<File> {
        let text = format!("{} {token}", url.replace("//0.0.0.0:", "//127.0.0.1:"));
        let file = home::write_private(&self.folder, SERVER, &text).and_then(|file| file.lock().map(|()| file));
        file.with_context(|| format!("cannot write in {}", self.folder.display()))
    }

    /// The port of the last server, if it is free. A command that waits through a restart then finds the new server.
    pub fn last_port(&self) -> Option<u16> {
        let text = fs::read_to_string(self.folder.join(SERVER)).ok()?;
        let port = text.split_once(' ')?.0.rsplit_once(':')?.1.parse().ok()?;
        std::net::TcpListener::bind(("127.0.0.1", port)).is_ok().then_some(port)
    }

    /// Address and token of the running server. The port of a killed server may belong to another program, so its file does not count.
    pub fn running(&self) -> Option<(String, String)> {
        let file =
            File::open(self.folder.join(SERVER)).ok().filter(|file| matches!(file.try_lock_shared(), Err(TryLockError::WouldBlock)))?;
        std::io::read_to_string(file).ok()?.split_once(' ').map(|(url, token)| (url.to_owned(), token.to_owned()))
    }
}

fn folder_name(site: &str, path: &str) -> String {
    let host = site.split_once("://").map_or(site, |(_, host)| host);
    let name = format!("{host}/{path}").to_lowercase().replace('/', "+");
    name.replace(|one: char| !one.is_ascii_alphanumeric() && !"+-.".contains(one), "_")
}
