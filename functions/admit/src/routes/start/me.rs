//! `GET /me`: the caller, as Muster knows it.

use api::caller::Me;
use model::ids::PartitionKey;
use model::rules::FILE;
use shared::read::admit::proposal_list::count_to_decide;
use shared::read::partitions::partitions;

use crate::AdmitState;
use crate::caller::Caller;
use crate::caller::sight::{Act, Role, Sight};
use crate::web::answer::{self, Answered};
use crate::web::problems;

pub(crate) async fn show(state: &AdmitState, caller: &Caller) -> Answered {
    let sight = Sight::of(state, caller).await?;
    let (waiting_for_me, decisions_for_me) = match &caller.identity.person {
        Some(_) => count_to_decide(&state.store, &caller.identity).await.map_err(problems::store)?,
        None => (0, 0),
    };
    let partitions = partitions(&state.store).await.map_err(problems::store)?;
    let open = partitions.iter().filter(|partition| partition.closed_at.is_none());
    let of_rules = open.filter_map(|partition| warning(&sight, &partition.key));
    let warnings: Vec<String> = caller.warnings().iter().cloned().chain(of_rules).collect();
    let is_named = |name: &&String| sight.rule_sets.iter().any(|set| set.rules.groups().any(|group| group == name.as_str()));
    answer::ok(&Me {
        name: caller.principal.to_string(),
        person: caller.identity.person.as_ref().map(ToString::to_string),
        other_names: caller.identity.other_names.iter().map(ToString::to_string).collect(),
        groups: caller.identity.groups.iter().filter(is_named).cloned().collect(),
        is_operator: caller.is_operator,
        is_reader: sight.has_somewhere(Role::Reader),
        is_owner: sight.has_somewhere(Role::ApproverOfTarget),
        has_sign_in: state.has_company_sign_in,
        has_reviews: sight.may_somewhere(Act::ReadReviews) && sight.rule_sets.iter().any(|set| set.rules.has_reviews()),
        warnings,
        waiting_for_me,
        decisions_for_me,
    })
}

fn warning(sight: &Sight<'_>, partition: &PartitionKey) -> Option<String> {
    let set = sight.rule_set(partition.as_str())?;
    let warning = match (set.is_stale, &set.problem) {
        _ if set.is_awaited() => format!("The partition {partition} accepts no request until its branch has a valid {FILE}."),
        (true, _) => {
            format!("Muster could not confirm the rules of the partition {partition} for more than an hour, so it accepts only revokes.")
        }
        (false, Some(_)) => format!("Muster cannot use the present {FILE} of the partition {partition}, so the earlier rules still apply."),
        (false, None) => return None,
    };
    // The cause may quote the file.
    Some(match (sight.operates(), &set.problem) {
        (true, Some(problem)) => format!("{warning} The cause: {problem}"),
        (true, None) => format!("{warning} Run `muster doctor`."),
        (false, _) => format!("{warning} Tell an operator."),
    })
}
