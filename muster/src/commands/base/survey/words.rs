//! Guesses the meaning of keys and file names from their words. The values confirm or refute each guess.

/// Lists of persons.
const PEOPLE: &str = "member members owner owners admin admins administrators maintainer maintainers user users people persons lead leads \
    leaders chairs managers developers committers uploaders publishers approvers reviewers collaborators guests outsiders individuals \
    readers writers viewers editors operators employees staff principals logins usernames";
/// Lists of names that give no access.
const CONTACTS: &str = "author authors contact contacts notify notifications recipients to cc bcc email emails assignees workspace";
/// Annotations and labels that say who looks after something.
const RESPONSIBLE: &str = "owner owners maintainer maintainers author authors contact contacts team lead oncall by";
/// Columns of a ranking or a vote.
const RESULTS: &str = "rank ranking score votes points contributions commits";
const REMOVED: &str = "alumni alumnus former removed absent emeritus emeriti retired inactive disabled deleted departed leavers offboarded \
    archive archived suspended revoked banned blocked denied exclude excluded past previous old ex";
/// Maps and lists of things that have members.
const GROUPS: &str = "teams groups aliases roles memberships";
const OTHER_TARGETS: &str =
    "repos repositories projects orgs organizations services applications apps databases environments access module";
/// Files whose name is not the name of a target.
const GENERAL: &str = "org organization config settings main data values terraform locals variables index auth acl permissions team group";
const PERMISSIONS: &str = "admin maintain push pull triage read write readonly readwrite";
const EXAMPLES: &str = "example examples sample samples template templates";
const TESTS: &str = "test tests testdata fixture fixtures spec doc docs e2e demo mock mocks snapshots";
/// Files of package managers. Their members and maintainers have no access.
const MANIFESTS: [&str; 8] =
    ["Cargo.toml", "pyproject.toml", "package.json", "package-lock.json", "composer.json", "Chart.yaml", "pubspec.yaml", "renovate.json"];

/// The last words of keys that name a person, the most certain first.
const LOGINS: &str = "login username user github gitlab gitea handle member";
/// The first words of keys that name no account, such as `last_login`.
const NO_LOGINS: &str = "last first slack discord twitter";
pub const NAME_KEYS: [&str; 7] = ["name", "slug", "team", "group", "repo", "key", "id"];
pub const ROLE_KEYS: [&str; 5] = ["role", "permission", "access", "access_level", "level"];

/// The words of `team_members`, `team-members` or `teamMembers`, in lower case.
fn words(name: &str) -> Vec<String> {
    let name = name.replace("GitHub", "Github").replace("GitLab", "Gitlab");
    let mut spaced = String::new();
    for (letter, before) in name.chars().zip(std::iter::once(' ').chain(name.chars())) {
        if letter.is_uppercase() && before.is_lowercase() {
            spaced.push(' ');
        }
        spaced.extend(letter.to_lowercase());
    }
    spaced.split(|one: char| !one.is_alphanumeric()).filter(|word| !word.is_empty()).map(str::to_owned).collect()
}

fn ends_with(name: &str, known: &str) -> bool {
    words(name).last().is_some_and(|last| known.contains(last.as_str()) && known.split(' ').any(|word| word == last))
}

pub fn is_people(name: &str) -> bool {
    ends_with(name, PEOPLE)
}

/// `admins` is such a word. `db_admin` may be one account or a setting.
pub fn is_several(name: &str) -> bool {
    is_people(name) && !is_people(&format!("{name}s"))
}

pub fn is_permission(name: &str) -> bool {
    ends_with(name, PERMISSIONS)
}

pub fn is_role(name: &str) -> bool {
    is_people(name) || is_people(&format!("{name}s")) || is_permission(name) || ends_with(name, "contributors")
}

/// Whether a team with this key gives something to its members.
pub fn is_rights(name: &str) -> bool {
    ends_with(name, OTHER_TARGETS) || ends_with(name, "roles permission permissions privileges policies")
}

/// Whether this key names a person in any list.
pub fn is_person_key(key: &str) -> bool {
    let is_named = false;
    person_key([key].into_iter(), is_named).is_some()
}

