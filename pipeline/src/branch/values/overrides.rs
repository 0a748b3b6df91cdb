//! Finds the keys by which people have begun to override an inherited value.
//!
//! The history first learns that the file lacked such a key. The commit then counts as a change, and a rollback can undo it.

use std::collections::BTreeSet;

use deploys::inheritance::{Readers, Texts};
use model::decide::values::{Kept, found};
use model::request::ChangedPlace;
use shared::read::partitions::Partition;
use shared::transactions::values::record_commits::RecordCommitsOutcome;

use super::{Recorder, layout, outrun};
use crate::relay::EffectError;

impl Recorder<'_> {
    pub(super) async fn record_new_overrides(&mut self, partition: &Partition, paths: &BTreeSet<&str>) -> Result<(), EffectError> {
        let store = &self.relay.store;
        let head = self.moved.head;
        let Some(from) = self.moved.from.filter(|from| self.moved.is_complete && *from != head) else { return Ok(()) };
        let Some(stored) = layout::stored(store, self.moved.project).await? else { return Ok(()) };
        let declared = paths.iter().copied().filter(|path| stored.layout.as_ref().is_some_and(|layout| layout.declared(path).is_some()));
        let Some(mut new) = self.first_values(partition, &declared.collect()).await? else { return Ok(()) };

        let accesses = partition.settings.access_layout();
        let places = accesses.places();
        let secrets = &partition.settings.secrets;
        self.contents.read_texts(from, &new.commits.iter().map(|file| file.path.clone()).collect::<Vec<_>>()).await?;
        for file in &mut new.commits {
            let keys: Vec<&edits::Edit> = file.keys.iter().map(|(key, ..)| key).collect();
            let before = self.contents.text(from, &file.path).map(|text| found(&places, &file.path, Some(text), &keys, secrets));
            let mut before = before.unwrap_or_default().into_iter();
            file.keys.retain(|_| before.next() == Some(Kept::Missing));
        }
        new.commits.retain(|file| !file.keys.is_empty());

        let files: BTreeSet<String> = new.commits.iter().map(|file| file.path.clone()).collect();
        let Some(readers) = stored.readers(store, &files.iter().map(String::as_str).collect()).await? else { return Ok(()) };
        let texts: Texts = files.iter().filter_map(|path| Some((path.clone(), Ok(self.contents.text(head, path)?.to_owned())))).collect();
        let table = Readers { paths: files, ..readers }.table(&texts, &places, secrets);
        let cells = table.lines.iter().flat_map(|line| &line.cells).filter(|cell| table.overrides_a_value(cell));
        let overriding: BTreeSet<(&String, &String)> = cells.map(|cell| table.key(cell)).map(|key| (&key.path, &key.name)).collect();

        for file in &mut new.commits {
            let keys = std::mem::take(&mut file.keys).into_iter().map(|(key, ..)| key);
            let keys = keys.filter(|key| overriding.contains(&(&file.path, &ChangedPlace(Some(key)).key())));
            file.keys = keys.map(|key| (key, Kept::Missing, Kept::Missing)).collect();
            from.clone_into(&mut file.sha);
            from.clone_into(&mut file.old_sha);
        }
        new.commits.retain(|file| !file.keys.is_empty());
        if new.commits.is_empty() {
            return Ok(());
        }

        match store.run(&new).await? {
            RecordCommitsOutcome::Recorded => Ok(()),
            RecordCommitsOutcome::PositionMoved | RecordCommitsOutcome::Preempted => Err(outrun(self.moved.project)),
        }
    }
}
