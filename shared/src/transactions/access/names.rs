//! Links names to a person, and removes a link.
//!
//! Both take the lock-out gate alone. Each write for a caller shares that gate until its COMMIT, so it commits before the change of a link,
//! or sees it. From `offboard` until `unlock`, a person loses no name, and a new name is locked out, too. No name changes during `forget`.

mod link;
mod unlink;

use std::fmt;

use api::ops::persons::PersonNames;
use api::ops::texts;
use model::ids::SubjectId;
use serde_json::{Value, json};

use crate::error::StoreError;
use crate::read::standing::{Party, is_any_locked, names_of_account};
use crate::sql::sql;
use crate::transactions::command::Command;
use crate::tx::Tx;
pub use link::{LinkNames, LinkSource, NAMES_MAX};
pub use unlink::UnlinkName;
pub(crate) use unlink::remove_name;

pub(crate) const TAKE_GATE: &str = "/* names.take_gate */ UPDATE lockout_gate SET version = version + 1 WHERE id = 1";

/// `forget` shares the gate until it has committed its mark, so a plain read is enough.
const FIND_MARK: &str = sql!(
    "/* names.find_mark */ \
    SELECT 1 FROM spelling FORCE INDEX (PRIMARY) WHERE kind = {Spelling::Subject} AND folded = ? AND twin = 0 AND forgotten_as IS NOT NULL"
);

/// Why the names of a person stay as they are.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum NamesRefused {
    /// The actor is this person.
    OwnName,
    ActorLockedOut,
    Taken {
        name: SubjectId,
        /// The other names of its person.
        linked_to: Vec<SubjectId>,
    },
    /// Only for a claim: an account signs in with this name.
    HasAccount(SubjectId),
    LockedOut(SubjectId),
    BeingForgotten(SubjectId),
    TooMany,
}

impl fmt::Display for NamesRefused {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::OwnName => f.write_str("you cannot change your own names; ask another operator"),
            Self::ActorLockedOut => f.write_str(crate::read::standing::LOCKED_OUT),
            Self::Taken { name, linked_to } => {
                write!(f, "{name} is already linked to {}; run `muster unlink {name}` first", texts(linked_to).join(", "))
            }
            Self::HasAccount(name) => write!(f, "another account signs in as {name}"),
            Self::LockedOut(name) => {
                write!(
                    f,
                    "{name} is locked out; to add a name, run `muster link {name} NAME`; for other changes, run `muster unlock {name}` first"
                )
            }
            Self::BeingForgotten(name) => write!(f, "`muster forget {name}` has begun; run it again until it ends"),
            Self::TooMany => write!(f, "a person can have at most {NAMES_MAX} names"),
        }
    }
}

/// Why this operator may not change the links of these names.
async fn check_operator(tx: &mut Tx<'_>, command: &Command, names: &[SubjectId]) -> Result<Option<NamesRefused>, StoreError> {
    let mut own = Party::of_caller(&command.actor, command.person.as_ref());
    if is_any_locked(tx, &own).await? {
        return Ok(Some(NamesRefused::ActorLockedOut));
    }
    own.extend(names_of_account(tx, &command.actor).await?.iter().map(|name| Party::named(name)));
    let is_own = names.iter().any(|name| own.contains(&Party::named(name.as_str())));
    Ok(is_own.then_some(NamesRefused::OwnName))
}

/// Refuses names on which `offboard` or `forget` relies.
async fn check_changeable(tx: &mut Tx<'_>, names: &[SubjectId]) -> Result<Option<NamesRefused>, StoreError> {
    for name in names {
        if is_any_locked(tx, &[Party::named(name.as_str())]).await? {
            return Ok(Some(NamesRefused::LockedOut(name.clone())));
        }
    }
    check_remembered(tx, names).await
}

async fn check_remembered(tx: &mut Tx<'_>, names: &[SubjectId]) -> Result<Option<NamesRefused>, StoreError> {
    for name in names {
        if tx.first::<(u8,)>(FIND_MARK, (name.folded(),)).await?.is_some() {
            return Ok(Some(NamesRefused::BeingForgotten(name.clone())));
        }
    }
    Ok(None)
}

fn state(subject: &SubjectId, other_names: &[SubjectId]) -> Value {
    json!(PersonNames { subject_id: subject.to_string(), other_names: texts(other_names) })
}
