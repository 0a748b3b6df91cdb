//! An answer in its type, together with the document that `--json` prints.

use std::ops::Deref;

use serde::de::{DeserializeOwned, Error};
use serde::{Deserialize, Deserializer};
use serde_json::Value;

use super::failure::{Failure, Kind};

#[derive(Debug, Clone)]
pub struct Answer<T> {
    /// With the members that this version does not know.
    pub json: Value,
    pub typed: T,
}

impl<T: DeserializeOwned> Answer<T> {
    /// # Errors
    /// If the document does not have the form of the type.
    pub fn of(json: Value) -> Result<Self, Failure> {
        match T::deserialize(&json) {
            Ok(typed) => Ok(Self { json, typed }),
            Err(why) => Err(Failure::new(Kind::Usage, format!("this version of muster cannot read the answer ({why})")).with(json)),
        }
    }
}

impl<T> Answer<T> {
    /// The document of a list.
    pub fn array(all: &[Self]) -> Value {
        all.iter().map(|one| one.json.clone()).collect()
    }
}

impl<T> Deref for Answer<T> {
    type Target = T;

    fn deref(&self) -> &T {
        &self.typed
    }
}

impl<'de, T: DeserializeOwned> Deserialize<'de> for Answer<T> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let json = Value::deserialize(deserializer)?;
        Ok(Self { typed: T::deserialize(&json).map_err(D::Error::custom)?, json })
    }
}
