//! Chooses the repository, the branch and the partition of a command. It reads nothing.
//!
//! A target or a partition that the user names decides. Then `--repo` and `--branch` do, then the checkout, and last the first repository,
//! unless several repositories fit.
//! If two readings are likely, the result is an error that names both.

#[cfg(test)]
mod tests;

use api::repositories::RepositoryPart;

use super::checkout::{Checkout, Presence};
use super::served::{Parts, branch_of, is_default, is_open, keeps_accesses, prefer};
use super::{DEFAULT_PARTITION, Files, Served, WhichRepository, wrong};
use crate::client::failure::Failure;

const ADOPT: &str = "An operator records the targets of a repository with `muster adopt`, or one target with `muster target set`.";

/// What a command acts on.
#[derive(Clone, Copy)]
pub(super) enum Need<'n> {
    Files(Files<'n>),
    /// A branch. Only the server knows the files.
    Branch,
    /// A grant or a revoke. It always has a target.
    Access,
    /// One partition, which this option names.
    Partition(&'static str),
    PartitionWithAccesses,
}

/// A target, a partition or a request that the user has named.
#[derive(Clone, Copy)]
pub(super) struct Named<'n> {
    /// Such as `the target db`.
    pub words: &'n str,
    /// `None`: the server does not say.
    pub partition: Option<&'n str>,
    /// A target that its first request would create.
    pub is_new: bool,
}

#[derive(Clone, Copy)]
pub(super) struct Question<'q> {
    pub need: Need<'q>,
    pub named: Option<Named<'q>>,
    pub options: &'q WhichRepository,
    pub checkout: Option<&'q Checkout>,
}

#[derive(Clone, Copy)]
pub(super) enum Choice<'s> {
    /// For files, it stands for all partitions of its branch.
    Meant(&'s RepositoryPart),
    /// Nothing names a repository, so the server's default applies. `None`: its partition is not known.
    Default(Option<&'s RepositoryPart>),
}

impl<'s> Choice<'s> {
    pub fn part(self) -> Option<&'s RepositoryPart> {
        match self {
            Self::Meant(part) => Some(part),
            Self::Default(part) => part,
        }
    }
}

pub(super) fn choose<'s>(served: &'s Served, question: Question<'_>) -> Result<Choice<'s>, Failure> {
    let Question { need, named, options, checkout } = question;
    let given = options.named(served)?;
    let checkout = checkout.filter(|checkout| !checkout.is_only_job || names_branch(served, checkout, given));
    let chooser = Chooser { served, need, options, checkout };
    if let Some(named) = named {
        return chooser.of_named(named);
    }
    if let Some(repository) = given {
        return chooser.within(repository).map(Choice::Meant);
    }
    let default = chooser.default();
    let here = chooser.of_checkout(default)?;
    match (here, &options.branch, default) {
        (Some(here), ..) => chooser.within(here).map(Choice::Meant),
        (None, Some(_), Some(default)) => {
            check_one_repository(served, need, options)?;
            chooser.within(&default.repository).map(Choice::Meant)
        }
        (None, Some(_), None) => Err(wrong("--branch needs --repo, because Muster lists no first repository for you".to_owned())),
        (None, None, Some(default)) if default.is_removed => Err(chooser.removed(default)),
        (None, None, _) => Ok(Choice::Default(default)),
    }
}

/// For a command that names no repository, and has no checkout that does.
pub(super) fn check_one_repository(served: &Served, need: Need<'_>, options: &WhichRepository) -> Result<(), Failure> {
    let why = match need {
        Need::Files(files) => format!("several repositories take {}", files.0.join(", ")),
        Need::Branch => "Muster changes several repositories".to_owned(),
        Need::Access | Need::Partition(_) | Need::PartitionWithAccesses => return Ok(()),
    };
    let chooser = Chooser { served, need, options, checkout: None };
    let mut readings = chooser.fitting();
    readings.retain(|part| options.branch.as_ref().is_none_or(|branch| part.branch == *branch));
    if readings.windows(2).all(|pair| pair[0].repository.eq_ignore_ascii_case(&pair[1].repository)) {
        return Ok(());
    }
    Err(chooser.either(&format!("{why}, and no checkout says which one you mean"), &readings))
}

