//! Lists the accesses in force, now, at an earlier moment or during a period, in the order of subjects and targets.
//!
//! The place of an access in this order never changes, so no page misses an access or shows it twice.

mod cursor;
mod few;
mod grants;
pub(super) mod kept_edits;
mod period;
mod statements;

use std::ops::Bound::{Excluded, Unbounded};

use api::MergeRequestView;
use api::accesses::{Access, ByHand, ReturningAccess};
use api::lists::Listed;
use model::access_layout::attributes::attributes;
use model::columns::{by_code, truth};
use model::ids::{OperationId, PartitionKey, SubjectId, TargetKey};
use model::moment::Moment;
use model::request::GrantChange;
use model::rules::rights::About;
use model::state::{AccessStatus, HandChange};
use mysql_async::Value as Sql;
use serde::Deserialize;
use serde_json::{Map, Value, json};

use super::recorded;
use crate::error::StoreError;
use crate::read::origin::Origin;
use crate::read::scope::{self, Scope};
use crate::read::spellings;
use crate::read::view::{Page, from_json, from_optional_json};
use crate::store::Store;
pub use cursor::AccessCursor;
pub use grants::{EarlierGrants, ExpiredGrant, expired_grants};
pub use period::last_adoption;
use statements::{BY_ALL, BY_KEYS, BY_SUBJECT, BY_TARGET, ByIndex, READ_IS_TO_COME};

/// An access that is, or was, in force. Times are RFC 3339, in UTC, with microseconds.
#[derive(Debug, Clone, PartialEq, Deserialize)]
pub struct AccessView {
    pub subject_id: SubjectId,
    pub target_key: TargetKey,
    pub partition: String,
    #[serde(deserialize_with = "by_code")]
    pub status: AccessStatus,
    /// Its role and other attributes. `None`: the grant's change contains none. After the purge, only the role is left.
    #[serde(skip_deserializing)]
    pub attributes: Option<Map<String, Value>>,
    /// Its grant has added a new entry by the places, and has named no role. So the places have chosen it.
    #[serde(skip_deserializing)]
    pub has_default_role: bool,
    /// After a return to an earlier state, this, `origin` and `approval_ref` belong to the grant of that state.
    pub requested_by: String,
    #[serde(flatten, deserialize_with = "crate::read::origin::stored")]
    pub origin: Origin,
    /// Whether its grant changed an existing access. It may then have attributes that the requester did not send.
    #[serde(deserialize_with = "truth")]
    pub changes_access: bool,
    pub approval_ref: Option<String>,
    /// When it was merged.
    pub since: String,
    /// When the access began. A change of its role or end keeps this time.
    #[serde(skip_deserializing)]
    pub first_since: String,
    /// The access was on the target branch before `first_since`.
    #[serde(skip_deserializing)]
    pub adopted: bool,
    #[serde(skip_deserializing)]
    pub earlier: EarlierGrants,
    pub expires_at: Option<String>,
    /// Only in the list of a period: when a later grant or the end of the access replaced this grant.
    pub ended_at: Option<String>,
    #[serde(skip_deserializing)]
    pub afterwards: Vec<ReturningAccess>,
    /// A return would also undo a grant of another caller than `requested_by`.
    #[serde(skip_deserializing)]
    pub has_several_senders: bool,
    /// The request that granted it.
    pub operation_id: OperationId,
    #[serde(skip_deserializing)]
    pub merge_request: Option<MergeRequestView>,
    #[serde(skip_deserializing)]
    pub by_hand: Option<ByHand>,
}

impl AccessView {
    pub fn about(&self) -> About<'_> {
        About::sent(&self.partition, &self.target_key, &self.subject_id, &self.requested_by)
    }

    /// A caller who has only extended the temporary role is not its sender.
    pub fn about_temporary_role(&self) -> About<'_> {
        if self.has_several_senders { About { requested_by: None, ..self.about() } } else { self.about() }
    }
}

impl From<AccessView> for Access {
    fn from(view: AccessView) -> Self {
        Self {
            subject_id: view.subject_id.to_string(),
            target_key: view.target_key.to_string(),
            partition: view.partition,
            status: view.status.name().to_owned(),
            attributes: view.attributes,
            requested_by: view.requested_by,
            origin: view.origin,
            approval_ref: view.approval_ref,
            since: view.since,
            first_since: view.first_since,
            adopted: view.adopted,
            earlier_approvers: view.earlier.approvers,
            earlier_reasons: view.earlier.reasons,
            earlier_break_glass: view.earlier.break_glass,
            expires_at: view.expires_at,
            ended_at: view.ended_at,
            afterwards: view.afterwards,
            may_end_role: false,
            operation_id: view.operation_id.to_string(),
            merge_request: view.merge_request,
            by_hand: view.by_hand,
        }
    }
}

