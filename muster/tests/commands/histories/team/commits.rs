//! The steps in which people change the branch without Muster.

use std::collections::BTreeMap;

use jsonwebtoken::get_current_timestamp;
use muster_tests::deadline::until;

use super::Team;
use crate::histories::branch::Cause;
use crate::histories::files::{BROKEN, File, Files, Place};
use crate::histories::judge::{Verdict, by_hand, lists};
use crate::histories::patience::Patience;
use crate::histories::steps::APPS;

const DAY_S: u64 = 86_400;
const COMMITS_IN_BURST: usize = 12;

type Values = BTreeMap<Place, Option<String>>;

fn with_values(files: &Files, values: &Values) -> Files {
    let mut files = files.clone();
    values.iter().for_each(|(place, value)| files.set(*place, value.as_deref()));
    files
}

impl Team {
    /// The differences from the head, in words.
    pub(super) fn describe(&self, files: &Files) -> String {
        let before = self.seen.branch.files();
        let words = |place: Place| match (before.has(place.file), files.has(place.file)) {
            (true, false) => format!("{} is gone", before.path(place.file)),
            (false, true) => format!("{} is new", files.path(place.file)),
            _ => format!("{place} = {:?}", files.values(place)),
        };
        let mut all: Vec<String> = before.differences(files).into_iter().map(words).collect();
        all.dedup();
        all.extend(before.moves(files).into_iter().map(|file| format!("{} moves to {}", before.path(file), files.path(file))));
        all.join(", ")
    }

    async fn push(&mut self, cause: Cause, commit: String, files: Files) {
        self.act(&format!("a person pushes {commit:.8}: {}", self.describe(&files)));
        self.forge.push(&commit).await;
        let now = self.seen.tick();
        self.seen.branch.add(now, cause, commit, files);
    }

    pub(super) async fn commit(&mut self, files: Files) {
        self.commit_as("Edit", files, None).await;
    }

    async fn commit_as(&mut self, verb: &str, mut files: Files, side_branch: Option<&str>) {
        for place in files.duplicates() {
            let value = files.value(place).map(str::to_owned);
            files.set(place, value.as_deref());
        }
        if files == *self.seen.branch.files() {
            return;
        }
        let parents: Vec<&str> = [self.seen.branch.head().commit.as_str()].into_iter().chain(side_branch).collect();
        let date_s = self.next_date().await;
        let commit = self.forge.git.commit(&parents, &files, &format!("{verb} {} by hand", self.seen.now), date_s).await;
        self.push(Cause::Commit, commit, files).await;
    }

    /// Commits the present texts under the paths of `tree`. The judge knows a file only by its own paths, so it sees no change.
    pub(super) async fn commit_under_other_paths(&mut self, tree: &Files) {
        let date_s = self.next_date().await;
        let message = format!("Rename {} by hand", self.seen.now);
        let commit = self.forge.git.commit(&[&self.seen.branch.head().commit], tree, &message, date_s).await;
        self.push(Cause::Commit, commit, self.seen.branch.files().clone()).await;
    }

    /// A commit with the date of a request may count as the earlier one.
    async fn next_date(&self) -> u64 {
        until("the next second", async || Some(get_current_timestamp()).filter(|now| *now > self.last_sent_s)).await
    }

    /// One push brings many commits, each with a new tag.
    pub(super) async fn push_many(&mut self) {
        let start = self.seen.branch.head().commit.clone();
        let date_s = self.next_date().await;
        for app in APPS.iter().copied().cycle().take(COMMITS_IN_BURST) {
            let files = with_values(self.seen.branch.files(), &self.new_values(&[app, "tag"]));
            if files == *self.seen.branch.files() {
                continue;
            }
            let now = self.seen.tick();
            let commit = self.forge.git.commit(&[&self.seen.branch.head().commit], &files, &format!("Edit {now} by hand"), date_s).await;
            self.tell(&format!("a person commits {commit:.8}: {}", self.describe(&files)));
            self.seen.branch.add(now, Cause::Commit, commit, files);
        }

        let head = self.seen.branch.head().commit.clone();
        if head != start {
            self.act("the person pushes these commits");
            self.forge.push(&head).await;
        }
    }

