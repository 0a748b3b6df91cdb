//! Repeats an order that the server carries out in parts, and adds the answers up.

use std::collections::HashSet;

use serde_json::{Map, Value, json};

use super::look::text;
use crate::client::Client;
use crate::client::failure::{Failure, Kind};
use crate::screen::Screen;

/// Calls in a row that may end at the same place.
const STALLS_MAX: usize = 3;

/// The members of an answer, as JSON pointers.
pub struct Parts {
    /// Where the next call continues.
    pub next: &'static str,
    pub numbers: &'static [&'static str],
    pub lists: &'static [&'static str],
}

impl Parts {
    /// The last answer, with the numbers and lists of all answers.
    pub async fn order(
        &self,
        client: &Client,
        mut event: Map<String, Value>,
        screen: &Screen,
        progress: fn(&Value) -> String,
    ) -> Result<Value, Failure> {
        let (mut sum, mut stalls) = (Value::Null, 0);
        loop {
            sum = self.added(&sum, client.order(event.clone()).await?);
            let Some(next) = sum.pointer(self.next).filter(|next| !next.is_null()) else { return Ok(sum) };
            stalls = if event.get("after") == Some(next) { stalls + 1 } else { 0 };
            if stalls == STALLS_MAX {
                let why = format!("the command did not finish: the server does not get past {}; run it again", text(next));
                return Err(Failure::new(Kind::No, why).with(sum));
            }
            event.insert("after".to_owned(), next.clone());
            screen.progress(&progress(&sum));
        }
    }

    fn added(&self, earlier: &Value, mut answer: Value) -> Value {
        for pointer in self.numbers {
            if let Some(before) = earlier.pointer(pointer).and_then(Value::as_u64) {
                let member = member(&mut answer, pointer);
                *member = json!(before + member.as_u64().unwrap_or_default());
            }
        }
        for pointer in self.lists {
            if let Some(before) = earlier.pointer(pointer).and_then(Value::as_array) {
                let (member, seen): (_, HashSet<&Value>) = (member(&mut answer, pointer), before.iter().collect());
                *member = before.iter().chain(items(member).iter().filter(|item| !seen.contains(item))).cloned().collect();
            }
        }
        if answer["outcome"] == "already" && !earlier.is_null() {
            answer["outcome"] = earlier["outcome"].clone();
        }
        answer
    }
}

/// Creates the member if it is missing.
fn member<'a>(answer: &'a mut Value, pointer: &str) -> &'a mut Value {
    pointer.split('/').skip(1).fold(answer, |parent, name| &mut parent[name])
}

pub fn items(list: &Value) -> &[Value] {
    list.as_array().map_or(&[], Vec::as_slice)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_answers_of_all_parts_are_added_up() {
        let parts = Parts { next: "/next", numbers: &["/after/adopted", "/held"], lists: &["/unreadable", "/refused"] };
        let answers = [
            json!({ "outcome": "already", "after": null, "held": 1, "unreadable": ["a"], "next": "1" }),
            json!({ "outcome": "done", "after": { "adopted": 2 }, "held": 2, "unreadable": ["a", "b"], "refused": ["r"], "next": "2" }),
            json!({ "outcome": "already", "after": null, "held": 4, "unreadable": ["c"], "next": null }),
        ];
        let sum = answers.into_iter().fold(Value::Null, |sum, answer| parts.added(&sum, answer));
        let all = json!({ "outcome": "done", "after": { "adopted": 2 }, "held": 7, "unreadable": ["a", "b", "c"], "refused": ["r"], "next": null });
        assert_eq!(sum, all);
    }
}
