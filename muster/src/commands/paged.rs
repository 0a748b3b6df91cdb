//! Repeats an order that the server carries out in parts, and adds the answers up. After an interruption it continues at the same part.

use std::collections::HashSet;
use std::time::Duration;

use serde_json::{Map, Value, json};

use super::look::text;
use crate::client::Client;
use crate::client::failure::{Failure, Kind};
use crate::screen::Screen;

/// The pauses before the tries that follow a failure, in milliseconds. They outlast the restart of a server.
const PAUSES_MS: [u64; 12] = [100, 400, 1_000, 2_000, 4_000, 7_500, 10_000, 10_000, 10_000, 10_000, 10_000, 10_000];

/// Counts the failed tries of a call.
pub struct Retries {
    made: usize,
    /// A call has reached the server. Without one, the address may be wrong.
    has_reached: bool,
}

impl Retries {
    pub fn new(has_reached: bool) -> Self {
        Self { made: 0, has_reached }
    }

    /// Waits for the next try. `false`: there is none.
    pub async fn pause(&mut self, why: &str, screen: &Screen) -> bool {
        let Some(pause_ms) = PAUSES_MS.get(self.made) else { return false };
        screen.progress(&format!("Trying again, because {}", why.lines().next().unwrap_or_default()));
        tokio::time::sleep(Duration::from_millis(*pause_ms)).await;
        self.made += 1;
        true
    }

    /// Waits for the next try, or returns the failure if it is final.
    pub async fn after(&mut self, failure: Failure, screen: &Screen) -> Result<(), Failure> {
        self.has_reached |= !failure.is_unsent;
        let is_transient = failure.kind() == Kind::Unavailable || failure.to_json()["is_transient"] == true;
        if self.has_reached && is_transient && self.pause(failure.message(), screen).await { Ok(()) } else { Err(failure) }
    }
}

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
        let (mut sum, mut retries) = (Value::Null, Retries::new(false));
        loop {
            let answer = match client.order(event.clone()).await {
                Ok(answer) => answer,
                Err(failure) => {
                    retries.after(failure, screen).await?;
                    continue;
                }
            };
            retries.has_reached = true;
            let has_adopted = answer["after"]["adopted"].as_u64() > Some(0);
            sum = self.added(&sum, answer);
            let Some(next) = sum.pointer(self.next).filter(|next| !next.is_null()) else { return Ok(sum) };
            let why = format!("the server does not get past {}", text(next));
            if has_adopted || event.get("after") != Some(next) {
                retries.made = 0;
            } else if !retries.pause(&why, screen).await {
                return Err(Failure::new(Kind::No, format!("the command did not finish: {why}; run it again")).with(sum));
            }
            event.insert("after".to_owned(), next.clone());
            screen.progress(&progress(&sum));
        }
    }

    pub fn added(&self, earlier: &Value, mut answer: Value) -> Value {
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
