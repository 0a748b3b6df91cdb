//! What a checkout says about its repository and its branch.

mod read;

use std::collections::BTreeMap;

use api::repositories::RepositoryPart;

use super::served::{is_default, is_open};
use super::{Served, wrong};
use crate::client::failure::Failure;
use crate::remote::parts;
pub use read::{has_remote, is_in_checkout};

#[derive(Default)]
pub(super) struct Checkout {
    /// Names and addresses.
    pub remotes: Vec<(String, String)>,
    pub head: Head,
    /// Whether it has one of the command's files.
    pub files: Presence,
    /// The folders of the server's partitions that it has.
    pub folders: Vec<String>,
    /// A CI job has no checkout, and this is what it would have checked out.
    pub is_only_job: bool,
}

#[derive(Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Presence {
    #[default]
    Absent,
    /// Only the working tree has the file and its top folder, as after a job has made them.
    Generated,
    Own,
}

#[derive(Default)]
pub(super) struct Head {
    /// The branch that is checked out, then the one that it tracks. For a detached checkout: the branch of the CI job.
    pub names: Vec<String>,
    /// For each of the server's branches that the checkout has.
    pub distances: BTreeMap<String, Distance>,
}

/// How far the commit of a checkout is from a branch.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Distance {
    /// Commits that the branch lacks.
    pub ahead: u64,
    pub is_behind: bool,
}

impl Checkout {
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

    /// Whether a remote has the name of this repository, with any owner.
    pub fn may_be_fork_of(&self, repository: &str) -> bool {
        let name = |path: &str| path.rsplit('/').next().map(str::to_lowercase);
        self.remotes.iter().filter_map(|(_, address)| parts(address)).any(|(_, path)| name(&path) == name(repository))
    }
}

impl Head {
    /// The branch of one of these partitions that is checked out. `None`: that is not clear.
    pub fn among<'s>(&self, parts: &[&'s RepositoryPart]) -> Option<&'s str> {
        if let Some(part) = self.names.iter().find_map(|name| parts.iter().find(|part| part.branch == *name)) {
            return Some(&part.branch);
        }
        let known = || parts.iter().filter_map(|part| Some((*part, *self.distances.get(&part.branch)?)));
        let (nearest, distance) = known().min_by_key(|(_, distance)| *distance)?;
        let mut others = known().filter(|(part, _)| part.branch != nearest.branch).map(|(_, other)| other);
        // The main branch is the usual choice, so it only has to be the nearest. Another one must be the only one that has the commit.
        let is_clear = if is_default(nearest) {
            let has_all = parts.iter().all(|part| !is_open(part) || self.distances.contains_key(&part.branch));
            let may_be_unfetched = self.names.is_empty() && distance.ahead > 0 && !has_all;
            !may_be_unfetched && others.all(|other| other > distance)
        } else {
            self.names.is_empty() && distance.ahead == 0 && others.all(|other| other.ahead > 0)
        };
        is_clear.then_some(nearest.branch.as_str())
    }
}
