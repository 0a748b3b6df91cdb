//! Actions of people and operators on a merge request, except closing and merging.

use anyhow::Result;
use time::OffsetDateTime;

use super::{
    app::App,
    errors::{ApiError, ApiResult},
    merge_request::{MergeRequest, MrState, Person},
    webhook::Action,
};

impl App {
    /// An operator frees a merge request that is stuck as locked: merged if it landed, else open again. No webhook reports it.
    pub(crate) async fn unstick(&self, iid: u64, by: &Person) -> Result<()> {
        let _gate = self.gate.lock().await;
        let stuck = self.world().merge_requests.get(&iid).filter(|found| found.state == MrState::Locked).cloned();
        let Some(stuck) = stuck else { return Ok(()) };
        let target = format!("refs/heads/{}", stuck.target_branch);
        let has_landed = self.repo.is_ancestor(&stuck.head, &target).await?;
        let target_head = self.repo.text(&["rev-parse", &target]).await?;
        if let Some(found) = self.world().merge_requests.get_mut(&iid) {
            found.updated_at = OffsetDateTime::now_utc();
            if has_landed {
                found.state = MrState::Merged;
                found.merged = Some((found.updated_at, by.clone()));
                found.merge_commit_sha = Some(target_head);
            } else {
                found.state = MrState::Opened;
            }
        }
        Ok(())
    }

    /// One person's approval counts once.
    pub(crate) fn approve(&self, iid: u64, by: Person) {
        let mut world = self.world();
        if let Some(found) = world.merge_requests.get_mut(&iid).filter(|found| !found.approved_by.contains(&by)) {
            found.objectors.retain(|who| *who != by);
            found.approved_by.push(by.clone());
            found.updated_at = OffsetDateTime::now_utc();
            self.announce(&mut world, iid, Action::Approved, &by);
        }
        self.wake.notify_one();
    }

    /// A person becomes a reviewer, and requests changes.
    pub(crate) fn request_changes(&self, iid: u64, by: &Person) -> ApiResult<()> {
        self.edit(iid, by, |found| {
            found.reviewers.retain(|who| who != by);
            found.reviewers.push(by.clone());
            found.objectors.push(by.clone());
        })
    }

    /// A person changes the title of a merge request.
    pub(crate) fn retitle(&self, iid: u64, title: String, by: &Person) -> ApiResult<()> {
        self.edit(iid, by, |found| found.title = title)
    }

    /// A person changes the target branch of a merge request.
    pub(crate) fn retarget(&self, iid: u64, branch: String, by: &Person) -> ApiResult<()> {
        self.edit(iid, by, |found| {
            found.target_branch = branch;
            found.auto_merge = None;
            found.recheck();
        })
    }

    fn edit(&self, iid: u64, by: &Person, change: impl FnOnce(&mut MergeRequest)) -> ApiResult<()> {
        let mut world = self.world();
        let found = world.merge_requests.get_mut(&iid).ok_or_else(|| ApiError::not_found(""))?;
        found.updated_at = OffsetDateTime::now_utc();
        change(found);
        self.announce(&mut world, iid, Action::Update, by);
        Ok(())
    }
}
