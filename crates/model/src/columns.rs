//! Ids, states, tokens and times as columns of a row.

use mysql_common::prelude::FromValue;
use mysql_common::{FromValueError, Value};
use serde::de::Error;
use serde::{Deserialize, Deserializer};
use time::{Date, Month, Time};

use crate::batch_step::BatchStep;
use crate::ids::{BatchId, ClaimToken, LeaseToken, OperationId, PartitionKey, Principal, ProposalId, RequestKey, SubjectId, TargetKey};
use crate::moment::Moment;
use crate::state::{
    AccessStatus, Action, ApplyStatus, BatchStatus, FailCause, ForgeState, HandChange, MemberOutcome, MoveEvidence, MoveState,
    OperationStatus, OwnerVerdict, ProposalStatus, ReviewVerdict, Trigger,
};

/// A stored value has another form than the code expects.
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
pub struct Corrupt(pub String);

macro_rules! columns {
    ($($type:ident: $read:expr),+ $(,)?) => {$(
        impl TryFrom<Value> for $type {
            type Error = FromValueError;

            fn try_from(value: Value) -> Result<Self, FromValueError> {
                let read: fn(Value) -> Option<Self> = $read;
                read(value.clone()).ok_or(FromValueError(value))
            }
        }

        impl FromValue for $type {
            type Intermediate = Self;
        }
    )+};
}

fn read<T: FromValue>(value: Value) -> Option<T> {
    T::from_value_opt(value).ok()
}

/// A DATETIME arrives as a text in a packet, and as numbers from a prepared statement.
fn moment(value: Value) -> Option<Moment> {
    match value {
        Value::Date(year, month, day, hour, minute, second, micros) => {
            let date = Date::from_calendar_date(i32::from(year), Month::try_from(month).ok()?, day).ok()?;
            Some(Moment::in_utc(date, Time::from_hms_micro(hour, minute, second, micros).ok()?))
        }
        text => Moment::from_sql(&read::<String>(text)?),
    }
}

/// For `#[mysql(deserialize_with)]`: a DATETIME as the text that answers and events have.
pub fn rfc3339(value: Value) -> Result<String, FromValueError> {
    Ok(Moment::from_value_opt(value)?.to_rfc3339())
}

/// As [`rfc3339`], for a column that may be NULL.
pub fn optional_rfc3339(value: Value) -> Result<Option<String>, FromValueError> {
    Ok(Option::<Moment>::from_value_opt(value)?.map(Moment::to_rfc3339))
}

/// For `#[mysql(deserialize_with)]`: a DATETIME or NULL that a later statement gets back in a JSON list.
pub fn optional_sql_time(value: Value) -> Result<Option<String>, FromValueError> {
    Ok(Option::<Moment>::from_value_opt(value)?.map(Moment::to_sql))
}

columns! {
    SubjectId: |value| Self::parse(read::<String>(value)?).ok(),
    TargetKey: |value| Self::parse(read::<String>(value)?).ok(),
    PartitionKey: |value| Self::parse(read::<String>(value)?).ok(),
    OperationId: |value| Self::parse(read::<String>(value)?).ok(),
    ProposalId: |value| Self::parse(read::<String>(value)?).ok(),
    Principal: |value| Self::parse(read::<String>(value)?).ok(),
    RequestKey: |value| Self::parse(read::<String>(value)?).ok(),
    Moment: moment,
    BatchId: |value| read(value).map(Self),
    ClaimToken: |value| read::<Vec<u8>>(value)?.try_into().ok().map(Self),
    LeaseToken: |value| read::<Vec<u8>>(value)?.try_into().ok().map(Self),
    OperationStatus: |value| Self::from_code(read(value)?).ok(),
    ProposalStatus: |value| Self::from_code(read(value)?).ok(),
    OwnerVerdict: |value| Self::from_code(read(value)?).ok(),
    ReviewVerdict: |value| Self::from_code(read(value)?).ok(),
    HandChange: |value| Self::from_code(read(value)?).ok(),
    MoveState: |value| Self::from_code(read(value)?).ok(),
    MoveEvidence: |value| Self::from_code(read(value)?).ok(),
    AccessStatus: |value| Self::from_code(read(value)?).ok(),
    BatchStatus: |value| Self::from_code(read(value)?).ok(),
    BatchStep: |value| read::<String>(value).map(Self::from),
    ApplyStatus: |value| Self::from_code(read(value)?).ok(),
    FailCause: |value| Self::from_code(read(value)?).ok(),
    ForgeState: |value| Self::from_code(read(value)?).ok(),
    MemberOutcome: |value| Self::from_code(read(value)?).ok(),
    Trigger: |value| Self::from_code(read(value)?).ok(),
    Action: |value| Self::from_code(read(value)?).ok(),
}

