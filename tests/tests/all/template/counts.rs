//! Numbers in the documents that depend on the template: the reserved concurrency.

use serde_json::Value;

use super::document::{documents, functions};

/// Concurrency that AWS keeps unreserved in every account.
const UNRESERVED: u64 = 100;

pub fn counted(template: &Value) -> Vec<String> {
    let reserved: u64 = functions(template).filter_map(|(_, one)| share(template, &one["ReservedConcurrentExecutions"])).sum();
    let mut breaches = Vec::new();
    let described = template["Parameters"]["ReserveConcurrency"]["Description"].as_str().unwrap_or_default();
    if !described.contains(&format!("{reserved} in all with the defaults")) {
        breaches.push(format!("template.yaml: the description of ReserveConcurrency must say \"{reserved} in all with the defaults\""));
    }
    let wanted = format!("An account limit of {} concurrent executions or more", UNRESERVED + reserved);
    let guide = documents::read("docs/guides/AWS.md").split_whitespace().collect::<Vec<_>>().join(" ");
    if !guide.contains(&wanted) {
        breaches.push(format!("docs/guides/AWS.md must say: {wanted}"));
    }
    breaches
}

/// A reserved concurrency, with the default of its parameter.
fn share(template: &Value, reserved: &Value) -> Option<u64> {
    let share = &reserved["Fn::If"][1];
    share.as_u64().or_else(|| template["Parameters"][share["Ref"].as_str()?]["Default"].as_u64())
}
