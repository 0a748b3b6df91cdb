//! `muster init`: proposes places for the accesses of a checkout, and first rules. It calls no server.

mod checkout;
mod draft;
mod evidence;
mod families;
mod first_rules;
mod lists;
mod matches;
mod naming;
mod notes;
mod propose;
mod tables;
mod words;

use std::collections::BTreeSet;
use std::fs::OpenOptions;
use std::io::{IsTerminal, Write};
use std::path::{Path, PathBuf};

use clap::Args;
use serde_json::{Value, json};
use shared::ids::SubjectId;

use super::operate::is_confirmed;
use crate::client::failure::{Failure, Kind};
use crate::screen::Screen;
use checkout::Checkout;
use draft::Draft;
use first_rules::FirstRules;
use matches::{Example, Matches};

/// The file that the command writes, unless `--output` names another one.
pub const PLACES_FILE: &str = "muster-places.yaml";
/// Sentences of one kind that are printed for a place. `--json` has all.
const SHOWN_MAX: usize = 10;

#[derive(Debug, Args)]
pub struct Init {
    /// The root of a checkout of your repository
    #[arg(default_value = ".")]
    folder: PathBuf,
    /// The file for the places
    #[arg(long, short, value_name = "FILE", default_value = PLACES_FILE)]
    output: PathBuf,
    /// A person who approves grants in the first rules; repeat the option for several persons [default: the rules allow no grant]
    #[arg(long = "approver", value_name = "PERSON", value_parser = |name: &str| SubjectId::parse(name))]
    approvers: Vec<SubjectId>,
    /// Accept all proposed places and the rules without a question
    #[arg(long, short)]
    yes: bool,
    /// Replace the file for the places if it exists
    #[arg(long)]
    force: bool,
}

pub fn init(init: &Init, screen: &Screen) -> Result<(), Failure> {
    let wrong = |path: &Path, why: String| Failure::new(Kind::Usage, format!("{}: {why}", path.display()));
    let asks = !init.yes && screen.is_terminal() && std::io::stdin().is_terminal();
    if (asks || init.yes) && !init.force && init.output.exists() {
        return Err(wrong(&init.output, "the file exists; name another one with --output, or replace it with --force".to_owned()));
    }
    let (checkout, found, left_out) = survey(&init.folder)?;
    let (mut accepted, mut has_required) = (Vec::new(), true);
    for (at, one) in found.iter().enumerate() {
        let requires = one.place.requires.is_some();
        if requires && !has_required {
            screen.say(&format!("Place {} is left out, because it requires a place that you declined.\n", at + 1));
            continue;
        }
        screen.say(&format!("Place {} of {}\n{}", at + 1, found.len(), described(one)));
        let is_accepted = !asks || is_confirmed("Use this place");
        has_required = requires || is_accepted;
        accepted.extend(is_accepted.then(|| one.place.clone()));
    }
    left_out.iter().for_each(|sentence| screen.say(&format!("left out: {sentence}")));
    let rules = FirstRules::new(&init.approvers, accepted.iter().any(|place| place.requires.is_some()))?;
    let rules = rules.propose(&init.folder, || init.yes || asks && is_confirmed("Write these rules"), screen)?;
    let writes = (asks || init.yes) && !accepted.is_empty();
    let mut next = Vec::new();
    if writes {
        let file = OpenOptions::new().write(true).create_new(!init.force).create(true).truncate(true).open(&init.output);
        let content = format!("places:\n{}", accepted.iter().map(Draft::yaml).collect::<String>());
        file.and_then(|mut file| file.write_all(content.as_bytes())).map_err(|why| wrong(&init.output, why.to_string()))?;
        next = commands(&accepted, &init.output);
    }
    let output = writes.then(|| init.output.display().to_string());
    let answer = json!({ "proposals": found, "left_out": left_out, "places": accepted, "output": output, "next": next, "rules": rules });
    let after_rules = rules.and_then(|rules| rules.next());
    let nothing = if after_rules.is_some() { "" } else { " Nothing was written." };
    screen.answer(&answer, |screen| {
        screen.say(&match &output {
            Some(output) => format!("Wrote {output}. Next, with the name and the branch of your project:\n  {}", next.join("\n  ")),
            None if found.is_empty() => format!("No list of accesses was found in {} files.{nothing}", checkout.paths.len()),
            None if asks => format!("No place was accepted.{nothing}"),
            None => "Nothing was written. Confirm the places and the rules on a terminal, or accept all with --yes.".to_owned(),
        });
        after_rules.iter().for_each(|next| screen.say(next));
    });
    Ok(())
}

/// What `init --yes` would write.
pub struct Proposal {
    pub places: Vec<Value>,
    /// The prefixes that the partition must allow. An empty one is the whole repository.
    pub folders: Vec<String>,
    /// What each place finds, and what is left out.
    pub notes: Vec<String>,
}

