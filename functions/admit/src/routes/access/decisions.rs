//! `POST /proposals/{proposal_id}/decisions`.

use adapters::Request;
use adapters::problem::Problem;
use api::proposals::NewDecision;
use model::ids::{OperationId, SubjectId};
use model::input_error::InputError;
use model::moment::Moment;
use model::request::{BODY_BYTES_MAX, check_reason, text_of};
use model::rules::Kind;
use model::state::{Action, OwnerVerdict, ProposalStatus};
use pipeline::promotions::end_rolled_back;
use shared::StoreError;
use shared::read::admit::proposal_view::ProposalRow;
use shared::read::sweep::branches;
use shared::read::sweep::rules_files::rules_files;
use shared::read::sweep::unread::{self, WorkKind};
use shared::read::values::promotions;
use shared::store::Store;
use shared::transactions::admit::AdmitOutcome;
use shared::transactions::admit::proposals::{Decide, DecideOutcome};

use crate::AdmitState;
use crate::caller::Caller;
use crate::caller::sight::{Act, Sight};
use crate::routes::access::proposals;
use crate::web::answer::Answered;
use crate::web::body::unpacked;
use crate::web::problems;

const FORM: &str = "send a JSON object with verdict (approve or deny), the hash of the proposal, and optionally a comment";
const OWN_REQUEST: &str = "the requester and the subject of a proposal cannot decide it";
const NOT_AN_APPROVER: &str = "the rule of this proposal does not name you as an approver, nor a group in your token";
const HASH_DIGITS: usize = 64;

pub(crate) async fn decide(state: &AdmitState, caller: &Caller, id: &str, request: &Request) -> Answered {
    let (verdict, hash, comment) = read(request)?;
    let sight = Sight::of(state, caller).await?;
    let row = proposals::seen(state, &sight, id).await?.row;
    let person = decider(caller)?;
    // The transaction checks this again under its locks, and answers for a proposal that has ended.
    let about = row.about();
    if row.status == ProposalStatus::Open && !sight.may(Act::DecideProposal, &about) {
        return Err(problems::refused(if sight.is_party(&about) { OWN_REQUEST } else { NOT_AN_APPROVER }));
    }
    if verdict == OwnerVerdict::Approve && may_be_half_renamed(&state.store, &sight, &row).await.map_err(problems::store)? {
        return Err(problems::try_again("Muster is still reading a commit that may have renamed the target and changed its rule"));
    }
    if row.status == ProposalStatus::Open && row.action == Action::Change {
        let parts = promotions::of_ids(&state.store, &[row.proposal_id.as_str()]).await.map_err(problems::store)?;
        if Box::pin(end_rolled_back(&state.store, &parts)).await.map_err(problems::store)? > 0 {
            return proposals::current(state, &sight, id).await;
        }
    }

    let proposal = row.proposal_id;
    let actor = caller.principal.clone();
    let terms = state.admissions.terms();
    let groups = caller.identity.groups.clone();
    let transaction = Decide { proposal, actor, person, groups, verdict, hash, comment, operation: OperationId::new(), terms };
    let outcome = state.store.run(&transaction).await.map_err(problems::store)?;
    act_on(state, request, &transaction, outcome).await?;
    proposals::current(state, &sight, id).await
}

/// The verdict, the hash and the comment.
pub(crate) fn read(request: &Request) -> Result<(OwnerVerdict, String, String), Problem> {
    parse(&unpacked(request, BODY_BYTES_MAX)?).map_err(problems::invalid)
}

pub(crate) fn decider(caller: &Caller) -> Result<SubjectId, Problem> {
    match &caller.identity.person {
        Some(person) if caller.identity.kind == Kind::SignedIn => Ok(person.clone()),
        _ => Err(problems::refused("only a signed-in person can decide, and Muster knows no person behind this caller")),
    }
}

