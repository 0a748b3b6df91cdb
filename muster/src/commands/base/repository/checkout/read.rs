//! Reads the checkout of the current folder. The image of a job may have no Git, and Git refuses the checkout of another user.
//! So names come from the files in `.git`, and only questions about commits need Git.

use std::collections::BTreeSet;
use std::fs::read_to_string;
use std::path::{Path, PathBuf};
use std::sync::OnceLock;

use super::{Checkout, Distance, Head, Presence};
use crate::commands::base::repository::{DEFAULT_PARTITION, Files, Served};
use crate::environment::variable;
use crate::remote::{git, parts};

const BRANCHES: &str = "refs/heads/";

/// Whether the current folder or the CI job can give a command another partition than `default`.
pub fn is_in_checkout() -> bool {
    Folder::current().is_some() || Checkout::of_job().is_some()
}

/// Whether the current folder is in a checkout that names its repository.
pub fn has_remote() -> bool {
    !Checkout::of_remotes().remotes.is_empty()
}

impl Checkout {
    /// Only its remotes are known.
    pub fn of_remotes() -> Self {
        Self { remotes: Folder::current().map(|folder| folder.remotes.clone()).unwrap_or_default(), ..Self::default() }
    }

    /// `None` also if neither a remote nor the branch says anything, or if the server has only the branch of `default`.
    pub fn read(served: &Served, files: Files<'_>) -> Option<Self> {
        let all = &served.0.partitions;
        if !served.has_several_branches() && served.part(DEFAULT_PARTITION).is_some_and(|part| !part.is_removed) {
            return None;
        }
        let Some(folder) = Folder::current() else { return Self::of_job() };
        let names = folder.branch_names();
        let is_named = |repository: &str| served.parts_of(repository).any(|part| names.contains(&part.branch));
        let unclear: BTreeSet<&String> =
            all.iter().filter(|part| served.has_other_branch(part) && !is_named(&part.repository)).map(|part| &part.branch).collect();
        let distances = unclear.into_iter().filter_map(|branch| Some((branch.clone(), folder.distance(branch)?))).collect();
        Some(Self {
            remotes: folder.remotes.clone(),
            head: Head { names, distances },
            files: files.0.iter().map(|path| folder.presence(path)).max().unwrap_or_default(),
            folders: all
                .iter()
                .flat_map(|part| &part.folders)
                .filter(|path| !path.is_empty() && folder.root.join(path).exists())
                .cloned()
                .collect(),
            is_only_job: false,
        })
    }

    fn of_job() -> Option<Self> {
        let address = variable("CI_PROJECT_URL")
            .or_else(|| Some(format!("{}/{}", variable("GITHUB_SERVER_URL")?, variable("GITHUB_REPOSITORY")?)))?;
        let head = Head { names: vec![branch_of_job(None)?], ..Head::default() };
        Some(Self { remotes: vec![("origin".to_owned(), address)], head, is_only_job: true, ..Self::default() })
    }
}

struct Folder {
    root: PathBuf,
    remotes: Vec<(String, String)>,
}