/// Prints and writes nothing. `None`: the checkout has no accesses.
pub fn propose(folder: &Path) -> Result<Option<Proposal>, Failure> {
    let (_, found, left_out) = survey(folder)?;
    let places: Vec<Draft> = found.iter().map(|one| one.place.clone()).collect();
    let notes = found.iter().map(described).chain(left_out.iter().map(|sentence| format!("left out: {sentence}"))).collect();
    Ok((!places.is_empty()).then(|| Proposal {
        folders: prefixes(&places),
        places: places.iter().map(|place| json!(place)).collect(),
        notes,
    }))
}

/// The places that match entries, and sentences about everything else that looks like accesses.
fn survey(folder: &Path) -> Result<(Checkout, Vec<Matches>, Vec<String>), Failure> {
    let checkout = Checkout::open(folder).map_err(|why| Failure::new(Kind::Usage, format!("{}: {why}", folder.display())))?;
    let (lists, evidence) = evidence::gather(&checkout);
    let (mut found, mut left_out) = (Vec::new(), checkout.unlisted.clone());
    for (why, paths) in &evidence.left_out {
        let more = if paths.len() > 1 { format!(" and {} more", paths.len() - 1) } else { String::new() };
        left_out.extend(paths.first().map(|first| format!("{first}{more}: {why}")));
    }
    let (mut has_required, mut taken) = (true, BTreeSet::new());
    for place in propose::places(lists, evidence.leavers.clone()) {
        let (name, requires) = (format!("{} at {}", place.path, place.at), place.requires.is_some());
        let before = found.len();
        let is_possible = has_required || !requires;
        match is_possible.then(|| matches::of(&checkout, &evidence, &mut taken, place)) {
            Some(Ok(matches)) => found.push(matches),
            Some(Err(why)) => left_out.push(format!("{name}: {why}")),
            None => left_out.push(format!("{name}: it requires a place that is left out")),
        }
        has_required = if requires { has_required } else { found.len() > before };
    }
    for at in 0..found.len() {
        let note = notes::requirement(&found, at);
        found[at].notes.extend(note);
    }
    Ok((checkout, found, left_out))
}

fn described(found: &Matches) -> String {
    let Matches { place, files, targets, entries, examples, unreadable, notes, .. } = found;
    let mut lines = vec![format!("files: {files}, targets: {targets}, entries: {entries}")];
    for Example { subject_id, target_key, attributes, path } in examples {
        let attributes = if attributes.is_empty() { String::new() } else { format!(" ({})", admit::csv::words(&json!(attributes))) };
        lines.push(format!("example: {subject_id} has {target_key}{attributes} in {path}"));
    }
    lines.extend(notes.iter().map(|sentence| format!("note: {sentence}")));
    lines.extend(unreadable.iter().take(SHOWN_MAX).map(|sentence| format!("not read: {sentence}")));
    lines.extend((unreadable.len() > SHOWN_MAX).then(|| format!("not read: {} more; --json lists all", unreadable.len() - SHOWN_MAX)));
    format!("{}\n  {}\n", place.yaml(), lines.join("\n  "))
}

fn prefixes(places: &[Draft]) -> Vec<String> {
    let prefix = |path: String| {
        path.find(['{', '*']).map_or(path.clone(), |at| path[..path[..at].rfind('/').map_or(0, |slash| slash + 1)].to_owned())
    };
    let of_leavers = places.iter().filter_map(|place| place.leavers.as_ref()?.path.clone());
    let all: BTreeSet<String> = places.iter().map(|place| place.path.clone()).chain(of_leavers).map(prefix).collect();
    let covers = |outer: &String, inner: &String| outer != inner && inner.starts_with(outer) && (outer.is_empty() || outer.ends_with('/'));
    all.iter().filter(|inner| !all.iter().any(|outer| covers(outer, inner))).cloned().collect()
}

fn commands(places: &[Draft], output: &Path) -> Vec<String> {
    let allowed: String = prefixes(places).iter().map(|prefix| format!(" --allow {}", quoted(prefix))).collect();
    let file = quoted(&output.display().to_string());
    vec![
        format!("muster partition set default --project OWNER/NAME --branch main --places {file}{allowed} --reason 'Set the places'"),
        "muster adopt --dry-run --reason 'Record the existing accesses'".to_owned(),
        "muster adopt --reason 'Record the existing accesses'".to_owned(),
    ]
}

/// One word for a shell.
fn quoted(word: &str) -> String {
    let is_plain = !word.is_empty() && word.chars().all(|one| one.is_alphanumeric() || "/._-".contains(one));
    if is_plain { word.to_owned() } else { format!("'{}'", word.replace('\'', "'\\''")) }
}
