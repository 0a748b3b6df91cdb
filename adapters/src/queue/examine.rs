//! Finds problems in the attributes of a queue.

use std::collections::HashMap;

use aws_sdk_sqs::types::QueueAttributeName as Name;

/// Seconds. A reader that is down for a night and a day loses nothing.
const RETENTION_MIN_S: u64 = 86_400;

pub(super) fn problems_of(url: &str, visibility_min_s: u64, attributes: &HashMap<Name, String>) -> Vec<String> {
    let read = |name: Name| attributes.get(&name).map(String::as_str);
    let number = |name: Name| read(name).and_then(|text| text.parse::<u64>().ok());
    let mut problems = Vec::new();
    if !read(Name::RedrivePolicy).is_some_and(|policy| policy.contains("deadLetterTargetArn")) {
        problems.push(format!(
            "the queue {url} has no dead-letter queue, so a message that its reader cannot process blocks the queue or is lost"
        ));
    }
    if let Some(seconds) = number(Name::VisibilityTimeout).filter(|seconds| *seconds < visibility_min_s) {
        problems.push(format!(
            "the queue {url} delivers a message again after {seconds} s; set VisibilityTimeout to at least {visibility_min_s} s"
        ));
    }
    if let Some(seconds) = number(Name::MessageRetentionPeriod).filter(|seconds| *seconds < RETENTION_MIN_S) {
        problems.push(format!(
            "the queue {url} deletes a message after {seconds} s; set MessageRetentionPeriod to at least {RETENTION_MIN_S} s"
        ));
    }
    problems
}

/// A dead-letter queue is in the account and the region of its queue, so only the name in its URL differs.
pub(super) fn dead_letter_url(url: &str, attributes: &HashMap<Name, String>) -> Option<String> {
    let policy: serde_json::Value = serde_json::from_str(attributes.get(&Name::RedrivePolicy)?).ok()?;
    let (_, name) = policy.get("deadLetterTargetArn")?.as_str()?.rsplit_once(':')?;
    let (account, _) = url.rsplit_once('/')?;
    Some(format!("{account}/{name}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn problems(of: &[(Name, &str)]) -> Vec<String> {
        let attributes = of.iter().map(|(name, value)| (name.clone(), (*value).to_owned())).collect();
        problems_of("q", 30, &attributes)
    }

    #[test]
    fn a_queue_without_dead_letters_or_with_short_retention_is_reported() {
        let dead = (Name::RedrivePolicy, r#"{"deadLetterTargetArn":"arn:aws:sqs:eu-west-1:1:dead","maxReceiveCount":"5"}"#);
        assert!(problems(&[dead.clone(), (Name::VisibilityTimeout, "30"), (Name::MessageRetentionPeriod, "86400")]).is_empty());
        assert!(problems(&[])[0].contains("no dead-letter queue"));
        assert!(problems(&[dead.clone(), (Name::VisibilityTimeout, "5")])[0].contains("again after 5 s"));
        assert!(problems(&[dead, (Name::MessageRetentionPeriod, "60")])[0].contains("deletes"));
    }
}
