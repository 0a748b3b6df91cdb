//! Ids, states and tokens as columns of a row.

use mysql_async::prelude::FromValue;
use mysql_async::{FromValueError, Value};

use crate::ids::{BatchId, ClaimToken, OperationId, PartitionKey, Principal, ProposalId, RequestKey, SubjectId, TargetKey};
use crate::moment::Moment;
use crate::outbox::LeaseToken;
use crate::state::{
    AccessStatus, Action, ApplyStatus, BatchStatus, FailCause, ForgeState, MemberOutcome, OperationStatus, OwnerVerdict, ProposalStatus,
    ReviewVerdict, Trigger,
};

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
            Moment::from_sql(&format!("{year:04}-{month:02}-{day:02} {hour:02}:{minute:02}:{second:02}.{micros:06}"))
        }
        text => Moment::from_sql(&read::<String>(text)?),
    }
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
    AccessStatus: |value| Self::from_code(read(value)?).ok(),
    BatchStatus: |value| Self::from_code(read(value)?).ok(),
    ApplyStatus: |value| Self::from_code(read(value)?).ok(),
    FailCause: |value| Self::from_code(read(value)?).ok(),
    ForgeState: |value| Self::from_code(read(value)?).ok(),
    MemberOutcome: |value| Self::from_code(read(value)?).ok(),
    Trigger: |value| Self::from_code(read(value)?).ok(),
    Action: |value| Self::from_code(read(value)?).ok(),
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
}
