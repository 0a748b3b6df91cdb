//! The repository and the branch of a command that names files.

use std::time::Duration;

use api::repositories::RepositoryPart;
use clap::Args;
use model::decide::route::{NO_TARGET, is_no_target};
use model::paths::is_allowed;

use super::served::branch_of;
use super::{BY_REPO, Checkout, Label, Served, WhichRepository, prefer, wrong};
use crate::client::failure::Failure;
use crate::client::{Client, Connection};
use crate::screen::Screen;

/// A dry run also works without the server, so it does not wait long for it.
const DRY_RUN_LIMIT: Duration = Duration::from_secs(10);

#[derive(Debug, Args)]
pub struct WhichBranch {
    #[command(flatten)]
    pub repository: WhichRepository,
    /// A target, if a rule needs one. It selects its own repository and branch [default: those of the checkout, if it has the file]
    #[arg(long, env = "MUSTER_TARGET")]
    pub target: Option<String>,
}

/// The files of a command, from the root of the repository.
#[derive(Clone, Copy)]
pub struct Files<'f>(pub &'f [&'f str]);

impl Files<'_> {
    fn belong_to(self, part: &RepositoryPart) -> bool {
        self.0.iter().any(|path| is_allowed(path, &part.folders))
    }

    fn are_in(self, checkout: &Checkout) -> bool {
        self.0.iter().any(|path| checkout.has(path))
    }
}

pub struct Destination {
    /// It selects the repository and the branch in each call.
    pub target: String,
    pub label: Label,
    /// Only in a dry run: the local files are not from that repository.
    pub is_elsewhere: bool,
}

impl Destination {
    /// A suggested command with [`Self::options`].
    pub fn command(&self, start: &str) -> String {
        [vec![start], self.options()].concat().join(" ")
    }

    /// The options with which a suggested command finds the same branch from any folder.
    pub fn options(&self) -> Vec<&str> {
        match (&self.label.repository, &self.label.branch) {
            (None, _) if self.target == NO_TARGET => Vec::new(),
            (Some(repository), None) if is_no_target(&self.target) => vec!["--repo", repository.as_str()],
            _ => vec!["--target", self.target.as_str()],
        }
    }
}

pub(super) fn is_default(part: &RepositoryPart) -> bool {
    part.target_key.as_deref() == Some(NO_TARGET)
}

impl WhichBranch {
    pub async fn choose(&self, client: &Client, files: Files<'_>, screen: &Screen) -> Result<Destination, Failure> {
        self.among(&Served::read(client, self.target.as_deref()).await?, files, screen)
    }

    /// As [`Self::choose`]. `None`: the server cannot be asked.
    pub async fn for_dry_run(&self, connection: &Connection, files: Files<'_>, screen: &Screen) -> Result<Option<Destination>, Failure> {
        let target = self.target.as_deref();
        let served = if self.repository.repo.is_some() {
            Some(Served::read(&Client::connect(connection).await?, target).await?)
        } else {
            tokio::time::timeout(DRY_RUN_LIMIT, if_reachable(connection, target)).await.ok().flatten()
        };
        let Some(served) = served else { return Ok(None) };
        let mut to = self.among(&served, files, screen)?;
        let here = Checkout::current().and_then(|checkout| checkout.repository(&served).ok().flatten());
        to.is_elsewhere = here.map(str::to_lowercase) != to.label.repository.as_deref().map(str::to_lowercase);
        Ok(Some(to))
    }

    /// The destination as the options give it.
    pub fn unchecked(&self) -> Destination {
        Destination { target: self.target.clone().unwrap_or_else(|| NO_TARGET.to_owned()), label: Label::default(), is_elsewhere: false }
    }

    /// The partitions of the branch that the user means. `None`: nothing says which one.
    pub fn partitions(&self, served: &Served, files: Files<'_>) -> Result<Option<Vec<String>>, Failure> {
        let Some(meant) = self.meant(served, files)? else { return Ok(None) };
        let siblings = served.parts_of(&meant.repository).filter(|part| part.branch == meant.branch);
        Ok(Some(siblings.map(|part| part.partition.clone()).collect()))
    }

    fn among(&self, served: &Served, files: Files<'_>, screen: &Screen) -> Result<Destination, Failure> {
        let meant = self.meant(served, files)?;
        if served.names().is_empty() && self.target.is_none() && Checkout::current().is_some_and(|checkout| files.are_in(checkout)) {
            screen
                .progress("Warning: Muster lists no repository for you, so the command is for its first one. You need GET /repositories.");
        }
        let label = served.label(meant.map(|part| part.partition.as_str()));
        if self.target.is_some() || !served.has_several_branches() {
            return Ok(Destination { label, ..self.unchecked() });
        }
        if let Some(part) = meant {
            let why = "this server is older than the command, or you may not call GET /repositories";
            let needs_target = || wrong(format!("{} needs --target with one of its targets, because {why}", part.repository));
            return Ok(Destination { target: part.target_key.clone().ok_or_else(needs_target)?, label, is_elsewhere: false });
        }
        let mut parts: Vec<&RepositoryPart> = served.0.partitions.iter().collect();
        prefer(&mut parts, is_default);
        prefer(&mut parts, |part| files.belong_to(part));
        let label = served.label(on_one_branch(&parts).map(|part| part.partition.as_str()));
        if let Some((words, checkout)) = label.words().zip(Checkout::current()) {
            let result = format!("so the command is for {words}. --repo names another one.");
            if let Some(here) = checkout.repository(served)? {
                screen.progress(&format!("This checkout of {here} lacks {}, {result}", files.0.join(", ")));
            } else if files.are_in(checkout) {
                screen.progress(&format!("Muster has no repository of this checkout, {result}"));
            }
        }
        Ok(Destination { label, ..self.unchecked() })
    }

