//! Guesses whether a name is a person's login. A guess gives no right and removes no entry: it only leads to a question.

use std::collections::BTreeSet;

use edits::folded;

use super::typed_name::{is_similar, meant, possible_logins};
use crate::ids::SubjectId;
use crate::invisible::is_invisible;

const SEPARATORS: [char; 4] = ['.', '-', '_', ' '];
/// What people add to their name to get a login.
const AFFIXES: [&str; 8] = ["gh", "gl", "github", "gitlab", "gitea", "adm", "admin", "ext"];

#[derive(Debug, Clone, Default)]
pub struct Likeness {
    /// Folded.
    names: BTreeSet<String>,
    /// Folded, and without separators.
    logins: BTreeSet<String>,
    /// The first parts of the domains of the person's addresses.
    companies: BTreeSet<String>,
    /// Folded. The logins that the person's names contain, as `@owl42` does.
    typed: BTreeSet<String>,
    /// Muster does not know the person, so the name may have a typing error.
    pub may_be_misspelt: bool,
}

impl Likeness {
    /// `of_accounts`: what the sign-in service calls the person.
    pub fn of(names: &[SubjectId], of_accounts: &[String]) -> Self {
        let mut likeness = Self { names: names.iter().map(SubjectId::folded).collect(), ..Self::default() };
        likeness.logins.extend(of_accounts.iter().map(|login| folded(login).replace(SEPARATORS, "")));
        for name in names.iter().map(SubjectId::folded).chain(of_accounts.iter().map(|login| folded(login))) {
            let Some((mailbox, domain)) = name.rsplit_once('@') else { continue };
            let words = words(mailbox.split('+').next().unwrap_or_default());
            likeness.logins.insert(words.concat());
            if let [first, .., last] = words[..] {
                likeness.logins.insert(first.chars().take(1).chain(last.chars()).collect());
            }
            likeness.companies.extend(domain.split('.').next().map(str::to_owned));
        }
        likeness.logins.remove("");
        for name in names.iter().map(SubjectId::as_str) {
            likeness.typed.extend(meant(name).iter().map(SubjectId::folded).chain(possible_logins(name).into_iter().map(folded)));
        }
        likeness
    }

    pub fn is_own(&self, name: &str) -> bool {
        self.names.contains(&folded(name))
    }

    /// Whether one of the person's names contains this login.
    pub fn is_typed(&self, name: &str) -> bool {
        self.typed.contains(&folded(name))
    }

    /// Whether an offboarding must look at an entry with this name.
    pub fn fits(&self, name: &str) -> bool {
        self.is_typed(name) || self.is_probable(name) || self.may_be_misspelt && self.names.iter().any(|own| is_similar(own, name))
    }

    /// Whether it is one of the person's names, or probably a login of the person.
    pub fn is_probable(&self, name: &str) -> bool {
        let name = without_tag(&folded(name).replace(is_invisible, ""));
        let mut words = words(name.trim_start_matches('@'));
        if self.names.iter().any(|own| without_tag(&own.replace(is_invisible, "")) == name) || self.logins.contains(&words.concat()) {
            return true;
        }
        words.retain(|word| !AFFIXES.contains(word) && !self.companies.contains(*word));
        self.logins.contains(&words.concat())
    }
}

/// Mail for `ann+ops@example.com` reaches `ann@example.com`.
fn without_tag(name: &str) -> String {
    let Some((mailbox, domain)) = name.rsplit_once('@') else { return name.to_owned() };
    format!("{}@{domain}", mailbox.split('+').next().unwrap_or_default())
}

fn words(name: &str) -> Vec<&str> {
    name.split(SEPARATORS).filter(|word| !word.is_empty()).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_login_follows_from_the_address_or_from_the_account() {
        let likeness = Likeness::of(&[SubjectId::parse("Ann.Lee+work@acme.com").expect("a name")], &["Octo7".to_owned()]);
        for login in ["ann.lee", "Ann-Lee", "annlee", "alee", "@alee", "ann-lee-gh", "annlee_acme", "octo7"] {
            assert!(likeness.fits(login), "{login}");
        }
        assert!(likeness.fits("ann.lee+ops@acme.com") && likeness.fits("ann.lee\u{200b}@acme.com"));
        for other in ["ann", "lee", "ann-leeds", "ann-lee-smith", "bob-gh", "gh", "ann.lee@other.org", "octo"] {
            assert!(!likeness.fits(other), "{other}");
        }
    }
}
