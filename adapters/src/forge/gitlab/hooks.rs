//! Checks whether GitLab still calls our webhook. It disables a webhook that failed often, and says so only here.

use serde::Deserialize;

use super::repository::{Repository, if_readable};
use crate::forge::ForgeResult;

/// End of our receiver's address on every host.
const RECEIVER: &str = "/webhooks/gitlab";
const EXECUTABLE: &str = "executable";

#[derive(Debug, Deserialize)]
struct Hook {
    url: String,
    /// Older versions do not send it.
    alert_status: Option<String>,
    disabled_until: Option<String>,
    #[serde(default)]
    merge_requests_events: bool,
    #[serde(default)]
    pipeline_events: bool,
}

impl Repository<'_> {
    /// Problems of our webhooks, one sentence each. A missing webhook is no problem, because the sweep needs none.
    pub async fn hook_problems(&self) -> ForgeResult<Vec<String>> {
        // Only maintainers may read webhooks, and our user need not be one.
        let hooks: Vec<Hook> = if_readable(self.get("list webhooks", "hooks?per_page=100").await)?.unwrap_or_default();
        Ok(hooks.iter().filter(|hook| address(hook).ends_with(RECEIVER)).flat_map(of_hook).collect())
    }
}

/// The address without the part that may hold a secret.
fn address(hook: &Hook) -> &str {
    hook.url.split(['?', '#']).next().unwrap_or_default().trim_end_matches('/')
}

fn of_hook(hook: &Hook) -> Vec<String> {
    let mut problems = Vec::new();
    if let Some(status) = hook.alert_status.as_deref().filter(|status| *status != EXECUTABLE) {
        let until = hook.disabled_until.as_ref().map_or_else(String::new, |until| format!(" until {until}"));
        problems.push(format!(
            "GitLab has disabled Muster's webhook ({status}{until}) because its deliveries failed, so only the sweep notices changes. \
             Read the webhook's recent events in GitLab, correct the errors, and send a test, which enables the webhook again."
        ));
    }
    for (is_sent, what) in [(hook.merge_requests_events, "merge request"), (hook.pipeline_events, "pipeline")] {
        if !is_sent {
            problems.push(format!(
                "Muster's webhook does not receive {what} events, so only the sweep notices them; select these events in the webhook's \
                 settings in GitLab."
            ));
        }
    }
    problems
}
