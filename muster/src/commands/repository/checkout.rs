//! What the current checkout says about its repository.

use std::fs::read_to_string;
use std::path::{Path, PathBuf};
use std::sync::OnceLock;

use super::files::is_default;
use super::{Served, wrong};
use crate::client::failure::Failure;
use crate::remote::{git, parts};

pub(super) struct Checkout {
    root: PathBuf,
    /// Names and addresses.
    remotes: Vec<(String, String)>,
}

impl Checkout {
    /// `None` also if no remote is on a forge. A command reads it once, because that starts Git.
    pub fn current() -> Option<&'static Self> {
        static CURRENT: OnceLock<Option<Checkout>> = OnceLock::new();
        CURRENT.get_or_init(Self::read).as_ref()
    }

    fn read() -> Option<Self> {
        let current = std::env::current_dir().ok()?;
        let root = current.ancestors().find(|folder| folder.join(".git").exists())?.to_owned();
        // The image of a job may have no Git, and Git refuses the checkout of another user. But only Git applies `insteadOf`.
        let mut remotes = written_remotes(&root);
        let listed = git(&root, &["remote", "--verbose"]).unwrap_or_default();
        remotes.extend(listed.lines().filter_map(|line| {
            let (name, address) = line.split_once(" (fetch)")?.0.split_once('\t')?;
            Some((name.to_owned(), address.to_owned()))
        }));
        remotes.retain(|(_, address)| parts(address).is_some());
        if remotes.is_empty() { None } else { Some(Self { root, remotes }) }
    }

    /// The server's repository behind `origin`, else behind another remote, as in a fork.
    pub fn repository<'s>(&self, served: &'s Served) -> Result<Option<&'s str>, Failure> {
        let mut found = Vec::new();
        for (name, address) in &self.remotes {
            match served.at_address(address) {
                Some(repository) if name == "origin" => return Ok(Some(repository)),
                Some(repository) if !found.contains(&repository) => found.push(repository),
                _ => {}
            }
        }
        if found.len() > 1 {
            return Err(wrong(format!("this checkout has remotes for {}; name one with --repo, or its partition", found.join(" and "))));
        }
        Ok(found.pop())
    }

    /// As [`Self::repository`], for a command that would else act on the first repository.
    /// It is an error if the checkout may be a fork of a further repository that `matters`. `what`: what the user must name then.
    pub fn meant<'s>(&self, served: &'s Served, what: &str, matters: impl Fn(&str) -> bool) -> Result<Option<&'s str>, Failure> {
        let here = self.repository(served)?;
        let names = served.names();
        if here.is_some() || names.len() == 1 {
            return Ok(here);
        }
        for name in names {
            if !served.parts_of(name).any(is_default) && self.may_be_fork_of(name) && matters(name) {
                return Err(wrong(format!("this checkout may be a fork of {name}; name {what}, or add {name} as a remote")));
            }
        }
        Ok(None)
    }

    /// Whether a remote has the name of this repository, with any owner.
    fn may_be_fork_of(&self, repository: &str) -> bool {
        let name = |path: &str| path.rsplit('/').next().map(str::to_lowercase);
        self.remotes.iter().filter_map(|(_, address)| parts(address)).any(|(_, path)| name(&path) == name(repository))
    }

    /// Also if the file is deleted, outside a sparse checkout, or only fetched.
    pub fn has(&self, path: &str) -> bool {
        let is_in = |commit: &str| git(&self.root, &["ls-tree", commit, "--", path]).is_ok_and(|entry| !entry.is_empty());
        self.root.join(path).exists() || ["HEAD", "@{upstream}", "origin/HEAD"].into_iter().any(is_in)
    }

    pub fn branch(&self) -> Option<String> {
        let head = read_to_string(git_folder(&self.root).join("HEAD")).ok()?;
        head.trim().strip_prefix("ref: refs/heads/").map(str::to_owned)
    }
}

/// In a worktree and in a submodule, `.git` is a file that names the folder.
fn git_folder(root: &Path) -> PathBuf {
    let link = read_to_string(root.join(".git")).unwrap_or_default();
    root.join(link.strip_prefix("gitdir:").map_or(".git", str::trim))
}

fn written_remotes(root: &Path) -> Vec<(String, String)> {
    let folder = git_folder(root);
    let common = read_to_string(folder.join("commondir")).unwrap_or_default();
    let config = read_to_string(folder.join(common.trim()).join("config")).unwrap_or_default();
    let mut remote = None;
    let mut found = Vec::new();
    for line in config.lines().map(str::trim) {
        if line.starts_with('[') {
            remote = line.strip_prefix("[remote \"").and_then(|rest| rest.strip_suffix("\"]"));
        } else if let Some((name, (key, value))) = remote.zip(line.split_once('='))
            && key.trim() == "url"
        {
            found.push((name.to_owned(), value.trim().trim_matches('"').to_owned()));
        }
    }
    found
}
