//! Rejects the changes whose values an environment may not get, unless their senders have accepted that.
//!
//! A round, the trial of a rollback and the dry run of a change all ask [`Relay::doubts`].

use std::collections::{BTreeMap, BTreeSet};

use api::doubts::{Code, Doubt, Doubts, rejection};
use deploys::charts::{dependency_list, fits, is_of_dependencies, unfit_lock};
use deploys::doubts::{self, Environments, FollowedChart, charts_around, clears_tag, empty_tag, has_digest, is_of_one_service, other_uses};
use deploys::file::File;
use deploys::file_names::{is_chart, lock_of};
use deploys::inheritance::{Readers, Texts, results};
use edits::Edit;
use edits::images::KeyKind;
use model::decide::claim::render::{Expelled, Members, Rendered};
use model::decide::values::{Kept, values_of};
use model::files::BaseFiles;
use model::paths::is_generated;
use model::request::FileEdit;
use shared::read::partitions::partition;
use shared::read::values::promotions;

use super::{Member, texts_after, texts_at};
use crate::charts::{ChartChange, other_copies, other_defaults};
use crate::contents::file_ids;
use crate::forge::{At, ForgeError};
use crate::relay::{DraftScope, EffectError, Relay};
use crate::service_layouts::{ServiceLayouts, StoredLayout};

/// A file that the members edit.
struct Edited<'e> {
    before: File<'e>,
    after: File<'e>,
    /// Of all members.
    edits: Vec<&'e Edit>,
}

/// The members of one rendering. A usual change needs only its files, and costs no call of the forge.
struct Check<'c> {
    relay: &'c Relay,
    scope: &'c DraftScope<'c>,
    head: At<'c>,
    base: &'c BaseFiles,
    layout: Option<&'c StoredLayout>,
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

fn text<'t>(texts: &'t Texts, path: &str) -> Option<&'t str> {
    texts.get(path)?.as_deref().ok()
}

impl Relay {
    /// The doubts of each member that has some, also if it has accepted them.
    ///
    /// # Errors
    /// If the database or the forge does not answer.
    pub async fn doubts<'m>(
        &self,
        scope: &DraftScope<'_>,
        head: &str,
        members: &'m Members,
        (base, rendered): (&BaseFiles, &Rendered),
    ) -> Result<Vec<(&'m Member, Doubts)>, EffectError> {
        if !members.iter().any(|(_, change)| change.sets_values() && !change.edits().is_empty()) {
            return Ok(Vec::new());
        }
        let layouts = ServiceLayouts::read(&self.store).await?;
        let layout = layouts.stored(scope.partition.as_str());
        let check = Check { relay: self, scope, head: scope.project.at(&*self.forge, head), base, layout };

        let mut found = check.in_files(members, rendered);
        Box::pin(check.add_of_environments(&mut found, rendered)).await?;
        Box::pin(check.excuse_promotions(&mut found)).await?;

        let mut all = Vec::new();
        for Found { member, mut doubts, cleared } in found {
            doubts.extend(Box::pin(check.of_charts(member)).await?);
            doubts.extend(Box::pin(check.of_templates(member)).await?);
            doubts.extend(Box::pin(check.of_cleared_tags(member, &cleared)).await?);
            if !doubts.is_empty() {
                all.push((member, doubts));
            }
        }
        Ok(all)
    }

    pub(in crate::relay) async fn doubtful(
        &self,
        scope: &DraftScope<'_>,
        head: &str,
        members: &Members,
        rendering: (&BaseFiles, &Rendered),
    ) -> Result<Vec<Expelled>, EffectError> {
        let mut refused = Vec::new();
        for ((operation, change), doubts) in self.doubts(scope, head, members, rendering).await? {
            if !change.accepts_doubts() {
                refused.push(Expelled { operation: operation.clone(), code: "doubtful", reason: rejection(&doubts) });
            }
        }
        Ok(refused)
    }
}

