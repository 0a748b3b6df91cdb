//! The stories of the table: the file of each, its requests, and the commits of its move.

use std::fmt;

use serde_json::{Value, json};

use super::ends::Aspect;
use super::strangers::{Deletion, Stranger, first_grant};
use crate::histories::files::Files;

use self::State::*;

/// Persons who have no second name, and persons who are linked to a login. The second of each pair is offboarded.
pub const PERSONS: [&str; 2] = ["kimi", "leon"];
pub const LINKED_PERSONS: [&str; 2] = ["pavo", "lucy"];
/// The entries of a team besides that of its person.
pub const OTHER_MEMBERS: u64 = 3;
const HOUR_S: u64 = 3600;

const TEAM: &str = "# Ask the lead of NAME before you add an admin.
members:
  abe-NAME: admin
ENTRY  yan-NAME: reader
  zoe-NAME: writer
";
const APP: &str = "# The deploy jobs of NAME set these values.
image:
  repository: registry/NAME
  tag: v1

hosts:
  - NAME.example.com
  - www.NAME.example.com

worker:
  image:
    repository: registry/NAME-worker
    tag: w1
";

/// The state of an access or a key when its file moves.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum State {
    NoAccess,
    Proposed,
    GrantWaits,
    GrantInBatch,
    Active,
    /// A temporary role over a permanent one.
    Temporary,
    Expiring,
    RevokeWaits,
    RevokeInBatch,
    Ended,
    LockedOut,
    /// The target has no free seat.
    Full,
    Closed,
    ChangeWaits,
    ChangeInBatch,
    Numbered,
    Held,
    RolledBack,
}

pub const OF_ACCESSES: [State; 13] =
    [NoAccess, Proposed, GrantWaits, GrantInBatch, Active, Temporary, Expiring, RevokeWaits, RevokeInBatch, Ended, LockedOut, Full, Closed];
pub const OF_KEYS: [State; 5] = [ChangeWaits, ChangeInBatch, Numbered, Held, RolledBack];
/// In the other states, the person has no entry to rename, or the rename conflicts with the open batch.
const WITH_LOGIN: [State; 6] = [Active, Temporary, Expiring, RevokeWaits, Ended, LockedOut];

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Move {
    Plain,
    /// The same commit adds a member, or changes the tag of the second image.
    Edited,
    /// One commit copies the file, and the next one deletes the original.
    CopyFirst,
    DeleteFirst,
    AwayAndBack,
    /// Out of the folders of all partitions, and back.
    OutAndBack,
    OtherPartition,
    /// The file stays, and the person's entry gets a linked login.
    Login,
    /// No move: a new file appears.
    Unrelated(Stranger, Deletion),
    /// The twins of the stories have this kind and the next ones.
    Stays,
    StaysEdited,
    /// No older build comes while the change is open.
    StaysAlone,
}

const OF_FILES: [Move; 7] =
    [Move::Plain, Move::Edited, Move::CopyFirst, Move::DeleteFirst, Move::AwayAndBack, Move::OutAndBack, Move::OtherPartition];

impl Move {
    /// Whether the aspect must be as without the move.
    pub fn keeps(self, aspect: Aspect) -> bool {
        match aspect {
            // Between two commits, Muster rightly records the entries that have come or gone.
            Aspect::Records => !matches!(self, Self::CopyFirst | Self::DeleteFirst | Self::Login),
            // A new name in an entry is an edit by hand.
            Aspect::Origins | Aspect::Drift => self != Self::Login,
            _ => true,
        }
    }
}

/// The moments at which a story sends a request.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Turn {
    First,
    Second,
    /// These three are open when the file moves.
    InBatch,
    Waiting,
    Proposal,
    /// The first request with the new name.
    Next,
    Last,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct Story {
    pub state: State,
    pub kind: Move,
}

impl fmt::Display for Story {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let kind = match self.kind {
            Move::Unrelated(stranger, deletion) => format!("{stranger:?}-{deletion:?}"),
            kind => format!("{kind:?}"),
        };
        f.write_str(&format!("{:?}-{kind}", self.state).to_lowercase())
    }
}

pub fn login_of(person: &str) -> String {
    format!("{person}-gh")
}

/// What the requests of a story name.
pub struct Names {
    pub path: String,
    pub target: String,
    pub person: String,
}

