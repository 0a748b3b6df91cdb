//! Decides what a round writes on a head, and which requests it rejects. A round stores the result, and `plan` only shows it.

use std::borrow::Cow;

use model::codes::OFFBOARDED;
use model::decide::claim::render::{Expelled, Members, Rendered, beside_linked_entries};
use model::decide::values::order::Mark;
use model::files::BaseFiles;
use model::ids::{BatchId, OperationId, PartitionKey};
use model::request::{check_forms, keep_types};
use model::secrets::Patterns;
use places::Places;
use shared::read::access::leavers;
use shared::read::claim::changes::{add_names_to_grants, add_names_to_revokes, require_files_of_later_entries};

use super::order::Ordered;
use super::{EffectError, Relay, misspelled, old_paths, renamed, requirements, role_bindings};
use crate::contents::{base, first_rendering};
use crate::forge::{At, ForgeResult, ProjectRef};

/// Where the members are rendered.
pub struct DraftScope<'s> {
    /// `None`: the members still wait.
    pub batch: Option<BatchId>,
    pub partition: &'s PartitionKey,
    pub project: &'s ProjectRef,
    pub places: &'s Places,
    pub allowed_prefixes: &'s [String],
    pub secrets: &'s Patterns,
    /// A member that needs a long search of commits is rejected, so that the others can land.
    pub gives_up: bool,
}

pub struct Draft {
    pub base: BaseFiles,
    /// Its `expelled` has the rejections of all checks.
    pub rendered: Rendered,
    /// The marks of the places that members have lost to later values.
    pub skipping: Vec<Mark>,
}

impl Relay {
    /// Checks and renders the members. Also adjusts their changes, and removes those whose files have gone to another partition.
    ///
    /// # Errors
    /// If the database or the forge does not answer.
    pub async fn draft(&self, scope: &DraftScope<'_>, head: &str, members: &mut Members) -> Result<Draft, EffectError> {
        // No other check must see a member that is past a limit.
        let too_large: Members = members.extract_if(.., |(_, change)| change.check_sizes().is_err()).collect();
        let mut draft = self.draft_within_limits(scope, head, members).await?;
        for (operation, change) in too_large {
            if let Err(reason) = change.check_sizes() {
                draft.rendered.expelled.push(Expelled { operation: operation.clone(), code: "edit_refused", reason });
            }
            members.push((operation, change));
        }
        Ok(draft)
    }

