//! Guesses the meaning of keys and file names from their words.

/// Lists of persons.
const PEOPLE: &str = "member members owner owners admin admins administrators maintainer maintainers user users people persons lead leads \
    leaders chairs managers developers committers uploaders publishers approvers reviewers collaborators guests outsiders individuals \
    readers writers viewers editors operators employees staff principals logins usernames";
/// Lists of names that give no access.
const CONTACTS: &str =
    "author authors contributors contact contacts notify notifications recipients to cc bcc email emails assignees workspace";
const REMOVED: &str = "alumni alumnus former removed absent emeritus emeriti retired inactive disabled deleted departed leavers offboarded \
    archive archived suspended revoked banned blocked denied excluded past ex";
/// Maps and lists of things that have members.
const GROUPS: &str = "teams groups aliases roles memberships";
const OTHER_TARGETS: &str =
    "repos repositories projects orgs organizations services applications apps databases environments access module";
/// Files whose name is not the name of a target.
const GENERAL: &str = "org organization config settings main data values terraform locals variables index auth acl permissions team group";
/// Files of package managers. Their members and maintainers have no access.
const MANIFESTS: [&str; 7] =
    ["Cargo.toml", "pyproject.toml", "package.json", "package-lock.json", "composer.json", "Chart.yaml", "pubspec.yaml"];

/// Keys of an object that name a person, the most certain first.
pub const PERSON_KEYS: [&str; 11] =
    ["login", "username", "user", "github", "handle", "user_name", "user_id", "member", "email", "mail", "principal"];
pub const NAME_KEYS: [&str; 7] = ["name", "slug", "team", "group", "repo", "key", "id"];
pub const ROLE_KEYS: [&str; 5] = ["role", "permission", "access", "access_level", "level"];

/// The words of `team_members`, `team-members` or `teamMembers`, in lower case.
fn words(name: &str) -> Vec<String> {
    let mut spaced = String::new();
    for (letter, before) in name.chars().zip(std::iter::once(' ').chain(name.chars())) {
        spaced.extend((letter.is_uppercase() && before.is_lowercase()).then_some(' '));
        spaced.extend(letter.to_lowercase());
    }
    spaced.split(|one: char| !one.is_alphanumeric()).filter(|word| !word.is_empty()).map(str::to_owned).collect()
}

fn ends_with(name: &str, known: &str) -> bool {
    words(name).last().is_some_and(|last| known.split_whitespace().any(|word| word == last))
}

pub fn is_people(name: &str) -> bool {
    ends_with(name, PEOPLE)
}

pub fn is_contacts(name: &str) -> bool {
    ends_with(name, CONTACTS)
}

pub fn is_groups(name: &str) -> bool {
    ends_with(name, GROUPS)
}

pub fn is_targets(name: &str) -> bool {
    is_groups(name) || ends_with(name, OTHER_TARGETS)
}

pub fn is_general(stem: &str) -> bool {
    is_people(stem) || is_targets(stem) || ends_with(stem, GENERAL)
}

/// `alumni` and `former_members` are such names. `archive-service` is not.
pub fn is_removed(name: &str) -> bool {
    let words = words(name);
    let is_one = |word: &String| REMOVED.split_whitespace().any(|known| known == word);
    let is_neutral = |word: &String| is_people(word) || is_targets(word) || word == "accounts";
    words.iter().any(is_one) && words.iter().all(|word| is_one(word) || is_neutral(word))
        || words.iter().any(|word| ["alumni", "emeritus", "absent", "former"].contains(&word.as_str()))
}

pub fn is_manifest(path: &str) -> bool {
    path.rsplit('/').next().is_some_and(|name| MANIFESTS.contains(&name))
}

pub fn is_address(text: &str) -> bool {
    let is_domain = |domain: &str| domain.rsplit_once('.').is_some_and(|(_, end)| end.len() > 1 && end.chars().all(char::is_alphabetic));
    is_name(text) && !text.contains(' ') && text.split_once('@').is_some_and(|(user, domain)| !user.is_empty() && is_domain(domain))
}

/// Whether the text can be the name of a person. A path, a pattern or an expression cannot.
pub fn is_name(text: &str) -> bool {
    text.chars().any(char::is_alphanumeric)
        && text.split(' ').count() <= 3
        && text.chars().all(|one| one.is_alphanumeric() || " @.-_+'#:[]".contains(one))
}

/// Whether more than half of the texts have the property.
pub fn most<'t>(texts: impl IntoIterator<Item = &'t String>, has: fn(&str) -> bool) -> bool {
    texts.into_iter().map(|text| if has(text) { 1 } else { -1 }).sum::<i64>() > 0
}
