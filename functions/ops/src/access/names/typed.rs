//! The names that an operator means with `@login`, a profile's address, or a list of logins.

use std::collections::BTreeSet;

use model::decide::access::typed_name::{is_mention, meant};
use model::ids::SubjectId;
use shared::StoreError;
use shared::read::access::logins::typed_links;
use shared::read::persons::names_of;
use shared::read::spellings;
use shared::read::standing::principal_of;
use shared::store::Store;

/// The names that `link` stores for one typed name. `@login` stays beside its login, because files have both forms.
pub async fn to_link(store: &Store, typed: SubjectId) -> Result<Vec<SubjectId>, StoreError> {
    let mut names = meant(typed.as_str());
    // The first name of a link is its person, so a name that has links comes first.
    if names.is_empty() || names_of(store, &typed).await?.len() > 1 {
        names.insert(0, typed);
    } else if is_mention(typed.as_str()) || spellings::is_stored(store, &typed).await? || principal_of(store, &typed).await?.is_some() {
        names.push(typed);
    }
    Ok(names)
}

/// The linked forms of one name, at least one. If `@owl42` stayed, an offboarding would still remove `owl42`.
pub async fn to_unlink(store: &Store, typed: SubjectId) -> Result<Vec<SubjectId>, StoreError> {
    let login = login_of(&typed);
    let mut names = names_of(store, &typed).await?;
    if names.len() == 1 {
        names = names_of(store, &login).await?;
    }
    names.retain(|name| login_of(name).folded() == login.folded());
    Ok(names)
}

fn login_of(name: &SubjectId) -> SubjectId {
    if let [login] = &meant(name.as_str())[..] { login.clone() } else { name.clone() }
}

/// A person whose names are not all linked to each other.
pub struct Person {
    /// One name of each group of linked names. The typed name comes first.
    pub subjects: Vec<SubjectId>,
    /// The names of all groups. The typed name comes first.
    pub names: Vec<SubjectId>,
    pub account: Option<String>,
}

impl Person {
    /// `others`: folded names that belong to other persons, as the operator says.
    pub async fn read(store: &Store, typed: &SubjectId, others: &BTreeSet<String>) -> Result<Self, StoreError> {
        let mut person = Self::linked(store, typed).await?;
        // If requests have named `@core` itself, it can be a team beside the person `core`.
        if let [login] = &meant(typed.as_str())[..]
            && !spellings::is_stored(store, typed).await?
        {
            person.add(store, login, others).await?;
        }
        let links = typed_links(store).await?;
        for link in &links {
            if person.has(&link.login) {
                person.add(store, &link.typed, others).await?;
            }
        }
        for link in &links {
            if person.has(&link.typed) {
                person.add(store, &link.login, others).await?;
            }
        }
        Ok(person)
    }

    async fn linked(store: &Store, name: &SubjectId) -> Result<Self, StoreError> {
        Ok(Self { subjects: vec![name.clone()], names: names_of(store, name).await?, account: principal_of(store, name).await? })
    }

    /// Adds a name with its links, unless it looks like another person.
    async fn add(&mut self, store: &Store, name: &SubjectId, others: &BTreeSet<String>) -> Result<(), StoreError> {
        let more = Self::linked(store, name).await?;
        let are_two = self.has_address() && more.has_address() || self.account.is_some() && more.account.is_some();
        if !are_two && !self.has(name) && more.names.iter().all(|one| !others.contains(&one.folded())) {
            self.subjects.extend(more.subjects);
            self.names.extend(more.names);
            self.account = self.account.take().or(more.account);
        }
        Ok(())
    }

    fn has(&self, name: &SubjectId) -> bool {
        self.names.iter().any(|own| own.folded() == name.folded())
    }

    fn has_address(&self) -> bool {
        self.names.iter().any(|name| name.as_str().contains('@') && meant(name.as_str()).is_empty())
    }

    /// Whether Muster has no link, account, request or access of the person.
    pub async fn is_unknown(&self, store: &Store) -> Result<bool, StoreError> {
        let mut is_known = self.names.len() > self.subjects.len() || self.account.is_some();
        for name in &self.subjects {
            is_known = is_known || spellings::is_stored(store, name).await?;
        }
        Ok(!is_known)
    }
}
