//! The settings of a partition in words.

use std::collections::BTreeMap;

use api::ops::partitions::PartitionView;
use model::paths::excluded;
use model::settings::limits::Limits;
use model::settings::required_checks::ignores_checks;
use serde::Deserialize;
use serde_json::json;

const NONE: &str = "none";

/// A line for each setting that has changed. A new partition has a line for each setting that is not the default.
pub fn changes(before: Option<&PartitionView>, after: &PartitionView) -> Vec<String> {
    let defaults = PartitionView::deserialize(json!(Limits::default())).unwrap_or_default();
    let earlier: BTreeMap<&str, String> = described(before.unwrap_or(&defaults)).into_iter().collect();
    let mut lines = Vec::new();
    for (name, is) in described(after) {
        match earlier.get(name) {
            Some(was) if *was == is => {}
            Some(was) if before.is_some() => lines.push(format!("{name}: {was} → {is}")),
            _ => lines.push(format!("{name}: {is}")),
        }
    }
    if let Some(before) = before
        && before.access_paths() == after.access_paths()
        && (before.places != after.places || before.entry_template != after.entry_template)
    {
        lines.push(format!("accesses: other places in {}", listed(&after.access_paths())));
    }
    lines
}

/// A limit keeps its name, because `--set` takes that.
fn described(partition: &PartitionView) -> Vec<(&str, String)> {
    let checks = match partition.required_checks.as_deref() {
        None => "those that the forge requires".to_owned(),
        Some([]) => "those that the forge requires, or else all that appear".to_owned(),
        Some(names) if ignores_checks(names) => "none, unless the forge requires one".to_owned(),
        Some(names) => names.join(", "),
    };
    let mut all = vec![
        ("project", partition.project.clone()),
        ("branch", partition.target_branch.clone()),
        ("may change", folders(&partition.allowed_prefixes)),
        ("accesses", listed(&partition.access_paths())),
        ("no access in", listed(&partition.no_access)),
        ("checks", checks),
        ("applied by", listed(&partition.apply_checks)),
        ("freeze", listed(&partition.freeze_windows)),
        ("time zone", partition.freeze_time_zone.clone().unwrap_or_else(|| NONE.to_owned())),
        ("labels", listed(&partition.labels)),
        ("reviewers", listed(&partition.reviewers)),
        ("generated files", listed(&partition.generated_paths)),
        ("secret values", listed(&partition.secret_values)),
        ("plain values", listed(&partition.plain_values)),
        ("commit message", partition.message_template.as_ref().map_or_else(|| "Muster's own".to_owned(), |text| format!("{text:?}"))),
        ("new requests", if partition.closed_at.is_some() { "refused" } else { "accepted" }.to_owned()),
        ("max_requests", partition.max_requests.to_string()),
    ];
    all.extend(partition.others.iter().map(|(name, value)| (name.as_str(), admit::csv::words(value))));
    all
}

/// `access/, apps/ (without apps/production/)`
pub fn folders(prefixes: &[String]) -> String {
    let without: Vec<&str> = excluded(prefixes).collect();
    let included = prefixes.iter().filter(|prefix| !prefix.strip_prefix('!').is_some_and(|part| without.contains(&part)));
    let included: Vec<&str> = included.map(|prefix| if prefix.is_empty() { "all files" } else { prefix }).collect();
    if without.is_empty() { included.join(", ") } else { format!("{} (without {})", included.join(", "), without.join(", ")) }
}

/// `Sat-Sun (UTC)`
pub fn freeze(partition: &PartitionView) -> Option<String> {
    if partition.freeze_windows.is_empty() {
        return None;
    }
    Some(format!("{} ({})", partition.freeze_windows.join("; "), partition.freeze_time_zone.as_deref().unwrap_or_default()))
}

fn listed(names: &[String]) -> String {
    if names.is_empty() { NONE.to_owned() } else { names.join(", ") }
}
