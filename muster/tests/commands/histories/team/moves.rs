//! The steps in which people move a file, or only seem to.

use super::Team;
use crate::histories::files::{File, Files, Place, STRANGER};
use crate::histories::judge::{Verdict, moves};

/// The text of another service or another team, in the form of this file.
fn text_of_stranger(like: File, name: &str) -> String {
    match like.name {
        "core" => format!("members:\n  {name}a: admin\n  {name}b: reader\n"),
        "web" => format!("admin:\n  - {name}a\n\nreader:\n  - {name}b\n"),
        _ => {
            let mut files = Files::first();
            files.set(Place { file: like, key: "tag" }, Some(moves::FIRST_TAG));
            files.text(like).expect("a first text").replace(like.name, name)
        }
    }
}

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

    /// The file takes the name of a new one. That one takes the old name of the file, or a third name in a chain.
    pub(super) async fn swap(&mut self, file: File, is_chain: bool) -> Verdict {
        self.rest().await?;
        let before = self.seen.branch.files().clone();
        let own = before.stem(file);
        let other = format!("{STRANGER}{}", self.seen.now);
        let third = if is_chain { format!("{other}-next") } else { own.clone() };
        let path = |stem: &str| format!("{}/{stem}.yaml", file.folder());

        let mut both = before.clone();
        both.0.insert(path(&other), text_of_stranger(file, &other));
        self.commit(both.clone()).await;
        self.tell(&format!("it adds {}", path(&other)));
        self.muster.read_branch().await?;
        let of_own = moves::records_of(&self.muster, file, &own).await;
        let of_other = moves::records_of(&self.muster, file, &other).await;

        let mut swapped = before.clone();
        let text = swapped.0.remove(&path(&own)).expect("a rest restores each file");
        swapped.0.insert(path(&other), text);
        swapped.0.insert(path(&third), text_of_stranger(file, &other));

        for (tree, [now_own, now_other]) in [(&swapped, [&other, &third]), (&both, [&own, &other])] {
            self.commit_under_other_paths(tree).await;
            self.tell(&format!("{} is now {now_own}, and the new file is {now_other}", file.name));
            self.muster.read_branch().await?;
            moves::judge_records(&self.muster, file, now_own, &of_own).await?;
            moves::judge_records(&self.muster, file, now_other, &of_other).await?;
            if file.is_app() {
                moves::judge_new_service(&self.muster, &path(now_other)).await?;
            }
        }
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
