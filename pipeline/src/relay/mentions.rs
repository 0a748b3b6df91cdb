//! The groups of a chat that an event mentions. They come from the present rules, and never from a request.

use std::collections::{BTreeMap, BTreeSet};

use model::ids::TargetKey;
use model::rules::Rule;
use shared::StoreError;
use shared::read::rules::{clearances, rule_sets};
use shared::read::settle::events;
use shared::store::Store;
use shared::transactions::deliveries::Delivery;

use super::approvals::Approvals;

/// The events after which the people of a rule must act.
const MENTIONING: [&str; 5] = ["proposal.opened", "request.break_glass", "batch.review_needed", "review.due", "review.overdue"];

/// The groups by the keys of the events. An event without a group has no entry.
pub(super) async fn read(
    store: &Store,
    events: &[Delivery],
    approvals: &Approvals,
) -> Result<BTreeMap<String, BTreeSet<String>>, StoreError> {
    let events: Vec<&Delivery> = events.iter().filter(|event| MENTIONING.iter().any(|kind| event.payload["type"] == *kind)).collect();
    let sets = if events.is_empty() { Vec::new() } else { rule_sets(store).await? };
    let mut found = BTreeMap::new();
    for event in events {
        let Some(set) = sets.iter().find(|set| set.partition == event.partition) else { continue };
        let mut rules: Vec<&Rule> = set.rules.rules.iter().filter(|rule| !rule.mention.is_empty()).collect();
        if rules.is_empty() {
            continue;
        }
        if event.payload["type"] == "proposal.opened" {
            rules.retain(|rule| approvals.rule_of(event) == Some(rule.name.as_str()));
        } else if let Some(batch) = event.batch {
            let members = events::members(store, batch).await?;
            let cleared = clearances(store, &Vec::from_iter(&members)).await?;
            rules.retain(|rule| cleared.iter().any(|(_, clearance)| clearance.rule == rule.name));
        } else {
            let targets = targets_of(event);
            rules.retain(|rule| rule.is_for_accesses() && targets.iter().any(|target| rule.has_target(target)));
        }
        if !rules.is_empty() {
            found.insert(event.key.clone(), rules.iter().flat_map(|rule| &rule.mention).cloned().collect());
        }
    }
    Ok(found)
}

fn targets_of(event: &Delivery) -> Vec<TargetKey> {
    let names = event.payload["targets"].as_array().into_iter().flatten().chain([&event.payload["target_key"]]);
    names.filter_map(|name| TargetKey::parse(name.as_str()?).ok()).collect()
}
