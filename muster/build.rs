//! Gives the binary the id of its commit: MUSTER_COMMIT, or in a release build that of the checkout. Also sets how it is linked.
#![allow(clippy::disallowed_methods, reason = "cargo passes its settings in the environment")]

use std::process::Command;

fn git(words: &[&str]) -> Option<String> {
    let done = Command::new("git").args(["--git-dir=../.git", "--work-tree=.."]).args(words).output().ok()?;
    done.status.success().then(|| String::from_utf8_lossy(&done.stdout).trim().to_owned())
}

/// Other builds do not ask Git, because each commit would then compile this crate again.
fn commit_of_checkout() -> Option<String> {
    if !is("PROFILE", "release") {
        return None;
    }
    println!("cargo::rerun-if-changed={}", git(&["rev-parse", "--git-path", "logs/HEAD"])?);
    git(&["rev-parse", "--short=8", "HEAD"])
}

fn is(variable: &str, value: &str) -> bool {
    std::env::var(variable).is_ok_and(|given| given == value)
}

fn main() {
    // The tests start the debug binary thousands of times. At a fixed address, it need not adjust 400,000 pointers at each start.
    if is("PROFILE", "debug") && is("CARGO_CFG_TARGET_OS", "linux") && is("CARGO_CFG_TARGET_ENV", "gnu") {
        println!("cargo::rustc-link-arg=-no-pie");
    }
    println!("cargo::rerun-if-env-changed=MUSTER_COMMIT");
    let given = std::env::var("MUSTER_COMMIT").ok().filter(|commit| !commit.is_empty());
    let commit = given.or_else(commit_of_checkout).unwrap_or_default();
    let suffix = if commit.is_empty() { String::new() } else { format!(" ({commit})") };
    println!("cargo::rustc-env=BUILT_COMMIT={commit}");
    println!("cargo::rustc-env=BUILT_VERSION={}{suffix}", env!("CARGO_PKG_VERSION"));
}
