//! The options that select the accesses for `adopt` and `drift`.

use api::ops::orders;
use clap::Args;

use crate::client::Client;
use crate::client::failure::Failure;
use crate::commands::base::orders::WhichPartition;
use crate::commands::base::paged::Retries;
use crate::commands::base::repository::{Label, Served, WhichRepository};
use crate::screen::Screen;

#[derive(Debug, Args)]
pub struct WhichAccesses {
    #[command(flatten)]
    which: WhichPartition,
    #[command(flatten)]
    repository: WhichRepository,
    /// Check only this target
    #[arg(long, conflicts_with_all = ["partition", "positional"])]
    target: Option<String>,
}

/// The partitions that a command reads if its options name none.
#[derive(Clone, Copy)]
pub enum Unnamed {
    All,
    OfCheckout,
}

impl WhichAccesses {
    /// The partitions whose versions `adopt` records. A partition that was split off has no accesses, so the whole branch counts.
    pub async fn with_versions(&self, client: &Client, screen: &Screen) -> Result<Vec<String>, Failure> {
        if self.target.is_some() {
            return Ok(Vec::new());
        }
        if let Some(key) = self.which.given() {
            return Ok(vec![key.to_owned()]);
        }

        let served = served(client, screen).await?;
        Ok(served.on_branch_of(&self.repository.to_adopt(&served)?))
    }

    /// One order for each partition. For [`Unnamed::OfCheckout`], there is exactly one.
    pub async fn orders(self, client: &Client, unnamed: Unnamed, screen: &Screen) -> Result<Vec<(orders::Adopt, Label)>, Failure> {
        if let Some(target) = self.target {
            let label = self.repository.of_target(client, &target).await?;
            return Ok(vec![(orders::Adopt { target_key: Some(target), ..orders::Adopt::default() }, label)]);
        }
        let served = served(client, screen).await?;
        let keys = match (self.which.given(), unnamed) {
            (Some(key), _) => {
                self.repository.check(&served, &format!("the partition {key}"), Some(key))?;
                vec![key.to_owned()]
            }
            (None, Unnamed::All) => self.repository.with_accesses(&served)?,
            (None, Unnamed::OfCheckout) => vec![self.repository.to_adopt(&served)?],
        };
        let order = |key: &String| orders::Adopt { partition: Some(key.clone()), ..orders::Adopt::default() };
        Ok(keys.iter().map(|key| (order(key), served.label(Some(key)))).collect())
    }
}

async fn served(client: &Client, screen: &Screen) -> Result<Served, Failure> {
    let mut retries = Retries::default();
    loop {
        match Served::for_operator(client).await {
            Ok(served) => return Ok(served),
            Err(failure) => retries.after(failure, screen).await?,
        }
    }
}