    /// A partition on the branch that the options or the checkout name.
    fn meant<'s>(&self, served: &'s Served, files: Files<'_>) -> Result<Option<&'s RepositoryPart>, Failure> {
        if let Some(target) = &self.target {
            self.repository.check(served, &format!("the target {target}"), served.home())?;
            let home = served.home().and_then(|key| served.part(key));
            let is_new = !is_no_target(target) && served.target().is_some_and(|home| home.is_new);
            let is_other = |name: &str| home.is_some_and(|home| !name.eq_ignore_ascii_case(&home.repository));
            if is_new
                && self.repository.repo.is_none()
                && let Some((home, checkout)) = home.zip(Checkout::current())
                && let Some(here) = checkout.meant(served, BY_REPO, |name| is_other(name) && files.are_in(checkout))?
                && is_other(here)
                && files.are_in(checkout)
            {
                let why = format!("the target {target} is new, and would belong to {}, but this is a checkout of {here}", home.repository);
                return Err(wrong(why).then("Check its spelling, or let an operator create it with `muster target set`."));
            }
            return Ok(home);
        }
        let named = self.repository.named(served)?;
        if !served.has_several_branches() {
            return Ok(None);
        }
        let checkout = Checkout::current();
        let repository = match (named, checkout) {
            (None, Some(checkout)) => of_checkout(served, checkout, files)?,
            _ => named,
        };
        let Some(repository) = repository else { return Ok(None) };
        let own = checkout.filter(|checkout| checkout.repository(served) == Ok(Some(repository)));
        let branch = own.and_then(Checkout::branch);
        let mut parts: Vec<&RepositoryPart> = served.parts_of(repository).collect();
        prefer(&mut parts, |part| files.belong_to(part));
        prefer(&mut parts, |part| Some(&part.branch) == branch.as_ref());
        prefer(&mut parts, is_default);
        on_one_branch(&parts).map(Some).ok_or_else(|| {
            let option = |part: &&RepositoryPart| format!("--target {} for {}", part.target_key.as_deref().unwrap_or("NAME"), part.branch);
            let options: Vec<String> = parts.iter().map(option).collect();
            wrong(format!("Muster changes several branches of {repository}; check one out, or add {}", options.join(", or ")))
        })
    }
}

async fn if_reachable(connection: &Connection, target: Option<&str>) -> Option<Served> {
    let client = Client::connect(connection).await.ok()?;
    if client.profile().is_guessed() && Checkout::current().is_none() {
        return None;
    }
    Served::read(&client, target).await.ok()
}

fn on_one_branch<'s>(parts: &[&'s RepositoryPart]) -> Option<&'s RepositoryPart> {
    parts.first().copied().filter(|first| parts.iter().all(|part| branch_of(part) == branch_of(first)))
}

/// The repository of the checkout, if the files are its own. A job in one repository may also deploy through another one.
fn of_checkout<'s>(served: &'s Served, checkout: &Checkout, files: Files<'_>) -> Result<Option<&'s str>, Failure> {
    let Some(here) = checkout.meant(served, BY_REPO, |_| files.are_in(checkout))? else { return Ok(None) };
    if files.are_in(checkout) || served.parts_of(here).any(is_default) {
        return Ok(Some(here));
    }
    if !served.parts_of(here).any(|part| files.belong_to(part)) {
        return Ok(None);
    }
    match served.0.partitions.iter().find(|part| is_default(part) && files.belong_to(part)) {
        None => Ok(Some(here)),
        Some(other) => Err(wrong(format!(
            "this checkout lacks {}, and two repositories take that path; add --repo {here} or --repo {}",
            files.0.join(", "),
            other.repository
        ))),
    }
}

#[cfg(test)]
mod tests {
    use super::{Destination, Label};

    #[test]
    fn a_suggested_command_stays_on_its_branch() {
        for (target, repository, branch, options) in [
            ("default", None, None, ""),
            ("europe", None, None, "--target europe"),
            ("europe", Some("a/b"), None, "--target europe"),
            ("default", Some("a/b"), None, "--repo a/b"),
            ("default", Some("a/b"), Some("main"), "--target default"),
        ] {
            let label = Label { repository: repository.map(str::to_owned), branch: branch.map(str::to_owned) };
            assert_eq!(Destination { target: target.to_owned(), label, is_elsewhere: false }.options().join(" "), options);
        }
    }
}
