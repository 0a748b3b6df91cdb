//! Says whether the order of a list can matter. Such a list may be sorted by chance, and its new item must still go to the end.

use edits::{Format, Step};
use serde_json::Value;

/// The ends of their keys, without a last `s`.
const KEYS: &str = "arg argv argument command cmd entrypoint exec run test flag option opt param parameter script step stage task hook \
    file path dir value include import extend config layer overlay override base source loader mirror patche merge component transformer profile \
    middleware plugin processor filter rule route chain pipeline order sequence prioritie priority fallback nameserver searche";

pub fn is_ordered(at: &[Step], item: &Value) -> bool {
    let key = if let Some(Step::Key(key)) = at.last() { key.to_lowercase() } else { String::new() };
    let text = item.as_str().unwrap_or_default();
    // The resources of Kustomize do not override one another.
    let is_file = key != "resources"
        && (Format::of(text).is_some() || [".env", ".conf", ".ini", ".properties", ".sql", ".sh"].iter().any(|end| text.ends_with(end)));
    is_file
        || text.starts_with(['-', '!'])
        || !matches!(key.as_str(), "resources" | "databases") && KEYS.split(' ').any(|end| key.trim_end_matches('s').ends_with(end))
}
