//! What a file says about accesses, for the comparison of two files.

use std::collections::BTreeSet;

use places::Places;

/// A person with a role, in lower case. An entry with several attributes gives one for each.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct Member {
    pub person: String,
    pub role: String,
}

/// A typing error can make a renamed team file unreadable. It then has those of the `known` members whom its text names with their roles.
pub fn members_of(places: &[Places], path: &str, text: &str, known: &BTreeSet<Member>) -> BTreeSet<Member> {
    let mut members = BTreeSet::new();
    let mut is_unreadable = false;
    for reading in places.iter().map(|places| places.read(path, text)) {
        is_unreadable |= !reading.unreadable.is_empty();
        for entry in reading.entries {
            let person = entry.access.subject.to_lowercase();
            if entry.attributes.is_empty() {
                members.insert(Member { person: person.clone(), role: String::new() });
            }
            for value in entry.attributes.values() {
                let role = value.as_str().map_or_else(|| value.to_string(), str::to_owned);
                members.insert(Member { person: person.clone(), role: role.to_lowercase() });
            }
        }
    }

    if is_unreadable && members.is_empty() {
        let text = text.to_lowercase();
        let words: BTreeSet<&str> = text.split(|letter: char| !letter.is_alphanumeric() && !"@._+-".contains(letter)).collect();
        let is_named = |member: &&Member| words.contains(member.person.as_str()) && text.contains(&member.role);
        members.extend(known.iter().filter(is_named).cloned());
    }
    members
}

/// The lines that remain of a file if all its entries are removed.
pub fn lines_beside_entries(places: &[Places], path: &str, text: &str) -> Vec<String> {
    let entries = places.iter().flat_map(|places| places.read(path, text).entries);
    let removals: Vec<Vec<edits::Edit>> = entries.map(|entry| Vec::from_iter(entry.removal())).collect();
    let rest = edits::apply(path, Some(text), &removals).text.unwrap_or_default();

    rest.lines().map(str::trim).filter(|line| !line.is_empty()).map(str::to_owned).collect()
}
