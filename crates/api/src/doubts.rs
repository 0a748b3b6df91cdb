//! The reasons for which an environment may not get what a change says. Each stops the change, unless its sender adds `anyway`.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use super::named::Named;

#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Doubt {
    pub code: Named<Code>,
    /// A sentence without its full stop.
    pub message: String,
}

pub type Doubts = BTreeSet<Doubt>;

#[derive(Debug, Serialize, Deserialize)]
#[serde(tag = "action", rename = "try_change", deny_unknown_fields)]
pub struct TryChange {
    pub target_key: String,
    /// The member `change` of a request as a JSON text, because many readers of JSON turn `1.10` into `1.1`.
    pub change: String,
}

#[derive(Debug, Serialize, Deserialize)]
pub struct TriedChange {
    /// Also those that the change accepts.
    pub doubts: Doubts,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Code {
    /// Muster cannot tell which Kubernetes objects a patch changes.
    UnclearObject,
    /// An image or a chart of the service keeps another version.
    StaysBehind,
    /// A file or a key may hold a version, and Muster has not compared it.
    NotCompared,
    /// Helm takes the `appVersion` of a chart that Muster does not know, or the templates of the chart take another default.
    EmptyTag,
    /// Flux or the chart does not read the key.
    IgnoredField,
    /// Each environment gets the key from a later file.
    Overridden,
    /// Flux writes the key too.
    Overwritten,
    /// The folder `charts/` has another version of the dependency.
    ChartCopy,
    /// `Chart.lock` would not fit.
    ChartLock,
    /// The tag `latest` names no fixed image.
    MovingTag,
}

impl Code {
    pub fn because(self, message: impl Into<String>) -> Doubt {
        Doubt { code: self.into(), message: message.into() }
    }
}

impl Doubt {
    /// For the sender who has accepted it.
    pub fn as_warning(&self) -> String {
        format!("Warning: {}.", self.message)
    }

    /// Whether the environments of a promotion may still differ after it.
    pub fn is_difference(&self) -> bool {
        matches!(self.code.known(), Some(Code::UnclearObject | Code::StaysBehind | Code::NotCompared | Code::EmptyTag))
    }
}

pub fn in_words(doubts: &Doubts) -> String {
    doubts.iter().map(|doubt| doubt.message.as_str()).collect::<Vec<_>>().join("; and ")
}

/// Why a round rejects the change.
pub fn rejection(doubts: &Doubts) -> String {
    format!(r#"{}. To accept that, send "anyway": true in the change (command line: --anyway)"#, in_words(doubts))
}
