//! What one call of a trial does. The server keeps no state: the caller gets this as `next`, and sends it as `part`.

use std::fmt;

use model::ids::ClaimToken;

pub const CLOSE: &str = "close";
pub const MERGE: &str = "merge";
const END: &str = "end";

/// Each half of a trial has its own branches and its own merge request.
#[derive(Clone, Copy)]
pub enum Half {
    Close,
    Merge,
}

impl Half {
    fn name(self) -> &'static str {
        match self {
            Self::Close => CLOSE,
            Self::Merge => MERGE,
        }
    }

    fn parse(text: &str) -> Option<Self> {
        [Self::Close, Self::Merge].into_iter().find(|half| half.name() == text)
    }
}

/// What the next call needs to continue the step `merge`.
#[derive(Clone)]
pub struct Merging {
    pub start_sha: String,
    pub head_sha: String,
    pub is_ordered: bool,
}

pub enum Stage {
    Begin(Half),
    /// Waits until the forge confirms the close.
    Confirm,
    Merging(Merging),
    /// Removes what a call has left because of a rate limit.
    CleanUp {
        then: Option<Half>,
    },
}

pub struct Part {
    pub stage: Stage,
    /// The number of this call in a stage that waits. In the other stages, how often the half has begun before.
    pub call: u8,
    /// Names the branches.
    pub name: ClaimToken,
}

impl Part {
    pub fn begin(half: Half, call: u8) -> Self {
        Self { stage: Stage::Begin(half), call, name: ClaimToken::random() }
    }

    pub fn parse(text: &str) -> Option<Self> {
        // A commit becomes a part of addresses.
        let is_commit = |id: &str| !id.is_empty() && id.bytes().all(|digit| digit.is_ascii_hexdigit());
        let (stage, call, name) = match text.split('-').collect::<Vec<_>>()[..] {
            [half] => return Some(Self::begin(Half::parse(half)?, 0)),
            [half, call] => return Some(Self::begin(Half::parse(half)?, call.parse().ok()?)),
            ["confirm", call, name] => (Stage::Confirm, call, name),
            ["clean", call, name, END] => (Stage::CleanUp { then: None }, call, name),
            ["clean", call, name, half] => (Stage::CleanUp { then: Some(Half::parse(half)?) }, call, name),
            [MERGE, call, name, start, head, ordered] if is_commit(start) && is_commit(head) => {
                (Stage::Merging(Merging { start_sha: start.into(), head_sha: head.into(), is_ordered: ordered.parse().ok()? }), call, name)
            }
            _ => return None,
        };
        Some(Self { stage, call: call.parse().ok()?, name: ClaimToken::from_hex(name)? })
    }
}

impl fmt::Display for Part {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        let call = self.call;
        let name = self.name.hex();
        match &self.stage {
            Stage::Begin(half) if call == 0 => out.write_str(half.name()),
            Stage::Begin(half) => write!(out, "{}-{call}", half.name()),
            Stage::Confirm => write!(out, "confirm-{call}-{name}"),
            Stage::Merging(Merging { start_sha, head_sha, is_ordered }) => {
                write!(out, "{MERGE}-{call}-{name}-{start_sha}-{head_sha}-{is_ordered}")
            }
            Stage::CleanUp { then } => write!(out, "clean-{call}-{name}-{}", then.map_or(END, Half::name)),
        }
    }
}