    async fn draft_within_limits(&self, scope: &DraftScope<'_>, head: &str, members: &mut Members) -> Result<Draft, EffectError> {
        let DraftScope { batch, partition, project, places, allowed_prefixes, secrets, gives_up } = *scope;
        add_names_to_grants(&self.store, members).await?;
        add_names_to_revokes(&self.store, members).await?;
        require_files_of_later_entries(&self.store, members).await?;
        let at_old_paths = Box::pin(old_paths::check(self, scope, head, members)).await?;
        let Fitted { mut typed, mut mistaken } = Box::pin(fit_texts(project.at(&*self.forge, head), places, members)).await?;
        let Ordered { mut refused, mut adjusted, skipping } = Box::pin(self.check_order(batch, project, head, members, gives_up)).await?;
        typed.retain(|operation| adjusted.iter().all(|(known, _)| known != operation));
        adjusted.extend(members.iter().filter(|(operation, _)| typed.contains(operation)).cloned());
        refused.retain(|late| at_old_paths.iter().all(|moved| moved.operation != late.operation));
        refused.extend(at_old_paths);
        mistaken.retain(|one| refused.iter().all(|gone| gone.operation != one.operation));
        refused.extend(mistaken);
        let mut unconfirmed = Box::pin(crate::rollback::prepare(self, partition, project, members)).await?;
        let mut not_allowed = Box::pin(renamed::refused(self, project.at(&*self.forge, head), scope, members)).await?;
        unconfirmed.append(&mut not_allowed);
        let mut rolled_back = Box::pin(crate::promotions::refused(&self.store, members)).await?;
        rolled_back.retain(|one| unconfirmed.iter().all(|gone| gone.operation != one.operation));
        unconfirmed.append(&mut rolled_back);
        unconfirmed.retain(|one| refused.iter().all(|gone| gone.operation != one.operation));
        refused.extend(unconfirmed);
        for operation in leavers::grants(&self.store, members).await? {
            let reason = "the person was offboarded; if the person is back, run `muster unlock`, and send the grant again".to_owned();
            refused.push(Expelled { operation, code: OFFBOARDED, reason });
        }
        let mut left = Cow::Borrowed(&*members);
        if !refused.is_empty() {
            left.to_mut().retain(|(operation, _)| refused.iter().all(|gone| gone.operation != *operation));
        }
        for gone in Box::pin(self.check_inherited(scope, head, &left)).await? {
            left.to_mut().retain(|(operation, _)| *operation != gone.operation);
            refused.push(gone);
        }
        loop {
            let (base, mut rendered) = first_rendering(project.at(&*self.forge, head), places, &left, allowed_prefixes, secrets).await?;
            let mut more = beside_linked_entries(places, &left, &base);
            more.retain(|one| rendered.expelled.iter().all(|gone| gone.operation != one.operation));
            if more.is_empty() {
                more = requirements::refused(&self.store, &rendered.learnt).await?;
            }
            if more.is_empty() {
                more =
                    Box::pin(role_bindings::refused(&self.store, scope, project.at(&*self.forge, head), &base, &left, &rendered)).await?;
            }
            if more.is_empty() {
                more = Box::pin(self.doubtful(scope, head, &left, (&base, &rendered))).await?;
            }
            if more.is_empty() {
                Box::pin(renamed::add_new_names(&self.store, &left, &mut rendered.expelled)).await?;
                let at = project.at(&*self.forge, head);
                Box::pin(misspelled::add_meant_files(&self.store, scope, at, &base, &left, &mut rendered.expelled)).await;
                rendered.expelled.append(&mut refused);
                let is_new = |(operation, _): &(_, _)| rendered.learnt.iter().all(|(known, _)| known != operation);
                let adjusted: Members = adjusted.into_iter().filter(is_new).collect();
                rendered.learnt.extend(adjusted);
                return Ok(Draft { base, rendered, skipping });
            }
            left.to_mut().retain(|(operation, _)| more.iter().all(|gone| gone.operation != *operation));
            refused.extend(more);
        }
    }
}

#[derive(Default)]
struct Fitted {
    /// The members whose changes are now final.
    typed: Vec<OperationId>,
    mistaken: Vec<Expelled>,
}

/// Checks the texts of `keep_form`, and gives those of `keep_type` their types. So all later checks compare the final values.
async fn fit_texts(head: At<'_>, places: &Places, members: &mut Members) -> ForgeResult<Fitted> {
    let open: Members =
        members.iter().filter(|(_, change)| !change.keep_type().is_empty() || !change.keep_form().is_empty()).cloned().collect();
    if open.is_empty() {
        return Ok(Fitted::default());
    }

    let files = base(head, places, &open).await?;
    let mut unclear = keep_types(members.iter_mut().map(|(_, change)| change), &files);
    let mut mistaken = Vec::new();
    for (position, (operation, change)) in members.iter_mut().enumerate() {
        let of_type = unclear.remove(&position).map(|refusal| refusal.to_string());
        if let Some(reason) = of_type.or_else(|| check_forms(change, &files).err()) {
            mistaken.push(Expelled { operation: operation.clone(), code: "edit_refused", reason });
        }
    }

    // A rejected member keeps its stored change. So a round checks it again if an operator lets it wait again.
    let is_final = |operation: &OperationId| mistaken.iter().all(|gone| gone.operation != *operation);
    Ok(Fitted { typed: open.into_iter().map(|(operation, _)| operation).filter(is_final).collect(), mistaken })
}