impl Check<'_> {
    fn in_files<'m>(&self, members: &'m Members, rendered: &Rendered) -> Vec<Found<'m>> {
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

    async fn of_charts(&self, member: &Member) -> Result<Doubts, EffectError> {
        let mut doubts = Doubts::new();
        let charts: BTreeSet<&String> = member.1.edits().iter().filter(|file| is_of_dependencies(file)).map(|file| &file.path).collect();
        if charts.is_empty() {
            return Ok(doubts);
        }

        let paths = charts.iter().flat_map(|chart| lock_of(chart).into_iter().chain([(*chart).clone()])).collect();
        let before = texts_at(self.head, &paths).await?;
        let Some(after) = texts_after(member, self.base, &before) else { return Ok(doubts) };
        let generated =
            partition(&self.relay.store, self.scope.partition).await?.map(|own| own.settings.generated_paths).unwrap_or_default();

        let mut changes = Vec::new();
        for chart in charts {
            let (Some(old), Some(new), Some(lock)) = (text(&before, chart), text(&after, chart), lock_of(chart)) else { continue };
            let has_new_versions = dependency_list(old) != dependency_list(new);
            if has_new_versions {
                changes.push(ChartChange { path: chart, before: old, after: new.to_owned(), generated_paths: &generated });
            }

            // A rollback returns to a state that has run, so it only must not break a lock that fits.
            let breaks_lock = || has_new_versions && text(&before, &lock).is_some_and(|text| fits(text, old));
            if !is_generated(&lock, &generated) && (!member.1.is_rollback() || breaks_lock()) {
                doubts.extend(text(&after, &lock).and_then(|text| unfit_lock(chart, new, text)));
            }
        }
        doubts.extend(other_copies(self.head, &changes, &after).await?.into_values().flatten());
        Ok(doubts)
    }

    /// The declared services that read the files of these edits, and their texts after the member.
    async fn readers_after(&self, member: &Member, edits: &[&FileEdit]) -> Result<Option<(Readers, Texts)>, EffectError> {
        let Some(readers) = self.readers(edits).await? else { return Ok(None) };
        let before = texts_at(self.head, &readers.paths).await?;
        Ok(texts_after(member, self.base, &before).map(|texts| (readers, texts)))
    }

    async fn readers(&self, edits: &[&FileEdit]) -> Result<Option<Readers>, EffectError> {
        let Some(layout) = self.layout else { return Ok(None) };
        let paths: BTreeSet<&str> = edits.iter().map(|file| file.path.as_str()).collect();
        let Some(mut readers) = layout.readers(&self.relay.store, &paths).await? else { return Ok(None) };

        edits.iter().for_each(|file| readers.add_key(&file.path, &file.edit));
        Ok(Some(readers))
    }

    /// Reads the other files of their environments once for all members, and only those that can matter.
    async fn add_of_environments(&self, found: &mut [Found<'_>], rendered: &Rendered) -> Result<(), EffectError> {
        let edits: Vec<&FileEdit> = found.iter().flat_map(|one| one.member.1.edits()).collect();
        let Some(mut readers) = self.readers(&edits).await? else { return Ok(()) };
        readers.keep_files_for_doubts(&edits);
        if readers.paths.is_empty() {
            return Ok(());
        }

        let mut before: Texts = readers.paths.iter().filter_map(|path| Some((path.clone(), self.base.get(path)?.text.clone()?))).collect();
        let unread = readers.paths.iter().filter(|path| !before.contains_key(*path)).cloned().collect();
        before.extend(texts_at(self.head, &unread).await?);
        let mut after = before.clone();
        for file in rendered.files.iter().filter(|file| readers.paths.contains(&file.path)) {
            match &file.content {
                Some(text) => after.insert(file.path.clone(), Ok(text.clone())),
                None => after.remove(&file.path),
            };
        }

        let environments = Environments::new(&readers, [&before, &after], self.scope.places, self.scope.secrets);
        for Found { member: (_, change), doubts, .. } in found {
            let mut more = environments.doubts(change.edits());
            if change.is_rollback() {
                // `check_inherited` has compared what each environment gets with what it had.
                more.retain(|doubt| !is_other_use(doubt) && doubt.code != Code::Overridden);
            } else if doubts.iter().any(is_other_use) {
                more.retain(|doubt| !is_other_use(doubt));
            }
            doubts.append(&mut more);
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

    /// Of a rollback that writes an earlier `appVersion` as a tag. The templates of that time say what has run.
    async fn of_templates(&self, (_, change): &Member) -> Result<Doubts, EffectError> {
        let mut by_commit = BTreeMap::<&str, BTreeSet<FollowedChart>>::new();
        for (file, written_in) in change.edits().iter().zip(change.written_in()) {
            let is_tag = KeyKind::of_place(&file.edit.at) == KeyKind::Tag;
            if let Some(chart) = written_in.inherited_from().filter(|from| is_tag && is_chart(from)) {
                by_commit.entry(written_in.earlier_commit()).or_default().insert(FollowedChart::new(chart, &file.edit));
            }
        }

        let mut doubts = Doubts::new();
        for (commit, tags) in by_commit {
            match other_defaults(At { commit, ..self.head }, &tags).await {
                // After a force-push, the forge can delete the commit.
                Err(ForgeError::NotFound { .. }) => doubts.extend(tags.iter().filter_map(|tag| tag.doubt(&[]))),
                found => doubts.extend(found?.into_values()),
            }
        }
        Ok(doubts)
    }

    async fn of_cleared_tags(&self, member: &Member, cleared: &[&FileEdit]) -> Result<Doubts, EffectError> {
        let mut doubts = Doubts::new();
        if cleared.is_empty() {
            return Ok(doubts);
        }

        let declared = self.readers_after(member, cleared).await?;
        let has_declared_chart = declared.as_ref().is_some_and(|(readers, _)| readers.paths.iter().any(|path| is_chart(path)));
        let table = declared.map(|(readers, texts)| readers.table(&texts, self.scope.places, self.scope.secrets));

        for file in cleared {
            let mut gets = table.as_ref().map(|table| results(table, file)).unwrap_or_default();
            if gets.is_empty() {
                gets.push(values_of(&file.edit).1);
            }
            let may_have_chart = !has_declared_chart && gets.contains(&Kept::Missing);
            let has_chart = has_declared_chart || may_have_chart && !file_ids(self.head, &charts_around(&file.path)).await?.is_empty();
            doubts.extend(empty_tag(file, &gets, has_chart));
        }
        Ok(doubts)
    }
}