impl Folder {
    /// A command reads it once, because that starts Git.
    fn current() -> Option<&'static Self> {
        static CURRENT: OnceLock<Option<Folder>> = OnceLock::new();
        CURRENT.get_or_init(Self::read).as_ref()
    }

    fn read() -> Option<Self> {
        let current = std::env::current_dir().ok()?;
        let root = current.ancestors().find(|folder| folder.join(".git").exists())?.to_owned();
        let mut remotes = configured(&root, "remote", "url");
        // Only Git applies `insteadOf`.
        let listed = git(&root, &["remote", "--verbose"]).unwrap_or_default();
        remotes.extend(listed.lines().filter_map(|line| {
            let (name, address) = line.split_once(" (fetch)")?.0.split_once('\t')?;
            Some((name.to_owned(), address.to_owned()))
        }));
        remotes.retain(|(_, address)| parts(address).is_some());
        let folder = Self { root, remotes };
        (!folder.remotes.is_empty() || folder.tracks_further_branch()).then_some(folder)
    }

    /// A clone of a local folder names no repository. But on another branch than its main one, it may not mean the server's main branch.
    fn tracks_further_branch(&self) -> bool {
        let main = read_to_string(git_folder(&self.root).join("refs/remotes/origin/HEAD")).unwrap_or_default();
        let Some(main) = main.trim().strip_prefix("ref: refs/remotes/origin/") else { return false };
        matches!(&self.branch_names()[..], [_, upstream] if upstream != main)
    }

    /// A file also counts if it is deleted, outside a sparse checkout, or only fetched.
    fn presence(&self, path: &str) -> Presence {
        let is_in = |commit: &str, path: &str| git(&self.root, &["ls-tree", commit, "--", path]).map(|entry| !entry.is_empty());
        if self.root.join(path).exists() {
            let top = path.split('/').next().unwrap_or(path);
            if is_in("HEAD", top) == Ok(false) { Presence::Generated } else { Presence::Own }
        } else if ["HEAD", "@{upstream}", "origin/HEAD"].into_iter().any(|commit| is_in(commit, path) == Ok(true)) {
            Presence::Own
        } else {
            Presence::Absent
        }
    }

    fn branch_names(&self) -> Vec<String> {
        let written = read_to_string(git_folder(&self.root).join("HEAD")).unwrap_or_default();
        let head = match written.trim() {
            // Git keeps the references of this checkout in a table.
            "ref: refs/heads/.invalid" => {
                git(&self.root, &["symbolic-ref", "HEAD"]).or_else(|_| git(&self.root, &["rev-parse", "HEAD"])).unwrap_or_default()
            }
            other => other.trim_start_matches("ref: ").to_owned(),
        };
        let Some(own) = head.strip_prefix(BRANCHES) else { return Vec::from_iter(branch_of_job(Some(&head))) };
        let tracked = configured(&self.root, "branch", "merge").into_iter().filter(|(name, _)| name == own);
        std::iter::once(own.to_owned()).chain(tracked.map(|(_, upstream)| upstream.trim_start_matches(BRANCHES).to_owned())).collect()
    }

    /// To the nearest copy of the branch: the local one, or that of a remote.
    fn distance(&self, branch: &str) -> Option<Distance> {
        let mut copies: BTreeSet<String> = self.remotes.iter().map(|(remote, _)| format!("refs/remotes/{remote}/{branch}")).collect();
        copies.insert(format!("{BRANCHES}{branch}"));
        let distance = |copy: String| {
            let counts = git(&self.root, &["rev-list", "--left-right", "--count", &format!("HEAD...{copy}"), "--"]).ok()?;
            let (ahead, behind) = counts.split_once('\t')?;
            Some(Distance { ahead: ahead.parse().ok()?, is_behind: behind != "0" })
        };
        copies.into_iter().filter_map(distance).min()
    }
}

/// The branch for which GitLab CI or an action runs. It does not count if the job has checked out another commit.
fn branch_of_job(commit: Option<&str>) -> Option<String> {
    let is_checked_out = |name: &str| variable(name).zip(commit).is_none_or(|(own, commit)| own == commit);
    let of_gitlab = variable("CI_COMMIT_BRANCH").filter(|_| is_checked_out("CI_COMMIT_SHA"));
    of_gitlab.or_else(|| variable("GITHUB_REF").filter(|_| is_checked_out("GITHUB_SHA"))?.strip_prefix(BRANCHES).map(str::to_owned))
}

/// In a worktree and in a submodule, `.git` is a file that names the folder.
fn git_folder(root: &Path) -> PathBuf {
    let link = read_to_string(root.join(".git")).unwrap_or_default();
    root.join(link.strip_prefix("gitdir:").map_or(".git", str::trim))
}

/// NAME and the value of the key, for each section `[KIND "NAME"]` of Git's configuration.
fn configured(root: &Path, kind: &str, wanted: &str) -> Vec<(String, String)> {
    let folder = git_folder(root);
    let common = read_to_string(folder.join("commondir")).unwrap_or_default();
    let config = read_to_string(folder.join(common.trim()).join("config")).unwrap_or_default();
    let start = format!("[{kind} \"");
    let mut section = None;
    let mut found = Vec::new();
    for line in config.lines().map(str::trim) {
        if line.starts_with('[') {
            section = line.strip_prefix(&start).and_then(|rest| rest.strip_suffix("\"]"));
        } else if let Some((name, (key, value))) = section.zip(line.split_once('='))
            && key.trim() == wanted
        {
            found.push((name.to_owned(), value.trim().trim_matches('"').to_owned()));
        }
    }
    found
}
