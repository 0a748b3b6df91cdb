//! Chooses the name of a person that a place uses, by the names that the place already has.

use super::typed_name::{is_mention, meant};
use crate::ids::SubjectId;

#[derive(PartialEq, Eq)]
enum Kind {
    Login,
    /// `@login`
    Mention,
    /// With its domain.
    Address(String),
    /// A profile's address, or a list of names.
    Wrapped,
}

fn kind_of(name: &SubjectId) -> Kind {
    match name.folded().rsplit_once('@') {
        _ if is_mention(name.as_str()) => Kind::Mention,
        _ if !meant(name.as_str()).is_empty() => Kind::Wrapped,
        Some((_, domain)) => Kind::Address(domain.to_owned()),
        None => Kind::Login,
    }
}

/// Whether a place with these names takes a name such as `@login` as it is typed. `@login` stays unless the place has a name without `@`.
pub fn takes_as_typed(typed: &SubjectId, examples: &[SubjectId]) -> bool {
    let kind = kind_of(typed);
    examples.iter().any(|example| kind_of(example) == kind)
        || kind == Kind::Mention && examples.iter().all(|example| kind_of(example) != Kind::Login)
}

/// `names`: the names of the person that the place allows. `examples`: other names in the place.
///
/// Returns the names that fit. Several names mean that Muster cannot choose. None means that the examples do not help.
pub fn fitting<'n>(asked: &SubjectId, names: &'n [SubjectId], examples: &[SubjectId]) -> Vec<&'n SubjectId> {
    // A grant before the link may have written the wrong kind of name, so the names of other persons come first.
    let is_of_other = |example: &&SubjectId| names.iter().all(|name| name.folded() != example.folded());
    let mut kinds: Vec<Kind> = examples.iter().filter(is_of_other).map(kind_of).collect();
    if !names.iter().any(|name| kinds.contains(&kind_of(name))) {
        kinds = examples.iter().map(kind_of).collect();
    }
    let of_known_kind: Vec<&SubjectId> = names.iter().filter(|name| kinds.contains(&kind_of(name))).collect();
    if let Some(name) = of_known_kind.iter().find(|name| **name == asked) {
        return vec![name];
    }
    let is_listed = |name: &&SubjectId| examples.iter().any(|example| example.folded() == name.folded());
    let listed: Vec<&SubjectId> = of_known_kind.iter().copied().filter(is_listed).collect();
    if listed.is_empty() { of_known_kind } else { listed }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn names(list: &str) -> Vec<SubjectId> {
        list.split_whitespace().map(|name| SubjectId::parse(name).expect("a name")).collect()
    }

    #[test]
    fn a_name_fits_if_the_place_has_names_of_its_kind() {
        for (own, examples, expected) in [
            ("ann@x.org ann-gh", "bob cy", "ann-gh"),
            ("ann@x.org ann-gh", "bob ann@x.org", "ann-gh"),
            ("ann-gh ann@x.org", "bob@X.org", "ann@x.org"),
            ("ann@x.org ann-gh ann@y.org", "bob@y.org", "ann@y.org"),
            ("ann@x.org ann-gh", "bob cy@x.org", "ann@x.org"),
            ("ann@x.org ann-gh ann-gl", "bob", "ann-gh ann-gl"),
            ("ann@x.org ann-gh ann-gl", "bob Ann-GL", "ann-gl"),
            ("ann-gl ann-gh", "bob ann-gh", "ann-gl"),
            ("ann@x.org ann-gh", "bob@z.org", ""),
            ("ann@x.org ann-gh", "", ""),
            ("ann@x.org @ann ann", "bob @org/team", "ann"),
            ("ann@x.org @ann ann", "@bob", "@ann"),
        ] {
            let own = names(own);
            let found: Vec<SubjectId> = fitting(&own[0], &own, &names(examples)).into_iter().cloned().collect();
            assert_eq!(found, names(expected), "{own:?} among {examples}");
        }
    }
}
