//! The repository and the branch of a command that names files.

use std::time::Duration;

use api::repositories::RepositoryPart;
use clap::Args;
use model::no_target::{NO_TARGET, is_no_target};
use model::paths::is_allowed;

use super::checkout::Presence;
use super::choice::check_one_repository;
use super::{Checkout, Choice, Label, Need, Served, WhichRepository, is_in_checkout, wrong};
use crate::client::failure::Failure;
use crate::client::{Client, Connection};
use crate::screen::Screen;

/// A dry run also works without the server, so it does not wait long for it.
pub const DRY_RUN_LIMIT: Duration = Duration::from_secs(10);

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
    pub(super) fn belong_to(self, part: &RepositoryPart) -> bool {
        self.0.iter().any(|path| is_allowed(path, &part.folders))
    }
}

pub struct Destination {
    /// It selects the repository and the branch in each call.
    pub target: String,
    pub label: Label,
    /// The local files are not from that repository and branch.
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

impl WhichBranch {
    pub async fn choose(&self, client: &Client, files: Files<'_>, screen: &Screen) -> Result<Destination, Failure> {
        self.among(&Served::read(client, self.target.as_deref()).await?, Need::Files(files), screen)
    }

    /// As [`Self::choose`], for a command that names no file.
    pub async fn choose_branch(&self, client: &Client, screen: &Screen) -> Result<Destination, Failure> {
        self.among(&Served::read(client, self.target.as_deref()).await?, Need::Branch, screen)
    }

    /// As [`Self::choose`]. `None`: the server cannot be asked.
    pub async fn for_dry_run(&self, connection: &Connection, files: Files<'_>, screen: &Screen) -> Result<Option<Destination>, Failure> {
        let target = self.target.as_deref();
        let served = if self.repository.is_given() {
            Some(Served::read(&Client::connect(connection).await?, target).await?)
        } else {
            tokio::time::timeout(DRY_RUN_LIMIT, if_reachable(connection, target)).await.ok().flatten()
        };
        served.map(|served| self.among(&served, Need::Files(files), screen)).transpose()
    }

    /// The destination as the options give it.
    pub fn unchecked(&self) -> Destination {
        Destination { target: self.target.clone().unwrap_or_else(|| NO_TARGET.to_owned()), label: Label::default(), is_elsewhere: false }
    }

    /// The partitions of the branch that the user means. `None`: nothing says which one.
    pub fn partitions(&self, served: &Served, files: Files<'_>) -> Result<Option<Vec<String>>, Failure> {
        let checkout = Checkout::read(served, files);
        let choice = self.repository.choice(served, Need::Files(files), self.target.as_deref(), checkout.as_ref())?;
        let Choice::Meant(meant) = choice else { return Ok(None) };
        let siblings = served.parts_of(&meant.repository).filter(|part| part.branch == meant.branch);
        Ok(Some(siblings.map(|part| part.partition.clone()).collect()))
    }

    fn among(&self, served: &Served, need: Need<'_>, screen: &Screen) -> Result<Destination, Failure> {
        let files = if let Need::Files(files) = need { files } else { Files(&[]) };
        let checkout = Checkout::read(served, files);
        let choice = self.repository.choice(served, need, self.target.as_deref(), checkout.as_ref())?;
        let mut to = Destination { label: served.label(choice.part().map(|part| part.partition.as_str())), ..self.unchecked() };
        to.is_elsewhere = !checkout.as_ref().zip(choice.part()).is_some_and(|(checkout, part)| is_of(checkout, served, part));
        match choice {
            _ if self.target.is_some() => {}
            Choice::Meant(_) if !served.has_several_branches() => {}
            Choice::Meant(part) => {
                let why = "you may not call GET /repositories";
                let needs_target = || wrong(format!("{} needs --target with one of its targets, because {why}", part.repository));
                to.target = part.target_key.clone().ok_or_else(needs_target)?;
            }
            Choice::Default(_) => {
                check_one_repository(served, need, &self.repository)?;
                if let Some(note) =
                    checkout.filter(|one| !one.is_only_job).and_then(|checkout| why_default(&checkout, served, files, &to.label))
                {
                    screen.progress(&note);
                }
            }
        }
        Ok(to)
    }
}

fn is_of(checkout: &Checkout, served: &Served, part: &RepositoryPart) -> bool {
    let branch = checkout.head.among(&Vec::from_iter(served.parts_of(&part.repository)));
    let here = checkout.repository(served).unwrap_or_default();
    here.is_some_and(|here| here.eq_ignore_ascii_case(&part.repository)) && branch.is_none_or(|branch| branch == part.branch)
}

/// Says why the checkout has not decided, if the user may expect that.
fn why_default(checkout: &Checkout, served: &Served, files: Files<'_>, label: &Label) -> Option<String> {
    let has_files = checkout.files != Presence::Absent;
    if has_files && served.names().is_empty() {
        return Some(
            "Warning: Muster lists no repository for you, so the command is for its first one. You need GET /repositories.".into(),
        );
    }
    let result = format!("so the command is for {}. --repo names another one.", label.words()?);
    match checkout.repository(served).ok()? {
        Some(here) => Some(format!("This checkout of {here} lacks {}, {result}", files.0.join(", "))),
        None => has_files.then(|| format!("Muster has no repository of this checkout, {result}")),
    }
}

async fn if_reachable(connection: &Connection, target: Option<&str>) -> Option<Served> {
    let client = Client::connect(connection).await.ok()?;
    if client.profile().is_guessed() && !is_in_checkout() {
        return None;
    }
    Served::read(&client, target).await.ok()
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
