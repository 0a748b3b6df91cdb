//! Finds the word that a user probably meant after a typing error.

use edits::distance;

/// The candidate that differs least from `typed`, if it differs in at most a third of its letters.
pub fn nearest<'c>(typed: &str, candidates: impl IntoIterator<Item = &'c str>) -> Option<&'c str> {
    let typed = typed.to_lowercase();
    let far = (typed.chars().count() / 3).max(1);
    let scored = candidates.into_iter().map(|one| (distance(&typed, &one.to_lowercase()), one));
    scored.filter(|(steps, _)| (1..=far).contains(steps)).min_by_key(|(steps, _)| *steps).map(|(_, one)| one)
}

#[cfg(test)]
mod tests {
    use super::nearest;

    #[test]
    fn only_a_likely_typing_error_is_corrected() {
        let targets = ["billing-db", "warehouse", "payroll"];
        assert_eq!(nearest("biling-db", targets), Some("billing-db"));
        assert_eq!(nearest("billing-bd", targets), Some("billing-db"));
        assert_eq!(nearest("Warehose", targets), Some("warehouse"));
        assert_eq!(nearest("crm", targets), None);
        assert_eq!(nearest("payroll", targets), None, "it is what was typed");
    }
}