/// Which accesses are wanted; `None` means any.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct AccessFilter {
    pub subject: Option<SubjectId>,
    pub target: Option<TargetKey>,
    pub partition: Option<PartitionKey>,
    /// One of [`AccessStatus::IN_FORCE`].
    pub status: Option<AccessStatus>,
    pub expires_before: Option<Moment>,
    pub when: When,
    pub scope: Option<Scope>,
}

/// When the accesses were in force.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum When {
    #[default]
    Now,
    At(Moment),
    /// At some moment from `since` on, and before `until`. Each grant of an access is then an entry of its own.
    During {
        since: Moment,
        until: Moment,
    },
}

/// Accesses in one statement, if the caller filters them further.
const READ_AT_ONCE: u32 = 500;

/// The access, its merge request, the content of its grant, and the role that the purge has kept.
type Columns = (String, Option<String>, Option<String>, Option<String>);

/// Whether this moment is more than a day in the future, by the database's clock. The end of the present day is allowed.
pub async fn is_to_come(store: &Store, at: Moment) -> Result<bool, StoreError> {
    Ok(store.first::<(i64,)>(READ_IS_TO_COME, (at.to_sql(),)).await?.is_some_and(|(is_to_come,)| is_to_come == 1))
}

/// A page of accesses.
pub async fn accesses(store: &Store, filter: &AccessFilter, page: &Page<AccessCursor>) -> Result<Listed<AccessView>, StoreError> {
    let after = page.after.clone().unwrap_or_default();
    let own = scope::spelled_subjects(store, filter.scope.as_ref()).await?;
    let target = match &filter.target {
        Some(target) => Some(spellings::target(store, target).await?),
        None => None,
    };
    let read =
        async |of: ByIndex, listed: Option<Sql>, chosen: Vec<Sql>| filter.rows(store, &own, of, listed, chosen, page.limit + 1).await;
    let rows = match (&filter.subject, target.clone()) {
        (Some(subject), target) => {
            // An earlier version may have stored two spellings. Each has its place in the order.
            let mut names = spellings::subjects(store, subject).await?;
            names.sort_unstable();
            let mut rows = Vec::new();
            for name in names.iter().filter(|name| name.as_str() >= after.subject.as_str()) {
                // If the page before ended with this name, starts behind its last target, else at the first target.
                let from = if after.subject == name.as_str() { after.target.clone() } else { String::new() };
                let chosen = vec![name.into(), from.into(), target.clone().into(), target.clone().into()];
                rows.extend(read(BY_SUBJECT, None, chosen).await?);
            }
            rows.truncate(page.limit as usize + 1);
            rows
        }
        (None, Some(target)) => read(BY_TARGET, None, vec![target.into(), after.subject.into()]).await?,
        (None, None) => match few::keys(store, filter, &own).await? {
            Some(keys) => {
                let rest = keys.range((Excluded(after), Unbounded)).map(|one| json!({ "subject": one.subject, "target": one.target }));
                let listed = Sql::from(rest.collect::<Value>().to_string());
                read(BY_KEYS, Some(listed), Vec::new()).await?
            }
            None => read(BY_ALL, None, vec![after.subject.clone().into(), after.target.into(), after.subject.into()]).await?,
        },
    };
    let mut items = rows.into_iter().map(view_from).collect::<Result<Vec<_>, _>>()?;
    if let When::During { until, .. } = filter.when {
        items = period::in_order(store, filter, &own, target.as_ref(), page, items).await?;
        period::close_ended(&mut items, until);
    }
    grants::complete(store, &mut items).await?;
    let mut listed = Listed::cut(items, page.limit, |last| AccessCursor::text_after(last, filter.when));
    if filter.when == When::Now {
        let removed = show_pending_edits(store, &mut listed.items).await?;
        listed.items.retain(|access| !removed.contains(&access.operation_id));
    }
    Ok(listed)
}

/// Shows the edits by hand that wait for the end of a request. Returns the grants whose entries are removed.
async fn show_pending_edits(store: &Store, accesses: &mut [AccessView]) -> Result<Vec<OperationId>, StoreError> {
    let mut removed = Vec::new();
    for edited in recorded::with_pending_edit(store).await? {
        let Some(access) = accesses.iter_mut().find(|one| edited.row.granted_by.as_ref() == Some(&one.operation_id)) else { continue };
        access.by_hand = edited.pending_mark();
        if edited.row.pending == Some(HandChange::Removed) {
            removed.push(access.operation_id.clone());
        } else if let Some(role) = from_optional_json::<Value>("access_list", edited.row.pending_role)? {
            access.attributes.get_or_insert_default().insert("role".to_owned(), role);
        } else if let Some(attributes) = &mut access.attributes {
            attributes.remove("role");
        }
    }
    Ok(removed)
}