impl Story {
    pub fn all() -> impl Iterator<Item = Self> {
        let of_files = OF_ACCESSES.into_iter().chain(OF_KEYS).flat_map(|state| OF_FILES.map(|kind| Self { state, kind }));
        of_files.chain(WITH_LOGIN.map(|state| Self { state, kind: Move::Login }))
    }

    /// The same story without the move.
    pub fn twin(self) -> Self {
        let kind = match (self.kind, self.state) {
            (Move::Edited, _) => Move::StaysEdited,
            (Move::Unrelated(stranger, _), _) => Move::Unrelated(stranger, Deletion::Never),
            (Move::OtherPartition, ChangeWaits | ChangeInBatch) => Move::StaysAlone,
            _ => Move::Stays,
        };
        Self { kind, ..self }
    }

    pub fn is_about_key(self) -> bool {
        !OF_ACCESSES.contains(&self.state)
    }

    pub fn is_unrelated(self) -> bool {
        matches!(self.kind, Move::Unrelated(..))
    }

    /// Whether the text has a path or a target of this story. Beside an unrelated file, the old one does not count.
    pub fn is_in(self, text: &str) -> bool {
        text.contains(&if self.is_unrelated() { self.after().target } else { format!("{self}-") })
    }

    fn names(self, folder: &str, suffix: &str) -> Names {
        let persons = if self.kind == Move::Login { LINKED_PERSONS } else { PERSONS };
        let target = format!("{self}-{suffix}");
        Names { path: format!("{folder}/{target}.yaml"), target, person: persons[usize::from(self.state == LockedOut)].to_owned() }
    }

