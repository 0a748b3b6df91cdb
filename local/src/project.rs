//! What the commands of the README and of DEVELOP.md need: applications with a history, rules, an access to review, and a proposal.

use std::sync::Arc;
use std::sync::atomic::AtomicBool;

use anyhow::{Context, Result, anyhow, ensure};
use local::progress::{heading, say};
use local::stack::{DEVELOPER, PROJECT, Stack, TARGET_BRANCH};
use model::ids::{OperationId, Principal, RequestKey, SubjectId};
use model::request::Request;
use model::rules::{Identity, Kind};
use serde_json::{Value, json};
use shared::transactions::admit::{Admit, AdmitOutcome, Member, Terms};
use shared::{Store, StoreOptions};

use crate::caller::{Ask, Caller};

/// The samples in events/ name it.
const PROPOSAL: &str = "019a0000-0000-7000-8000-00004acf1b2e";
const REQUESTER: &str = "ann@example.com";

/// The partition `default` must exist.
pub async fn prepare(stack: &Stack, caller: &Caller) -> Result<()> {
    heading("applications, rules and a proposal for your own commands");
    stack.own_forge()?.add_checked_files(&serde_saphyr::from_str(include_str!("project/files.yaml"))?).await?;
    let apps = json!({
        "action": "set_partition",
        "partition": "apps",
        "project": PROJECT,
        "target_branch": TARGET_BRANCH,
        "allowed_prefixes": ["apps/"],
        // `ApplyJob` reports this check.
        "apply_checks": ["apps/production/pay.yaml=deploy/pay"],
    });
    caller.order(apps, "deploy jobs").await?;
    caller.order(json!({ "action": "set_rules", "partition": "default", "on": true }), "owners approve grants").await?;

    let deploy = Ask::deploy("project-1", "apps/shop.yaml", 41);
    let grant = Ask::grant("project-2", "chen@example.com", "payroll").with("attributes", json!({ "role": "reader" }));
    for operation in [caller.admit(&deploy).await?, caller.admit(&grant).await?] {
        caller.until(&format!("/requests/{operation}"), "MERGED").await?;
    }
    let wish = json!({
        "action": "grant",
        "subject_id": REQUESTER,
        "target_key": "payroll",
        "attributes": { "role": "reader" },
        "reason": "I check the bonuses",
    });
    admit_with_id(stack, PROPOSAL, REQUESTER, &wish).await?;
    say(format!("{REQUESTER} asks for payroll: the proposal {PROPOSAL} waits for you"));
    Ok(())
}

/// Admits a request whose id a document or a sample names. The API would choose a random id, so this runs the transaction itself.
pub async fn admit_with_id(stack: &Stack, id: &str, person: &str, body: &Value) -> Result<()> {
    let principal = Principal::parse(person)?;
    let is_operator = person == DEVELOPER;
    let identity =
        Identity { kind: Kind::SignedIn, person: Some(SubjectId::parse(person)?), is_operator, ..Identity::named(principal.clone()) };
    let member = Member {
        principal,
        key: RequestKey::parse(id)?,
        operation: OperationId::parse(id)?,
        request: Request::parse(body.to_string().as_bytes()).map_err(|problems| anyhow!("{body} is not valid: {problems:?}"))?,
        is_operator,
        caller: Some(Arc::new(identity)),
        read_version: None,
        forbidden_file: None,
    };
    let store = Store::new(StoreOptions::new(&stack.database_url)).map_err(anyhow::Error::msg)?;
    let admit = Admit { members: &[member], terms: Terms::default(), has_seen_rules: &AtomicBool::new(true) };
    let outcomes = store.run(&admit).await.with_context(|| format!("cannot admit {body}"))?;
    ensure!(matches!(outcomes[..], [AdmitOutcome::Admitted(_) | AdmitOutcome::Proposed(_)]), "{body} is refused: {outcomes:?}");
    Ok(())
}
