//! Checks a revoke, and finds its change. A closed target accepts it.

use model::decide::admit::wanted::{base_on_own_files, removing, undoing};
use model::ids::OperationId;
use model::request::{Change, RevokeChange, undo};

use super::{Routed, path_rows, refused};
use crate::transactions::admit::AdmitOutcome;
use crate::transactions::admit::decide::Admitted;
use crate::transactions::admit::stored_state::{Access, Partition, Underway};

pub(super) fn judge<'m>(routed: Routed<'m, '_>, own: Option<&RevokeChange>) -> Result<Admitted<'m>, AdmitOutcome> {
    let Routed { member, access, .. } = routed;
    let partition = routed.accepting_partition()?;
    let revocable = access.filter(|access| access.takes_revoke(&member.principal));
    let Some(own) = own else {
        let Some(access) = revocable else { return Err(routed.held()) };
        return of_grant(routed, access, partition);
    };
    // With its own change, a request can also revoke an access that Muster has not stored or that has ended.
    let is_foreign = access.is_none_or(|access| access.status.is_reappliable());
    if !is_foreign && revocable.is_none() {
        return Err(routed.held());
    }
    let mut revoke = own.clone();
    if let Some(access) = access {
        base_on_own_files(&mut revoke.writes, &access.granted);
    }
    routed.check_paths(&revoke.writes, partition)?;
    Ok(Admitted { adopted: is_foreign.then(OperationId::new), ..routed.admitted(Change::Revoke(revoke), partition) })
}

/// Admits the revoke that undoes the grant of the access. Its paths are not checked, because an access must stay revocable.
fn of_grant<'m>(routed: Routed<'m, '_>, access: &Access, partition: &Partition) -> Result<Admitted<'m>, AdmitOutcome> {
    let layout = &partition.layout;
    let unmerged = if access.has_unfinished_grant() { Some(&access.operation) } else { access.unmerged_grant.as_ref() };
    let Some(unmerged) = unmerged else {
        let mut revoke = undoing(&access.granted, layout).map_err(refused)?;
        if access.underway.as_ref().is_some_and(Underway::is_in_batch) {
            revoke.behind = Some(access.operation.clone());
        }
        return Ok(routed.admitted(Change::Revoke(revoke), partition));
    };
    // That grant has written nothing, unless it is merged later.
    let revoke = removing(RevokeChange { behind: Some(unmerged.clone()), ..RevokeChange::default() }, layout);
    let mut admitted = routed.admitted(Change::Revoke(revoke), partition);
    // If that grant is merged, the revoke undoes it. So the claim must keep other changes of these places out of its batch.
    if let Ok(undone) = undo(&access.granted) {
        admitted.paths = path_rows(&Change::Revoke(removing(undone, layout)), partition);
    }
    Ok(admitted)
}
