//! After a force-push, no line leads from the head to the noted one. But the new commits can show a value that came and went.

use model::request::Change;

use super::{Changer, History};
use crate::forge::{Commit, ForgeResult};

impl History<'_> {
    /// Who has changed the places on a branch that no longer contains `since`.
    pub(super) async fn changer_after_force_push(&mut self, since: &str, path: &str, change: &Change) -> ForgeResult<Option<Changer>> {
        self.find_in_removed(since, path).await?;
        if self.has_changed(since, path, change).await? && !self.is_changed_by_batches(since, path, change).await? {
            return self.changer_between(since, self.head, path, change).await;
        }
        if self.has_unread_change(since, path, change).await? {
            return Ok(Some(Changer::Unknown));
        }

        self.changer_in_new_commits(since, path, change).await
    }

    /// A rebase or a squash can set the present values again. So only the commits after the first one with these values count.
    async fn changer_in_new_commits(&mut self, since: &str, path: &str, change: &Change) -> ForgeResult<Option<Changer>> {
        let Some(fork) = self.forks.get(since).cloned().flatten() else { return Ok(None) };
        // A value needs two commits to go away and come back.
        let Some(line) = self.line_to(&fork).filter(|line| line.len() > 2) else { return Ok(None) };
        let Some(present) = self.replaced(self.head, path, change).await? else { return Ok(None) };
        let Some(compared) = self.compared(&line, path).await? else { return Ok(Some(Changer::Unsearched)) };

        for position in compared.into_iter().rev() {
            if self.replaced(&line[position], path, change).await?.as_ref() == Some(&present) {
                return self.changer_without_copies(since, &line[..=position], path, change).await;
            }
        }
        Ok(None)
    }

    /// A rebase repeats the commits that came before the change, so their copies do not count.
    async fn changer_without_copies(
        &mut self,
        since: &str,
        mut line: &[String],
        path: &str,
        change: &Change,
    ) -> ForgeResult<Option<Changer>> {
        let mut originals = None;
        loop {
            let changer = self.changer_in_line(line, path, change).await?;
            let Some(Changer::Commit { id, .. }) = &changer else { return Ok(changer) };
            if originals.is_none() {
                originals = self.pages.removed(self.project.at(self.forge, self.head), since, self.gives_up).await?;
            }
            let Some(removed) = &mut originals else { return Ok(Some(Changer::Unsearched)) };
            let Some(original) = self.original_of(id, removed, path, change).await? else { return Ok(changer) };
            // A rebase copies each commit once. A second commit of that kind is new.
            removed.swap_remove(original);

            let bringing = line.iter().rposition(|commit| self.contains(commit, id)).unwrap_or(0);
            line = &line[bringing + 1..];
            if line.len() < 2 {
                return Ok(None);
            }
        }
    }

    /// The position of a removed commit with the author, the message, and the old and new values of this commit.
    async fn original_of(&mut self, id: &str, removed: &[Commit], path: &str, change: &Change) -> ForgeResult<Option<usize>> {
        let copy = self.commits[id].clone();
        for (position, original) in
            removed.iter().enumerate().filter(|(_, commit)| commit.author == copy.author && commit.message == copy.message)
        {
            let (Some(before), Some(before_copy)) = (original.parents.first(), copy.parents.first()) else { continue };
            self.find_in_removed(before, path).await?;
            self.find_in_removed(&original.id, path).await?;
            if self.is_same_step([before, &original.id], [before_copy, id], path, change).await? {
                return Ok(Some(position));
            }
        }
        Ok(None)
    }
}
