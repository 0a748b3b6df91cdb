//! Checks a request with the action `change`.

use model::decide::access::belongs::access_paths;
use model::decide::admit::route::check_one_repository;
use model::request::{Change, ValueChange};

use super::{Routed, refused};
use crate::transactions::admit::AdmitOutcome;
use crate::transactions::admit::decide::Admitted;

pub(super) fn judge<'m>(routed: Routed<'m, '_>, own: &ValueChange) -> Result<Admitted<'m>, AdmitOutcome> {
    if routed.member.request.names_no_repository {
        check_one_repository(&routed.state.reaches, &routed.target.partition, &own.writes.paths()).map_err(|why| refused(vec![why]))?;
    }
    routed.check_open_target()?;
    let partition = routed.accepting_partition()?;
    // This reason is more helpful than the other problems of the same path.
    let accesses = access_paths(&own.writes, &partition.layout);
    if !accesses.is_empty() {
        return Err(refused(accesses));
    }
    routed.check_paths(&own.writes, partition)?;
    // A change may have the subject and the target of an access, but has nothing to do with it.
    Ok(Admitted { from: None, ..routed.admitted(Change::Value(own.clone()), partition) })
}
