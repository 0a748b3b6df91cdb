//! Reads who the persons of a review are, and asks the table of rights. Lists and decisions both use this file.

use std::collections::BTreeSet;

use model::ids::{Principal, SubjectId};
use model::rules::rights::{About, Act, ReviewParties, Rights};
use model::rules::{Identity, Persons};
use serde_json::json;

use super::{Reviewed, Subjects};
use crate::error::StoreError;
use crate::packet::Statement;
use crate::read::persons::{AskedNames, NameRow, add_rows};
use crate::read::standing::{Party, read_locked};
use crate::sql::{require, sql};
use crate::store::Store;
use crate::tx::{Answers, RowsOf, Trip};

/// The other names of the persons in a list. Two names belong to one person if one account has had both. A link on either side counts,
/// too: the account may be bound under a linked name, and its earlier name may have links of its own. The `sub` of the account is one more
/// name, as in "My accesses".
macro_rules! from_other_names {
    () => {
        concat!(
            " FROM JSON_TABLE(?, '$[*]' COLUMNS (person {FOLDED_NAME} PATH '$')) AS asked \
            LEFT JOIN person_name asked_row FORCE INDEX (PRIMARY) ON asked_row.name = asked.person \
            LEFT JOIN person_name asked_link FORCE INDEX (idx_name_person) ON asked_link.person = asked_row.person \
            STRAIGHT_JOIN sign_in_account account FORCE INDEX (PRIMARY) ON account.person = COALESCE(asked_link.name, asked.person) \
            STRAIGHT_JOIN sign_in_account other FORCE INDEX (uk_account_principal) ON other.principal = account.principal \
            LEFT JOIN person_name other_row FORCE INDEX (PRIMARY) ON other_row.name = other.person \
            LEFT JOIN person_name other_link FORCE INDEX (idx_name_person) ON other_link.person = other_row.person \
            LEFT JOIN person_name sub_row FORCE INDEX (PRIMARY) ON sub_row.name = LOWER(account.principal) \
            LEFT JOIN person_name sub_link FORCE INDEX (idx_name_person) ON sub_link.person = sub_row.person"
        )
    };
}

const READ_OTHER_NAMES: &str = sql!(
    "/* reviews.read_other_names */ SELECT asked.person, COALESCE(other_link.name, other.person), \
        COALESCE(sub_link.name, LOWER(account.principal))",
    from_other_names!()
);

const EXPECT_READ_NAMES: &str = sql!("/* reviews.expect_read_names */ SELECT ", require!("COUNT(*) = ?"), from_other_names!());

/// A signed-in person.
#[derive(Debug, Clone)]
pub struct Reviewer {
    pub person: SubjectId,
    /// The groups in the token.
    pub groups: Vec<String>,
    pub is_operator: bool,
}

/// Whether a person may decide about one access.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Authority {
    Owner,
    /// No owner can decide: there is none, or each is the subject or is locked out.
    Operator,
    OwnAccess,
    None,
}

impl Authority {
    pub fn may_decide(self) -> bool {
        matches!(self, Self::Owner | Self::Operator)
    }
}

/// What is stored about a reviewer and the owners of some targets.
#[derive(Debug, Default)]
pub struct Reviewers {
    /// Folded names.
    asked: BTreeSet<String>,
    other_names: BTreeSet<(String, String)>,
    /// The number of rows that gave `other_names`.
    name_rows: usize,
    /// The names whose links are read: those above, and the subjects of a decision.
    linkable: AskedNames,
    links: Persons,
    locked: BTreeSet<Party>,
}

pub(crate) struct ReviewerReads {
    links: RowsOf<NameRow>,
    other_names: RowsOf<(String, String, String)>,
    locked: RowsOf<Party>,
}

impl Reviewers {
    pub async fn read(store: &Store, reviewer: &Reviewer, targets: &[Reviewed]) -> Result<Self, StoreError> {
        let persons = Self::of(reviewer, targets, &[]);
        let mut trip = Trip::default();
        let reads = persons.reads(&mut trip);
        persons.with(reads, &mut trip.read_one_by_one(store).await?)
    }

