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
    let mut survivors = 0;
    let mut killed = 0;
    let mut equivalent = 0;
    for mutant in &mutants {
        match trial::of(&tests, mutant).await? {
            TrialResult::Equivalent(why) => {
                equivalent += 1;
                progress::say(format!("{}: equivalent: {why}", mutant.id));
            }
            TrialResult::Killed => {
                killed += 1;
                progress::say(format!("{}: killed by {}", mutant.id, mutant.killers.join(" and ")));
            }
            TrialResult::Lives { past } => {
                survivors += 1;
                progress::say(format!("{}: LIVES past {}: {}", mutant.id, past.join(" and "), mutant.what));
            }
        }
    }
    println!("mutants: {}, killed {killed}, equivalent {equivalent}", mutants.len());
    Ok(if survivors == 0 { ExitCode::SUCCESS } else { ExitCode::FAILURE })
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
