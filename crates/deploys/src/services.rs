//! Finds the services that a person means by a name.

use std::collections::BTreeSet;

/// Names that a message offers.
const CANDIDATES_MAX: usize = 12;

/// A name that selects nothing, or that has several meanings.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct UnclearName {
    /// `service` or `environment`
    pub kind: &'static str,
    pub typed: String,
    pub is_ambiguous: bool,
    /// The most similar first.
    pub candidates: Vec<String>,
}

impl UnclearName {
    pub fn unknown(kind: &'static str, typed: &str, known: &BTreeSet<&str>) -> Self {
        let typed: String = typed.chars().take(model::ids::NAME_MAX).collect();
        let mut candidates: Vec<String> = known.iter().map(|name| (*name).to_owned()).collect();
        candidates.sort_by_cached_key(|name| (!name.contains(&typed), edits::distance(name, &typed)));
        candidates.truncate(CANDIDATES_MAX);
        Self { kind, typed, is_ambiguous: false, candidates }
    }

    pub fn in_words(&self) -> String {
        let Self { kind, typed, .. } = self;
        let candidates = self.candidates.join(", ");
        if self.is_ambiguous {
            return format!("{typed:?} can mean several services; name one of them: {candidates}");
        }
        let mut unknown = format!("Muster knows no {kind} {typed:?} that you may read");
        if *kind == "environment" {
            unknown += &format!(" ({} can declare one)", model::paths::SERVICES_FILE);
        }
        if candidates.is_empty() { unknown } else { format!("{unknown}; the closest names are: {candidates}") }
    }
}

/// Whether this is the service, or a part of it, as `cart/worker` is of `cart`.
pub(crate) fn is_within(name: &str, service: &str) -> bool {
    name.strip_prefix(service).is_some_and(|rest| rest.is_empty() || rest.starts_with('/'))
}

/// The service of this name, with its parts. `cart` also means `shop/cart`, if no other service has that name.
pub fn named<'s>(typed: &str, all: &BTreeSet<&'s str>) -> Result<BTreeSet<&'s str>, UnclearName> {
    let within = |service: &str| all.iter().copied().filter(|name| is_within(name, service)).collect::<BTreeSet<&'s str>>();
    let exact = within(typed);
    if !exact.is_empty() {
        return Ok(exact);
    }

    let mut meanings = BTreeSet::new();
    for name in all {
        let starts = name.match_indices('/').map(|(slash, _)| slash + 1);
        meanings.extend(starts.filter(|start| is_within(&name[*start..], typed)).map(|start| &name[..start + typed.len()]));
    }
    match Vec::from_iter(&meanings)[..] {
        [] => Err(UnclearName::unknown("service", typed, all)),
        [only] => Ok(within(only)),
        _ => Err(UnclearName { is_ambiguous: true, ..UnclearName::unknown("service", typed, &meanings) }),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_name_selects_its_service_with_its_parts_or_gets_candidates() {
        let all = BTreeSet::from(["cart", "cart/worker", "cartoon", "shop/mail", "shop/pay", "shop/pay/db", "web/mail"]);
        let found = |typed| named(typed, &all).map(|names| Vec::from_iter(names).join(" ")).unwrap_or_else(|why| why.in_words());
        assert_eq!(found("cart"), "cart cart/worker");
        assert_eq!(found("pay"), "shop/pay shop/pay/db");
        assert_eq!(found("mail"), r#""mail" can mean several services; name one of them: web/mail, shop/mail"#);
        assert!(found("crat").contains("the closest names are: cart, "), "{}", found("crat"));
        assert!(named("", &all).is_err());
    }
}
