//! The rules of a partition, as Muster has last read them.

use mysql_common::prelude::FromValue;
use mysql_common::{FromValueError, Value};

use super::{Pattern, Rules, UNCONFIRMED_MAX_S};
use crate::ids::{PartitionKey, TargetKey};
use crate::rows::FromRow;

/// No pattern of a rules file begins with a slash, and such a pattern matches no file.
const DISABLED_PATH: &str = "/needs a newer Muster:/";
const EXCEPTION: &str = "/except:/";

#[derive(Debug, Clone, FromRow)]
pub struct RuleSet {
    #[mysql(rename = "partition_key")]
    pub partition: PartitionKey,
    pub commit_sha: String,
    pub blob_id: String,
    #[mysql(rename = "content", deserialize_with = "read_rules")]
    pub rules: Rules,
    /// RFC 3339.
    #[mysql(deserialize_with = "crate::columns::rfc3339")]
    pub confirmed_at: String,
    /// The rules were not confirmed for so long that Muster admits only revokes.
    #[mysql(rename = "unconfirmed_s", deserialize_with = "is_too_long")]
    pub is_stale: bool,
    /// Why the present file on the target branch is not used.
    pub problem: Option<String>,
    pub version: u64,
    /// As `NoteTargets` stores them.
    pub(super) targets: Option<String>,
    pub targets_source: Option<String>,
}

impl RuleSet {
    /// The branch has had no valid file yet, so the partition accepts no request.
    pub fn is_awaited(&self) -> bool {
        self.commit_sha.is_empty()
    }

    /// Whether a grant by the places would be rejected, because no file had this target at the last sweep.
    pub fn lacks(&self, target: &TargetKey) -> bool {
        self.targets.as_ref().is_some_and(|list| !list.contains(&format!("\n{}\n", target.folded())))
    }
}

impl Rules {
    /// Release 0.5.0 stores `except` among the paths. It also puts a prefix before the paths of that rule and of each later one.
    fn from_stored(mut stored: Self) -> Self {
        for rule in &mut stored.rules {
            for path in std::mem::take(&mut rule.paths) {
                let path = path.as_str();
                match path.strip_prefix(EXCEPTION) {
                    Some(exception) => rule.except.push(Pattern::new(exception)),
                    None => rule.paths.push(Pattern::new(path.strip_prefix(DISABLED_PATH).unwrap_or(path))),
                }
            }
        }
        stored
    }
}

fn read_rules(content: Value) -> Result<Rules, FromValueError> {
    let text = String::from_value_opt(content)?;
    serde_json::from_str(&text).map(Rules::from_stored).map_err(|_| FromValueError(Value::from(text)))
}

fn is_too_long(unconfirmed_s: Value) -> Result<bool, FromValueError> {
    Ok(i64::from_value_opt(unconfirmed_s)? > i64::from(UNCONFIRMED_MAX_S))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn exceptions_are_read_in_both_stored_forms() {
        let file = "rules:
          - {name: dev, callers: everyone, paths: dev/}
          - {name: prod, callers: everyone, paths: [prod/, odd], except: prod/pay/, approvers: bob}
          - {name: rest, callers: everyone, paths: '**'}";
        let rules = Rules::parse(file).expect("valid");
        let mut released = serde_json::json!(rules);
        released["rules"][1].as_object_mut().expect("a rule").remove("except");
        released["rules"][1]["paths"] = ["/needs a newer Muster:/prod/**", "/needs a newer Muster:/odd", "/except:/prod/pay/**"].into();
        released["rules"][2]["paths"] = ["/needs a newer Muster:/**"].into();

        for stored in [released, serde_json::json!(rules)] {
            assert_eq!(read_rules(stored.to_string().into()).expect("rules"), rules, "{stored}");
        }
    }
}
