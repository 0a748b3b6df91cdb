//! Prints the answer of the action `why`.

use serde_json::json;
use shared::answers::WhyAnswer;

use super::look::given;
use crate::screen::Screen;

pub fn why(WhyAnswer { why }: WhyAnswer, screen: &Screen) {
    screen.facts(&[
        ("status", Some(why.status)),
        ("since", why.since),
        ("reason", Some(why.reason)),
        ("next", Some(why.next)),
        ("changes", (!why.changes.is_empty()).then(|| why.changes.join("; "))),
    ]);
    for effect in why.pending.iter().map(|effect| json!(effect)) {
        let facts = effect.as_object().into_iter().flatten().filter_map(|(name, value)| Some(format!("{name} {}", given(value)?)));
        screen.say(&format!("pending effect: {}", facts.collect::<Vec<_>>().join(", ")));
    }
}