    /// The persons before [`Self::reads`] have run.
    pub(crate) fn of(reviewer: &Reviewer, targets: &[Reviewed], subjects: &[&SubjectId]) -> Self {
        let persons = targets.iter().flat_map(|one| &one.owners).chain([&reviewer.person]);
        let linkable = AskedNames::of(persons.clone().chain(subjects.iter().copied()).map(SubjectId::as_str));
        Self { asked: persons.map(SubjectId::folded).collect(), linkable, ..Self::default() }
    }

    pub(crate) fn reads(&self, trip: &mut Trip) -> ReviewerReads {
        let parties: Vec<Party> = self.asked.iter().map(|name| Party::named(name)).collect();
        ReviewerReads {
            links: self.linkable.read(trip),
            other_names: trip.read(READ_OTHER_NAMES, (json!(self.asked).to_string(),)),
            locked: read_locked(trip, &parties),
        }
    }

    pub(crate) fn with(self, reads: ReviewerReads, answers: &mut Answers) -> Result<Self, StoreError> {
        let locked = answers.take(reads.locked)?.into_iter().collect();
        let rows = answers.take(reads.other_names)?;
        let name_rows = rows.len();
        let other_names = rows.into_iter().flat_map(|(person, name, sub)| [(person.clone(), name), (person, sub)]).collect();
        let mut links = Persons::default();
        add_rows(answers.take(reads.links)?, &mut links);
        Ok(Self { other_names, name_rows, links, locked, ..self })
    }

    /// They fail if one of the persons has got or lost a name since the read. They must follow the lock on the lock-out gate.
    pub(crate) fn guards(&self) -> [Statement; 2] {
        [(EXPECT_READ_NAMES, (self.name_rows, json!(self.asked).to_string()).into()), self.linkable.expect_as_read(&self.links)]
    }

    /// Contains each subject about whom [`Self::authority`] lets the reviewer decide.
    pub fn subjects(&self, reviewer: &Reviewer, of: &Reviewed) -> Subjects {
        if self.is_owner(reviewer, of) {
            return Subjects::All;
        }
        if !reviewer.is_operator || !of.groups.is_empty() {
            return Subjects::Only(BTreeSet::new());
        }
        // An owner who is not locked out leaves only their own access to others.
        let Some(owner) = of.owners.iter().find(|owner| !self.locked.contains(&Party::named(owner.as_str()))) else { return Subjects::All };
        let folded = owner.folded();
        let of_accounts = self.other_names.iter().filter(|(person, _)| *person == folded).map(|(_, name)| name.clone());
        Subjects::Only(self.links.names_of(owner).iter().map(SubjectId::folded).chain(of_accounts).collect())
    }

    fn is_owner(&self, reviewer: &Reviewer, of: &Reviewed) -> bool {
        of.owners.iter().any(|owner| self.links.are_one(owner.as_str(), reviewer.person.as_str()))
            || of.groups.iter().any(|group| group.is_among(&reviewer.groups))
    }

    /// Whether `name` is a name of this reviewer or owner.
    fn is_same(&self, person: &SubjectId, name: &SubjectId) -> bool {
        self.links.are_one(person.as_str(), name.as_str()) || self.other_names.contains(&(person.folded(), name.folded()))
    }

    pub fn authority(&self, reviewer: &Reviewer, of: &Reviewed, subject: &SubjectId) -> Authority {
        let can_decide = |owner: &SubjectId| !self.is_same(owner, subject) && !self.locked.contains(&Party::named(owner.as_str()));
        let parties = ReviewParties {
            caller_is_subject: self.is_same(&reviewer.person, subject),
            caller_is_owner: self.is_owner(reviewer, of),
            // Muster does not know the members of a group, and assumes that one of them can decide.
            owner_can_decide: !of.groups.is_empty() || of.owners.iter().any(can_decide),
        };
        // `parties` has all that depends on the reviewer's names.
        let nameless = Identity { is_operator: reviewer.is_operator, ..Identity::named(Principal::muster()) };
        match Rights::without_rules(&nameless).may(Act::Review, &About { review: Some(parties), ..About::default() }) {
            true if parties.caller_is_owner => Authority::Owner,
            true => Authority::Operator,
            false if parties.caller_is_subject => Authority::OwnAccess,
            false => Authority::None,
        }
    }
}
