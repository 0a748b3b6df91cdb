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

/// What `adopt` reads.
pub struct Adoption {
    pub order: orders::Adopt,
    pub label: Label,
    /// The partitions whose versions it records. A partition that was split off has no accesses, so the whole branch counts.
    pub with_versions: Vec<String>,
}

impl WhichAccesses {
    /// If the options name nothing, it is the partition of the checkout.
    pub async fn adoption(self, client: &Client, screen: &Screen) -> Result<Adoption, Failure> {
        if let Some((order, label)) = self.order_for_target(client).await? {
            return Ok(Adoption { order, label, with_versions: Vec::new() });
        }

        let served = served(client, screen).await?;
        let (key, with_versions) = if let Some(key) = self.named_partition(&served)? {
            (key.clone(), vec![key])
        } else {
            let key = self.repository.to_adopt(&served)?;
            let on_branch = served.on_branch_of(&key);
            (key, on_branch)
        };
        let (order, label) = order_for_partition(&served, key);
        Ok(Adoption { order, label, with_versions })
    }

    /// One order for each partition. If the options name nothing, all partitions with accesses count.
    pub async fn orders(self, client: &Client, screen: &Screen) -> Result<Vec<(orders::Adopt, Label)>, Failure> {
        if let Some(order) = self.order_for_target(client).await? {
            return Ok(vec![order]);
        }

        let served = served(client, screen).await?;
        let keys = match self.named_partition(&served)? {
            Some(key) => vec![key],
            None => self.repository.with_accesses(&served)?,
        };
        Ok(keys.into_iter().map(|key| order_for_partition(&served, key)).collect())
    }

    async fn order_for_target(&self, client: &Client) -> Result<Option<(orders::Adopt, Label)>, Failure> {
        let Some(target) = &self.target else { return Ok(None) };
        let label = self.repository.of_target(client, target).await?;
        Ok(Some((orders::Adopt { target_key: Some(target.clone()), ..orders::Adopt::default() }, label)))
    }

    fn named_partition(&self, served: &Served) -> Result<Option<String>, Failure> {
        let Some(key) = self.which.given() else { return Ok(None) };
        self.repository.check(served, &format!("the partition {key}"), Some(key))?;
        Ok(Some(key.to_owned()))
    }
}

fn order_for_partition(served: &Served, key: String) -> (orders::Adopt, Label) {
    let label = served.label(Some(&key));
    (orders::Adopt { partition: Some(key), ..orders::Adopt::default() }, label)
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
