//! Rejects the changes whose values an environment may not get, unless their senders have accepted that.
//!
//! A round, the trial of a rollback and the dry run of a change all ask [`Relay::doubts`].

mod charts;

use std::collections::{BTreeMap, BTreeSet};

use api::doubts::{Code, Doubt, Doubts, rejection};
use deploys::doubts::{self, Environments, Overlay, clears_tag, has_digest, is_of_one_service, other_uses};
use deploys::file::File;
use deploys::inheritance::{Readers, Texts};
use edits::Edit;
use model::decide::claim::render::{Expelled, Members, Rendered};
use model::files::BaseFiles;
use model::request::FileEdit;
use shared::read::rules::{clearances, rule_set_of};
use shared::read::values::promotions;

use super::Member;
use crate::charts::read_templates;
use crate::contents::texts_at;
use crate::forge::At;
use crate::overlays::useless_entries;
use crate::relay::{DraftScope, EffectError, Relay};
use crate::service_layouts::{ServiceLayouts, StoredLayout};

/// Says which files the caller of a trial may read.
type MayRead<'m> = &'m (dyn Fn(&str) -> bool + Sync);

/// A file that the members edit.
struct Edited<'e> {
    before: File<'e>,
    after: File<'e>,
    /// Of all members.
    edits: Vec<&'e Edit>,
}

/// The members of one rendering. A usual change of values needs only its files, and costs no call of the forge.
struct Check<'c> {
    relay: &'c Relay,
    scope: &'c DraftScope<'c>,
    head: At<'c>,
    base: &'c BaseFiles,
    rendered: &'c Rendered,
    layout: Option<&'c StoredLayout>,
    may_read: Option<MayRead<'c>>,
}

/// What the files of the rendering show about one member.
struct Found<'f> {
    member: &'f Member,
    doubts: Doubts,
    /// Of a rollback: the tags that it leaves without a value and without a digest.
    cleared: Vec<&'f FileEdit>,
}

fn is_other_use(doubt: &Doubt) -> bool {
    doubt.code == Code::StaysBehind
}

impl Relay {
    /// The doubts of each member that has some, also if it has accepted them. Without `may_read`, the rule of each request says which files its sender may read.
    ///
    /// # Errors
    /// If the database or the forge does not answer.
    pub async fn doubts<'m>(
        &self,
        scope: &DraftScope<'_>,
        head: &str,
        members: &'m Members,
        (base, rendered): (&BaseFiles, &Rendered),
        may_read: Option<MayRead<'_>>,
    ) -> Result<Vec<(&'m Member, Doubts)>, EffectError> {
        if !members.iter().any(|(_, change)| change.sets_values() && !change.edits().is_empty()) {
            return Ok(Vec::new());
        }
        let layouts = ServiceLayouts::read(&self.store).await?;
        let layout = layouts.stored(scope.partition.as_str());
        let check = Check { relay: self, scope, head: scope.project.at(&*self.forge, head), base, rendered, layout, may_read };

        let mut found = check.in_files(members);
        Box::pin(check.add_of_environments(&mut found)).await?;
        Box::pin(check.excuse_promotions(&mut found)).await?;
        Box::pin(check.add_of_overlays(&mut found)).await?;
        Box::pin(check.add_of_dependencies(&mut found)).await?;
        Box::pin(check.add_of_earlier_templates(&mut found)).await?;
        Box::pin(check.add_of_cleared_tags(&mut found)).await?;
        Ok(found.into_iter().filter(|one| !one.doubts.is_empty()).map(|one| (one.member, one.doubts)).collect())
    }

    pub(in crate::relay) async fn doubtful(
        &self,
        scope: &DraftScope<'_>,
        head: &str,
        members: &Members,
        rendering: (&BaseFiles, &Rendered),
    ) -> Result<Vec<Expelled>, EffectError> {
        let mut refused = Vec::new();
        for ((operation, change), doubts) in self.doubts(scope, head, members, rendering, None).await? {
            if !change.accepts_doubts() {
                refused.push(Expelled { operation: operation.clone(), code: "doubtful", reason: rejection(&doubts) });
            }
        }
        Ok(refused)
    }
}