/// In JSON, MySQL writes the result of a comparison as a boolean, and MariaDB writes it as a number.
pub fn truth<'de, D: Deserializer<'de>>(deserializer: D) -> Result<bool, D::Error> {
    #[derive(Deserialize)]
    #[serde(untagged)]
    enum Spelling {
        Truth(bool),
        Number(u8),
    }
    Ok(matches!(Spelling::deserialize(deserializer)?, Spelling::Truth(true) | Spelling::Number(1..)))
}

/// A state, or an optional one, by its number in the database.
pub fn by_code<'de, D: Deserializer<'de>, State: FromValue>(deserializer: D) -> Result<State, D::Error> {
    State::from_value_opt(Option::<i64>::deserialize(deserializer)?.into()).map_err(D::Error::custom)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_invalid_column_value_is_an_error() {
        assert_eq!(read::<BatchStatus>(Value::Int(4)), Some(BatchStatus::Blocked));
        // The text protocol sends a number as text.
        assert_eq!(read::<BatchStatus>(Value::Bytes(b"4".to_vec())), Some(BatchStatus::Blocked));
        assert_eq!(read::<BatchStatus>(Value::Int(9)), None);
        assert_eq!(read::<PartitionKey>(Value::Bytes(b"a b".to_vec())), None);
        assert_eq!(read::<Option<PartitionKey>>(Value::NULL), Some(None));
        assert_eq!(read::<ClaimToken>(Value::Bytes(vec![7; 15])), None);
    }

    #[test]
    fn both_protocols_give_the_same_time() {
        for (text, numbers, expected) in [
            ("2027-01-31 09:08:07.000120", Value::Date(2027, 1, 31, 9, 8, 7, 120), "2027-01-31T09:08:07.000120Z"),
            ("2027-01-31 09:08:07.5", Value::Date(2027, 1, 31, 9, 8, 7, 500_000), "2027-01-31T09:08:07.500000Z"),
            ("2027-01-31 09:08:07", Value::Date(2027, 1, 31, 9, 8, 7, 0), "2027-01-31T09:08:07.000000Z"),
            ("2027-01-31", Value::Date(2027, 1, 31, 0, 0, 0, 0), "2027-01-31T00:00:00.000000Z"),
            ("1000-01-01 00:00:00.000000", Value::Date(1000, 1, 1, 0, 0, 0, 0), "1000-01-01T00:00:00.000000Z"),
            ("9999-12-31 23:59:59.999999", Value::Date(9999, 12, 31, 23, 59, 59, 999_999), "9999-12-31T23:59:59.999999Z"),
        ] {
            assert_eq!(rfc3339(Value::from(text)).expect("a time"), expected);
            assert_eq!(rfc3339(numbers).expect("a time"), expected);
        }
    }

    #[test]
    fn an_invalid_time_is_an_error_and_null_is_no_time() {
        let zero_date = Value::Date(0, 0, 0, 0, 0, 0, 0);
        for invalid in [zero_date, Value::from("0000-00-00 00:00:00"), Value::from("2027-02-30"), Value::Int(1), Value::NULL] {
            assert_eq!(read::<Moment>(invalid), None);
        }
        assert_eq!(optional_rfc3339(Value::NULL).expect("no time"), None);
        assert_eq!(optional_sql_time(Value::from("2027-01-31 09:08:07")).expect("a time").as_deref(), Some("2027-01-31 09:08:07.000000"));
    }
}
