//! Finds the errors in the output of failed jobs, and the requests whose files they name.
//!
//! The result is a guess. It orders the next attempts, and never convicts a request.

mod files;
mod lines;

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use crate::ids::OperationId;
use crate::secrets::without_secrets;
use files::{Files, Owners};
use lines::{Tone, cleaned, is_end, shortened, tone, words};

/// A line that names a file is the heading of the next errors, until this many other lines have followed it.
const HEADING_LINES: usize = 3;
/// Later errors of a text are not read. Each error lists its members, and one name can fit all of them.
const ERRORS_MAX: usize = 2_000;
const URL_BYTES_MAX: usize = 1_000;

/// A failed job, check or status, as the forge reports it.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct JobOutput {
    pub name: String,
    pub url: Option<String>,
    /// Its status text and annotations. Each line is an error.
    pub messages: String,
    /// The end of its log.
    pub log: String,
}

/// What the failed jobs say about the members of a batch.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Findings {
    /// The members whose files the errors name. Empty if they name all members.
    pub named: Vec<OperationId>,
    /// Only for a single member, so it cannot quote another member.
    pub job: Option<FailedJob>,
}

struct Error {
    owners: Owners,
    /// The line itself has the file and a word for an error.
    is_explicit: bool,
    text: String,
}

/// The last line that named a file.
#[derive(Default)]
struct Heading {
    owners: Owners,
    /// The line, if it is only a path. Then its errors are indented. Otherwise it is part of a list.
    path: Option<String>,
    /// The path is already in the list of errors.
    is_listed: bool,
    lines_since: usize,
}

/// `members`: each with the paths that it changes. `lines_max`: most lines for the requester.
pub fn findings(jobs: &[JobOutput], members: &[(OperationId, Vec<&str>)], lines_max: usize) -> Findings {
    let files = Files::new(members.iter().map(|(_, paths)| paths.as_slice()));
    let of_job = |job: &JobOutput| {
        errors(&files, &job.messages, Source::Messages).into_iter().chain(errors(&files, &job.log, Source::Log)).collect()
    };
    let found: Vec<Vec<Error>> = jobs.iter().map(of_job).collect();
    if members.len() == 1 {
        return Findings { named: Vec::new(), job: for_requester(jobs, &found, &files, lines_max) };
    }
    let has_explicit = found.iter().flatten().any(|error| error.is_explicit);
    let named: Owners =
        found.into_iter().flatten().filter(|error| error.is_explicit == has_explicit).flat_map(|error| error.owners).collect();
    // Errors that name all members single out none of them.
    if named.len() >= members.len() {
        return Findings { named: Vec::new(), job: None };
    }
    Findings { named: named.into_iter().map(|at| members[at].0.clone()).collect(), job: None }
}

/// The first errors about the request's files. If there are none, the last errors of a job.
fn for_requester(jobs: &[JobOutput], found: &[Vec<Error>], files: &Files<'_>, lines_max: usize) -> Option<FailedJob> {
    let (job, lines) = match jobs.iter().zip(found).find(|(_, errors)| !errors.is_empty()) {
        Some((job, errors)) => (job, shown(errors.iter().map(|error| &error.text), files, lines_max)),
        None => {
            let (job, errors) = jobs.iter().map(|job| (job, general_errors(files, job))).min_by_key(|(_, errors)| errors.is_empty())?;
            (job, shown(errors.iter().rev(), files, lines_max).into_iter().rev().collect())
        }
    };
    let names_file = found.iter().any(|errors| !errors.is_empty());
    let is_link = |url: &String| {
        url.len() <= URL_BYTES_MAX
            && url.bytes().all(|byte| byte.is_ascii_graphic())
            && (url.starts_with("https://") || url.starts_with("http://"))
            && without_secrets(url) == *url
    };
    Some(FailedJob { name: shortened(&without_secrets(&cleaned(&job.name))), url: job.url.clone().filter(is_link), lines, names_file })
}

/// The first different lines, as a requester may read them.
fn shown<'l>(lines: impl Iterator<Item = &'l String>, files: &Files<'_>, lines_max: usize) -> Vec<String> {
    let mut seen = BTreeSet::new();
    let lines = lines.map(|line| shortened(&files.without_others(&without_secrets(line))));
    lines.filter(|line| seen.insert(line.clone())).take(lines_max).collect()
}

