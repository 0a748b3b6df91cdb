//! The steps of a trial, with the assumptions of each.

use std::time::Instant;

use model::request::blob_id;
use pipeline::forge::{
    ArmAnswer, Carried, CommitPlan, Containment, Depth, FileAction, FileContent, ForgeError, MergeAnswer, MergeRequestPlan, MrFacts,
    MrState, PathQuery,
};

use super::part::Merging;
use super::scratch::{Stop, Trial, read_until};

/// Valid as JSON and as YAML, with bytes that a forge could change.
const OLD: &str = "{\"trial\": \"ö\"} \n";
const NEW: &str = "{\"trial\": \"new\"}\n";

/// The commit in the place of a batch, with its merge request.
struct Proposal {
    plan: CommitPlan,
    request: MergeRequestPlan,
    iid: u64,
}

fn create(path: String, content: &str) -> FileAction {
    FileAction::Create { path, content: content.to_owned() }
}

impl Trial<'_> {
    fn path(&self, name: &str) -> String {
        format!("{}/{name}.json", self.folder)
    }

    /// The commit in the place of a batch. Each call of the trial makes the same plan.
    fn batch_plan(&self, start_sha: String) -> CommitPlan {
        let actions = vec![
            FileAction::Update { path: self.path("changed"), content: NEW.to_owned() },
            FileAction::Delete { path: self.path("deleted") },
            create(self.path("ann%40example.com"), NEW),
        ];
        self.plan(self.branch.clone(), self.token, start_sha, actions)
    }

    async fn propose(&mut self) -> Result<Proposal, Stop> {
        let start_sha = self.make_target(vec![create(self.path("changed"), OLD), create(self.path("deleted"), OLD)]).await?;
        let plan = self.batch_plan(start_sha);
        let head_sha = self.commit(&plan).await?;
        let description = "`muster doctor --trial` opened this between two scratch branches, and ends it within minutes.".to_owned();
        let request = MergeRequestPlan {
            branch: plan.branch.clone(),
            head_sha,
            title: self.text.title(),
            description,
            ..MergeRequestPlan::default()
        };
        self.has_proposed = true;
        loop {
            match self.forge.ensure_merge_request(&self.project, &request).await {
                Err(ForgeError::Busy { detail }) => self.wait_for(format!("the forge ({detail})")).await,
                opened => return Ok(Proposal { iid: opened?.iid, plan, request }),
            }
        }
    }

    async fn facts(&self, iid: Option<u64>) -> Result<MrFacts, Stop> {
        let found = read_until(|| self.forge.observe(&self.project, &self.branch, iid), Option::is_some).await?;
        found.ok_or_else(|| Stop::Wrong(format!("the forge does not show the {} that it has opened", self.forge.words().merge_request)))
    }

    async fn contains(&self, plan: &CommitPlan, head: &str, landed_as: Vec<String>) -> Result<Containment, Stop> {
        let after = |action: &FileAction| (action.path().to_owned(), (!matches!(action, FileAction::Delete { .. })).then(|| blob_id(NEW)));
        let carried = Carried {
            token_hex: plan.token_hex.clone(),
            start_sha: plan.start_sha.clone(),
            head_sha: Some(head.to_owned()),
            landed_as,
            blobs: plan.actions.iter().map(after).collect(),
        };
        Ok(self.forge.target_contains(&self.project, &carried).await?)
    }

    pub async fn commit_and_close(&mut self) -> Result<(), Stop> {
        let forge = self.forge;
        let project = &self.project.clone();
        self.begin("commit_and_open");
        let proposal = self.propose().await?;
        let Proposal { plan, request, iid } = &proposal;
        let facts = self.facts(Some(*iid)).await?;
        let listed = read_until(|| forge.open_with_prefix(project, &plan.branch), |open| !open.is_empty()).await?;
        self.judge([
            (facts.state == MrState::Opened, "it is not open after Muster has opened it"),
            (facts.head_sha.is_none_or(|head| head == request.head_sha), "its head is not Muster's commit"),
            (listed.iter().any(|one| one.iid == *iid), "the list of the open ones lacks it"),
        ]);

        self.begin("read_files");
        let path = self.path("changed");
        let start = &plan.start_sha;
        let queries = [path.clone(), self.path("absent")].map(|path| PathQuery { path, hash: true });
        let found = forge.existing_paths(project, start, &queries).await?;
        let content = forge.read_file(project, start, &path, &blob_id(OLD)).await?;
        let entries = forge.list_folder(project, start, &self.folder, Depth::All).await?;
        self.judge([
            (found.len() == 1, "the forge does not tell a file that exists from one that does not"),
            (
                found.get(&path).is_some_and(|file| file.blob_id == blob_id(OLD) && file.sha256.is_some()),
                "a file has another id, or no hash",
            ),
            (content == FileContent::Text(OLD.to_owned()), "a file comes back with other content"),
            (entries.len() == 2, "the list of a folder is not complete"),
        ]);

        self.begin("repeat");
        let head = self.commit(plan).await?;
        let again = forge.ensure_merge_request(project, request).await?;
        self.judge([
            (head == request.head_sha, "a repeated call makes a second commit"),
            (again.iid == *iid, "a repeated call opens a second one"),
        ]);

        self.begin("close");
        let facts = forge.withdraw(project, *iid).await?;
        let again = forge.ensure_merge_request(project, request).await?;
        let contained = self.contains(plan, &request.head_sha, Vec::new()).await?;
        if again.iid != *iid {
            return Err(Stop::Wrong("Muster does not find the closed one, and opens a second one".to_owned()));
        }
        if contained != Containment::No {
            return Err(Stop::Wrong("Git shows a commit as merged that was not merged".to_owned()));
        }
        self.judge_close(&facts);
        Ok(())
    }

    /// Continues the step `close` of an earlier call.
    pub async fn confirm_close(&mut self) -> Result<(), Stop> {
        self.begin("close");
        self.awaits_close = true;
        while self.awaits_close {
            self.wait_for("the forge to confirm the close").await;
            let found = self.forge.observe(&self.project, &self.branch, None).await?;
            self.judge_close(&found.ok_or_else(|| Stop::Wrong("Muster does not find the closed one".to_owned()))?);
        }
        Ok(())
    }

    fn judge_close(&mut self, facts: &MrFacts) {
        self.awaits_close = facts.state == MrState::Locked;
        if !self.awaits_close {
            self.judge([
                (facts.state == MrState::Closed, "it is not closed after Muster has closed it"),
                (facts.closed_by_us, "the forge does not show that Muster closed it, so Muster would reject the requests of such a batch"),
            ]);
        }
    }

    /// `None`: the forge has merged this head, or will merge it. Otherwise, why it does not.
    async fn order_merge(&self, plan: &CommitPlan, iid: u64, head: &str) -> Result<Option<String>, Stop> {
        if self.forge.has_auto_merge() {
            return Ok(match self.forge.arm_or_merge(&self.project, iid, head, &plan.message).await? {
                ArmAnswer::Merged | ArmAnswer::Armed => None,
                ArmAnswer::NotYet { reason } | ArmAnswer::Never { reason } => Some(reason),
                other => Some(format!("{other:?}")),
            });
        }
        // The scratch target has no required checks to wait for.
        Ok(match self.forge.merge(&self.project, iid, head, &plan.message).await? {
            MergeAnswer::Merged | MergeAnswer::Queued => None,
            MergeAnswer::NotYet { reason } | MergeAnswer::NeedsPeople { reason } | MergeAnswer::ContentRefused { reason } => Some(reason),
            other => Some(format!("{other:?}")),
        })
    }

    pub async fn open_for_merge(&mut self) -> Result<(), Stop> {
        self.begin("merge");
        let Proposal { plan, request, .. } = self.propose().await?;
        self.awaits_merge = Some(Merging { start_sha: plan.start_sha, head_sha: request.head_sha, is_ordered: false });
        Ok(())
    }

    /// Continues the step `merge` of an earlier call. At `hand_over_at`, it leaves the rest to the next call.
    pub async fn merge(&mut self, mut merging: Merging, hand_over_at: Option<Instant>) -> Result<(), Stop> {
        self.begin("merge");
        let plan = self.batch_plan(merging.start_sha.clone());
        let start = &plan.start_sha;
        let head = &merging.head_sha.clone();
        let mut iid = None;
        let facts = loop {
            if hand_over_at.is_some_and(|at| Instant::now() >= at) {
                self.awaits_merge = Some(merging);
                return Ok(());
            }
            let facts = self.facts(iid).await?;
            iid = Some(facts.iid);
            if facts.state == MrState::Merged {
                break facts;
            }
            if facts.target_branch != self.project.target_branch {
                return Err(Stop::Wrong(format!("its target branch has become {}, so the trial does not merge it", facts.target_branch)));
            }
            // The wrong head comes directly before each real attempt, so that its refusal cannot have another cause.
            if !merging.is_ordered && self.order_merge(&plan, facts.iid, start).await?.is_none() {
                return Err(Stop::Wrong(
                    "the forge merges although the call names another head, so it could merge a foreign commit".to_owned(),
                ));
            }
            let refusal = if merging.is_ordered { None } else { self.order_merge(&plan, facts.iid, head).await? };
            self.has_ordered_merge |= !merging.is_ordered && refusal.is_none();
            merging.is_ordered = refusal.is_none();
            self.wait_for(format!("the merge ({})", refusal.as_deref().unwrap_or("it is ordered, and may need a pipeline"))).await;
        };
        self.judge([]);

        self.begin("find_merge");
        let named = [facts.merge_commit_sha, facts.squash_commit_sha].into_iter().flatten().collect();
        let by_name = self.contains(&plan, head, named).await?;
        let by_search = self.contains(&plan, head, Vec::new()).await?;
        let has_start = self.forge.is_on_target(&self.project, start).await?;
        // The merge may have deleted the branch.
        let of_branch = self.forge.observe(&self.project, &self.branch, None).await?.map(|found| found.iid);
        self.judge([
            (matches!(by_name, Containment::Yes { .. }), "the commit that the forge names as the merge lacks Muster's content"),
            (matches!(by_search, Containment::Yes { .. }), "Muster does not find the merge by its own commit or its trailer"),
            (has_start, "the start commit is not in the history of the branch"),
            (of_branch == Some(facts.iid), "the forge forgets which branch it has merged, so a delayed process can propose it again"),
        ]);
        Ok(())
    }
}
