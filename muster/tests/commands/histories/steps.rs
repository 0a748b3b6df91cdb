//! The steps of a history, and their words in a story such as `deploy shop tag; open; commit shop tag; pass`.

use std::fmt;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Kind {
    /// A job with the highest number so far.
    Deploy,
    /// A job with a lower number.
    Late,
    /// One of the last jobs runs again.
    Retry,
    /// A person's `muster set`, without a number.
    Set,
    /// A job that needs an approval.
    Propose,
    /// A person commits a tag of the shop to staging, and promotes it.
    Promote,
    Hold,
    Rollback,
    Release,
    /// Several people read a value.
    Get,
    Grant,
    /// A grant that needs an approval.
    Ask,
    Revoke,
    /// The ends of all accesses in force come now.
    Expire,
    Offboard,
    Unlock,
    /// Ben gets his second name.
    Link,
    Adopt,
    Approve,
    Deny,
    Withdraw,
    /// A person commits a new value.
    Commit,
    /// One push has many such commits.
    Burst,
    /// A new value comes by the merge of an old side branch.
    Side,
    /// A person commits the value that the key had before.
    Revert,
    /// A person adds, changes or removes an entry.
    Entry,
    /// A person reverts the whole last commit.
    Undo,
    /// A person commits one of the changes of the open merge request.
    Copy,
    Move,
    /// One commit deletes a service, and adds another one from the same template. The next one undoes that.
    Replace,
    /// A file moves, and then comes back to its first path as well.
    Return,
    /// A file and a new one exchange their names, or each takes the next name of a chain. A later commit undoes that.
    Swap,
    Delete,
    /// A person brings the deleted files back.
    Restore,
    /// A person commits a syntax error, and repairs it after Muster has read it.
    Break,
    /// A force-push removes the last commit.
    Force,
    /// The team waits for a merge request, if one can come.
    Open,
    /// The pipeline passes, but an outdated merge request first gets the time to close.
    Pass,
    /// The pipeline passes at once.
    Rush,
    Fail,
    /// The CI is broken: jobs deploy, and each pipeline fails, until Muster says so. The next pipeline that passes ends that.
    Outage,
    /// A person merges the merge request.
    Merge,
    Close,
    /// An operator lets the requests of a closed merge request wait again.
    Reopen,
    /// An operator closes a target.
    Shut,
    Unshut,
    Pause,
    Freeze,
    /// A pause or a freeze ends.
    Resume,
    /// One application gets its own partition.
    Split,
    /// Webhooks are lost until the next rest.
    Mute,
    /// The forge is slow, limited, or down for some routes.
    Trouble,
    /// From now on, the project requires squashing, or the branch of a batch is deleted after its merge.
    Setting,
    /// `kill -9`, and a new start.
    Kill,
    /// Everything lands that still can. Then the judge compares Muster's lists with Git.
    Rest,
}

/// The possible words for each argument of a step.
pub type Choices = &'static [&'static str];

pub const APPS: Choices = &["shop", "cart"];
pub const KEYS: Choices = &["tag", "version"];
/// One key, an item of a list, both keys, or the tags of both files.
pub const EDITS: Choices = &["tag", "version", "add", "remove", "keys", "files"];
pub const TEAMS: Choices = &["core", "web"];
/// `owl` is the login of Ben.
pub const PERSONS: Choices = &["ann", "ben", "owl"];
pub const FILES: Choices = &["shop", "cart", "core", "web"];
const HAND_EDITS: Choices = &["tag", "version", "add", "remove"];
const ROLES: Choices = &["reader", "writer", "admin"];
const HAND_ROLES: Choices = &["reader", "writer", "admin", "none"];
/// The last three fail: the texts of files, their comparisons and lists, or the lists of commits.
pub const TROUBLES: Choices = &["slow", "limited", "files", "trees", "commits"];
pub const SETTINGS: Choices = &["squash", "delete"];
const ROTATIONS: Choices = &["pair", "chain"];
/// `keep`: the grant names no end.
const ENDS: Choices = &["keep", "for", "until", "never"];

