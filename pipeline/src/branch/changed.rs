//! The step for some changed files: it records their values and their entries, as the stored head has them.

use std::collections::BTreeMap;

use shared::read::sweep::unread::Work;

use super::line::Line;
use super::next::FileRows;
use super::reader::Reader;
use super::{ChangedFile, accesses, partitions_of, values};
use crate::contents::{each_text, file_ids};
use crate::forge::ForgeResult;
use crate::relay::EffectError;

impl Reader<'_> {
    /// The files are unread since the same commit.
    pub(super) async fn record_files(&mut self, part: &[FileRows<'_>]) -> Result<(), EffectError> {
        let Some(first) = part.first() else { return Ok(()) };
        let head = self.head.clone();
        let moved = self.commits_since(first.oldest(), &head).await?;
        let at_head = self.ids_at_head(part).await?;

        let line = Line::of(&moved);
        let files: Vec<ChangedFile> = part.iter().map(|file| changed_file(file, at_head.get(file.path), &line, &head)).collect();
        let compared: Vec<&Work> = part.iter().flat_map(|file| &file.rows).map(|row| &row.work).collect();
        let partitions = partitions_of(&self.relay.store, self.project).await?;

        Box::pin(self.try_awaited_files(part, &at_head)).await?;
        if !moved.is_complete {
            Box::pin(values::former_heads::record(self.relay, self.project, &head, &partitions, part)).await?;
        }
        Box::pin(values::record(self.relay, &moved, self.read_at, &partitions, &compared, &files)).await?;
        Box::pin(accesses::record(self.relay, &moved, &partitions, &files)).await
    }

    /// The row of an awaited file must stay while the forge does not give it, also if the file has nothing to record.
    async fn try_awaited_files(&self, part: &[FileRows<'_>], ids: &BTreeMap<String, String>) -> ForgeResult<()> {
        let mut files = Vec::new();
        for file in part {
            if file.rows.iter().flat_map(|row| row.work.files.iter().flatten()).any(|named| named.is_awaited) {
                files.extend(ids.get(file.path).map(|id| (file.path.clone(), id.clone())));
            }
        }
        each_text(self.project.at(&*self.relay.forge, &self.head), &files, |_, _| {}).await
    }

    /// The ids of those files that the head has.
    async fn ids_at_head(&self, part: &[FileRows<'_>]) -> ForgeResult<BTreeMap<String, String>> {
        let mut ids = BTreeMap::new();
        let mut unknown = Vec::new();
        for file in part {
            match file.ids() {
                Some([_, after]) if file.newest().work.after_sha == self.head => {
                    ids.extend(after.clone().map(|id| (file.path.clone(), id)))
                }
                _ => unknown.push(file.path),
            }
        }
        ids.extend(file_ids(self.project.at(&*self.relay.forge, &self.head), &unknown).await?);
        Ok(ids)
    }
}

fn changed_file(file: &FileRows<'_>, blob_id: Option<&String>, line: &Line<'_>, head: &str) -> ChangedFile {
    let newest = &file.newest().work;
    let ids = file.ids();
    let has_one_change = file.rows.len() == 1 && ids.is_some();
    let author = if has_one_change { line.author_between(&newest.before_sha, &newest.after_sha) } else { None };
    ChangedFile {
        path: file.path.clone(),
        blob_id: blob_id.cloned(),
        earlier_blob_id: ids.and_then(|[before, _]| before.clone()),
        commit: if ids.is_some() { newest.after_sha.clone() } else { head.to_owned() },
        author: author.map(str::to_owned),
    }
}
