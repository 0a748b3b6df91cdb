//! The steps in which people move a file, or only seem to.

use super::Team;
use crate::histories::files::{File, Place, STRANGER};
use crate::histories::judge::{Verdict, moves};

impl Team {
    pub(super) async fn move_file(&mut self, file: File) {
        let mut files = self.seen.branch.files().clone();
        let to = files.other_path(file);
        let Some(text) = files.0.remove(&files.path(file)) else { return };
        files.0.insert(to, text);
        self.commit(files).await;
    }

    /// The new service has the same lines, but another image and tag. Afterwards, the old one must have kept all that it had.
    pub(super) async fn replace_service(&mut self, file: File) -> Verdict {
        self.rest().await?;
        let before = self.seen.branch.files().clone();
        let name = format!("{STRANGER}{}", self.seen.now);
        let path = format!("{}/{name}.yaml", file.folder());

        let mut files = before.clone();
        files.set(Place { file, key: "tag" }, Some(moves::FIRST_TAG));
        let text = files.0.remove(&before.path(file)).expect("a rest restores each file");
        files.0.insert(path.clone(), text.replace(&format!("registry/{}", file.name), &format!("registry/{name}")));
        self.commit(files).await;
        self.tell(&format!("the same commit adds {path}"));

        self.muster.read_branch().await?;
        moves::judge_new_service(&self.muster, &path).await?;
        self.commit(before).await;
        Ok(())
    }

    /// A person meant to copy the file, and so brings it back to its first path. Then the person deletes it there after all.
    pub(super) async fn move_and_return(&mut self, file: File) -> Verdict {
        self.rest().await?;
        let before = self.seen.branch.files().clone();
        if before.path(file) != file.paths()[0] {
            return Ok(());
        }
        let was_held = moves::is_held(&self.muster, &before.path(file)).await;
        self.move_file(file).await;
        self.muster.read_branch().await?;

        let moved = self.seen.branch.files().clone();
        let mut both = moved.clone();
        both.0.extend(before.0.clone());
        self.commit(both).await;
        self.tell(&format!("it brings {} back", before.path(file)));

        self.muster.read_branch().await?;
        if was_held {
            moves::judge_returned_file(&self.muster, &before.path(file)).await?;
        }
        self.commit(moved).await;
        Ok(())
    }
}