/// The errors of the log, or else the messages. A line that begins with another file is about that file, and is left out.
fn general_errors(files: &Files<'_>, job: &JobOutput) -> Vec<String> {
    let may_show = |line: &str| !line.is_empty() && !line.starts_with(['$', '+']) && !is_end(line) && !files.begins_with_other(line);
    let mut found = Vec::new();
    let mut is_script = false;
    let mut follows_colon = false;
    for line in job.log.lines().map(cleaned).filter(|line| !line.is_empty()) {
        // Actions prints the script and the variables of a step before it runs them.
        is_script = line.starts_with("##[group]Run ") || (is_script && line != "##[endgroup]");
        let is_detail = std::mem::take(&mut follows_colon);
        if !is_script && may_show(&line) && (is_detail || tone(&line) == Some(Tone::Error) || line.contains("no such ")) {
            follows_colon = line.ends_with(':');
            found.push(line);
        }
    }
    if found.is_empty() { job.messages.lines().map(cleaned).filter(|line| may_show(line)).collect() } else { found }
}

/// The part of a job's output from which a text comes.
#[derive(Clone, Copy)]
enum Source {
    /// Each line is an error.
    Messages,
    Log,
}

/// The errors about the members' files, in their order.
fn errors(files: &Files<'_>, text: &str, source: Source) -> Vec<Error> {
    let mut found = Vec::new();
    let mut heading = Heading::default();
    let mut follows_colon = false;
    for line in text.lines().map(cleaned).filter(|line| !line.is_empty()) {
        if found.len() >= ERRORS_MAX {
            break;
        }
        let owners = files.named_in(&line, &heading.owners);
        let is_command = line.starts_with(['$', '+']);
        let tone = match source {
            Source::Messages => Some(Tone::Error),
            Source::Log if is_command => None,
            Source::Log => tone(&line),
        };
        let is_error = tone == Some(Tone::Error);
        // Such as `apps/kiosk.yaml:4: the tag is too long`.
        let begins_with_file = line
            .trim_start()
            .split_once(':')
            .is_some_and(|(path, rest)| !rest.is_empty() && !path.contains(' ') && !files.named_in(path, &heading.owners).is_empty());
        let is_detail = std::mem::take(&mut follows_colon);
        let ends_heading = is_command || is_end(&line) || files.has_others(&line) || (heading.path.is_some() && !line.starts_with(' '));
        let is_one_word = words(&line).count() == 1;
        match tone {
            Some(Tone::Warning) => {}
            Some(Tone::Passed) if !is_detail => heading = Heading::default(),
            _ if !owners.is_empty() && (is_error || begins_with_file) => {
                heading = Heading { owners: owners.clone(), ..Heading::default() };
                follows_colon = line.ends_with(':');
                found.push(Error { owners, is_explicit: is_error, text: line });
            }
            _ if owners.is_empty() && !heading.owners.is_empty() && !ends_heading && (is_error || is_detail) => {
                heading.lines_since = 0;
                follows_colon = line.ends_with(':');
                let path = if heading.is_listed { None } else { heading.path.clone() };
                heading.is_listed = true;
                let lines = path.into_iter().chain([line]);
                found.extend(lines.map(|text| Error { owners: heading.owners.clone(), is_explicit: false, text }));
            }
            _ if !owners.is_empty() || ends_heading || is_one_word || line.contains('/') || heading.lines_since == HEADING_LINES => {
                heading = Heading { owners, path: is_one_word.then_some(line), ..Heading::default() };
            }
            _ => heading.lines_since += 1,
        }
    }
    found
}

#[cfg(test)]
mod any_bytes;
#[cfg(test)]
mod tests;

/// The job that failed for a request alone.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct FailedJob {
    pub name: String,
    pub url: Option<String>,
    /// Its errors about the request's files, as plain text.
    #[serde(default)]
    pub lines: Vec<String>,
    /// An error names a file of the request, or its folder.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub names_file: bool,
}

impl FailedJob {
    pub fn title(&self) -> String {
        self.url.as_ref().map_or_else(|| self.name.clone(), |url| format!("{} ({url})", self.name))
    }
}
