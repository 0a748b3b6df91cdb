//! Reads for operators: the whole status, one batch, or one request.

use pipeline::relay::Relay;
use serde_json::{Value, json};
use shared::StoreError;
use shared::ids::OperationId;
use shared::read::{hot_rows, ops_show, status};

use crate::answer::OpsAnswer;
use crate::fields::Fields;

pub async fn status(relay: &Relay, mut fields: Fields) -> Result<OpsAnswer, StoreError> {
    fields.skip_signature();
    let problems = fields.end(Vec::new());
    if !problems.is_empty() {
        return Ok(OpsAnswer::malformed(problems));
    }
    let mut seen = json!(status::status(&relay.store).await?);
    // This list contains names of targets, so only operators get it.
    seen["hot_rows"] = json!(hot_rows::hot_rows(&relay.store).await?);
    Ok(OpsAnswer::read("status", seen))
}

pub async fn show(relay: &Relay, mut fields: Fields) -> Result<OpsAnswer, StoreError> {
    fields.skip_signature();
    let names_both = fields.has("batch_id") && fields.has("operation_id");
    if names_both || !fields.has("batch_id") && !fields.has("operation_id") {
        fields.wrong("show needs either batch_id or operation_id");
    }
    let batch = fields.batch();
    let operation = fields.id("operation_id", OperationId::parse);
    let problems = fields.end(Vec::new());
    if !problems.is_empty() {
        return Ok(OpsAnswer::malformed(problems));
    }
    let (name, found, unknown) = match (batch, operation) {
        (Some(batch), None) => ("batch", ops_show::batch(&relay.store, batch).await?, format!("there is no batch {batch}")),
        (None, Some(operation)) => {
            ("operation", ops_show::operation(&relay.store, &operation).await?, format!("there is no request {operation}"))
        }
        _ => return Ok(OpsAnswer::malformed(vec!["show needs either batch_id or operation_id".into()])),
    };
    Ok(found.map_or_else(|| OpsAnswer::refused(unknown, Value::Null), |found| OpsAnswer::read(name, found)))
}
