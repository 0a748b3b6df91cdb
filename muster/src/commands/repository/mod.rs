//! Decides on which repository a command acts: that of its target, else that of `--repo`, else that of the checkout.

mod checkout;
mod files;
mod served;

use api::repositories::RepositoryPart;
use clap::Args;
use model::decide::route::is_no_target;
use serde_json::Value;

use crate::client::failure::{Failure, Kind};
use crate::client::{Answer, Client};
use crate::screen::Screen;
use checkout::Checkout;
pub use files::{Destination, Files, WhichBranch};
pub use served::Served;

const DEFAULT_PARTITION: &str = "default";
const BY_REPO: &str = "the repository with --repo";
const BY_PARTITION: &str = "the partition";

#[derive(Debug, Args)]
pub struct WhichRepository {
    /// The repository, if Muster has several
    #[arg(long, short = 'R', env = "MUSTER_REPO", value_name = "OWNER/NAME")]
    repo: Option<String>,
}

fn wrong(message: String) -> Failure {
    Failure::new(Kind::Usage, message)
}

impl WhichRepository {
    /// The repository of `--repo`, as the server spells it.
    fn named<'s>(&self, served: &'s Served) -> Result<Option<&'s str>, Failure> {
        self.repo.as_deref().map(|typed| served.find(typed)).transpose()
    }

    /// Refuses a target, a partition or a request that is not in the repository of `--repo`.
    pub fn check(&self, served: &Served, what: &str, partition: Option<&str>) -> Result<(), Failure> {
        let Some(named) = self.named(served)? else { return Ok(()) };
        match partition.and_then(|key| served.part(key)) {
            Some(part) if part.repository.eq_ignore_ascii_case(named) => Ok(()),
            Some(part) => Err(wrong(format!("{what} belongs to {}, but --repo or MUSTER_REPO names {named}", part.repository))),
            None if served.names().len() == 1 => Ok(()),
            None => Err(wrong(format!("the server does not say whether {what} belongs to {named}; check its name, or leave out --repo"))),
        }
    }

    /// Whether the server has several branches. An unknown `--repo` is an error.
    pub async fn has_choice(&self, client: &Client) -> Result<bool, Failure> {
        let served = Served::read(client, None).await?;
        self.named(&served)?;
        Ok(served.has_several_branches())
    }

    /// The repository of a target.
    pub async fn of_target(&self, client: &Client, target: &str) -> Result<Label, Failure> {
        let served = Served::read(client, Some(target)).await?;
        self.check(&served, &format!("the target {target}"), served.home())?;
        Ok(served.label(served.home()))
    }

    /// The repository of a grant or a revoke. Its target decides, so the command stops if the user may mean another one.
    pub async fn of_access(&self, client: &Client, target: &str) -> Result<Label, Failure> {
        let served = Served::read(client, Some(target)).await?;
        let label = served.label(served.home());
        let home = served.target().zip(label.repository.as_deref());
        let adopt = "An operator records the targets of a repository with `muster adopt`, or one target with `muster target set`.";
        let competes = |here: &str, owner: &str| !here.eq_ignore_ascii_case(owner) && served.parts_of(here).any(keeps_accesses);
        if self.repo.is_some() {
            let checked = self.check(&served, &format!("the target {target}"), served.home());
            checked.map_err(|failure| if home.is_some_and(|(home, _)| home.is_new) { failure.then(adopt) } else { failure })?;
        } else if let Some((home, owner)) = home
            && let Some(checkout) = Checkout::current()
            && let Some(here) = checkout.meant(&served, BY_REPO, |name| competes(name, owner))?
            && competes(here, owner)
        {
            let belongs = if home.is_new { "is new, and would belong" } else { "belongs" };
            let advice = if home.is_new { adopt } else { "`muster accesses` shows the targets of each repository." };
            let why = format!("the target {target} {belongs} to {owner}, but this is a checkout of {here}");
            return Err(wrong(why).then(advice).then(&format!("To change {owner}, add --repo {owner}")));
        }
        Ok(label)
    }

    /// The open partitions with accesses: of `--repo`, else of all repositories.
    pub fn with_accesses(&self, served: &Served) -> Result<Vec<String>, Failure> {
        let named = self.named(served)?;
        let parts = named.map_or_else(|| served.names(), |name| vec![name]).into_iter().flat_map(|name| served.parts_of(name));
        let mut keys: Vec<String> = parts.filter(|part| keeps_accesses(part)).map(|part| part.partition.clone()).collect();
        keys.sort_by_key(|key| key != DEFAULT_PARTITION);
        if keys.is_empty() {
            keys.push(only_partition(served, named, keeps_accesses)?);
        }
        Ok(keys)
    }

    /// The partition with the accesses of `--repo`, else of the checkout.
    pub fn to_adopt(&self, served: &Served) -> Result<String, Failure> {
        let meant = match (self.named(served)?, Checkout::current()) {
            (None, Some(checkout)) => checkout.meant(served, BY_REPO, |_| true)?,
            (named, _) => named,
        };
        only_partition(served, meant, keeps_accesses)
    }
}

