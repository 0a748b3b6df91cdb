//! The file and the keys that a query names, and their history.

use adapters::problem::Problem;
use api::deploys::MovedFile;
use model::decide::admit::route::route;
use model::decide::values::changed::Landed;
use model::ids::TargetKey;
use model::no_target::NO_TARGET;
use shared::StoreError;
use shared::read::moves::{self, FileMove};
use shared::read::partitions::partition;
use shared::read::values::{self as read, Branches, KnownKey};
use shared::read::{siblings, spellings, targets};
use shared::store::Store;

use crate::caller::sight::Sight;
use crate::web::problems;
use crate::web::query::Query;

pub(super) struct NamedFile {
    pub path: String,
    /// `None`: all keys.
    key: Option<String>,
    document: Option<String>,
    /// It selects the repository and the branch.
    pub target: TargetKey,
}

#[derive(Default)]
pub(super) struct History {
    /// All named keys, also those without one of these changes.
    pub keys: Vec<KnownKey>,
    pub changes: Vec<Landed>,
}

pub(super) fn target_of(query: &mut Query) -> Option<TargetKey> {
    query.optional("target", |text| TargetKey::parse(text).map_err(|why| why.to_string())).or_else(|| TargetKey::parse(NO_TARGET).ok())
}

impl NamedFile {
    /// `None`: the query has no `path`.
    pub fn of(query: &mut Query, target: Option<TargetKey>) -> Option<Self> {
        let mut text = |name: &str| query.optional(name, |text| Ok(text.to_owned()));
        let path = text("path");
        let key = text("key");
        let document = text("document");
        Some(Self { path: path?, key, document, target: target? })
    }

    pub fn has_all_keys(&self) -> bool {
        self.key.is_none()
    }

    pub fn with_all_keys(&self) -> Self {
        Self { path: self.path.clone(), key: None, document: None, target: self.target.clone() }
    }

    /// `apps/shop.yaml image.tag`
    pub fn in_words(&self) -> String {
        format!("{} {}", self.path, self.key.as_deref().unwrap_or_default()).trim_end().to_owned()
    }

    /// A stored key begins with its document, such as `#Deployment/shop image.tag`. The query may leave that out.
    fn names(&self, stored: &str) -> bool {
        let of_document = stored.strip_prefix('#').and_then(|rest| rest.split_once(' '));
        let (document, key) = of_document.map_or(("0", stored), |(document, key)| (document, key));
        let is_document = |wanted: &str| document == wanted || document.split('/').any(|word| word == wanted);
        let is_item_of = |list: &str| key.strip_prefix(list).is_some_and(|item| item.starts_with('[') && item.ends_with(']'));
        self.document.as_deref().is_none_or(is_document)
            && self.key.as_deref().is_none_or(|wanted| wanted == stored || wanted == key || is_item_of(wanted))
    }

    /// Its merged changes, the newest first. There is at least one.
    pub async fn history(&self, store: &Store, sight: &Sight<'_>, branches: &Branches) -> Result<Vec<Landed>, Problem> {
        Ok(self.newest(store, sight, branches, read::HISTORY_MAX).await?.changes)
    }

    /// As [`Self::history`], with at most `limit` changes.
    pub async fn newest(&self, store: &Store, sight: &Sight<'_>, branches: &Branches, limit: u32) -> Result<History, Problem> {
        let history = self.read(store, sight, branches, limit).await.map_err(problems::store)?;
        if history.changes.is_empty() {
            let moves = self.moves(store, sight).await.map_err(problems::store)?;
            if let Some(moved) = moves.first().filter(|moved| moved.from == self.path) {
                let detail = format!("{}, and its history with it", moved.in_words());
                return Err(problems::NOT_FOUND.because(detail).with("moved_to", moved.to.as_str()));
            }
            let name = self.in_words();
            return Err(problems::NOT_FOUND.because(format!("Muster has merged no change of {name}, or you may not read this file")));
        }
        Ok(history)
    }

    /// The moves to this path, and the move of the file that has left it; the newest first. Only for a caller who may read the file.
    pub async fn moves(&self, store: &Store, sight: &Sight<'_>) -> Result<Vec<MovedFile>, StoreError> {
        let path = self.path.as_str();
        let target = spellings::target(store, &self.target).await?;
        let Some(home) = targets::home(store, &target).await? else { return Ok(Vec::new()) };
        let Ok(key) = route(&target, &home, &siblings::of_target(store, &target).await?, &[path]) else { return Ok(Vec::new()) };
        if !sight.reads_values(&key, &target, path) {
            return Ok(Vec::new());
        }
        let Some(found) = partition(store, &key).await? else { return Ok(Vec::new()) };

        let (project, branch) = (&found.settings.project, &found.settings.target_branch);
        let mut all = moves::backwards(store, project, branch, &[path].into()).await?.remove(path).unwrap_or_default();
        all.extend(moves::away_from(store, project, branch, path).await?.map(|last| FileMove { from: self.path.clone(), ..last }));
        all.sort_by_key(|moved| std::cmp::Reverse(moved.id));

        let shown = |moved: FileMove| MovedFile {
            from: moved.from,
            to: moved.to,
            commit: moved.commit_sha,
            by: moved.author,
            at: moved.found_at.to_rfc3339(),
        };
        Ok(all.into_iter().map(shown).collect())
    }

    async fn read(&self, store: &Store, sight: &Sight<'_>, branches: &Branches, limit: u32) -> Result<History, StoreError> {
        let target = spellings::target(store, &self.target).await?;
        let Some(home) = targets::home(store, &target).await? else { return Ok(History::default()) };
        let routed = route(&target, &home, &siblings::of_target(store, &target).await?, &[self.path.as_str()]);
        let reads_file = routed.is_ok_and(|partition| sight.reads_values(&partition, &target, &self.path));
        let may_read = |key: &KnownKey| reads_file || sight.reads_values(&key.partition_key, &key.target_key, &key.path);
        let mut keys = read::keys_of_files(store, &[self.path.as_str()].into()).await?;
        keys.retain(|key| branches.of(&key.partition_key) == branches.of(&home) && self.names(&key.key_name));
        // A key that has a history under exactly this name does not stand for the same key in other documents.
        let exact: Vec<KnownKey> =
            keys.iter().filter(|key| self.key.as_ref().is_some_and(|named| key.key_name.starts_with(named))).cloned().collect();
        let history = readable_history(store, &may_read, &exact, limit).await?;
        if !history.changes.is_empty() || exact.len() == keys.len() {
            return Ok(history);
        }
        readable_history(store, &may_read, &keys, limit).await
    }
}

async fn readable_history(
    store: &Store,
    may_read: &(dyn Fn(&KnownKey) -> bool + Sync),
    keys: &[KnownKey],
    limit: u32,
) -> Result<History, StoreError> {
    if !keys.iter().any(may_read) {
        return Ok(History::default());
    }
    Ok(History { changes: read::history(store, keys, limit).await?, keys: keys.to_vec() })
}
