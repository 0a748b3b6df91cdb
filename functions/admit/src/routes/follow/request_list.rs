//! The query of `GET /requests`, and the requests that it finds for a caller.

use adapters::Request;
use adapters::problem::Problem;
use api::lists::Listed;
use model::ids::{IdPart, OperationId, SubjectId, TargetKey};
use model::state::{Action, OperationStatus};
use shared::read::admit::request_search::{Scan, Scanned};
use shared::read::admit::requests::{self as read, RequestFilter, RequestView};
use shared::read::values::{AllValues, Asked};
use shared::read::view::Page;
use shared::{Store, StoreError};

use crate::caller::redact;
use crate::caller::sight::{About, Role, Sight};
use crate::routes::values::asked::searched_values;
use crate::web::query::Query;

const KNOWN: [&str; 11] = ["id", "view", "search", "text", "subject", "target", "status", "adopted", "break_glass", "cursor", "limit"];
/// A search reads the values of this many requests at once.
const VALUES_AT_ONCE: usize = 500;

pub(crate) struct ListQuery {
    /// With it, the query has no other condition.
    pub id_part: Option<IdPart>,
    filter: RequestFilter,
    /// Only what the caller has sent, and what has the caller as its subject.
    only_own: bool,
    /// A part of the subject or the target, folded.
    search: Option<String>,
    /// As `search`, or a part of the requester, a file, a key or a value.
    text: Option<String>,
    page: Page<OperationId>,
}

impl ListQuery {
    pub fn of(request: &Request) -> Result<Self, Problem> {
        let mut query = Query::of(request, &KNOWN);
        let only = |word: &'static str| move |text: &str| if text == word { Ok(()) } else { Err(format!("the only value is {word}")) };
        let filter = RequestFilter {
            without_adopted: query.optional("adopted", only("false")).is_some(),
            only_break_glass: query.optional("break_glass", only("true")).is_some(),
            scope: None,
            subject: query.optional("subject", |text| SubjectId::parse(text).map_err(|why| why.to_string())),
            target: query.optional("target", |text| TargetKey::parse(text).map_err(|why| why.to_string())),
            status: query.one_of("status", OperationStatus::ALL),
        };
        let only_own = query.one_of("view", &["mine", "all"]) == Some("mine");
        let search = query.optional("search", |text| Ok(edits::folded(text.trim())));
        let text = query.optional("text", |text| {
            if filter.only_break_glass { Err("with break_glass, send search".to_owned()) } else { Ok(edits::folded(text.trim())) }
        });
        let after = query.optional("cursor", |text| OperationId::parse(text).map_err(|why| why.to_string()));
        let page = Page { after, limit: query.limit() };
        let id_part = query.id_part();
        query.end()?;
        Ok(Self { id_part, filter, only_own, search, text, page })
    }

    pub fn limit(&self) -> u32 {
        self.page.limit
    }

    pub async fn find(mut self, store: &Store, sight: &Sight<'_>) -> Result<Listed<RequestView>, StoreError> {
        self.filter.scope = if self.only_own { Some(sight.own_scope()) } else { sight.scope_of_requests(self.filter.target.as_ref()) };
        if self.filter.only_break_glass {
            return self.find_break_glass(store, sight).await;
        }
        if self.search.is_some() || self.text.is_some() {
            let mut scan = Scan::after(store, self.page.after.as_ref()).await?;
            scan.rows.retain(|one| self.wants_scanned(sight, one));
            if let Some(text) = &self.text {
                keep_with_text(store, sight, &mut scan, text, self.page.limit as usize).await?;
            }
            return scan.page(store, self.page.limit).await;
        }
        read::requests(store, &self.filter, &self.page).await
    }

    /// A scope cannot name all targets of an owner. So all break-glass requests are read, and the page is cut from those that the caller sees.
    async fn find_break_glass(mut self, store: &Store, sight: &Sight<'_>) -> Result<Listed<RequestView>, StoreError> {
        if sight.has_somewhere(Role::ApproverOfTarget) {
            self.filter.scope = None;
        }
        let all = Page { after: self.page.after.clone(), limit: read::BREAK_GLASS_MAX };
        let mut found = read::requests(store, &self.filter, &all).await?.items;
        found.retain(|one| self.shows(sight, &one.about()) && self.has_names(&one.subject_id, &one.target_key));
        Ok(Listed::cut(found, self.page.limit, |one| one.operation_id.to_string()))
    }

    fn wants_scanned(&self, sight: &Sight<'_>, one: &Scanned) -> bool {
        if self.filter.without_adopted && one.is_adopted {
            return false;
        }
        self.filter.status.is_none_or(|status| status == one.status)
            && self.has_names(&one.subject_id, &one.target_key)
            && self.shows(sight, &one.about())
    }

    fn shows(&self, sight: &Sight<'_>, about: &About<'_>) -> bool {
        if self.only_own { sight.has(Role::Sender, about) || sight.has(Role::Subject, about) } else { sight.sees(about) }
    }

    fn has_names(&self, subject: &SubjectId, target: &TargetKey) -> bool {
        let subject = subject.folded();
        let target = target.folded();
        self.filter.subject.as_ref().is_none_or(|wanted| wanted.folded() == subject)
            && self.filter.target.as_ref().is_none_or(|wanted| wanted.folded() == target)
            && self.search.as_deref().is_none_or(|part| subject.contains(part) || target.contains(part))
    }
}

/// Keeps the requests that contain the text, until there are more than `limit`. The scan ends before a request whose values are not read.
async fn keep_with_text(store: &Store, sight: &Sight<'_>, scan: &mut Scan, text: &str, limit: usize) -> Result<(), StoreError> {
    let rows = std::mem::take(&mut scan.rows);
    for part in rows.chunks(VALUES_AT_ONCE) {
        let changes = part.iter().filter(|one| one.action == Action::Change).map(|one| one.operation_id.as_str()).collect();
        let AllValues { found, unread } = searched_values(store, sight, &changes).await?;
        let is_found = |one: &&Scanned| has_text(sight, one, found.get(one.operation_id.as_str()), text);
        scan.rows.extend(part.iter().filter(is_found).cloned());

        if let Some(newest) = unread.iter().max()
            && let Some(last) = part.iter().rfind(|one| one.operation_id.as_str() > newest.as_str())
        {
            scan.end_at(&last.operation_id);
            break;
        }
        if scan.rows.len() > limit {
            break;
        }
    }
    Ok(())
}

/// A value that the caller may not read finds nothing.
fn has_text(sight: &Sight<'_>, one: &Scanned, asked: Option<&Asked>, text: &str) -> bool {
    let readable = asked.map(|asked| redact::values(sight, one.about(), one.target_key.as_str(), asked)).unwrap_or_default();
    let names = [one.subject_id.as_str(), one.target_key.as_str(), one.requester.as_deref().unwrap_or(&one.requested_by)];
    names.iter().any(|name| edits::folded(name).contains(text)) || readable.iter().any(|value| value.has_text(text))
}