/// Those of these accesses that are in force.
pub(super) async fn of_keys(store: &Store, keys: &[(&SubjectId, &TargetKey)]) -> Result<Vec<AccessView>, StoreError> {
    let listed: Value = keys.iter().map(|(subject, target)| json!({ "subject": subject, "target": target })).collect();
    let rows = AccessFilter::default().rows(store, &[], BY_KEYS, Some(listed.to_string().into()), Vec::new(), u32::MAX).await?;
    let mut items = rows.into_iter().map(view_from).collect::<Result<Vec<_>, _>>()?;
    grants::complete(store, &mut items).await?;
    show_pending_edits(store, &mut items).await?;
    Ok(items)
}

/// A page of the wanted ones among the accesses of one person. It may read all of them, so that its cursor names a wanted access.
pub async fn wanted_of_person(
    store: &Store,
    filter: &AccessFilter,
    page: &Page<AccessCursor>,
    is_wanted: impl Fn(&AccessView) -> bool,
) -> Result<Listed<AccessView>, StoreError> {
    let mut next = Page { after: page.after.clone(), limit: READ_AT_ONCE };
    let mut wanted = Vec::new();
    loop {
        let Listed { items, next_cursor } = accesses(store, filter, &next).await?;
        next.after = next_cursor.and_then(|cursor| AccessCursor::parse(&cursor).ok());
        wanted.extend(items.into_iter().filter(&is_wanted));
        if next.after.is_none() || wanted.len() > page.limit as usize {
            return Ok(Listed::cut(wanted, page.limit, |last| AccessCursor::text_after(last, filter.when)));
        }
    }
}

impl AccessFilter {
    /// `listed` is the parameter of the statement's `$bindings`, and `chosen` has those of its `$where`.
    async fn rows(
        &self,
        store: &Store,
        own: &[SubjectId],
        statements: ByIndex,
        listed: Option<Sql>,
        chosen: Vec<Sql>,
        limit: u32,
    ) -> Result<Vec<Columns>, StoreError> {
        let mut parameters: Vec<Sql> = listed.into_iter().collect();
        let (sql, before, after) = match self.when {
            When::Now => (statements.now, Vec::new(), None),
            When::At(at) => (statements.at, vec![at, at], Some(at)),
            When::During { since, until } => (statements.during, vec![since, until, until], Some(since)),
        };
        parameters.extend(before.into_iter().map(Sql::from));
        parameters.extend(chosen);
        parameters.extend(after.map(Sql::from));
        parameters.extend(self.parameters(own));
        parameters.push(limit.into());
        store.rows::<Columns>(sql, parameters).await
    }

    /// The parameters of the filter, in the order of the conditions in the statements.
    fn parameters(&self, own: &[SubjectId]) -> Vec<Sql> {
        let status = || Sql::from(self.status);
        let end = || Sql::from(self.expires_before.map(Moment::to_sql));
        let partition = || Sql::from(self.partition.clone());
        let filters = [status(), status(), end(), end(), partition(), partition()];
        filters.into_iter().chain(scope::parameters(self.scope.as_ref(), own)).collect()
    }
}

fn view_from((access, merge_request, content, role): Columns) -> Result<AccessView, StoreError> {
    let mut access: AccessView = from_json("access_list", &access)?;
    access.merge_request = from_optional_json("access_list", merge_request)?;
    let grant = from_optional_json::<GrantChange>("access_list", content.clone())?;
    let lacks_role = |grant: &GrantChange| grant.listed.as_ref().is_some_and(|listed| !listed.contains_key("role"));
    if let Some(grant) = &grant {
        let end = access.expires_at.as_deref();
        access.afterwards = ReturningAccess::all_after(grant, end, access.subject_id.as_str(), access.target_key.as_str());
    }
    access.has_default_role = grant.is_some_and(|grant| lacks_role(&grant) && grant.earlier.is_none());
    access.attributes = attributes_of(&access.subject_id, &access.target_key, content, role)?;
    Ok(access)
}

/// The attributes of a grant, from its content. After the purge, only its role is known.
pub(super) fn attributes_of(
    subject: &SubjectId,
    target: &TargetKey,
    content: Option<String>,
    role: Option<String>,
) -> Result<Option<Map<String, Value>>, StoreError> {
    if let Some(change) = from_optional_json::<GrantChange>("access_list", content)? {
        return Ok(attributes(&change, subject.as_str(), target.as_str()));
    }
    Ok(from_optional_json("access_list", role)?.map(|role| Map::from_iter([("role".to_owned(), role)])))
}
