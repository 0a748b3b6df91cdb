//! Tries some mutants of SQL.

use super::*;

#[test]
fn some_sql_mutants_are_killed_by_their_tests() {
    let all = mutants::all().expect("the list is of its form");
    std::thread::scope(|scope| {
        for id in TRIED_HERE {
            let mutant = all.iter().find(|one| one.id == id).unwrap_or_else(|| panic!("there is no mutant {id}"));
            scope.spawn(move || {
                let killer = &mutant.killers[0];
                assert!(passes(killer, None), "{killer} fails by itself");
                assert!(!passes(killer, Some(&mutant.id)), "{killer} does not see {}: {}", mutant.id, mutant.what);
            });
        }
    });
}
