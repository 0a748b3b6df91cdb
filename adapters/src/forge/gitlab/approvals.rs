//! Reads which approvals a merge request still needs, and who objects to it.

use serde::Deserialize;

use super::repository::{Repository, if_readable};
use super::wire::User;
use crate::forge::own_merge::held_by_objection;
use crate::forge::{Approvals, ForgeResult, Mergeability};

/// People named for one rule, at most.
const MOST_NAMES: usize = 10;

#[derive(Debug, Default, Deserialize)]
struct State {
    rules: Option<Vec<Rule>>,
}

#[derive(Debug, Deserialize)]
struct Rule {
    name: Option<String>,
    approvals_required: Option<u64>,
    eligible_approvers: Option<Vec<User>>,
    approved_by: Option<Vec<User>>,
    approved: Option<bool>,
}

#[derive(Debug, Deserialize)]
struct Reviewer {
    user: User,
    state: String,
}

#[derive(Debug, Default, Deserialize)]
struct Given {
    approved_by: Option<Vec<Approval>>,
}

#[derive(Debug, Deserialize)]
struct Approval {
    user: User,
}

impl Repository<'_> {
    pub async fn objection(&self, iid: u64) -> ForgeResult<Option<Mergeability>> {
        Ok(held_by_objection(&self.objectors(iid).await?))
    }

    /// On GitLab Free, a request for changes does not block the merge, and only this list shows it.
    pub async fn objectors(&self, iid: u64) -> ForgeResult<Vec<String>> {
        let reply = self.get("list reviewers", &format!("merge_requests/{iid}/reviewers?per_page=100")).await?;
        let reviewers: Vec<Reviewer> = self.found(&reply)?.unwrap_or_default();
        let objectors = reviewers.into_iter().filter(|reviewer| reviewer.state == "requested_changes");
        Ok(objectors.map(|reviewer| reviewer.user.username).collect())
    }

    /// GitLab Free has this route, too.
    pub async fn approvers(&self, iid: u64) -> ForgeResult<Vec<String>> {
        let reply = self.get("list approvers", &format!("merge_requests/{iid}/approvals")).await?;
        let given: Given = self.found(&reply)?.unwrap_or_default();
        Ok(given.approved_by.into_iter().flatten().map(|approval| approval.user.username).collect())
    }

    /// GitLab Free has no approval rules, so nothing waits for an approval there.
    pub async fn approvals(&self, iid: u64) -> ForgeResult<Option<Approvals>> {
        let reply = self.get("read approvals", &format!("merge_requests/{iid}/approval_state")).await?;
        Ok(self.found(&reply)?.map(approvals_in))
    }

    /// Sentences about the project's rules that make every merge request wait for a person.
    pub async fn approval_warnings(&self) -> ForgeResult<Vec<String>> {
        // GitLab Free has no rules, and some tokens may not read them.
        let rules: Vec<Rule> = if_readable(self.get("list approval rules", "approval_rules").await)?.unwrap_or_default();
        let needed: Vec<String> =
            rules.into_iter().filter(|rule| rule.approvals_required.is_some_and(|count| count > 0)).map(lacks).collect();
        if needed.is_empty() {
            return Ok(Vec::new());
        }
        Ok(vec![format!(
            "The project requires approvals, so each batch waits until people have approved its merge request: {}; approve each merge \
             request, or exempt the merge requests of Muster's user from these rules.",
            needed.join("; ")
        )])
    }
}

fn approvals_in(state: State) -> Approvals {
    let rules = state.rules.unwrap_or_default();
    let mut given: Vec<u64> = rules.iter().flat_map(|rule| rule.approved_by.iter().flatten()).map(|user| user.id).collect();
    given.sort_unstable();
    given.dedup();
    let missing = rules.into_iter().filter(|rule| rule.approved != Some(true) && rule.approvals_required != Some(0)).map(lacks);
    Approvals { given: given.len() as u64, missing: missing.collect() }
}

fn lacks(rule: Rule) -> String {
    let done = rule.approved_by.unwrap_or_default();
    let left = rule.approvals_required.unwrap_or(1).saturating_sub(done.len() as u64).max(1);
    let may = rule.eligible_approvers.unwrap_or_default().into_iter().filter(|user| done.iter().all(|other| other.id != user.id));
    let mut names: Vec<String> = may.map(|user| user.username).collect();
    if names.len() > MOST_NAMES {
        names.truncate(MOST_NAMES);
        names.push("more users".to_owned());
    }
    let who = if names.is_empty() { "a user who may approve".to_owned() } else { names.join(", ") };
    format!("{left} of {who} (rule {})", rule.name.as_deref().unwrap_or("without a name"))
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]

    use serde_json::json;

    use super::*;

    #[test]
    fn missing_approvals_do_not_name_users_who_have_approved() {
        let ana = json!({"id": 1, "username": "ana"});
        let ben = json!({"id": 2, "username": "ben"});
        let eva = json!({"id": 3, "username": "eva"});
        let state = json!({"rules": [
            {"name": "Security", "approvals_required": 2, "eligible_approvers": [ana, ben, eva], "approved_by": [ana], "approved": false},
            {"name": "All", "approvals_required": 1, "eligible_approvers": [], "approved_by": [ana], "approved": true},
            {"name": "Any", "approvals_required": 0, "eligible_approvers": null, "approved_by": null, "approved": null},
        ]});
        let approvals_in = approvals_in(serde_json::from_value(state).unwrap());
        assert_eq!(approvals_in, Approvals { given: 1, missing: vec!["1 of ben, eva (rule Security)".into()] });
    }
}
