//! A row of the database as a struct, by `#[derive(FromRow)]`.
//!
//! The row inside an error lacks the columns that were read before. Muster never reads that row, because it may contain secrets.

use mysql_common::Deserialized;
use mysql_common::prelude::FromValue;
pub use mysql_common::row::convert::FromRow;
pub use mysql_common::{FromRowError, Row};
pub use row_derive::FromRow;
use serde::de::DeserializeOwned;

/// `None`: the row has no such column, or its value does not fit the type.
pub fn take<T: FromValue>(row: &mut Row, column: &str) -> Option<T> {
    row.take_opt(column)?.ok()
}

/// As [`take`], for a column that contains JSON.
pub fn take_json<T: DeserializeOwned>(row: &mut Row, column: &str) -> Option<T> {
    take(row, column).map(|Deserialized(value)| value)
}

#[cfg(test)]
mod tests {
    use mysql_common::Value;
    use mysql_common::constants::ColumnType;
    use mysql_common::packets::Column;
    use mysql_common::row::new_row;

    use super::*;

    #[derive(Debug, PartialEq, FromRow)]
    struct Sample {
        r#type: Option<u32>,
        #[mysql(json, rename = "list")]
        numbers: Vec<u32>,
        #[mysql(deserialize_with = "crate::columns::rfc3339")]
        at: String,
    }

    fn read(columns: &[(&str, Value)]) -> Option<Sample> {
        let names = columns.iter().map(|(name, _)| Column::new(ColumnType::MYSQL_TYPE_STRING).with_name(name.as_bytes()));
        let values = columns.iter().map(|(_, value)| value.clone());
        Sample::from_row_opt(new_row(values.collect(), names.collect())).ok()
    }

    fn valid() -> Vec<(&'static str, Value)> {
        vec![("at", "2027-01-31 09:08:07".into()), ("list", "[1, 2]".into()), ("type", Value::NULL)]
    }

    #[test]
    fn fields_are_read_by_the_names_of_their_columns() {
        assert_eq!(read(&valid()), Some(Sample { r#type: None, numbers: vec![1, 2], at: "2027-01-31T09:08:07.000000Z".to_owned() }));
    }

    #[test]
    fn a_missing_column_or_a_wrong_value_is_an_error() {
        for position in 0..valid().len() {
            let mut columns = valid();
            columns[position].1 = "wrong".into();
            assert_eq!(read(&columns), None);

            columns.remove(position);
            assert_eq!(read(&columns), None);
        }
    }
}
