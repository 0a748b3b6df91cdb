//! The doubts of a round that rest on the files of a chart. Each function reads once for all members.

use std::collections::{BTreeMap, BTreeSet};

use deploys::charts::{dependency_list, fits, is_of_dependencies, unfit_lock};
use deploys::doubts::{FollowedChart, charts_around, empty_tag};
use deploys::file_names::{is_chart, lock_of};
use deploys::inheritance::{Texts, results};
use deploys::layout::Chain;
use deploys::table::Table;
use edits::images::KeyKind;
use model::decide::values::{Kept, values_of};
use model::paths::is_generated;
use model::request::{Change, FileEdit};
use shared::read::partitions::partition;

use super::{Check, Found};
use crate::charts::{ChartChange, other_copies, other_defaults};
use crate::contents::file_ids;
use crate::forge::{At, ForgeError};
use crate::relay::EffectError;
use crate::relay::inherited::texts_after;

fn text<'t>(texts: &'t Texts, path: &str) -> Option<&'t str> {
    texts.get(path)?.as_deref().ok()
}

/// The charts whose dependencies it edits.
fn charts_of(change: &Change) -> BTreeSet<&String> {
    change.edits().iter().filter(|file| is_of_dependencies(file)).map(|file| &file.path).collect()
}

fn with_locks(charts: &BTreeSet<&String>) -> BTreeSet<String> {
    charts.iter().flat_map(|chart| lock_of(chart).into_iter().chain([(*chart).clone()])).collect()
}

/// Whether a declared service with a chart reads this file.
fn has_declared_chart(table: &Table, path: &str) -> bool {
    let mut parts = table.parts.iter().filter(|part| part.chains.iter().any(|chain| chain.reads(path)));
    parts.any(|part| part.chains.iter().flat_map(Chain::paths).any(|path| is_chart(path)))
}

impl Check<'_> {
    pub(super) async fn add_of_dependencies(&self, found: &mut [Found<'_>]) -> Result<(), EffectError> {
        let all_charts: BTreeSet<&String> = found.iter().flat_map(|one| charts_of(&one.member.1)).collect();
        if all_charts.is_empty() {
            return Ok(());
        }
        let [before, _] = self.texts(&with_locks(&all_charts)).await?;
        let generated =
            partition(&self.relay.store, self.scope.partition).await?.map(|own| own.settings.generated_paths).unwrap_or_default();

        let mut changes = Vec::new();
        let mut senders = Vec::new();
        for (number, one) in found.iter_mut().enumerate() {
            let member = one.member;
            let charts = charts_of(&member.1);
            if charts.is_empty() {
                continue;
            }
            let own: Texts = with_locks(&charts).into_iter().filter_map(|path| Some((path.clone(), before.get(&path)?.clone()))).collect();
            let Some(after) = texts_after(member, self.base, &own) else { continue };

            for chart in charts {
                let (Some(old), Some(new), Some(lock)) = (text(&before, chart), text(&after, chart), lock_of(chart)) else { continue };
                let has_new_versions = dependency_list(old) != dependency_list(new);
                if has_new_versions {
                    changes.push(ChartChange { path: chart, before: old, after: new.to_owned(), generated_paths: &generated });
                    senders.push(number);
                }

                // A rollback returns to a state that has run, so it only must not break a lock that fits.
                let breaks_lock = || has_new_versions && text(&before, &lock).is_some_and(|text| fits(text, old));
                if !is_generated(&lock, &generated) && (!member.1.is_rollback() || breaks_lock()) {
                    one.doubts.extend(text(&after, &lock).and_then(|text| unfit_lock(chart, new, text)));
                }
            }
        }

        let written = self.rendered.files.iter().filter(|file| is_chart(&file.path));
        let edited: Texts = written.filter_map(|file| Some((file.path.clone(), Ok(file.content.clone()?)))).collect();
        for (number, doubts) in senders.into_iter().zip(other_copies(self.head, &changes, &edited).await?) {
            found[number].doubts.extend(doubts);
        }
        Ok(())
    }

    /// Of a rollback that writes an earlier `appVersion` as a tag. The templates of that time say what has run.
    pub(super) async fn add_of_earlier_templates(&self, found: &mut [Found<'_>]) -> Result<(), EffectError> {
        let mut by_commit = BTreeMap::<&str, Vec<(usize, FollowedChart)>>::new();
        for (number, one) in found.iter().enumerate() {
            let (_, change) = one.member;
            for (file, written_in) in change.edits().iter().zip(change.written_in()) {
                let is_tag = KeyKind::of_place(&file.edit.at) == KeyKind::Tag;
                if let Some(chart) = written_in.inherited_from().filter(|from| is_tag && is_chart(from)) {
                    by_commit.entry(written_in.earlier_commit()).or_default().push((number, FollowedChart::new(chart, &file.edit)));
                }
            }
        }

        for (commit, senders) in by_commit {
            let tags: BTreeSet<FollowedChart> = senders.iter().map(|(_, tag)| tag.clone()).collect();
            let doubts = match other_defaults(At { commit, ..self.head }, &tags, &BTreeMap::new()).await {
                // After a force-push, the forge can delete the commit.
                Err(ForgeError::NotFound { .. }) => tags.iter().filter_map(|tag| Some((tag.clone(), tag.doubt(None)?))).collect(),
                doubts => doubts?,
            };
            for (number, tag) in senders {
                found[number].doubts.extend(doubts.get(&tag).cloned());
            }
        }
        Ok(())
    }

    pub(super) async fn add_of_cleared_tags(&self, found: &mut [Found<'_>]) -> Result<(), EffectError> {
        let cleared: Vec<&FileEdit> = found.iter().flat_map(|one| one.cleared.iter().copied()).collect();
        if cleared.is_empty() {
            return Ok(());
        }

        let around: BTreeSet<String> = cleared.iter().flat_map(|file| charts_around(&file.path)).collect();
        let charts = file_ids(self.head, &Vec::from_iter(around)).await?;
        let mut table = None;
        if let Some(readers) = self.readers(&cleared).await? {
            let [_, after] = self.texts(&readers.paths).await?;
            table = Some(readers.table(&after, self.scope.places, self.scope.secrets));
        }

        for Found { doubts, cleared, .. } in found {
            for file in cleared.iter() {
                let mut gets: Vec<Kept> = table.as_ref().map(|table| results(table, file)).unwrap_or_default();
                if gets.is_empty() {
                    gets.push(values_of(&file.edit).1);
                }
                let is_declared = table.as_ref().is_some_and(|table| has_declared_chart(table, &file.path));
                let has_chart = is_declared || charts_around(&file.path).iter().any(|chart| charts.contains_key(chart));
                doubts.extend(empty_tag(file, &gets, has_chart));
            }
        }
        Ok(())
    }
}
