//! The content of a database without the parts that differ between two runs of one command: times, AUTO_INCREMENT
//! ids, and the number of notes about a forge.

use std::fmt::Write as _;

use mysql_async::consts::ColumnType;
use mysql_async::{Row, Value};

use crate::world::World;

impl World {
    /// Every row as text, sorted, tables in order. A time is shown only as set or not set, a batch by its token, and no row by its own
    /// number. If two shapes are equal, the same was done, once.
    pub async fn shape(&self) -> String {
        let tables = "SELECT CAST(table_name AS CHAR) FROM information_schema.tables \
                      WHERE table_schema = DATABASE() AND table_name <> 'refinery_schema_history' AND table_type = 'BASE TABLE' ORDER BY 1";
        let tables: Vec<String> = self.rows(tables, ()).await;
        let batches: Vec<(u64, String)> = self.rows("SELECT id, HEX(claim_token) FROM merge_batch", ()).await;
        let mut text = String::new();
        for table in tables {
            let rows: Vec<Row> = self.rows(&format!("SELECT * FROM {table}"), ()).await;
            // The state of a forge may be stored any number of times.
            let uncounted = if table == "forge_circuit" { "version" } else { "id" };
            let mut lines: Vec<String> = rows.iter().map(|row| line(row, uncounted, &batches)).collect();
            lines.sort();
            for line in lines {
                let _ = writeln!(text, "{table}{line}");
            }
        }
        text
    }
}

fn line(row: &Row, uncounted: &str, batches: &[(u64, String)]) -> String {
    let mut text = String::new();
    for (at, column) in row.columns_ref().iter().enumerate() {
        let name = column.name_str();
        let value = row.as_ref(at).unwrap_or(&Value::NULL);
        let shown = match (name.as_ref(), value) {
            (name, _) if name == uncounted => continue,
            (_, Value::NULL) => "NULL".to_owned(),
            (_, _) if matches!(column.column_type(), ColumnType::MYSQL_TYPE_DATETIME | ColumnType::MYSQL_TYPE_TIMESTAMP) => {
                "set".to_owned()
            }
            ("batch_id" | "suspect_of", number) => named(&number.as_sql(true), batches),
            ("payload" | "before_state" | "after_state", json) => {
                // In these columns, a quoted number is always the number of a batch.
                batches.iter().fold(timeless(&json.as_sql(true)), |json, (id, token)| json.replace(&format!("\"{id}\""), token))
            }
            (_, other) => other.as_sql(true),
        };
        let _ = write!(text, " {name}={shown}");
    }
    text
}

/// A JSON text with a mark instead of each time: `2027-01-31T09:00:00.000000Z`.
fn timeless(json: &str) -> String {
    const FORM: &str = "0000-00-00T00:00:00.000000Z";
    let is_moment = |text: &str| {
        let alike = |(byte, form): (u8, u8)| if form == b'0' { byte.is_ascii_digit() } else { byte == form };
        text.len() == FORM.len() && text.bytes().zip(FORM.bytes()).all(alike)
    };
    let parts = json.split('"').map(|part| if is_moment(part.trim_end_matches('\\')) { "set" } else { part });
    parts.collect::<Vec<_>>().join("\"")
}

fn named(number: &str, batches: &[(u64, String)]) -> String {
    let number = number.trim_matches('\'');
    batches.iter().find(|(id, _)| id.to_string() == number).map_or_else(|| format!("an unknown batch {number}"), |(_, token)| token.clone())
}