impl Check<'_> {
    fn in_files<'m>(&self, members: &'m Members) -> Vec<Found<'m>> {
        let rendered = self.rendered;
        let expelled: BTreeSet<_> = rendered.expelled.iter().map(|gone| &gone.operation).collect();
        let landing: Vec<&Member> = members.iter().filter(|(id, change)| change.sets_values() && !expelled.contains(id)).collect();
        let written: BTreeMap<&str, Option<&str>> =
            rendered.files.iter().map(|file| (file.path.as_str(), file.content.as_deref())).collect();

        let mut files = BTreeMap::<&str, Edited<'_>>::new();
        for FileEdit { path, edit } in landing.iter().flat_map(|(_, change)| change.edits()) {
            let read = || {
                let before = self.base.get(path).and_then(|file| file.text.as_ref()?.as_deref().ok());
                let after = written.get(path.as_str()).copied().unwrap_or(before);
                let [before, after] = [before, after]
                    .map(|text| File::new(path, text.unwrap_or_default(), self.scope.places, self.scope.secrets, edit.format));
                Edited { before, after, edits: Vec::new() }
            };
            files.entry(path).or_insert_with(read).edits.push(edit);
        }

        let mut found = Vec::new();
        for member in landing {
            let change = &member.1;
            let mut doubts = Doubts::new();
            let mut own = BTreeMap::<&str, Vec<&Edit>>::new();
            change.edits().iter().for_each(|file| own.entry(&file.path).or_default().push(&file.edit));
            for (path, own) in own {
                let Edited { before, after, edits } = &files[path];
                doubts.extend(doubts::of_edits(after, &own));
                // A rollback returns to a state that has run.
                if !change.is_rollback() {
                    let is_one_service = is_of_one_service(path, self.layout.and_then(|stored| stored.layout.as_ref()));
                    doubts.extend(other_uses(before, &own, edits, is_one_service));
                }
            }

            let is_cleared = |file: &&FileEdit| clears_tag(&file.edit) && !has_digest(&files[file.path.as_str()].after, &file.edit);
            let cleared = if change.is_rollback() { change.edits().iter().filter(is_cleared).collect() } else { Vec::new() };
            found.push(Found { member, doubts, cleared });
        }
        found
    }

    async fn readers(&self, edits: &[&FileEdit]) -> Result<Option<Readers>, EffectError> {
        let Some(layout) = self.layout else { return Ok(None) };
        let paths: BTreeSet<&str> = edits.iter().map(|file| file.path.as_str()).collect();
        let Some(mut readers) = layout.readers(&self.relay.store, &paths).await? else { return Ok(None) };

        edits.iter().for_each(|file| readers.add_key(&file.path, &file.edit));
        Ok(Some(readers))
    }

    /// The texts of these files before and after all members.
    async fn texts(&self, paths: &BTreeSet<String>) -> Result<[Texts; 2], EffectError> {
        let mut before: Texts = paths.iter().filter_map(|path| Some((path.clone(), self.base.get(path)?.text.clone()?))).collect();
        let unread = paths.iter().filter(|path| !before.contains_key(*path)).cloned().collect();
        before.extend(texts_at(self.head, &unread).await?);

        let mut after = before.clone();
        for file in self.rendered.files.iter().filter(|file| paths.contains(&file.path)) {
            match &file.content {
                Some(text) => after.insert(file.path.clone(), Ok(text.clone())),
                None => after.remove(&file.path),
            };
        }
        Ok([before, after])
    }

    /// Has only the files that can matter, and the present templates of each chart that seems to ignore a tag.
    async fn readers_with_doubts(&self, found: &[Found<'_>]) -> Result<Option<Readers>, EffectError> {
        let edits: Vec<&FileEdit> = found.iter().flat_map(|one| one.member.1.edits()).collect();
        let Some(mut readers) = self.readers(&edits).await? else { return Ok(None) };
        let charts = readers.keep_files_for_doubts(&edits);
        if readers.paths.is_empty() {
            return Ok(None);
        }

        let templates = Box::pin(read_templates(self.head, &charts, &readers.known.outlines)).await?;
        readers.known.set_templates(templates);
        Ok(Some(readers))
    }

    /// Reads the other files of their environments once for all members.
    async fn add_of_environments(&self, found: &mut [Found<'_>]) -> Result<(), EffectError> {
        let Some(readers) = self.readers_with_doubts(found).await? else { return Ok(()) };
        let [before, after] = self.texts(&readers.paths).await?;

        let store = &self.relay.store;
        let rule_set = rule_set_of(store, self.scope.partition).await?;
        let operations: Vec<_> = found.iter().map(|one| &one.member.0).collect();
        let cleared: BTreeMap<_, _> = clearances(store, &operations).await?.into_iter().collect();

        let environments = Environments::new(&readers, [&before, &after], self.scope.places, self.scope.secrets);
        for Found { member: (operation, change), doubts, .. } in found {
            let rule = rule_set.as_ref().zip(cleared.get(operation)).and_then(|(set, clearance)| set.rules.named(&clearance.rule));
            let may_read = |path: &str| match self.may_read {
                Some(may_read) => may_read(path),
                None => rule_set.is_none() || rule.is_some_and(|rule| rule.has_path(path)),
            };
            let edits = change.edits();
            let mut more =
                if change.is_rollback() { environments.of_rollback(edits, &may_read) } else { environments.doubts(edits, &may_read) };
            if doubts.iter().any(is_other_use) {
                more.retain(|doubt| !is_other_use(doubt));
            }
            doubts.append(&mut more);
        }
        Ok(())
    }

    /// Only in declared files.
    async fn add_of_overlays(&self, found: &mut [Found<'_>]) -> Result<(), EffectError> {
        let Some(layout) = self.layout.and_then(|stored| stored.layout.as_ref()) else { return Ok(()) };
        let mut edits = Vec::new();
        for (number, one) in found.iter().enumerate() {
            let (_, change) = one.member;
            for file in change.edits() {
                let text = self.base.get(&file.path).and_then(|base| base.text.as_ref()?.as_deref().ok());
                if layout.declared(&file.path).is_some() {
                    edits.extend(text.map(|text| (number, file, text)));
                }
            }
        }
        if edits.iter().all(|(_, file, _)| !Overlay::has_entry(file)) {
            return Ok(());
        }

        let written = self.rendered.files.iter().filter_map(|file| Some((file.path.clone(), Ok(file.content.clone()?)))).collect();
        for (number, doubt) in useless_entries(self.head, self.scope.places, edits, &written).await? {
            found[number].doubts.insert(doubt);
        }
        Ok(())
    }

    /// A promotion gives each use of an image the tag that it has in the source, so it may change only some of them.
    async fn excuse_promotions(&self, found: &mut [Found<'_>]) -> Result<(), EffectError> {
        let ids: Vec<&str> = found.iter().filter(|one| one.doubts.iter().any(is_other_use)).map(|one| one.member.0.as_str()).collect();
        let promoted = promotions::of_ids(&self.relay.store, &ids).await?;
        for one in found.iter_mut().filter(|one| promoted.iter().any(|part| part.id == one.member.0)) {
            one.doubts.retain(|doubt| !is_other_use(doubt));
        }
        Ok(())
    }
}
