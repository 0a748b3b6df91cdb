//! `muster init`: proposes places for the accesses of a checkout, its services, and first rules. It calls no server.

use std::collections::BTreeSet;
use std::fs::OpenOptions;
use std::io::{IsTerminal, Write};
use std::path::{Path, PathBuf};

use clap::Args;
use model::ids::SubjectId;
use serde_json::{Value, json};

use crate::client::failure::{Failure, Kind};
use crate::commands::base::confirm::is_confirmed;
use crate::commands::base::folders;
use crate::commands::base::places_file::PlacesFile;
use crate::commands::base::survey::choice::{Asking, Choice};
use crate::commands::base::survey::first_rules::{FirstRules, RulesFor};
use crate::commands::base::survey::{PLACES_FILE, prefixes, services};
use crate::input;
use crate::screen::Screen;

#[derive(Debug, Args)]
pub struct Init {
    /// The root of a checkout of your repository
    #[arg(default_value = ".")]
    folder: PathBuf,
    /// The file for the places
    #[arg(long, short, value_name = "FILE", default_value = PLACES_FILE)]
    output: PathBuf,
    /// Who approves in the first rules: a person, or group:NAME; repeat the option for several [default: the rules allow no grant]
    #[arg(long = "approver", value_name = "PERSON", value_parser = |name: &str| SubjectId::parse(name))]
    approvers: Vec<SubjectId>,
    /// In the first rules, let each member read the values of the files for deploys, and propose changes
    #[arg(long, requires = "approvers")]
    members_read_values: bool,
    /// Ask nothing: take the rules, and each place that reads all its files and has no generated one
    #[arg(long, short)]
    yes: bool,
    /// Replace the file for the places if it exists
    #[arg(long)]
    force: bool,
}

pub fn init(init: &Init, screen: &Screen) -> Result<(), Failure> {
    let wrong = |path: &Path, why: String| Failure::new(Kind::Usage, format!("{}: {why}", path.display()));
    let asks = !init.yes && screen.is_terminal() && std::io::stdin().is_terminal();
    let propose_rules = |places: &[Value], surveyed: Option<&Choice>| {
        let rules = FirstRules::new(&RulesFor {
            checkout: &init.folder,
            surveyed,
            places,
            allowed: &folders::deploy_folders(&init.folder),
            approvers: &api::ops::texts(&init.approvers),
            jobs: &[],
            on_call: &[],
            members_read_values: &|| Ok(init.members_read_values),
        })?;
        rules.propose(&init.folder, || init.yes || asks && is_confirmed("Write these rules"), screen)
    };
    let has_written = services::offer(&init.folder, || init.yes || asks && is_confirmed("Write this layout"), screen)?;
    let wants_rules = !init.approvers.is_empty() && !init.folder.join(model::rules::FILE).exists();
    if (asks || init.yes) && !init.force && init.output.exists() {
        if wants_rules {
            screen.say(&format!("{} exists, and stays as it is.\n", init.output.display()));
            let places = PlacesFile::read(&init.output)?.places;
            let rules = propose_rules(&places, None)?;
            let answer = json!({ "proposals": [], "left_out": [], "places": places, "output": null, "next": [], "rules": rules });
            let next = rules.and_then(|rules| rules.next());
            screen.answer(&answer, |screen| screen.say(next.as_deref().unwrap_or("Nothing was written.")));
            return Ok(());
        }
        if has_written {
            let answer = json!({ "proposals": [], "left_out": [], "places": [], "output": null, "next": [], "rules": null });
            screen.answer(&answer, |screen| screen.say(&format!("{} exists, and stays as it is.", init.output.display())));
            return Ok(());
        }
        return Err(wrong(&init.output, "the file exists; name another one with --output, or replace it with --force".to_owned()));
    }
    let asking: Asking<'_> = if asks { Some(&is_confirmed) } else { None };
    let earlier = input::unicode(&init.folder.join(PLACES_FILE)).unwrap_or_default();
    let choice = Choice::make(&init.folder, Choice::prefix_in(&earlier), asking, screen)?;
    let found = &choice.found;
    let accepted = choice.taken();
    let places: Vec<Value> = accepted.iter().map(|place| json!(place)).collect();
    let rules = propose_rules(&places, Some(&choice))?;
    let writes = (asks || init.yes) && !found.is_empty();
    let mut next = Vec::new();
    if writes {
        let file = OpenOptions::new().write(true).create_new(!init.force).create(true).truncate(true).open(&init.output);
        file.and_then(|mut file| file.write_all(choice.file().as_bytes())).map_err(|why| wrong(&init.output, why.to_string()))?;
    }
    if writes && !accepted.is_empty() {
        next.push(setup_command(&places, init));
    }
    let left_out = choice.left_out();
    let output = writes.then(|| init.output.display().to_string());
    let answer = json!({ "proposals": found, "left_out": left_out, "places": accepted, "output": output, "next": next, "rules": rules });
    let after_rules = rules.and_then(|rules| rules.next());
    let nothing = if after_rules.is_some() || has_written { "" } else { " Nothing was written." };
    screen.answer(&answer, |screen| {
        screen.say(&match &output {
            Some(output) if next.is_empty() => format!("No place was taken. {output} has the proposals as comments; edit it to use one."),
            Some(output) => format!(
                "Wrote {output}. If Muster does not work for this repository yet, run:\n  {}\n\
                 If it does, `muster partition list` shows its partition. Give that the new places:\n  \
                 muster partition set PARTITION --places {} -m REASON\n  muster adopt --partition PARTITION -m REASON",
                next.join("\n  "),
                quoted(output)
            ),
            None if found.is_empty() => format!("No list of accesses was found in {} files.{nothing}", choice.files),
            None => "Nothing was written. Confirm the places and the rules on a terminal, or add --yes.".to_owned(),
        });
        after_rules.iter().for_each(|next| screen.say(next));
    });
    Ok(())
}

/// `setup` finds the usual file by itself. With another one, it must be told all folders.
fn setup_command(places: &[Value], init: &Init) -> String {
    if init.output.canonicalize().ok() == init.folder.join(PLACES_FILE).canonicalize().ok() {
        return "muster setup".to_owned();
    }
    let folders: BTreeSet<String> = prefixes(places).into_iter().chain(folders::deploy_folders(&init.folder)).collect();
    let allowed: String = folders.iter().map(|prefix| format!(" --allow {}", quoted(prefix))).collect();
    format!("muster setup --places {}{allowed}", quoted(&init.output.display().to_string()))
}

/// One word for a shell.
fn quoted(word: &str) -> String {
    let is_plain = !word.is_empty() && word.chars().all(|one| one.is_alphanumeric() || "/._-".contains(one));
    if is_plain { word.to_owned() } else { format!("'{}'", word.replace('\'', "'\\''")) }
}
