//! Turns a path on the command line into a path of the repository.

use std::path::{Component, Path, PathBuf};

use super::wrong;
use crate::client::Client;
use crate::client::failure::Failure;
use crate::commands::base::repository::{WhichBranch, has_remote};

#[derive(Clone)]
pub struct Location {
    /// The root of the Git checkout, or the current folder outside a checkout.
    pub root: PathBuf,
    pub is_checkout: bool,
    current: PathBuf,
    /// The command changes another repository than this checkout, so the current folder is none of its folders.
    is_elsewhere: bool,
}

impl Location {
    /// It does not run Git, because the image of a deploy job may have none.
    pub fn current() -> Result<Self, String> {
        let current = std::env::current_dir().map_err(|why| format!("the current folder cannot be read: {why}"))?;
        let root = current.ancestors().find(|folder| folder.join(".git").exists()).map(Path::to_owned);
        Ok(Self { is_checkout: root.is_some(), root: root.unwrap_or_else(|| current.clone()), current, is_elsewhere: false })
    }

    /// The current folder, for a command that has connected.
    pub async fn find(client: &Client, which: &WhichBranch) -> Result<Self, Failure> {
        Self::current().map_err(wrong)?.for_repository(client, which).await
    }

    /// Whether only the server can say where a path starts.
    pub fn depends_on_repository(&self) -> bool {
        self.current != self.root && has_remote()
    }

    /// Asks the server whether the command is for this checkout.
    pub async fn for_repository(self, client: &Client, which: &WhichBranch) -> Result<Self, Failure> {
        let is_elsewhere = self.depends_on_repository() && which.repository.is_not_checked_out(client).await?;
        Ok(Self { is_elsewhere, ..self })
    }

    /// The path from the root, with `/` between its names. It is empty for the root.
    pub fn repository_path(&self, typed: &Path) -> Result<String, String> {
        let mut whole = PathBuf::new();
        for part in self.start_of(typed)?.join(typed).components() {
            match part {
                Component::ParentDir => drop(whole.pop()),
                part => whole.push(part),
            }
        }
        // An absolute path may reach the root through a symbolic link.
        let is_root = |folder: &&Path| *folder == self.root || folder.canonicalize().is_ok_and(|real| real == self.root);
        let below = whole.ancestors().filter(is_root).last().and_then(|root| whole.strip_prefix(root).ok());
        let below =
            below.ok_or_else(|| format!("{} is outside {}; give a path in the repository", typed.display(), self.root.display()))?;
        let names: Option<Vec<&str>> = below.iter().map(|name| name.to_str()).collect();
        names.map(|names| names.join("/")).ok_or_else(|| format!("the path {} is not Unicode", typed.display()))
    }

    /// The folder at which a typed path starts. In a subfolder, people also type paths from the root, as Muster prints them.
    fn start_of(&self, typed: &Path) -> Result<&Path, String> {
        // A checkout with an unknown remote can still be a mirror. So a file that is here stays the one that is meant.
        let starts_with_name = matches!(typed.components().next(), Some(Component::Normal(_)));
        if self.is_elsewhere && starts_with_name && !self.current.join(typed).exists() {
            return Ok(&self.root);
        }

        let Some(Component::Normal(first)) = typed.parent().and_then(|folder| folder.components().next()) else { return Ok(&self.current) };
        if self.current == self.root || self.current.join(first).exists() {
            return Ok(&self.current);
        }
        let from_root = self.root.join(typed);
        if from_root.starts_with(&self.current) {
            return Ok(&self.root);
        }
        // The user may mean a new file below the current folder, and a guess could change another application.
        if from_root.exists() {
            let up = "../".repeat(self.current.components().count() - self.root.components().count());
            let typed = typed.display();
            return Err(format!(
                "{typed} is not in the current folder. Write {up}{typed} for the existing one, or ./{typed} for a new one"
            ));
        }
        Ok(&self.current)
    }
}
