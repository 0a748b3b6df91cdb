//! The steps of a history.

use std::fmt;

/// The index of a file in [`FILES`]. Each file has one key, `tag`.
pub type FileIndex = usize;

pub const FILES: [&str; 3] = ["apps/eu/shop.yaml", "apps/eu/cart.yaml", "apps/us/shop.yaml"];

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Author {
    Job,
    Person,
    /// Its changes need an approval.
    Proposer,
    /// Its changes are holds.
    OnCall,
    /// It pushes to the branch, without Muster.
    Committer,
}

/// No two changes of a history have the same value or the same number. So the value in a file names its change, unless a
/// rollback has written it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Change {
    pub value: String,
    pub places: Vec<FileIndex>,
    pub number: Option<u64>,
    pub author: Author,
    /// Only of a rollback, whose `value` is just a name.
    pub rollback: Option<Rollback>,
}

/// What `muster rollback` has shown before it was sent.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Rollback {
    pub from: String,
    pub to: String,
}

impl Change {
    pub fn meets(&self, other: &Self) -> bool {
        self.places.iter().any(|place| other.places.contains(place))
    }

    /// The value that it writes into its files.
    pub fn written(&self) -> &str {
        self.rollback.as_ref().map_or(&self.value, |rollback| &rollback.to)
    }

    pub fn is_hold(&self) -> bool {
        self.author == Author::OnCall
    }

    pub fn command(&self) -> String {
        let files: Vec<&str> = self.places.iter().map(|place| FILES[*place]).collect();
        if self.rollback.is_some() {
            return format!("rollback {} tag --yes --reason incident", files[0]);
        }
        let sequence = self.number.map(|number| format!(" --sequence {number}")).unwrap_or_default();
        let hold = if self.is_hold() { " --hold --reason incident" } else { "" };
        format!("set {} tag={}{sequence}{hold}", files.join(" "), self.value)
    }
}

#[derive(Debug, Clone)]
pub enum Step {
    /// `muster set --wait`. A repeated job sends the same change again.
    Send(Change),
    /// `muster rollback --wait`. Muster chooses the value of this hold.
    RollBack(Change),
    Push(Change),
    Release(FileIndex),
    // These three concern the newest run of the change that has an id.
    Approve(Change),
    Deny(Change),
    Withdraw(Change),
    /// The running pipeline that tests this place fails.
    Fail(FileIndex),
    // These five concern the partition of the place.
    Freeze(FileIndex),
    Unfreeze(FileIndex),
    Pause(FileIndex),
    Resume(FileIndex),
    Split(FileIndex),
    Restart,
    /// All running pipelines pass.
    Pass,
    /// The same, but Muster gets no webhook.
    PassUnnoticed,
    Round,
    Sweep,
    TwoHours,
}

impl fmt::Display for Step {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Send(change) => {
                let who = match change.author {
                    Author::Job => "a job",
                    Author::Proposer => "a job that needs approval",
                    Author::OnCall => "the person on call",
                    Author::Person | Author::Committer => "a person",
                };
                write!(f, "{who} runs `muster {} --wait`", change.command())
            }
            Self::RollBack(change) => write!(f, "the person on call rolls {} back ({})", FILES[change.places[0]], change.value),
            Self::Push(change) => write!(f, "a person pushes {} to {}", change.value, FILES[change.places[0]]),
            Self::Release(place) => write!(f, "the person on call releases {}", FILES[*place]),
            Self::Approve(change) => write!(f, "the owner approves {}", change.value),
            Self::Deny(change) => write!(f, "the owner denies {}", change.value),
            Self::Withdraw(change) => write!(f, "its author withdraws {}", change.value),
            Self::Fail(place) => write!(f, "the pipeline that tests {} fails", FILES[*place]),
            Self::Freeze(place) => write!(f, "a freeze begins for the partition of {}", FILES[*place]),
            Self::Unfreeze(place) => write!(f, "the freeze ends for the partition of {}", FILES[*place]),
            Self::Pause(place) => write!(f, "an operator pauses the partition of {}", FILES[*place]),
            Self::Resume(place) => write!(f, "an operator resumes the partition of {}", FILES[*place]),
            Self::Split(place) => write!(f, "an operator splits the partition of {}", FILES[*place]),
            Self::Restart => f.write_str("Muster restarts"),
            Self::Pass => f.write_str("the pipelines pass"),
            Self::PassUnnoticed => f.write_str("the pipelines pass, and their webhooks are lost"),
            Self::Round => f.write_str("a round runs"),
            Self::Sweep => f.write_str("a sweep runs"),
            Self::TwoHours => f.write_str("two hours pass"),
        }
    }
}
