//! Notes a person's edit of an entry whose request has not ended. The access belongs to that request, but the lists must show the edit.

use model::access_layout::attributes::attributes;
use model::decide::claim::render::Members;
use model::state::{Action, HandChange};
use places::Places;
use shared::StoreError;
use shared::read::access::recorded::Recorded;
use shared::store::Store;
use shared::transactions::access::by_hand::ComparedHead;
use shared::transactions::access::note_comparison::{NoteComparison, PendingEdit};
use shared::transactions::admit::due_return::EndDueReturn;

use super::postponed::{accesses_of, comparison, members_of};
use crate::accesses::{Difference, Finding, Recorder, folded, of_access};
use crate::branch::{Moved, own};
use crate::forge::At;
use crate::relay::EffectError;
use crate::survey::{Part, changes};

/// The edits that differ from the noted ones.
#[derive(Default)]
pub(super) struct Pending {
    pub findings: Vec<Finding>,
    /// For each finding: the kind of its edit, and its role.
    edits: Vec<(Option<HandChange>, Option<String>)>,
}

impl Pending {
    pub async fn find(
        recorder: &Recorder<'_>,
        at: At<'_>,
        moved: &Moved<'_>,
        part: &Part,
        findings: &[Finding],
    ) -> Result<Self, EffectError> {
        let places = recorder.places;
        let mut pending = Self::default();
        let has_edit = findings.iter().any(|one| kind_of(places, part, one).is_some());
        let members = if has_edit { landed_members(recorder.store, moved).await? } else { Members::new() };
        let writers = accesses_of(&members);
        for finding in findings {
            let (Some(own), Difference::Underway) = (&finding.recorded, &finding.difference) else { continue };
            let is_own_work = writers.contains_key(&folded(&finding.key)) || members.iter().any(|(id, _)| *id == own.row.last_request);
            let kind = if is_own_work { None } else { kind_of(places, part, finding) };
            let role = if kind.is_some() { role_of(at, finding).await? } else { None };
            if kind != own.row.pending || role != own.row.pending_role {
                pending.findings.push(finding.clone());
                pending.edits.push((kind, role));
            }
        }
        Ok(pending)
    }

    /// The comparisons must be stored. `false`: another reader has come between.
    pub async fn note(self, recorder: &Recorder<'_>, compared: &ComparedHead) -> Result<bool, StoreError> {
        for (finding, (kind, role)) in self.findings.into_iter().zip(self.edits) {
            let Some(own) = finding.recorded else { continue };
            if kind.is_some() && own.row.last_action == Action::Revoke && !is_earlier_role(&own, role.as_deref()) {
                recorder.store.run(&EndDueReturn { revoke: own.row.last_request.clone() }).await?;
            }
            let comparison = comparison(own.row.last_request, recorder.partition, finding.key.1, kind.and(finding.by));
            let edit = Box::new(PendingEdit { comparison, kind, role });
            if !recorder.store.run(&NoteComparison::Pending { compared: compared.clone(), edit }).await? {
                return Ok(false);
            }
        }
        Ok(true)
    }
}

/// Whether a person has written the role that would return after a temporary one. Any other edit prevents that return.
fn is_earlier_role(own: &Recorded, role: Option<&str>) -> bool {
    let earlier = own.granted.earlier_at(own.row.now).and_then(|earlier| earlier.granted.listed.as_ref()?.get("role"));
    earlier.is_some_and(|earlier| Some(earlier.to_string().as_str()) == role)
}

/// A removal that a revoke asks for is no difference.
fn kind_of(places: &Places, part: &Part, finding: &Finding) -> Option<HandChange> {
    let own = finding.recorded.as_ref().filter(|own| own.is_underway())?;
    let is_grant = own.row.last_action == Action::Grant;
    if !own.row.in_force {
        return (is_grant && finding.entry.is_some()).then_some(HandChange::Added);
    }
    let difference = of_access(places, part, own, finding.entry.as_ref());
    if difference == Difference::Changed {
        return Some(HandChange::Changed);
    }
    let lacks_own_file = difference == Difference::Undecided && finding.entry.is_none() && !places.needs_texts();
    (is_grant && (difference == Difference::Absent || lacks_own_file)).then_some(HandChange::Removed)
}

async fn role_of(at: At<'_>, finding: &Finding) -> Result<Option<String>, EffectError> {
    let Some(entry) = &finding.entry else { return Ok(None) };
    let Some(Ok(found)) = changes(at, &[entry]).await?.pop() else { return Ok(None) };
    Ok(attributes(&found, finding.key.0.as_str(), finding.key.1.as_str()).and_then(|all| all.get("role").map(ToString::to_string)))
}

/// The requests that are on the branch, although the database does not say so yet.
async fn landed_members(store: &Store, moved: &Moved<'_>) -> Result<Members, StoreError> {
    let landed = own::landed(store, moved).await?;
    members_of(store, &(&landed.unsettled | &landed.failed)).await
}