/// Whether the current folder can give a command another partition than `default`.
pub fn is_in_checkout() -> bool {
    Checkout::current().is_some()
}

fn is_open(part: &RepositoryPart) -> bool {
    !part.folders.is_empty()
}

fn keeps_accesses(part: &RepositoryPart) -> bool {
    part.has_accesses && is_open(part)
}

/// The partition of an operator's order: the given one, else that of the checkout, else `default`.
pub async fn partition(client: &Client, given: Option<&str>) -> Result<String, Failure> {
    if let Some(given) = given {
        return Ok(given.to_owned());
    }
    let Some(checkout) = Checkout::current() else { return Ok(DEFAULT_PARTITION.to_owned()) };
    let served = Served::for_operator(client).await?;
    only_partition(&served, checkout.meant(&served, BY_PARTITION, |_| true)?, is_open)
}

/// The partition of the checkout, if this target does not exist yet.
pub async fn of_new_target(client: &Client, target: &str) -> Result<Option<String>, Failure> {
    let Some(checkout) = Checkout::current() else { return Ok(None) };
    let served = Served::read(client, Some(target)).await?;
    if is_no_target(target) || !served.target().is_some_and(|home| home.is_new) {
        return Ok(None);
    }
    only_partition(&served, checkout.meant(&served, BY_PARTITION, |_| true)?, keeps_accesses).map(Some)
}

fn only_partition(served: &Served, repository: Option<&str>, fits: fn(&RepositoryPart) -> bool) -> Result<String, Failure> {
    let Some(repository) = repository else { return Ok(DEFAULT_PARTITION.to_owned()) };
    let mut parts: Vec<&RepositoryPart> = served.parts_of(repository).collect();
    prefer(&mut parts, |part| part.partition == DEFAULT_PARTITION);
    prefer(&mut parts, fits);
    let keys: Vec<&str> = parts.iter().map(|part| part.partition.as_str()).collect();
    match keys[..] {
        [only] => Ok(only.to_owned()),
        _ => Err(wrong(format!("{repository} has the partitions {}; name one", keys.join(", ")))),
    }
}

/// Keeps only the partitions that fit, if any does.
fn prefer(parts: &mut Vec<&RepositoryPart>, fits: impl Fn(&RepositoryPart) -> bool) {
    if parts.iter().any(|part| fits(part)) {
        parts.retain(|part| fits(part));
    }
}

/// How an answer names its repository. It is empty if the server has only one branch.
#[derive(Debug, Clone, Default)]
pub struct Label {
    pub repository: Option<String>,
    /// Only if the server has several branches of this repository.
    branch: Option<String>,
}

impl Label {
    /// The label that [`Self::add_to`] has added.
    pub fn of(document: &Value) -> Self {
        let text = |name: &str| document[name].as_str().map(str::to_owned);
        Self { repository: text("repository"), branch: text("target_branch") }
    }

    /// `acme/infra`, or `acme/infra (branch release)`
    pub fn words(&self) -> Option<String> {
        let repository = self.repository.as_ref()?;
        Some(self.branch.as_ref().map_or_else(|| repository.clone(), |branch| format!("{repository} (branch {branch})")))
    }

    /// `text in acme/infra`
    pub fn after(&self, text: &str) -> String {
        self.words().map_or_else(|| text.to_owned(), |words| format!("{text} in {words}"))
    }

    /// Writes to standard error, so that a value, a diff or a list in a pipe stays as it is.
    pub fn tell(&self, screen: &Screen) {
        if let Some(words) = self.words() {
            screen.progress(&format!("Repository: {words}"));
        }
    }

    pub fn add_to(&self, document: &mut Value) {
        for (name, value) in [("repository", &self.repository), ("target_branch", &self.branch)] {
            if let Some((members, value)) = document.as_object_mut().zip(value.as_deref()) {
                members.insert(name.to_owned(), value.into());
            }
        }
    }

    pub fn explain(&self, failure: Failure) -> Failure {
        match self.words() {
            Some(words) => failure.then(&format!("Repository: {words}")),
            None => failure,
        }
    }
}

/// Adds the repository to each of these answers, by its member `partition`.
pub async fn label_all<T>(client: &Client, answers: &mut [Answer<T>]) {
    let served = Served::for_labels(client).await;
    answers.iter_mut().for_each(|answer| served.add_label(&mut answer.json));
}

/// As [`label_all`] for one answer, and prints the repository.
pub async fn name_in(client: &Client, document: &mut Value, screen: &Screen) {
    Served::for_labels(client).await.add_label(document);
    Label::of(document).tell(screen);
}

/// As [`name_in`], for the answer to an order. It asks in the same way as the order, which also works while the API is down.
pub async fn name_in_order(client: &Client, partition: &str, document: &mut Value, screen: &Screen) {
    let label = Served::for_operator(client).await.unwrap_or_default().label(Some(partition));
    label.add_to(document);
    label.tell(screen);
}
