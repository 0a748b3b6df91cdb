//! Makes a request from a body, and checks that its members fit together.

use super::body::{Body, check_change, check_expects, keep};
use super::{Change, NEVER, OrderOptions, PRIORITY_MAX, Request, can_expire, limits, subject, text_of, value_checks};
use crate::ids::{InvalidId, RequestKey, SubjectId, TargetKey};
use crate::input_error::InputError;
use crate::moment::Moment;
use crate::state::Action;

/// Longest `approval_ref`, in characters.
const APPROVAL_REF_MAX: usize = 255;

/// The idempotency key in a body, and the request or its problems.
type Keyed = (Option<String>, Result<Request, Vec<InputError>>);

impl Request {
    /// Reads a body. The error lists everything that is wrong with it, one sentence each.
    pub fn parse(body: &[u8]) -> Result<Self, Vec<String>> {
        Self::parse_body(body).map_err(|errors| InputError::sentences(&errors))
    }

    /// As [`Self::parse`], with the code and the field of each mistake.
    pub fn parse_body(body: &[u8]) -> Result<Self, Vec<InputError>> {
        let (key, request) = Self::read(body)?;
        if key.is_none() {
            return request;
        }
        let misplaced = InputError::invalid(
            "idempotency_key",
            "idempotency_key is allowed only in the items of a batch; send it as the header Idempotency-Key",
        );
        Err(std::iter::once(misplaced).chain(request.err().into_iter().flatten()).collect())
    }

    /// Reads an item of a batch: a body that holds its key.
    pub fn parse_item(item: &[u8]) -> Result<(RequestKey, Self), Vec<InputError>> {
        let (key, request) = Self::read(item)?;
        let key = key.map_or_else(
            || {
                Err(InputError::missing(
                    "idempotency_key",
                    "idempotency_key is missing; choose a new one for each request, and send the same one when you repeat it",
                ))
            },
            |text| RequestKey::parse(text).map_err(|why| InputError::from(InvalidId { what: "idempotency_key", ..why })),
        );
        match (key, request) {
            (Ok(key), Ok(request)) => Ok((key, request)),
            (key, request) => Err(key.err().into_iter().chain(request.err().into_iter().flatten()).collect()),
        }
    }

    /// Reads the idempotency key, which is not part of the request, and the request.
    fn read(body: &[u8]) -> Result<Keyed, Vec<InputError>> {
        let text = text_of(body).map_err(|why| vec![InputError::general(why)])?;
        if text.trim().is_empty() {
            return Err(vec![InputError::general("the body is empty; send a JSON object with subject_id, target_key and action")]);
        }
        let mut problems = Vec::new();
        let mut parsed = Body::read(&text, &mut problems).map_err(|why| vec![InputError::general(why)])?;
        Ok((parsed.idempotency_key.take(), Self::check(parsed, problems, text.len())))
    }

