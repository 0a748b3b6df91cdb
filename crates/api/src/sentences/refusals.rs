//! Reads refusals whose cause has no code.

/// Ends the refusal of a link between names that look like two persons.
/// The command asks its user when it finds these words.
pub const CONFIRM_ONE_PERSON: &str = "; if they are one person, confirm it with --yes, or with the member is_one_person";

/// The refusal without its reasons, if no rule covers the target, or only rules for operators do.
pub fn without_rule(message: &str) -> Option<&str> {
    let mut parts = message.split("; ");
    let refusal = parts.next()?;
    (refusal.contains("no rule allows") && parts.all(|reason| reason.ends_with(" is for operators"))).then_some(refusal)
}

/// A refusal of the rules without the name of the change's target.
pub fn without_target(message: &str, target: &str) -> String {
    message.replacen(&format!("allows this change of {target} by"), "allows this change by", 1)
}
