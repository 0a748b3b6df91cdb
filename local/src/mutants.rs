//! Mutants: Muster's own SQL and Rust, each with one guard removed, and their killers, the tests that must fail with them.
//!
//! `tests/mutants.yaml` lists them. The checkout is never changed: a copy of it in `.muster/mutants` is built once. The copy contains every
//! mutant of Rust behind a condition that is checked at run time. For a mutant of SQL, the tests' own probe sends another text to the
//! database. So one build serves all mutants.

mod build;
mod copy;
mod list;
mod trial;
mod weave;

pub use copy::crate_root_of;
pub use list::{Mutant, MutantSite, all};
pub use weave::into as woven_into;

use std::collections::BTreeSet;
use std::process::ExitCode;
use std::sync::atomic::{AtomicUsize, Ordering};

use anyhow::{Result, bail};

use crate::progress;
use build::Tests;
use trial::TrialResult;

/// Names the mutant for a run of the tests.
pub const VARIABLE: &str = "MUSTER_MUTANT";

/// Tries the mutants whose ids begin with one of `wanted`, or all; fails if a killer passes with its mutant.
///
/// # Errors
/// If the list is wrong, the copy does not build, or a killer fails without any mutant.
pub async fn run(wanted: &[&str]) -> Result<ExitCode> {
    let mutants: Vec<Mutant> =
        all()?.into_iter().filter(|one| wanted.is_empty() || wanted.iter().any(|id| one.id.starts_with(id))).collect();
    if mutants.is_empty() {
        bail!("no mutant's id begins with {}; tests/mutants.yaml lists them", wanted.join(" or "));
    }
    let tests = build::tests(&all()?)?;
    refuse_dead_killers(&tests, &mutants).await?;
    // A trial often waits, so four run at once even on two cores.
    let next = AtomicUsize::new(0);
    let work = || try_remaining(&tests, &mutants, &next);
    let (a, b, c, d) = tokio::try_join!(work(), work(), work(), work())?;
    let survivors = [a, b, c, d].concat();
    let equivalent = mutants.iter().filter(|one| one.equivalent.is_some()).count();
    let killed = mutants.len() - equivalent - survivors.len();
    println!("mutants: {}, killed {killed}, equivalent {equivalent}", mutants.len());
    if survivors.is_empty() {
        return Ok(ExitCode::SUCCESS);
    }
    progress::say(format!("to try the survivors again: make mutants ARGS='{}'", survivors.join(" ")));
    Ok(ExitCode::FAILURE)
}

/// Tries the next mutant until none is left, and returns the ids of the survivors.
async fn try_remaining(tests: &Tests, mutants: &[Mutant], next: &AtomicUsize) -> Result<Vec<String>> {
    let mut survivors = Vec::new();
    while let Some(mutant) = mutants.get(next.fetch_add(1, Ordering::Relaxed)) {
        let result = match trial::of(tests, mutant).await? {
            TrialResult::Equivalent(why) => format!("equivalent: {why}"),
            TrialResult::Killed => format!("killed by {}", mutant.killers.join(" and ")),
            TrialResult::Lives { past } => {
                survivors.push(mutant.id.clone());
                format!("LIVES past {}: {}", past.join(" and "), mutant.what)
            }
        };
        progress::say(format!("{}: {result}", mutant.id));
    }
    Ok(survivors)
}

/// A killer that fails without a mutant would seem to kill every mutant.
async fn refuse_dead_killers(tests: &Tests, mutants: &[Mutant]) -> Result<()> {
    let killers: BTreeSet<&str> = mutants.iter().flat_map(|one| &one.killers).map(String::as_str).collect();
    let unknown: Vec<&str> = killers.iter().copied().filter(|name| !tests.have(name)).collect();
    if !unknown.is_empty() {
        bail!("tests/mutants.yaml names tests that do not exist: {}", unknown.join(", "));
    }
    let killers: Vec<String> = killers.into_iter().map(str::to_owned).collect();
    let passed = trial::passed(tests, &killers, None).await?;
    let dead: Vec<&str> = killers.iter().filter(|name| !passed.contains(*name)).map(String::as_str).collect();
    if !dead.is_empty() {
        bail!("these tests fail without any mutant, so they cannot tell one: {}", dead.join(", "));
    }
    Ok(())
}