/// A job without a checkout never selects a repository. It selects its own branch, if the command is for its repository anyway.
fn names_branch(served: &Served, job: &Checkout, given: Option<&str>) -> bool {
    let Ok(Some(here)) = job.repository(served) else { return false };
    let is_meant = given.map_or_else(|| served.parts_of(here).any(is_default), |given| given == here);
    is_meant && served.parts_of(here).any(|part| job.head.names.contains(&part.branch))
}

struct Chooser<'s, 'q> {
    served: &'s Served,
    need: Need<'q>,
    options: &'q WhichRepository,
    checkout: Option<&'q Checkout>,
}

impl<'s> Chooser<'s, '_> {
    fn fits(&self, part: &RepositoryPart) -> bool {
        match self.need {
            Need::Files(files) => files.belong_to(part),
            Need::Access | Need::PartitionWithAccesses => keeps_accesses(part),
            Need::Branch | Need::Partition(_) => is_open(part),
        }
    }

    fn fitting(&self) -> Parts<'s> {
        self.served.0.partitions.iter().filter(|part| self.fits(part)).collect()
    }

    /// `None`: the command needs only a branch.
    fn partition_option(&self) -> Option<&'static str> {
        match self.need {
            Need::Files(_) | Need::Branch | Need::Access => None,
            Need::Partition(option) => Some(option),
            Need::PartitionWithAccesses => Some("--partition"),
        }
    }

    /// Where the server sends a command that names nothing.
    fn default(&self) -> Option<&'s RepositoryPart> {
        if self.partition_option().is_some() {
            return self.served.part(DEFAULT_PARTITION);
        }
        let mut parts: Parts<'s> = self.served.0.partitions.iter().collect();
        prefer(&mut parts, is_default);
        prefer(&mut parts, |part| !part.is_removed);
        prefer(&mut parts, |part| self.fits(part));
        on_one_branch(&parts)
    }

    /// The named thing has one partition. The options and the checkout can only object to it.
    fn of_named(&self, Named { words, partition, is_new }: Named<'_>) -> Result<Choice<'s>, Failure> {
        let advised = |failure: Failure| if is_new { failure.then(ADOPT) } else { failure };
        let WhichRepository { repo, branch } = self.options;
        let repository = self.options.named(self.served)?;
        let Some(home) = partition.and_then(|key| self.served.part(key)) else {
            let all = &self.served.0.partitions;
            let other_repository = repository.filter(|_| self.served.names().len() > 1);
            let other_branch = branch.as_deref().filter(|branch| all.is_empty() || all.iter().any(|part| part.branch != *branch));
            return match other_repository.or(other_branch) {
                Some(name) => Err(wrong(format!(
                    "the server does not say whether {words} belongs to {name}; check its name, or leave out --repo and --branch"
                ))),
                None => Ok(Choice::Default(None)),
            };
        };
        if let Some(name) = repository.filter(|name| !home.repository.eq_ignore_ascii_case(name)) {
            return Err(advised(wrong(format!("{words} belongs to {}, but --repo or MUSTER_REPO names {name}", home.repository))));
        }
        if let Some(name) = branch.as_ref().filter(|name| home.branch != **name) {
            return Err(advised(wrong(format!("{words} belongs to the branch {}, but --branch names {name}", home.branch))));
        }
        let is_confirmed = repo.is_some() && !is_new;
        if !is_confirmed && let Some(here) = self.rival(home, is_new)? {
            let belongs = if is_new { "is new, and would belong" } else { "belongs" };
            let owner = self.served.words(home);
            let failure = advised(wrong(format!("{words} {belongs} to {owner}, but this is a checkout of {here}")));
            return Err(failure.then(&format!("To change {owner}, add {}", self.served.options(home))));
        }
        Ok(Choice::Meant(home))
    }

    /// What is checked out, if the user may expect the target there and not in `home`.
    fn rival(&self, home: &'s RepositoryPart, is_new: bool) -> Result<Option<String>, Failure> {
        let Some(checkout) = self.checkout else { return Ok(None) };
        let is_access = matches!(self.need, Need::Access);
        if !is_access && (!is_new || checkout.files == Presence::Absent) {
            return Ok(None);
        }
        let competes = |part: &RepositoryPart| !is_access || keeps_accesses(part) || is_new && part.has_accesses;
        let here = if self.options.repo.is_some() {
            checkout.repository(self.served).unwrap_or(None)
        } else {
            checkout.repository(self.served)?
        };
        let Some(here) = here else {
            if self.options.repo.is_none() {
                self.check_fork(checkout, Some(home), |part| competes(part) && part.repository != home.repository)?;
                if is_new {
                    self.check_renamed(checkout, home)?;
                }
            }
            return Ok(None);
        };
        let parts: Parts<'s> = self.served.parts_of(here).collect();
        if !here.eq_ignore_ascii_case(&home.repository) {
            return Ok((self.options.repo.is_none() && parts.into_iter().any(competes)).then(|| here.to_owned()));
        }
        // A target is on a further branch only because an operator has put it there.
        if self.options.branch.is_some() || !is_default(home) {
            return Ok(None);
        }
        let mut others = parts.iter().filter(|part| part.branch != home.branch && competes(part));
        Ok(match checkout.head.among(&parts) {
            Some(branch) => others.find(|part| part.branch == branch).map(|part| self.served.words(part)),
            None if is_new => others.next().map(|part| format!("a commit that may belong to {}", part.branch)),
            None => None,
        })
    }

    /// The repository of the checkout, if the command is about it. A job in one repository may also deploy through another one.
    fn of_checkout(&self, default: Option<&'s RepositoryPart>) -> Result<Option<&'s str>, Failure> {
        let Some(checkout) = self.checkout else { return Ok(None) };
        let missing = match self.need {
            Need::Files(files) if checkout.files == Presence::Absent => Some(files),
            _ => None,
        };
        match (checkout.repository(self.served)?, missing) {
            (Some(here), None) => Ok(Some(here)),
            (None, Some(_)) => Ok(None),
            (None, None) => {
                self.check_fork(checkout, default, |_| true)?;
                default.map_or(Ok(()), |default| self.check_renamed(checkout, default)).map(|()| None)
            }
            (Some(here), Some(_)) if self.served.parts_of(here).any(is_default) => Ok(Some(here)),
            (Some(here), Some(files)) => {
                let mut own: Parts<'s> = self.served.parts_of(here).filter(|part| self.fits(part)).collect();
                if own.is_empty() {
                    return Ok(None);
                }
                let Some(other) = default.filter(|part| is_default(part) && self.fits(part)) else { return Ok(Some(here)) };
                own.push(other);
                Err(self.either(&format!("this checkout lacks {}, and two repositories take that path", files.0.join(", ")), &own))
            }
        }
    }

    /// Refuses an unknown checkout that has the name of a further repository.
    fn check_fork(
        &self,
        checkout: &Checkout,
        default: Option<&'s RepositoryPart>,
        matters: impl Fn(&RepositoryPart) -> bool,
    ) -> Result<(), Failure> {
        let is_further =
            |part: &RepositoryPart| self.served.has_several_branches() && !self.served.parts_of(&part.repository).any(is_default);
        let mut all = self.served.0.partitions.iter();
        let Some(part) = all.find(|part| is_further(part) && checkout.may_be_fork_of(&part.repository) && matters(part)) else {
            return Ok(());
        };
        let readings: Parts<'s> = self.served.parts_of(&part.repository).chain(default).collect();
        Err(self.either(&format!("this checkout may be a fork of {}, but has no remote for it", part.repository), &readings))
    }

    /// Refuses an unknown checkout that has the files of another branch than `default`: its repository may have a new name.
    fn check_renamed(&self, checkout: &Checkout, default: &'s RepositoryPart) -> Result<(), Failure> {
        let of_first: Parts<'s> = self.served.parts_of(&default.repository).collect();
        let is_on_default = self.options.branch.is_some() || checkout.head.among(&of_first) == Some(&default.branch);
        let mut readings = self.fitting();
        readings.retain(|part| match self.need {
            Need::Files(_) => checkout.files == Presence::Own,
            _ => part.folders.iter().any(|folder| checkout.folders.contains(folder)),
        });
        readings.retain(|part| {
            if part.repository.eq_ignore_ascii_case(&default.repository) {
                part.branch != default.branch && !is_on_default
            } else {
                !checkout.may_be_fork_of(&default.repository)
            }
        });
        let Some(other) = readings.first() else { return Ok(()) };
        let why = format!("Muster has no repository of this checkout, but its files fit {}", self.served.words(other));
        readings.push(default);
        Err(self
            .either(&why, &readings)
            .then("After a rename, an operator runs: muster partition set NAME --project OWNER/NAME -m renamed"))
    }

    /// The branch and the partition in one repository.
    fn within(&self, repository: &'s str) -> Result<&'s RepositoryPart, Failure> {
        let mut parts: Parts<'s> = self.served.parts_of(repository).collect();
        if let Some(branch) = &self.options.branch {
            parts.retain(|part| part.branch == *branch);
            if parts.is_empty() {
                return Err(self.unknown_branch(repository, branch));
            }
        } else {
            let branch = self.branch_among(repository, &parts)?;
            parts.retain(|part| part.branch == branch);
        }
        prefer(&mut parts, |part| !part.is_removed);
        prefer(&mut parts, |part| part.partition == DEFAULT_PARTITION);
        prefer(&mut parts, |part| self.fits(part));
        match parts[..] {
            [first, ..] if first.is_removed => Err(self.removed(first)),
            [first, ..] if parts.len() == 1 || self.partition_option().is_none() => Ok(first),
            _ => Err(self.either(&format!("{repository} has several partitions"), &parts)),
        }
    }

    /// Names the branches of this repository, and the other repositories that have the branch.
    fn unknown_branch(&self, repository: &'s str, branch: &str) -> Failure {
        let mut parts: Parts<'s> = self.served.parts_of(repository).collect();
        prefer(&mut parts, |part| !part.is_removed);
        if let Some(removed) = parts.iter().find(|part| part.is_removed) {
            return self.removed(removed);
        }

        let mut branches: Vec<&str> = parts.iter().map(|part| part.branch.as_str()).collect();
        branches.sort_unstable();
        branches.dedup();

        let mut others = self.fitting();
        others.retain(|part| part.branch == branch);
        let why = format!("Muster does not change the branch {branch:?} of {repository}; --branch takes {}", branches.join(", "));
        self.either(&why, &others)
    }

    fn branch_among(&self, repository: &str, all: &[&'s RepositoryPart]) -> Result<&'s str, Failure> {
        let own = self.checkout.filter(|checkout| checkout.repository(self.served) == Ok(Some(repository)));
        let mut parts = all.to_vec();
        prefer(&mut parts, |part| !part.is_removed);
        prefer(&mut parts, |part| self.fits(part));
        match own.map(|checkout| checkout.head.among(all)) {
            // A closed or removed branch refuses the command. It does not pass it on to another one.
            Some(Some(branch)) if !all.iter().any(|part| part.branch == branch && is_open(part)) => return Ok(branch),
            Some(Some(branch)) => prefer(&mut parts, |part| part.branch == branch),
            Some(None) => {}
            None => prefer(&mut parts, is_default),
        }
        let why = format!("Muster changes several branches of {repository}, and no checkout says which one you mean");
        on_one_branch(&parts).map(|part| part.branch.as_str()).ok_or_else(|| self.either(&why, &parts))
    }

    fn removed(&self, part: &RepositoryPart) -> Failure {
        self.either(&format!("an operator has removed the partition {} of {}", part.partition, self.served.words(part)), &self.fitting())
    }

    /// Names each reading, with the options that select it.
    fn either(&self, why: &str, readings: &[&RepositoryPart]) -> Failure {
        let mut lines = Vec::new();
        for part in readings.iter().filter(|part| !part.is_removed) {
            let options =
                self.partition_option().map_or_else(|| self.served.options(part), |option| format!("{option} {}", part.partition));
            let line = format!("For {}, add {options}", self.served.words(part));
            if !lines.contains(&line) {
                lines.push(line);
            }
        }
        lines.iter().fold(wrong(why.to_owned()), |failure, line| failure.then(line))
    }
}

fn on_one_branch<'s>(parts: &[&'s RepositoryPart]) -> Option<&'s RepositoryPart> {
    parts.first().copied().filter(|first| parts.iter().all(|part| branch_of(part) == branch_of(first)))
}
