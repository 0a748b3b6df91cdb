//! A stored request as an answer.

use api::requests::{Binding, Details, RequestAnswer};
use model::codes;
use model::rules::rights::About;
use model::state::Action;

use super::requests::{BindingView, RequestView};

impl RequestView {
    pub fn about(&self) -> About<'_> {
        About::sent(&self.partition, &self.target_key, &self.subject_id, &self.requested_by)
    }

    pub fn into_answer(self, details: Details, may_withdraw: bool) -> RequestAnswer {
        let withdrawal = self.withdrawal().map(str::to_owned);
        let is_in_force = self.binding.as_ref().is_some_and(|binding| binding.in_force);
        let mut answer = RequestAnswer {
            operation_id: self.operation_id.to_string(),
            status: self.status.into(),
            action: self.action.into(),
            subject_id: self.subject_id.to_string(),
            target_key: self.target_key.to_string(),
            partition: self.partition,
            requested_by: self.requested_by,
            origin: self.origin,
            approval_ref: self.approval_ref,
            promotion: None,
            priority: self.priority,
            expires_at: self.expires_at,
            batch_id: self.batch_id.map(|id| id.to_string()),
            explanation: codes::sentence(self.code.as_deref()).map(str::to_owned),
            code: self.code,
            message: self.message,
            withdraw_requested: self.withdraw_requested,
            withdraw_requested_at: self.withdraw_requested_at,
            withdrawal,
            why: None,
            next: None,
            next_for_person: None,
            created_at: self.created_at,
            updated_at: self.updated_at,
            settled_at: self.settled_at,
            changes_access: self.changes_access,
            sequence: self.sequence,
            superseded_by: self.superseded_by.map(|id| id.to_string()),
            may_return: self.may_return,
            keeps_hold: self.keeps_hold,
            ends_hold: false,
            merge_request: self.merge_request,
            binding: self.binding.map(Binding::from),
            access_exists: (self.action != Action::Change).then_some(is_in_force),
            may_withdraw,
            values: Vec::new(),
            summary: Vec::new(),
            is_rollback: false,
            details,
        };
        answer.add_words();
        answer
    }
}

impl From<BindingView> for Binding {
    fn from(view: BindingView) -> Self {
        Self { status: view.status.into(), operation_id: view.operation_id.to_string(), expires_at: view.expires_at }
    }
}
