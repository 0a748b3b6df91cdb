//! Rejects a rollback of a chart's dependencies that Helm would refuse, or that would have no effect.

use std::collections::BTreeSet;

use deploys::charts::{dependency_list, fits, is_of_dependencies, new_versions};
use deploys::file_names::lock_of;
use deploys::inheritance::Texts;
use model::paths::is_generated;
use shared::read::partitions::partition;

use super::{Check, Member, texts_after, texts_at};
use crate::charts::{ChartChange, without_effect};
use crate::contents::base;
use crate::relay::EffectError;

fn text<'t>(texts: &'t Texts, path: &str) -> Option<&'t str> {
    texts.get(path)?.as_deref().ok()
}

impl Check<'_> {
    pub(super) async fn broken_chart(&self, member: &Member) -> Result<Option<String>, EffectError> {
        let change = &member.1;
        let charts: BTreeSet<&String> = change.edits().iter().filter(|file| is_of_dependencies(file)).map(|file| &file.path).collect();
        if charts.is_empty() {
            return Ok(None);
        }

        let paths = charts.iter().flat_map(|chart| lock_of(chart).into_iter().chain([(*chart).clone()])).collect();
        let before = texts_at(self.head, &paths).await?;
        let files = base(self.head, self.scope.places, &vec![member.clone()]).await?;
        let Some(after) = texts_after(member, &files, &before) else { return Ok(None) };
        let generated =
            partition(&self.relay.store, self.scope.partition).await?.map(|own| own.settings.generated_paths).unwrap_or_default();

        for chart in charts {
            let (Some(old), Some(new), Some(lock)) = (text(&before, chart), text(&after, chart), lock_of(chart)) else { continue };
            if dependency_list(old) == dependency_list(new) {
                continue;
            }

            let changed = ChartChange { path: chart, new_versions: new_versions(old, new), generated_paths: &generated };
            if let Some(reason) = without_effect(self.head, &[changed]).await?.remove(chart) {
                return Ok(Some(reason));
            }

            // A team whose lock is outdated already does not rely on it.
            let is_in_use = !is_generated(&lock, &generated) && text(&before, &lock).is_some_and(|lock| fits(lock, old));
            if is_in_use && !text(&after, &lock).is_some_and(|lock| fits(lock, new)) {
                return Ok(Some(format!(
                    "{lock} would not fit the dependencies of {chart}, so Helm would refuse the chart; \
                     roll back again, or change both files by a commit"
                )));
            }
        }
        Ok(None)
    }
}
