//! An answer in its type, together with the document that `--json` prints.

use std::ops::Deref;

use serde::de::{DeserializeOwned, Error};
use serde::{Deserialize, Deserializer, Serialize};
use serde_json::{Value, json};

use super::failure::{Failure, Kind};
use crate::screen::Screen;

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
            Err(why) => {
                Err(Failure::new(Kind::Usage, format!("this version of muster cannot read the answer ({why}); --json prints it"))
                    .with(json))
            }
        }
    }
}

impl<T> Answer<T> {
    /// The document of a list.
    pub fn array(all: &[Self]) -> Value {
        all.iter().map(|one| one.json.clone()).collect()
    }
}

impl<T: Serialize> Answer<T> {
    pub fn print(&self, screen: &Screen, show: impl FnOnce(&T, &Screen)) {
        screen.answer(&self.json, |screen| show(&self.typed, screen));
    }

    /// Changes the answer, and the same members of the document.
    pub fn update(&mut self, change: impl FnOnce(&mut T)) {
        let before = json!(self.typed);
        change(&mut self.typed);
        patch(&mut self.json, &before, json!(self.typed));
    }
}

fn patch(document: &mut Value, before: &Value, after: Value) {
    match (document, before, after) {
        (_, before, after) if *before == after => {}
        (Value::Object(document), Value::Object(before), Value::Object(after)) => {
            for (name, is) in after {
                let was = before.get(&name).unwrap_or(&Value::Null);
                if *was != is {
                    patch(document.entry(name).or_insert(Value::Null), was, is);
                }
            }
        }
        (document, _, after) => *document = after,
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