/// The key or column that names a person: a login, or else an address. In a list of persons, `name` and `id` also count.
pub fn person_key<'k>(keys: impl Iterator<Item = &'k str>, is_named: bool) -> Option<&'k str> {
    let others = ["username", "userid", "githubid", "email", "mail", "emailaddress", "principal"];
    let general: &[&str] = if is_named { &["name", "id"] } else { &[] };
    let rank = |key: &str| {
        let words = words(key);
        let login = LOGINS.split(' ').position(|login| words.last().is_some_and(|last| last == login) && words.len() <= 2);
        let login = if login.is_some() && ends_with(&words[0], NO_LOGINS) { None } else { login };
        let other = others.iter().chain(general).position(|other| *other == words.concat());
        Some((login.is_none(), !words.concat().starts_with("git"), login.or(other)?))
    };
    keys.filter_map(|key| Some((rank(key)?, key))).min().map(|(_, key)| key)
}

pub fn is_contacts(name: &str) -> bool {
    ends_with(name, CONTACTS)
}

/// Also `podAnnotations` and `commonLabels` are such keys.
pub fn is_annotations(name: &str) -> bool {
    ends_with(name, "annotations labels")
}

/// `owner`, `example.com/owner-email` and `created-by` are such keys.
pub fn is_responsible(key: &str) -> bool {
    let name = key.rsplit('/').next().unwrap_or(key);
    words(name).iter().any(|word| ends_with(word, RESPONSIBLE))
}

/// `Rank` and `total_score` are such headings.
pub fn is_result(heading: &str) -> bool {
    ends_with(heading, RESULTS)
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

/// Whether a name has one of the known words, and otherwise only general ones.
fn is_only(name: &str, known: &str) -> bool {
    let words = words(name);
    words.iter().any(|word| ends_with(word, known))
        && words.iter().all(|word| ends_with(word, known) || is_general(word) || word == "accounts")
}

/// `alumni` and `former_members` are such names. `archive-service` is not.
pub fn is_removed(name: &str) -> bool {
    is_only(name, REMOVED) || words(name).iter().any(|word| ["alumni", "emeritus", "absent", "former"].contains(&word.as_str()))
}

/// A list to which a revoke may move a name.
pub fn is_leavers(name: &str) -> bool {
    ["alumni", "former", "emeritus"].contains(&name.trim_end_matches("members").trim_end_matches(['_', '-']))
}

pub fn is_example(name: &str) -> bool {
    is_only(name, EXAMPLES)
}

pub fn is_sample(name: &str) -> bool {
    is_example(name) || is_only(name, TESTS)
}

pub fn is_manifest(path: &str) -> bool {
    path.rsplit('/').next().is_some_and(|name| MANIFESTS.contains(&name))
}

/// Such a file can also have a word or a commit, such as `latest`.
pub fn is_version_file(path: &str) -> bool {
    let name = path.rsplit('/').next().unwrap_or(path).trim_end_matches(".txt");
    !name.trim_start_matches('.').contains('.') && ends_with(name, "version revision")
}

/// `1.4`, `v2.0.1-rc1` and `10.0.0.1` are such texts. A number alone can be the id of a person.
pub fn is_version(text: &str) -> bool {
    let Some((major, rest)) = text.trim_start_matches('v').split_once('.') else { return false };
    major.parse::<u64>().is_ok() && rest.starts_with(|one: char| one.is_ascii_digit()) && !text.contains('@')
}

/// A Kubernetes `Group` and the `mapUsers` of EKS are made for persons, so they do not count.
pub fn is_deployment(stem: &str, text: &str) -> bool {
    let has_line = |start: &str| text.lines().any(|line| line.starts_with(start));
    let is_named = words(stem).iter().any(|word| word == "values" || word == "compose");
    (is_named || has_line("apiVersion:")) && !has_line("kind: Group") && !text.contains("mapUsers")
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
pub fn most<'t>(texts: impl IntoIterator<Item = &'t String>, has: impl Fn(&str) -> bool) -> bool {
    texts.into_iter().map(|text| if has(text) { 1 } else { -1 }).sum::<i64>() > 0
}
