//! Reads refusals whose cause has no code.

/// Ends the refusal of a link between names that look like two persons.
/// The command of 0.3.0 asks its user when it finds these words, and so does this release.
pub const CONFIRM_ONE_PERSON: &str = "; if they are one person, confirm it with --yes, or with the member is_one_person";

/// The functions of the releases up to 0.3.0 refuse the member `api_id` of an order.
pub fn lacks_api_id(message: &str) -> bool {
    message.contains("api_id")
}

/// Releases up to 0.2.0 refuse the member `dry_run` of a list of requests.
pub fn lacks_dry_run(message: &str) -> bool {
    message.contains("unknown field `dry_run`")
}

/// Releases up to 0.2.0 refuse the member `await_file` of the order that turns rules on.
pub fn lacks_await_file(message: &str) -> bool {
    message.contains("await_file")
}

/// The refusal without its reasons, if no rule covers the target, or only rules for operators do.
/// Releases up to 0.3.0 say this only in words, and so does this release.
pub fn without_rule(message: &str) -> Option<&str> {
    let mut parts = message.split("; ");
    let refusal = parts.next()?;
    (refusal.contains("no rule allows") && parts.all(|reason| reason.ends_with(" is for operators"))).then_some(refusal)
}

/// A refusal of the rules without the name of the change's target. Releases up to 0.3.0 always name it, and so does this release.
pub fn without_target(message: &str, target: &str) -> String {
    message.replacen(&format!("allows this change of {target} by"), "allows this change by", 1)
}