    fn check(parsed: Body<'_>, mut problems: Vec<InputError>, bytes: usize) -> Result<Self, Vec<InputError>> {
        problems.extend(parsed.problems_of_reason_and_end());
        let is_short_form = parsed.action == Some(Action::Change) && parsed.subject_id.is_none();
        let subject = parsed.subject_id.and_then(|id| keep(&mut problems, SubjectId::parse(id).map_err(InputError::from)));
        let target = parsed.target_key.and_then(|key| keep(&mut problems, TargetKey::parse(key).map_err(InputError::from)));
        let is_endless = parsed.expires_at.as_ref().is_some_and(|text| text.trim().eq_ignore_ascii_case(NEVER));
        let has_end = parsed.expires_at.is_some() && !is_endless || parsed.duration_s.is_some();
        let end = if parsed.duration_s.is_some() { "duration_s" } else { "expires_at" };
        let expires_at = if is_endless { None } else { parsed.expires_at.and_then(|text| keep(&mut problems, moment(&text))) };
        let priority = u8::try_from(parsed.priority).ok().filter(|priority| *priority <= PRIORITY_MAX);
        if priority.is_none() {
            problems
                .push(InputError::invalid("priority", format!("priority {} is outside the range 0 to {PRIORITY_MAX}", parsed.priority)));
        }
        if parsed.approval_ref.as_ref().is_some_and(|text| text.chars().count() > APPROVAL_REF_MAX || text.chars().any(char::is_control)) {
            problems.push(InputError::invalid(
                "approval_ref",
                format!("approval_ref is longer than {APPROVAL_REF_MAX} characters or contains a control character"),
            ));
        }
        let promotion = parsed.change.as_ref().and_then(|change| change.promotion.clone());
        let written_in = parsed.change.as_ref().and_then(|change| change.written_in.clone());
        let keep_type = parsed.change.as_ref().and_then(|change| change.keep_type.clone());
        let keep_form = parsed.change.as_ref().and_then(|change| change.keep_form.clone());
        let anyway = parsed.change.as_ref().is_some_and(|change| change.anyway);
        let expects = parsed.change.as_ref().and_then(|change| check_expects(&mut problems, change));
        let (writes, insisted) = parsed.change.map(|change| check_change(&mut problems, change, parsed.action)).unzip();
        let of_change = [
            ("hold", parsed.order.hold),
            ("overwrite", parsed.order.overwrite),
            ("sequence_of_place", parsed.order.sequence_of_place),
            ("wait_in_turn", parsed.order.wait_in_turn),
            ("sequence", parsed.sequence.is_some()),
        ];
        if parsed.action == Some(Action::Change) {
            let given = [(end, has_end), ("temporary", parsed.temporary), ("attributes", !parsed.attributes.is_empty())];
            let unused = given.into_iter().filter(|(_, is_given)| *is_given);
            problems.extend(
                unused
                    .map(|(name, _)| InputError::invalid(name, format!("{name} is for a grant; a change has no access, so leave it out"))),
            );
        } else if of_change.iter().any(|(_, is_given)| *is_given) && parsed.action.is_some() {
            let unused = of_change.into_iter().filter(|(_, is_given)| *is_given);
            problems.extend(unused.map(|(name, _)| InputError::invalid(name, format!("{name} is only for the action \"change\""))));
        } else if expires_at.is_some() || parsed.duration_s.is_some() {
            if parsed.action == Some(Action::Revoke) {
                problems.push(InputError::invalid(end, format!("{end} is for a grant; a revoke takes effect when it is merged")));
            } else if let Some(Err(why)) = writes.as_ref().map(can_expire) {
                problems
                    .push(InputError::invalid(end, format!("{end} needs a change that Muster can undo at that time: {}", why.join("; "))));
            }
        }
        let is_temporary = parsed.temporary;
        if is_temporary && !has_end && parsed.action != Some(Action::Change) {
            problems.push(InputError::invalid("temporary", "temporary needs expires_at, the time at which the earlier state returns"));
        }
        if !problems.is_empty() {
            return Err(problems);
        }
        let (Some(target), Some(action), Some(priority)) = (target, parsed.action, priority) else { return Err(problems) };

        let mut change = writes.map(|writes| Change::of(action, writes));
        let mut warnings = Vec::new();
        if let Some(change) = &mut change {
            if let Some(part) = &promotion {
                part.check(change, parsed.order).map_err(|why| vec![InputError::invalid("change.promotion", why)])?;
            }
            if let Some(written_in) = written_in {
                change.set_written_in(written_in).map_err(|why| vec![InputError::invalid("change.written_in", why)])?;
            }
            if let Some(positions) = keep_type {
                change.set_keep_type(positions).map_err(|why| vec![InputError::invalid("change.keep_type", why)])?;
            }
            if let Some(positions) = keep_form {
                change.set_keep_form(positions).map_err(|why| vec![InputError::invalid("change.keep_form", why)])?;
            }
            if let Some(expects) = expects {
                change.set_expects(expects).map_err(|why| vec![InputError::invalid("change.expects", why)])?;
            }
            if anyway {
                change.accept_doubts().map_err(|why| vec![InputError::invalid("change.anyway", why)])?;
            }
            change.check_sizes().map_err(|why| vec![InputError::invalid("change", why)])?;
            warnings = value_checks::check(change, &insisted.unwrap_or_default(), is_short_form)?;
        }

        let subject = match (subject, &change) {
            (Some(subject), _) => subject,
            (None, Some(change)) => SubjectId::parse(subject::of_writes(change.writes())).map_err(|why| vec![InputError::from(why)])?,
            (None, None) => return Err(problems),
        };
        let mut request = Self {
            subject,
            target,
            action,
            expires_at,
            attributes: parsed.attributes,
            approval_ref: parsed.approval_ref,
            change,
            priority,
            bytes,
            is_endless,
            is_temporary,
            sequence: parsed.sequence,
            order: OrderOptions { sequence_of_place: parsed.order.sequence_of_place || is_short_form, ..parsed.order },
            promotion,
            duration_s: parsed.duration_s,
            reason: parsed.reason.map(Self::callers_reason),
            is_break_glass: parsed.break_glass,
            names_no_repository: parsed.names_no_repository,
            ordered_by: None,
            owes_return: false,
            is_offboard: false,
            asked: None,
            warnings,
        };
        if request.change.is_none() && action == Action::Grant {
            request.bytes = limits::template_bytes(&request).map_err(|why| vec![InputError::invalid("attributes", why)])?.max(bytes);
        }
        Ok(request)
    }
}

/// An empty text does not mean "never": an empty field of a form would otherwise give an access without an end.
fn moment(text: &str) -> Result<Moment, InputError> {
    if text.trim().is_empty() {
        return Err(InputError::invalid(
            "expires_at",
            "expires_at is empty; omit it for an access without an end, or send a time such as 2027-01-31T09:00:00Z",
        ));
    }
    Moment::parse(text).map_err(|why| InputError::invalid("expires_at", format!("expires_at {why}")))
}