    /// A person removes the second entry that the merge of an outdated batch has left.
    pub(super) async fn repair(&mut self) {
        self.commit(self.seen.branch.files().clone()).await;
    }

    pub(super) async fn commit_values(&mut self, values: Values) {
        self.commit(with_values(self.seen.branch.files(), &values)).await;
    }

    pub(super) async fn edit_entry(&mut self, entry: Place, role: Option<&str>) -> Verdict {
        let must_show = role.is_some_and(|role| by_hand::must_show_beside_request(&self.seen, entry, role));
        self.commit_values([(entry, role.map(str::to_owned))].into()).await;
        if !must_show {
            return Ok(());
        }
        let mut patience = Patience::new();
        loop {
            self.muster.read_branch().await?;
            let listed = lists::accesses(&self.muster).await;
            if lists::find(&listed, entry).is_none_or(|access| lists::role_of(access) == role) {
                return Ok(());
            }
            patience.wait(&self.muster, "a waiting request hides an edit", &format!("{entry} is {role:?}")).await?;
        }
    }

    /// The side branch has an old start and an old date. Its merge makes it the later change.
    pub(super) async fn merge_side_branch(&mut self, values: Values) {
        let start = self.seen.branch.parent().unwrap_or(self.seen.branch.head());
        let files = with_values(&start.files, &values);
        let side = self.forge.git.commit(&[&start.commit], &files, "Edit on a side branch", get_current_timestamp() - DAY_S).await;
        self.commit_as("Edit", with_values(self.seen.branch.files(), &values), Some(&side)).await;
    }

    pub(super) async fn revert(&mut self, place: Place) {
        let present = self.seen.branch.files().value(place);
        let mut values = self.seen.branch.0.iter().rev().filter_map(|state| state.files.value(place));
        let Some(earlier) = values.find(|value| Some(*value) != present) else { return };
        self.commit_values([(place, Some(earlier.to_owned()))].into()).await;
    }

    pub(super) async fn undo(&mut self) {
        let Some(parent) = self.seen.branch.parent().filter(|parent| !parent.files.is_passing()) else { return };
        self.commit_as("Revert", parent.files.clone(), None).await;
        self.seen.has_reverted = true;
    }

    pub(super) async fn copy(&mut self) -> Verdict {
        let Some(batch) = self.open_batch().await? else { return Ok(()) };
        let written = self.seen.branch.state_of(&batch.start).files.differences(&batch.files);
        self.commit_values(written.into_iter().take(1).map(|place| (place, batch.files.value(place).map(str::to_owned))).collect()).await;
        Ok(())
    }

    /// No request waits meanwhile, so nothing at all may change.
    pub(super) async fn break_file(&mut self, file: File) -> Verdict {
        self.rest().await?;
        let whole = self.seen.branch.files().clone();
        let mut broken = whole.clone();
        broken.0.entry(whole.path(file)).or_default().push_str(BROKEN);
        self.commit(broken).await;
        self.muster.read_branch().await?;
        lists::judge_accesses(&self.seen, &lists::accesses(&self.muster).await)?;
        self.commit(whole).await;
        Ok(())
    }

    pub(super) async fn delete(&mut self, file: File) {
        let mut files = self.seen.branch.files().clone();
        files.0.remove(&files.path(file));
        self.commit(files).await;
    }

    pub(super) async fn restore(&mut self) {
        let mut files = self.seen.branch.files().clone();
        for file in File::all() {
            let last = self.seen.branch.last_with(file);
            files.0.extend(last.text(file).map(|text| (last.path(file), text.clone())));
        }
        self.commit(files).await;
    }

    pub(super) async fn force_push(&mut self) {
        let Some(parent) = self.seen.branch.parent().filter(|parent| !parent.files.is_passing()) else { return };
        self.push(Cause::ForcePush, parent.commit.clone(), parent.files.clone()).await;
        self.repair().await;
    }
}
