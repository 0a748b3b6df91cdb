//! The orders that `setup` sends to its server. It prints only their problems.

use api::ops::branch::AdoptAnswer;
use api::ops::orders::{Adopt, ListPartitions, ListTargets, SetPartition};
use api::ops::partitions::{PartitionView, SetPartitionAnswer};
use model::no_target::is_no_target;
use places::Places;
use serde_json::{Map, Value, json};

use super::partition::{AccessLayout, Plan};
use crate::client::Client;
use crate::client::failure::{Failure, Kind};
use crate::commands::base::adoption::{adopt_all, adoption_verdict, show_unadopted};
use crate::commands::base::branch_values::adopt_values;
use crate::commands::base::checks;
use crate::commands::base::orders::Signed;
use crate::commands::base::phrases::counted;
use crate::commands::base::send_order::{ask, set_partition};
use crate::commands::base::shell::quoted;
use crate::screen::Screen;

pub const PARTITION: &str = "default";

fn signed() -> Signed {
    Signed { reason: "muster setup".to_owned(), dry_run: false }
}

pub async fn partitions(client: &Client) -> Result<Vec<PartitionView>, Failure> {
    Ok(ask(client, &ListPartitions {}).await?.typed.partitions)
}

pub async fn default_partition(client: &Client) -> Result<Option<PartitionView>, Failure> {
    Ok(partitions(client).await?.into_iter().find(|one| one.partition == PARTITION))
}

/// The main partition of a project: `default`, or else its oldest one. An open one comes first.
pub fn partition_of<'p>(all: &'p [PartitionView], project: &str) -> Option<&'p PartitionView> {
    let own = all.iter().filter(|one| one.project.eq_ignore_ascii_case(project));
    own.min_by_key(|one| (one.closed_at.is_some(), one.partition != PARTITION, one.created_at.clone()))
}

pub async fn apply(client: &Client, plan: &Plan) -> Result<(), Failure> {
    set_partition(client, &wish(plan), &signed()).await.map(drop)
}

/// Lets the server check the plan with its own token.
pub async fn rehearse(client: &Client, plan: &Plan) -> Result<SetPartitionAnswer, Failure> {
    Ok(set_partition(client, &wish(plan), &Signed { dry_run: true, ..signed() }).await?.typed)
}

/// It also removes the settings that an earlier plan has set, and this one lacks.
fn wish(plan: &Plan) -> SetPartition {
    let (places, path_template) = match &plan.layout {
        AccessLayout::Places(places) => (json!(places), Value::Null),
        AccessLayout::FileForEach(template) => (Value::Null, json!(template)),
        AccessLayout::None => (Value::Null, Value::Null),
    };
    let settings = [
        ("places", places),
        ("path_template", path_template),
        ("required_checks", json!(plan.project.required_checks)),
        ("generated_paths", json!(plan.generated)),
        ("message_template", json!(plan.message_template)),
    ];
    SetPartition {
        partition: plan.partition.clone(),
        require_rules: plan.requires_rules,
        project: Some(plan.project.path.clone()),
        target_branch: Some(plan.project.target_branch.clone()),
        allowed_prefixes: (!plan.allowed.is_empty()).then(|| plan.allowed.clone()),
        no_access: Some(plan.no_access.clone()),
        settings: Map::from_iter(settings.map(|(name, value)| (name.to_owned(), value))),
        ..SetPartition::default()
    }
}

pub async fn adopt(client: &Client, plan: &Plan, screen: &Screen) -> Result<(), Failure> {
    if matches!(plan.layout, AccessLayout::None) {
        return adopt_values(client, std::slice::from_ref(&plan.partition), &signed(), screen).await.map(drop);
    }

    let answer = record(client, &plan.partition, screen).await?;
    // A place matches nothing if its files are only in the checkout.
    if let Some(advice) = &plan.unpushed
        && !answer.more.unmatched.is_empty()
    {
        return Err(Failure::new(Kind::No, format!("a place matches nothing yet. {advice}")).shown());
    }
    adoption_verdict(&answer)
}

pub async fn adopt_in(client: &Client, partition: &str, screen: &Screen) -> Result<(), Failure> {
    adoption_verdict(&record(client, partition, screen).await?)
}

/// Records the accesses and the values of the branch.
async fn record(client: &Client, partition: &str, screen: &Screen) -> Result<AdoptAnswer, Failure> {
    let order = Adopt { partition: Some(partition.to_owned()), ..Adopt::default() };
    let answer = adopt_all(client, &order, &signed(), screen).await?.typed;
    screen.say(&format!("Recorded {} of the branch.", counted(answer.adopted() + answer.more.held, "access")));
    show_unadopted(&answer, screen);
    adopt_values(client, &[partition.to_owned()], &signed(), screen).await?;
    Ok(answer)
}

/// A target for an example.
pub async fn first_target(client: &Client, partition: &str) -> Result<Option<String>, Failure> {
    let targets = ask(client, &ListTargets { partition: Some(partition.to_owned()), ..ListTargets::default() }).await?.typed.targets;
    Ok(targets.into_iter().map(|one| one.target_key).find(|name| !is_no_target(name)))
}

/// A target for an example, with the options that each grant for it needs, as words of a shell.
pub async fn grant_arguments(client: &Client, partition: &str) -> Result<Option<String>, Failure> {
    let Some(target) = first_target(client, partition).await? else { return Ok(None) };
    let all = partitions(client).await?;
    let places = all.iter().find(|one| one.partition == partition).and_then(places_of);
    let mut words = vec![quoted(&target)];
    if let Some(demands) = places.and_then(|places| places.demands(Some(target.as_str()))) {
        if demands.needs_role {
            words.push("--role ROLE".to_owned());
        }
        words.extend(demands.attributes.iter().map(|name| format!("--attribute {}=VALUE", quoted(name))));
    }
    Ok(Some(words.join(" ")))
}

pub fn places_of(partition: &PartitionView) -> Option<Places> {
    match (&partition.places, &partition.entry_template) {
        (Some(places), _) => Places::parse(places).ok(),
        (None, Some(template)) => Places::of_entry_template(template).ok(),
        (None, None) => partition.path_template.as_deref().map(Places::of_path_template),
    }
}

pub async fn examine(client: &Client, screen: &Screen) -> Result<(), Failure> {
    let found = checks::examine(client).await?.typed.doctor;
    checks::show_problems(&found, screen);
    if found.healthy {
        return Ok(());
    }
    Err(Failure::new(Kind::No, format!("{} found a problem; `muster doctor` checks again", counted(found.wrong, "check"))))
}
