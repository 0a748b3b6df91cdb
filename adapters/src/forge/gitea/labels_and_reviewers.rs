//! Finds the labels of a new pull request, and asks its reviewers.

use std::convert::identity;

use serde::Deserialize;

use super::repository::Repository;
use crate::forge::http::encoding::encoded;
use crate::forge::optional::{accepted, leave_out, optional, review_request};
use crate::forge::{ForgeResult, MergeRequestPlan};

#[derive(Deserialize)]
struct Label {
    id: u64,
    name: String,
}

/// A review, or the request for one.
#[derive(Deserialize)]
struct Review {
    user: Option<Account>,
    team: Option<Team>,
}

#[derive(Deserialize)]
struct Account {
    login: String,
}

#[derive(Deserialize)]
struct Team {
    name: String,
}

impl Review {
    fn is_of(&self, reviewer: &str) -> bool {
        match reviewer.split_once('/') {
            Some((_, name)) => self.team.as_ref().is_some_and(|team| team.name.eq_ignore_ascii_case(name)),
            None => self.user.as_ref().is_some_and(|user| user.login.eq_ignore_ascii_case(reviewer)),
        }
    }
}

impl Repository<'_> {
    /// A new pull request takes labels only by their ids. Adding them later by name would need the scope `write:issue`.
    pub async fn label_ids(&self, plan: &MergeRequestPlan) -> ForgeResult<Vec<u64>> {
        let names = &plan.labels;
        if names.is_empty() {
            return Ok(Vec::new());
        }
        let size = self.gitea.page_size().await?;
        let own = self.list("list labels", "labels", size, identity).await;
        let mut known: Vec<Label> = optional(plan, &names.join(", "), own)?.unwrap_or_default();
        let find = |known: &[Label], name: &str| known.iter().find(|label| label.name == name).map(|label| label.id);
        if let Some(name) = names.iter().find(|name| find(&known, name).is_none()) {
            known.extend(optional(plan, name, self.labels_of_organization(size).await)?.unwrap_or_default());
        }
        let mut ids = Vec::new();
        for name in names {
            match find(&known, name) {
                Some(id) => ids.push(id),
                None => leave_out(name, "Gitea shows no label with this name"),
            }
        }
        Ok(ids)
    }

    /// The token needs the scope `read:organization` for them.
    async fn labels_of_organization(&self, size: usize) -> ForgeResult<Vec<Label>> {
        const PAGES_MAX: usize = 20;
        let owner = encoded(self.settings.full_name.split('/').next().unwrap_or_default());
        let mut all = Vec::new();
        for page in 1..=PAGES_MAX {
            let route = format!("orgs/{owner}/labels?limit={size}&page={page}");
            all.extend(accepted(self.gitea.client.get("list the organization's labels", &route).await?)?.parse::<Vec<Label>>()?);
            if all.len() < page * size {
                break;
            }
        }
        Ok(all)
    }

    pub async fn ask_reviewers(&self, plan: &MergeRequestPlan, number: u64, reviewers: &[String]) -> ForgeResult<()> {
        let route = self.route(&format!("pulls/{number}/requested_reviewers"));
        for reviewer in reviewers {
            let answer = self.gitea.client.post("ask for a review", &route, &review_request(reviewer)).await;
            optional(plan, reviewer, answer.and_then(accepted))?;
        }
        Ok(())
    }

    /// The reviewers whom an earlier attempt has not asked. After a second request, Gitea no longer counts the reviewer's approval.
    pub async fn not_yet_asked(&self, number: u64, reviewers: &[String]) -> ForgeResult<Vec<String>> {
        if reviewers.is_empty() {
            return Ok(Vec::new());
        }
        let route = format!("pulls/{number}/reviews");
        let reviews: Vec<Review> = self.list("list reviews", &route, self.gitea.page_size().await?, identity).await?;
        Ok(reviewers.iter().filter(|reviewer| !reviews.iter().any(|review| review.is_of(reviewer))).cloned().collect())
    }
}
