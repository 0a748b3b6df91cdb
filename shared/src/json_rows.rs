//! Removes JSON nulls from the lists that statements read by `JSON_TABLE`.
//!
//! MySQL 8.0.19 and 8.0.20 turn a JSON null into the text `null`. A missing member is NULL on every server. Each statement passes
//! [`without_nulls`] on its way to the server, so a transaction may write an `Option` into its list.

use mysql_async::{Params, Value as Parameter};
use serde_json::Value;

/// The text before the placeholder of a list.
const LIST: &str = "JSON_TABLE(";

/// The parameters of the statement, with no null in any of its lists.
pub(crate) fn without_nulls(sql: &str, mut params: Params) -> Params {
    if let Params::Positional(values) = &mut params {
        for (before, value) in sql.split('?').zip(values) {
            if before.ends_with(LIST)
                && let Parameter::Bytes(list) = value
                && let Some(cleaned) = cleaned(list)
            {
                *list = cleaned.into_bytes();
            }
        }
    }
    params
}

/// `None` if the list stays as it is.
fn cleaned(list: &[u8]) -> Option<String> {
    let text = str::from_utf8(list).ok().filter(|text| text.contains("null"))?;
    let mut rows: Vec<Value> = serde_json::from_str(text).ok()?;
    for row in &mut rows {
        match row {
            Value::Object(members) => members.retain(|_, member| !member.is_null()),
            // The row keeps its place, and each of its columns is NULL.
            Value::Null => *row = Value::Object(serde_json::Map::new()),
            _ => {}
        }
    }
    Some(Value::Array(rows).to_string())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_nulls_of_lists_are_removed() {
        let list = r#"[{"a":null,"b":"null","c":18446744073709551615},null,7]"#;
        let cleaned = r#"[{"b":"null","c":18446744073709551615},{},7]"#;
        let sql = "SELECT ? FROM JSON_TABLE(?, '$[*]' …) a, JSON_TABLE(?, '$[*]' …) b WHERE c = ?";
        assert_eq!(without_nulls(sql, (list, list, list, list).into()), (list, cleaned, cleaned, list).into());
    }
}
