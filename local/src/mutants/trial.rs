//! Runs the killers of one mutant.

use std::collections::BTreeSet;
use std::process::Stdio;
use std::time::Duration;

use anyhow::{Context, Result};
use tokio::process::Command;

use super::VARIABLE;
use super::build::Tests;
use super::list::Mutant;

/// The time for each test of a run: much longer than the slowest killer takes. If a mutant makes a test wait for ever, the mutant
/// counts as killed.
const LIMIT: Duration = Duration::from_secs(180);

#[derive(Debug)]
pub enum TrialResult {
    /// Every killer of the mutant failed.
    Killed,
    Lives {
        past: Vec<String>,
    },
    Equivalent(String),
}

/// # Errors
/// If a test binary cannot be started.
pub async fn of(tests: &Tests, mutant: &Mutant) -> Result<TrialResult> {
    if let Some(why) = &mutant.equivalent {
        return Ok(TrialResult::Equivalent(why.clone()));
    }
    let passed = passed(tests, &mutant.killers, Some(&mutant.id)).await?;
    let past: Vec<String> = mutant.killers.iter().filter(|name| passed.contains(*name)).cloned().collect();
    Ok(if past.is_empty() { TrialResult::Killed } else { TrialResult::Lives { past } })
}

/// The named tests that pass.
///
/// # Errors
/// If a test binary cannot be started.
pub async fn passed(tests: &Tests, names: &[String], mutant: Option<&str>) -> Result<BTreeSet<String>> {
    let mut passed = BTreeSet::new();
    for ((binary, folder), names) in tests.by_binary(names) {
        let limit = LIMIT * u32::try_from(names.len())?;
        let mut command = Command::new(binary);
        command.arg("--exact").args(names).current_dir(folder).stdin(Stdio::null()).stderr(Stdio::null()).kill_on_drop(true);
        // The killers must first pass without a mutant, under the load of four trials.
        command.arg("--test-threads=4");
        match mutant {
            Some(id) => command.env(VARIABLE, id),
            None => command.env_remove(VARIABLE),
        };
        let Ok(ended) = tokio::time::timeout(limit, command.output()).await else {
            crate::progress::say(format!("{}: the tests did not end within {limit:?}", mutant.unwrap_or("no mutant")));
            continue;
        };
        let ended = ended.with_context(|| format!("{} cannot be started", binary.display()))?;
        let output = String::from_utf8_lossy(&ended.stdout).into_owned();
        if mutant.is_none()
            && let Some((_, failures)) = output.split_once("\nfailures:\n")
        {
            eprintln!("{failures}");
        }
        passed.extend(output.lines().filter_map(passed_test).map(str::to_owned));
    }
    Ok(passed)
}

fn passed_test(line: &str) -> Option<&str> {
    line.strip_prefix("test ")?.strip_suffix(" ... ok")
}