    fn folder(self) -> &'static str {
        if self.is_about_key() { "apps/eu" } else { "teams" }
    }

    pub fn before(self) -> Names {
        self.names(self.folder(), "old")
    }

    pub fn after(self) -> Names {
        let before = self.before();
        match self.kind {
            Move::Plain | Move::Edited | Move::CopyFirst | Move::DeleteFirst | Move::Unrelated(..) => self.names(self.folder(), "new"),
            Move::OtherPartition => self.names(if self.is_about_key() { "apps/us" } else { "people" }, "new"),
            Move::Login => Names { person: login_of(&before.person), ..before },
            Move::AwayAndBack | Move::OutAndBack | Move::Stays | Move::StaysEdited | Move::StaysAlone => before,
        }
    }

    /// Replaces the names that differ from those of the twin. An old name of the file stays visible.
    pub fn without_names(self, text: &str) -> String {
        let Names { path, target, person } = self.after();
        let text = text.replace(&path, "FILE").replace(&target, "TARGET").replace(&self.to_string(), "STORY");
        text.replace(&person, "PERSON").replace(&self.before().person, "PERSON")
    }

    pub fn first_text(self) -> String {
        let entry = match self.state {
            NoAccess | Proposed | GrantWaits | Full | Closed => String::new(),
            _ => format!("  {}: reader\n", self.before().person),
        };
        let usual = if self.is_about_key() { APP } else { TEAM };
        let template = match self.kind {
            Move::Unrelated(stranger, _) => stranger.old_template(self.state).unwrap_or(usual),
            _ => usual,
        };
        template.replace("NAME", &self.to_string()).replace("ENTRY", &entry)
    }

    /// The files of this story after each of the two commits of its move.
    pub fn commits(self, text: &str) -> [Vec<(String, String)>; 2] {
        let (before, after) = (self.before(), self.after());
        if let Move::Unrelated(stranger, deletion) = self.kind {
            return deletion.commits((before.path, text.to_owned()), (after.path, stranger.text(text)));
        }

        let new_text = match self.kind {
            Move::Edited | Move::StaysEdited => text.replace("tag: w1", "tag: w2").replace("members:\n", "members:\n  abby: reader\n"),
            Move::Login => text.replace(&format!("{}:", before.person), &format!("{}:", after.person)),
            _ => text.to_owned(),
        };
        let last = vec![(after.path.clone(), new_text)];

        let at = |path: String| (path, text.to_owned());
        let first = match self.kind {
            Move::CopyFirst => vec![at(before.path), at(after.path)],
            Move::DeleteFirst => Vec::new(),
            Move::AwayAndBack => vec![at(self.names(self.folder(), "new").path)],
            Move::OutAndBack => vec![at(self.names("attic", "old").path)],
            _ => last.clone(),
        };
        [first, last]
    }

    pub fn has_returning_entry(self) -> bool {
        matches!(self.state, Ended | LockedOut) && !self.is_unrelated()
    }

    /// A person reverts the revoke.
    pub fn bring_entry_back(self, files: &mut Files) {
        let Names { path, person, .. } = self.after();
        if let Some(text) = files.0.get_mut(&path).filter(|_| self.has_returning_entry()) {
            *text = text.replace("  yan-", &format!("  {person}: reader\n  yan-"));
        }
    }

    pub fn request(self, turn: Turn) -> Option<Value> {
        let Names { path, target, person } = if matches!(turn, Turn::Next | Turn::Last) { self.after() } else { self.before() };
        let grant = |role: &str| json!({ "action": "grant", "subject_id": person, "target_key": target, "attributes": { "role": role } });
        let until = |role: &str| with(grant(role), "duration_s", json!(100 * HOUR_S));
        let admin_for = |hours: u64| with(with(grant("admin"), "temporary", json!(true)), "duration_s", json!(hours * HOUR_S));
        let set = |tag: String| {
            json!({
                "action": "change", "subject_id": format!("{path}:image.tag"), "target_key": "default", "sequence_of_place": true,
                "wait_in_turn": true, "change": { "edits": [{ "path": path, "at": ["image", "tag"], "set": tag }] },
            })
        };
        let build = |number: u64| with(set(format!("v{number}")), "sequence", json!(number));

        let request = match (self.state, turn) {
            (_, Turn::Next) if self.is_unrelated() && self.is_about_key() => build(5),
            (_, Turn::Next) if self.is_unrelated() => first_grant(&target),

            (NoAccess | Full | Closed, Turn::Next) | (Proposed, Turn::Proposal) | (Active, Turn::First) => grant("writer"),
            (GrantWaits, Turn::Waiting) | (Expiring, Turn::First) => until("writer"),
            (GrantInBatch, Turn::InBatch) | (Temporary, Turn::First) | (Active, Turn::Next) => admin_for(8),
            (Temporary, Turn::Next) => admin_for(9),
            (Expiring, Turn::Next) => grant("admin"),
            (RevokeWaits, Turn::Waiting) | (RevokeInBatch, Turn::InBatch) | (Ended, Turn::First) => {
                json!({ "action": "revoke", "subject_id": person, "target_key": target })
            }
            (_, Turn::Next) if !self.is_about_key() => with(grant("reader"), "subject_id", json!("eve")),

            (_, Turn::First) if self.is_about_key() => build(10),
            (Held, Turn::Second) => with(with(set("safe".to_owned()), "hold", json!(true)), "reason", json!("incident")),
            (RolledBack, Turn::Second) => build(11),
            (ChangeWaits, Turn::Waiting) | (ChangeInBatch, Turn::InBatch) | (Held | RolledBack, Turn::Next) => build(20),
            // Two partitions run side by side, so an older build could land there first.
            (ChangeWaits | ChangeInBatch, Turn::Next) if matches!(self.kind, Move::OtherPartition | Move::StaysAlone) => return None,
            (ChangeWaits | ChangeInBatch, Turn::Next) => build(15),
            (Numbered, Turn::Next) => build(5),
            (_, Turn::Last) if self.is_about_key() => build(30),
            _ => return None,
        };
        Some(with(request, "idempotency_key", json!(format!("{self}-{turn:?}"))))
    }

    /// The role or the tag after the move, and at the end. Without them, a story could pass because it does nothing.
    pub fn wanted(self) -> [Option<&'static str>; 2] {
        match self.state {
            NoAccess | Proposed => [Some("writer"), Some("writer")],
            GrantWaits => [Some("writer"), None],
            GrantInBatch | Temporary => [Some("admin"), Some("reader")],
            Active => [Some("admin"), Some("writer")],
            Expiring => [Some("admin"), None],
            RevokeWaits | RevokeInBatch | Full | Closed => [None, None],
            Ended | LockedOut => [None, Some("reader")],
            ChangeWaits | ChangeInBatch => [Some("v20"), Some("v30")],
            Numbered => [Some("v10"), Some("v30")],
            Held => [Some("safe"), Some("safe")],
            RolledBack => [Some("v10"), Some("v10")],
        }
    }
}

fn with(mut request: Value, member: &str, value: Value) -> Value {
    request[member] = value;
    request
}
