//! The mirror of the table: an unrelated new file behaves the same, with or without a deletion beside it.
//!
//! The old file of a story has the state. The story deletes it, and its twin keeps it. Only the new file is compared.

use serde_json::{Value, json};

use super::stories::State::{self, *};
use super::stories::{Move, OF_ACCESSES, OF_KEYS, Story};

/// In the other states, the team has a member when its file is deleted.
const WITHOUT_MEMBERS: [State; 5] = [NoAccess, Proposed, GrantWaits, Ended, Closed];

/// No line names the image.
const OVERLAY: &str = "# The deploy jobs of NAME set these values.
image:
  tag: v1

queue: NAME
replicas: 2
";

/// How the new file differs from the old one.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Stranger {
    /// It does not: both teams have no members.
    Empty,
    OtherRoles,
    FewerPersons,
    OtherPersons,
    OtherTag,
    OtherImage,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Deletion {
    Before,
    Together,
    After,
    /// The twin.
    Never,
}

pub fn stories() -> Vec<Story> {
    let mut stories = Vec::new();
    let mut add = |states: &[State], stranger, deletion| {
        stories.extend(states.iter().map(|&state| Story { state, kind: Move::Unrelated(stranger, deletion) }));
    };

    for stranger in [Stranger::OtherRoles, Stranger::FewerPersons, Stranger::OtherPersons] {
        add(&OF_ACCESSES, stranger, Deletion::Together);
    }
    for stranger in [Stranger::OtherTag, Stranger::OtherImage] {
        add(&OF_KEYS, stranger, Deletion::Together);
    }
    // Only equal files can look like a move in two commits.
    for deletion in [Deletion::Before, Deletion::Together, Deletion::After] {
        add(&WITHOUT_MEMBERS, Stranger::Empty, deletion);
    }
    stories
}

impl Stranger {
    /// `None`: the old file has the usual text.
    pub fn old_template(self, state: State) -> Option<&'static str> {
        match self {
            Self::Empty if state == Ended => Some("# Ask the lead of NAME.\nmembers:\nENTRY"),
            Self::Empty => Some("# Ask the lead of NAME.\nmembers: {}\n"),
            Self::OtherTag => Some(OVERLAY),
            Self::OtherRoles | Self::FewerPersons | Self::OtherPersons | Self::OtherImage => None,
        }
    }

    pub fn text(self, old: &str) -> String {
        let new_line = |line: &str| match (self, line.split_once(": ")) {
            (Self::OtherRoles, Some((person, "admin"))) => format!("{person}: reader\n"),
            (Self::OtherRoles, Some((person, _))) => format!("{person}: admin\n"),
            (Self::FewerPersons, Some((person, _))) if person.contains("zoe-") => String::new(),
            (Self::OtherPersons, Some((person, role))) => format!("{person}-other: {role}\n"),
            (Self::OtherTag | Self::OtherImage, Some(("  tag", _))) => "  tag: new1\n".to_owned(),
            (Self::OtherImage, Some(("  repository", image))) => format!("  repository: {image}-other\n"),
            _ => format!("{line}\n"),
        };
        old.lines().map(new_line).collect()
    }
}

impl Deletion {
    /// The files after each of the two commits.
    pub fn commits(self, old: (String, String), new: (String, String)) -> [Vec<(String, String)>; 2] {
        match self {
            Self::Before => [Vec::new(), vec![new]],
            Self::Together => [vec![new.clone()], vec![new]],
            Self::After => [vec![old, new.clone()], vec![new]],
            Self::Never => [vec![old.clone(), new.clone()], vec![old, new]],
        }
    }
}

/// A first member of a new team.
pub fn first_grant(target: &str) -> Value {
    json!({ "action": "grant", "subject_id": "eve", "target_key": target, "attributes": { "role": "reader" } })
}

/// The first request for the new file must land in the twin. Otherwise a story could pass because it does nothing.
pub fn wanted_line(story: Story) -> &'static str {
    if story.is_about_key() { "tag: v5" } else { "eve: reader" }
}
