//! The orders that `setup` sends to its server.

use serde_json::json;

use super::partition::{Layout, Plan};
use crate::client::Client;
use crate::client::failure::Failure;
use crate::commands::operate::event;
use crate::screen::Screen;

const REASON: &str = "muster setup";

#[derive(serde::Deserialize)]
pub struct PartitionView {
    pub partition: String,
    pub project: String,
    pub target_branch: String,
    pub project_id: Option<String>,
    pub required_checks: Option<Vec<String>>,
}

pub async fn default_partition(client: &Client) -> Result<Option<PartitionView>, Failure> {
    let all: Vec<PartitionView> =
        serde_json::from_value(client.order(event("list_partitions", &[])).await?["partitions"].take()).map_err(super::wrong)?;
    Ok(all.into_iter().find(|one| one.partition == "default"))
}

pub async fn apply(client: &Client, plan: &Plan) -> Result<(), Failure> {
    let mut order = event(
        "set_partition",
        &[
            ("partition", json!("default")),
            ("reason", json!(REASON)),
            ("project", json!(plan.project.path)),
            ("target_branch", json!(plan.project.target_branch)),
            ("allowed_prefixes", json!(plan.allowed)),
        ],
    );
    order.insert("required_checks".into(), json!(plan.project.required_checks));
    match &plan.layout {
        Layout::Places(places) => order.insert("places".into(), json!(places)),
        Layout::FileForEach(template) => order.insert("path_template".into(), json!(template)),
        Layout::None => None,
    };
    client.order(order).await.map(drop)
}

pub async fn adopt(client: &Client, _screen: &Screen) -> Result<(), Failure> {
    client.order(event("adopt", &[("partition", json!("default")), ("reason", json!(REASON))])).await.map(drop)
}

pub async fn first_target(_client: &Client) -> Result<Option<String>, Failure> {
    Ok(None)
}

pub async fn examine(client: &Client, screen: &Screen) -> Result<(), Failure> {
    crate::commands::operate::doctor(client, screen).await
}
