//! Releases up to 0.5.0 left keys out of `rule_set.content`, and stored the whole rules in `full_content`.
//! Release 0.5.0 also stored `except` among the paths, and put a prefix before the paths of that rule and of each later one.

use mysql_async::Conn;
use mysql_async::prelude::Queryable;
use serde_json::{Value, json};

const DISABLED_PATH: &str = "/needs a newer Muster:/";
const EXCEPTION: &str = "/except:/";

const READ_OLD_RULES: &str = "SELECT partition_key, blob_id, IF(blob_id IN (full_blob_id, newer_blob_id), full_content, content) \
    FROM rule_set WHERE full_content IS NOT NULL OR content LIKE '%/except:/%'";

/// The version is no guard here, because each confirmation of the rules raises it. New rules have another blob, or the new form.
const REWRITE_READ_RULES: &str = "UPDATE rule_set SET content = ?, full_content = NULL, full_blob_id = NULL, newer_blob_id = NULL \
    WHERE partition_key = ? AND blob_id = ? AND (full_content IS NOT NULL OR content LIKE '%/except:/%')";

pub(super) async fn rewrite(session: &mut Conn) -> mysql_async::Result<()> {
    let rows: Vec<(String, String, String)> = session.query(READ_OLD_RULES).await?;
    for (partition, blob_id, content) in rows {
        // A text that is no JSON stays as it is, so its reader still reports it.
        let content = with_plain_paths(&content).unwrap_or(content);
        session.exec_drop(REWRITE_READ_RULES, (content, partition, blob_id)).await?;
    }
    Ok(())
}

fn with_plain_paths(content: &str) -> Option<String> {
    let mut stored: Value = serde_json::from_str(content).ok()?;
    for rule in stored.get_mut("rules")?.as_array_mut()? {
        let Ok(patterns) = serde_json::from_value::<Vec<String>>(rule["paths"].clone()) else { continue };

        let mut paths = Vec::new();
        let mut exceptions = Vec::new();
        for pattern in &patterns {
            match pattern.strip_prefix(EXCEPTION) {
                Some(exception) => exceptions.push(exception),
                None => paths.push(pattern.strip_prefix(DISABLED_PATH).unwrap_or(pattern)),
            }
        }

        rule["paths"] = json!(paths);
        if !exceptions.is_empty() {
            rule["except"] = json!(exceptions);
        }
    }
    Some(stored.to_string())
}

#[cfg(test)]
mod tests {
    use model::rules::Rules;

    use super::*;

    #[test]
    fn exceptions_leave_the_paths_and_plain_rules_stay() {
        let file = "rules:
          - {name: dev, callers: everyone, paths: dev/}
          - {name: prod, callers: everyone, paths: [prod/, odd], except: prod/pay/, approvers: bob}
          - {name: rest, callers: everyone, paths: '**'}";
        let rules = json!(Rules::parse(file).expect("valid"));
        let mut released = rules.clone();
        released["rules"][1].as_object_mut().expect("a rule").remove("except");
        released["rules"][1]["paths"] = ["/needs a newer Muster:/prod/**", "/needs a newer Muster:/odd", "/except:/prod/pay/**"].into();
        released["rules"][2]["paths"] = ["/needs a newer Muster:/**"].into();

        for stored in [&released, &rules] {
            let rewritten = with_plain_paths(&stored.to_string()).expect("rules");
            assert_eq!(serde_json::from_str::<Value>(&rewritten).expect("JSON"), rules, "{stored}");
        }
    }
}