/// Starts the round for an admitted request. The error says why the decision was not stored.
pub(crate) async fn act_on(state: &AdmitState, request: &Request, decision: &Decide, outcome: DecideOutcome) -> Result<(), Problem> {
    match outcome {
        DecideOutcome::Approved(admission) => {
            let outcome = AdmitOutcome::Admitted(admission);
            crate::admission::post_request::note(&outcome, crate::admission::post_request::api_request_of(request).as_deref());
            state.start_round(&outcome).await;
        }
        DecideOutcome::Counted { .. } | DecideOutcome::Denied | DecideOutcome::Refused { .. } => {}
        DecideOutcome::Ended { status } => return Err(proposals::ended(&decision.proposal, status)),
        DecideOutcome::AlreadyDecided => {
            return Err(
                problems::ALREADY_DECIDED.because("you have decided this proposal before, and that decision stays; nothing was done")
            );
        }
        DecideOutcome::OtherContent => {
            return Err(problems::OTHER_CONTENT
                .because("the proposal has another content than the one that you have read; nothing was done; read it again"));
        }
        DecideOutcome::OwnRequest => return Err(problems::refused(OWN_REQUEST)),
        DecideOutcome::NotAnOwner => return Err(problems::refused(NOT_AN_APPROVER)),
        DecideOutcome::LockedOut => return Err(problems::refused("you, the requester or the subject was offboarded, and is locked out")),
        DecideOutcome::RulesStale => return Err(problems::rules_unconfirmed()),
        DecideOutcome::Unknown => return Err(proposals::missing(decision.proposal.as_str())),
        DecideOutcome::Preempted => return Err(problems::try_again("other decisions or requests changed the state first")),
    }
    Ok(())
}

/// One commit can rename a target and correct its rule, but Muster stores these one after the other. An approval between them would end
/// the proposal as REFUSED.
async fn may_be_half_renamed(store: &Store, sight: &Sight<'_>, row: &ProposalRow) -> Result<bool, StoreError> {
    let Some(set) = sight.rule_set(&row.partition) else { return Ok(false) };
    let lacks_target = set.rules.named(&row.rule).is_some_and(|rule| !rule.has_target(&row.target_key));
    if row.status != ProposalStatus::Open || row.action != Action::Grant || !lacks_target {
        return Ok(false);
    }

    let files = rules_files(store).await?;
    let Some(file) = files.iter().find(|file| file.partition.as_str() == row.partition) else { return Ok(false) };
    let Some(position) = branches::position(store, &file.project, &file.target_branch).await? else { return Ok(false) };
    // Each sweep and each push event confirms the rules after its read of the head, unless their file is not valid.
    let is_older_than_head = Moment::parse(&set.confirmed_at).is_ok_and(|confirmed_at| confirmed_at < position.read_at);
    if is_older_than_head && set.problem.is_none() {
        return Ok(true);
    }

    let rows = unread::of_branch(store, &file.project, &file.target_branch).await?;
    Ok(rows.iter().any(|row| matches!(row.work.kind, WorkKind::Commits | WorkKind::Comparison | WorkKind::Moves)))
}

fn parse(body: &[u8]) -> Result<(OwnerVerdict, String, String), Vec<InputError>> {
    let text = text_of(body).map_err(|why| vec![InputError::general(why)])?;
    // serde would also read a list as the members in their order.
    if !text.trim_start().starts_with('{') {
        return Err(vec![InputError::general(format!("the body is not a JSON object; {FORM}"))]);
    }
    let sent: NewDecision =
        serde_json::from_str(&text).map_err(|why| vec![InputError::general(format!("the body is not a decision: {why}; {FORM}"))])?;
    let verdict = OwnerVerdict::from_name(&sent.verdict.trim().to_lowercase());
    let hash = sent.hash.trim().to_lowercase();
    let comment = sent.comment.unwrap_or_default().trim().to_owned();
    let is_hash = hash.len() == HASH_DIGITS && hash.bytes().all(|digit| digit.is_ascii_hexdigit());
    let errors = [
        verdict.is_none().then(|| InputError::invalid("verdict", format!("verdict is {:?}; send approve or deny", sent.verdict))),
        (!is_hash).then(|| {
            InputError::invalid("hash", format!("hash does not have {HASH_DIGITS} hexadecimal digits; copy it from the proposal"))
        }),
        check_reason("comment", &comment).err().map(|why| InputError::invalid("comment", why)),
    ];
    let errors: Vec<InputError> = errors.into_iter().flatten().collect();
    match verdict {
        Some(verdict) if errors.is_empty() => Ok((verdict, hash, comment)),
        _ => Err(errors),
    }
}