/// Each kind with its arguments, and with its weights while the team works on values and on accesses.
pub const KINDS: &[(Kind, &[Choices], [u32; 2])] = &[
    (Kind::Deploy, &[APPS, EDITS], [60, 5]),
    (Kind::Late, &[APPS, EDITS], [10, 0]),
    (Kind::Retry, &[], [12, 0]),
    (Kind::Set, &[APPS, EDITS], [14, 0]),
    (Kind::Propose, &[APPS, EDITS], [10, 0]),
    (Kind::Promote, &[], [6, 0]),
    (Kind::Hold, &[APPS, KEYS], [4, 1]),
    (Kind::Rollback, &[APPS, KEYS], [8, 0]),
    (Kind::Release, &[], [2, 0]),
    (Kind::Get, &[APPS, KEYS], [0, 0]),
    (Kind::Grant, &[TEAMS, PERSONS, ROLES, ENDS], [5, 70]),
    (Kind::Ask, &[TEAMS, PERSONS, ROLES, ENDS], [0, 10]),
    (Kind::Revoke, &[TEAMS, PERSONS], [1, 20]),
    (Kind::Expire, &[], [1, 16]),
    (Kind::Offboard, &[PERSONS], [0, 9]),
    (Kind::Unlock, &[], [0, 1]),
    (Kind::Link, &[], [0, 4]),
    (Kind::Adopt, &[], [0, 4]),
    (Kind::Approve, &[], [3, 3]),
    (Kind::Deny, &[], [8, 8]),
    (Kind::Withdraw, &[], [8, 6]),
    (Kind::Commit, &[APPS, HAND_EDITS], [9, 1]),
    (Kind::Burst, &[], [2, 0]),
    (Kind::Side, &[APPS, HAND_EDITS], [4, 0]),
    (Kind::Revert, &[APPS, KEYS], [14, 0]),
    (Kind::Entry, &[TEAMS, PERSONS, HAND_ROLES], [1, 12]),
    (Kind::Undo, &[], [5, 3]),
    (Kind::Copy, &[], [3, 2]),
    (Kind::Move, &[FILES], [6, 8]),
    (Kind::Replace, &[APPS], [3, 0]),
    (Kind::Return, &[APPS], [2, 0]),
    (Kind::Swap, &[FILES, ROTATIONS], [3, 4]),
    (Kind::Delete, &[FILES], [2, 2]),
    (Kind::Break, &[FILES], [1, 2]),
    (Kind::Restore, &[], [0, 0]),
    (Kind::Force, &[], [3, 2]),
    (Kind::Open, &[], [0, 0]),
    (Kind::Pass, &[], [40, 50]),
    (Kind::Rush, &[], [8, 8]),
    (Kind::Fail, &[], [10, 7]),
    (Kind::Outage, &[], [0, 0]),
    (Kind::Merge, &[], [5, 5]),
    (Kind::Close, &[], [3, 7]),
    (Kind::Reopen, &[], [0, 0]),
    (Kind::Shut, &[TEAMS], [0, 4]),
    (Kind::Unshut, &[], [0, 0]),
    (Kind::Pause, &[], [2, 2]),
    (Kind::Freeze, &[], [2, 1]),
    (Kind::Resume, &[], [0, 0]),
    (Kind::Split, &[], [2, 0]),
    (Kind::Mute, &[], [1, 1]),
    (Kind::Trouble, &[TROUBLES], [0, 0]),
    (Kind::Setting, &[SETTINGS], [0, 0]),
    (Kind::Kill, &[], [3, 3]),
    (Kind::Rest, &[], [5, 5]),
];

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Step {
    pub kind: Kind,
    pub words: Vec<&'static str>,
}

impl Step {
    pub fn of(kind: Kind) -> Self {
        Self { kind, words: Vec::new() }
    }

    fn parse(text: &str) -> Option<Self> {
        let given: Vec<&str> = text.split_whitespace().collect();
        let (name, given) = given.split_first()?;
        let (kind, arguments, _) = KINDS.iter().find(|(kind, ..)| Self::of(*kind).to_string() == *name)?;
        if given.len() != arguments.len() {
            return None;
        }
        let words = arguments.iter().zip(given).map(|(choices, word)| choices.iter().copied().find(|choice| choice == word));
        Some(Self { kind: *kind, words: words.collect::<Option<_>>()? })
    }
}

impl fmt::Display for Step {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&format!("{:?}", self.kind).to_lowercase())?;
        self.words.iter().try_for_each(|word| write!(f, " {word}"))
    }
}

pub fn read_story(story: &str) -> Vec<Step> {
    story.split(';').map(|text| Step::parse(text).unwrap_or_else(|| panic!("`{text}` is no step: see {}", file!()))).collect()
}

pub fn write_story(steps: &[Step]) -> String {
    steps.iter().map(Step::to_string).collect::<Vec<_>>().join("; ")
}
