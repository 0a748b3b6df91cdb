//! The destination of a command. These functions read the server and the checkout, and [`choice`] decides.

mod checkout;
mod choice;
mod files;
mod served;

use clap::Args;
use model::no_target::is_no_target;
use serde_json::Value;

use crate::client::failure::{Failure, Kind};
use crate::client::{Answer, Client};
use crate::screen::Screen;
use checkout::Checkout;
pub use checkout::{has_remote, is_in_checkout};
use choice::{Choice, Named, Need, Question, choose};
pub use files::{DRY_RUN_LIMIT, Destination, Files, WhichBranch};
pub use served::Served;
use served::{Parts, is_open, keeps_accesses};

const DEFAULT_PARTITION: &str = "default";
const NO_FILES: Files<'static> = Files(&[]);

#[derive(Debug, Default, Args)]
pub struct WhichRepository {
    /// The repository, if Muster has several
    #[arg(long, short = 'R', env = "MUSTER_REPO", value_name = "OWNER/NAME")]
    repo: Option<String>,
    /// The branch, if Muster changes several of the repository
    #[arg(long, value_name = "NAME")]
    branch: Option<String>,
}

fn wrong(message: String) -> Failure {
    Failure::new(Kind::Usage, message)
}

impl WhichRepository {
    fn is_given(&self) -> bool {
        self.repo.is_some() || self.branch.is_some()
    }

    /// The repository of `--repo`, as the server spells it.
    fn named<'s>(&self, served: &'s Served) -> Result<Option<&'s str>, Failure> {
        self.repo.as_deref().map(|typed| served.find(typed)).transpose()
    }

    /// `target`: the one for which `served` was read.
    fn choice<'s>(
        &self,
        served: &'s Served,
        need: Need<'_>,
        target: Option<&str>,
        checkout: Option<&Checkout>,
    ) -> Result<Choice<'s>, Failure> {
        let words = target.map(|target| format!("the target {target}"));
        let is_new = !target.is_some_and(is_no_target) && served.target().is_some_and(|home| home.is_new);
        let named = words.as_deref().map(|words| Named { words, partition: served.home(), is_new });
        choose(served, Question { need, named, options: self, checkout })
    }

    fn partition(&self, served: &Served, need: Need<'_>) -> Result<String, Failure> {
        let choice = self.choice(served, need, None, Checkout::read(served, NO_FILES).as_ref())?;
        Ok(choice.part().map_or(DEFAULT_PARTITION, |part| &part.partition).to_owned())
    }

    /// Refuses a target, a partition or a request that is not where `--repo` and `--branch` say.
    pub fn check(&self, served: &Served, words: &str, partition: Option<&str>) -> Result<(), Failure> {
        let named = Some(Named { words, partition, is_new: false });
        choose(served, Question { need: Need::Files(NO_FILES), named, options: self, checkout: None }).map(drop)
    }

    /// Whether a target can be on another branch than the user means. An unknown `--repo` is an error.
    pub async fn has_choice(&self, client: &Client) -> Result<bool, Failure> {
        let served = Served::read(client, None).await?;
        self.named(&served)?;
        Ok(served.has_several_branches() || self.branch.is_some())
    }

    /// Whether the command is surely for another repository than that of the checkout, as in the job of an application.
    pub async fn is_not_checked_out(&self, client: &Client) -> Result<bool, Failure> {
        let served = Served::read(client, None).await?;
        let candidates = self.named(&served)?.map_or_else(|| served.names(), |name| vec![name]);
        let checkout = Checkout::of_remotes();

        let is_remote = |name: &str| checkout.remotes.iter().any(|(_, address)| served.at_address(address) == Some(name));
        let may_be_checked_out = candidates.iter().any(|name| is_remote(name) || checkout.may_be_fork_of(name));
        Ok(!candidates.is_empty() && !may_be_checked_out)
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
        self.choice(&served, Need::Access, Some(target), Checkout::read(&served, NO_FILES).as_ref())?;
        Ok(served.label(served.home()))
    }

    /// The open partitions with accesses that fit the options. If there is none, it is one without accesses, unless all are removed.
    pub fn with_accesses(&self, served: &Served) -> Result<Vec<String>, Failure> {
        let names = self.named(served)?.map_or_else(|| served.names(), |name| vec![name]);
        let mut parts: Parts<'_> = names.into_iter().flat_map(|name| served.parts_of(name)).collect();
        parts.retain(|part| is_open(part) && self.branch.as_ref().is_none_or(|branch| part.branch == *branch));
        parts.sort_by_key(|part| (!keeps_accesses(part), part.partition != DEFAULT_PARTITION));
        parts.truncate(parts.iter().filter(|part| keeps_accesses(part)).count().max(1));
        let are_all_removed = served.names().is_empty() && !served.0.partitions.is_empty();
        if parts.is_empty() && (self.is_given() || !are_all_removed) {
            return Ok(vec![self.to_adopt(served)?]);
        }
        Ok(parts.iter().map(|part| part.partition.clone()).collect())
    }

    /// The partition with the accesses of the options, else of the checkout.
    pub fn to_adopt(&self, served: &Served) -> Result<String, Failure> {
        self.partition(served, Need::PartitionWithAccesses)
    }
}

/// The partition of an operator's order: the given one, else that of the checkout, else `default`.
pub async fn partition(client: &Client, given: Option<&str>) -> Result<String, Failure> {
    partition_of_option(client, "--partition", given).await
}

/// As [`partition`], for a command in which another option gives it.
pub async fn partition_of_option(client: &Client, option: &'static str, given: Option<&str>) -> Result<String, Failure> {
    if given.is_some() || !is_in_checkout() {
        return Ok(given.unwrap_or(DEFAULT_PARTITION).to_owned());
    }
    WhichRepository::default().partition(&Served::for_operator(client).await?, Need::Partition(option))
}

/// The partition of the checkout, if this target does not exist yet.
pub async fn of_new_target(client: &Client, target: &str) -> Result<Option<String>, Failure> {
    if is_no_target(target) || !is_in_checkout() {
        return Ok(None);
    }
    let served = Served::read(client, Some(target)).await?;
    served.target().filter(|home| home.is_new).map(|_| WhichRepository::default().to_adopt(&served)).transpose()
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
