//! The reviews of a pull request, and whether they forbid its merge.
//!
//! A request for changes also ends the request for that review. If only the open request has blocked the pull request, Gitea would merge
//! it from then on. So Muster does not try to merge while such a request is open.

use std::collections::{BTreeMap, BTreeSet};
use std::convert::identity;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use serde::Deserialize;

use super::repository::Repository;
use super::wire::User;
use crate::forge::own_merge::{held, held_by_objection};
use crate::forge::{ForgeResult, Mergeability};

const APPROVED: &str = "APPROVED";
const CHANGES_REQUESTED: &str = "REQUEST_CHANGES";
const ASKED: &str = "REQUEST_REVIEW";
/// After this time, Muster asks again whether a branch still waits for requested reviews.
const RULE_KNOWN_FOR: Duration = Duration::from_secs(600);

#[derive(Deserialize)]
struct Review {
    user: Option<User>,
    team: Option<Team>,
    state: String,
    /// The branch's rules count this reviewer.
    official: bool,
    dismissed: bool,
}

#[derive(Deserialize)]
struct Team {
    name: String,
}

#[derive(Deserialize)]
struct Event {
    #[serde(rename = "type")]
    kind: String,
    assignee: Option<User>,
}

#[derive(Default)]
pub(super) struct Reviews {
    pub approvals: u64,
    /// Who has approved, also if the branch's rules do not count that.
    pub approvers: Vec<String>,
    /// Who has requested changes.
    pub objectors: Vec<String>,
    /// The accounts and teams that were asked, and have not answered.
    pub asked: Vec<String>,
}

/// What Gitea has answered to the question about the rule.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Answered {
    BranchWaits {
        repository: u64,
        branch: String,
    },
    /// After this answer, Gitea checks the pull request again, and refuses a merge meanwhile. So Muster must not ask before each attempt.
    PullIsFree {
        repository: u64,
        number: u64,
        asked: Vec<String>,
    },
}

/// When Gitea gave each answer.
#[derive(Default)]
pub(super) struct Blocking(Mutex<BTreeMap<Answered, Instant>>);

impl Blocking {
    fn seen_at(&self) -> MutexGuard<'_, BTreeMap<Answered, Instant>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Review {
    fn reviewer(&self) -> Option<String> {
        self.team.as_ref().map(|team| format!("the team {}", team.name)).or_else(|| Some(self.user.as_ref()?.login.clone()))
    }
}

impl Repository<'_> {
    pub async fn reviews(&self, number: u64) -> ForgeResult<Reviews> {
        // Gitea removes the unfinished reviews of other users from a page, so only an empty page ends this list.
        let all: Vec<Review> = self.list("list reviews", &format!("pulls/{number}/reviews"), 1, identity).await?;
        let asked = all.iter().filter(|review| review.state == ASKED && review.official).filter_map(Review::reviewer).collect();
        let mut reviews = Reviews { asked, ..Reviews::default() };
        let verdicts = all.iter().filter(|review| [APPROVED, CHANGES_REQUESTED].contains(&review.state.as_str()));
        let last: BTreeMap<String, &Review> = verdicts.filter_map(|review| Some((review.reviewer()?, review))).collect();
        let mut unofficial = BTreeSet::new();
        for (reviewer, review) in last.into_iter().filter(|(_, review)| !review.dismissed) {
            if review.state == APPROVED {
                reviews.approvals += u64::from(review.official);
                reviews.approvers.push(reviewer);
            } else if review.official {
                reviews.objectors.push(reviewer);
            } else {
                unofficial.insert(reviewer);
            }
        }
        // A stranger's objection does not count. That of a code owner without write access does, and that of a person who is asked again.
        if !unofficial.is_empty() {
            let invited = self.ever_asked(number).await?;
            reviews.objectors.extend(unofficial.intersection(&invited).cloned());
        }
        Ok(reviews)
    }

    async fn ever_asked(&self, number: u64) -> ForgeResult<BTreeSet<String>> {
        let events: Vec<Event> = self.list("read the timeline", &format!("issues/{number}/timeline"), 1, identity).await?;
        Ok(events.into_iter().filter(|event| event.kind == "review_request").filter_map(|event| Some(event.assignee?.login)).collect())
    }

    /// What the reviews mean for a pull request that could be merged otherwise.
    pub async fn after_reviews(&self, number: u64, reviews: &Reviews) -> ForgeResult<Mergeability> {
        if !reviews.objectors.is_empty() || reviews.asked.is_empty() {
            return Ok(held_by_objection(&reviews.objectors).unwrap_or(Mergeability::Ready));
        }
        Ok(match self.waits_for_requested_reviews(number, &reviews.asked).await? {
            Some(true) => held("requested reviews", &format!("it has a review of {}", reviews.asked.join(", "))),
            // An objection may just have ended the request.
            Some(false) => held_by_objection(&self.reviews(number).await?.objectors).unwrap_or(Mergeability::Ready),
            None => Mergeability::Unchecked,
        })
    }

    /// `None`: Gitea does not say it now.
    async fn waits_for_requested_reviews(&self, number: u64, asked: &[String]) -> ForgeResult<Option<bool>> {
        let repository = self.settings.id;
        let branch_waits = Answered::BranchWaits { repository, branch: self.target_branch.to_owned() };
        let pull_is_free = Answered::PullIsFree { repository, number, asked: asked.to_vec() };
        let blocking = &self.gitea.blocking;
        blocking.seen_at().retain(|_, seen_at| seen_at.elapsed() < RULE_KNOWN_FOR);
        if blocking.seen_at().contains_key(&branch_waits) {
            return Ok(Some(true));
        }
        if blocking.seen_at().contains_key(&pull_is_free) {
            return Ok(Some(false));
        }
        let target = self.target().await?;
        if !target.protected {
            return Ok(Some(false));
        }
        if let Some(waits) = self.protection(&target).await?["block_on_official_review_requests"].as_bool() {
            return Ok(Some(waits));
        }
        let waits = self.refuses_for_requested_reviews(number).await?;
        if let Some(waits) = waits {
            blocking.seen_at().insert(if waits { branch_waits } else { pull_is_free }, Instant::now());
        }
        Ok(waits)
    }
}
