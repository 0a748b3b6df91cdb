//! `muster release`: ends a hold, or resets a sequence.

use std::collections::BTreeSet;
use std::path::Path;

use api::holds::{Hold, KeptOverride, meets_keys};
use api::ops::Outcome;
use api::ops::orders::ResetSequence;
use clap::Args;
use model::ids::IdPart;
use reqwest::Method;

use super::held::{call, keys};
use super::location::Location;
use super::past::{file_and_key_for_shell, new_path};
use super::service::{InEnvironment, instead_of_file};
use super::{assignment, wrong};
use crate::client::failure::{Failure, Kind};
use crate::client::{Answer, Call, Client};
use crate::commands::base::ids::{Candidate, check_length, only};
use crate::commands::base::options;
use crate::commands::base::orders::Signed;
use crate::commands::base::promotions;
use crate::commands::base::repository::{Destination, Files, Label, Served, WhichBranch};
use crate::commands::base::send_order::order;
use crate::screen::Screen;

#[derive(Debug, Args)]
pub struct Release {
    /// The held file, as for `muster set`; the ID that `muster holds` shows, or that of a promotion; or a service, with --env
    #[arg(value_name = "FILE")]
    held: String,
    /// Release only the holds of these keys [default: all holds of the file]
    #[arg(value_name = "KEY")]
    keys: Vec<String>,
    /// Release the holds of the service in this environment
    #[arg(long, value_name = "ENV", conflicts_with_all = ["keys", "reset_sequence"])]
    env: Option<String>,
    /// The reason, for the audit
    #[arg(long, short = 'm', value_name = "TEXT")]
    reason: Option<String>,
    /// End no hold, but forget the --sequence of these keys, so that lower numbers land again. Only for operators
    #[arg(long, requires = "reason")]
    reset_sequence: bool,
    #[command(flatten)]
    which: WhichBranch,
    /// With --reset-sequence: change nothing, only show what the command would do
    #[arg(long, requires = "reset_sequence")]
    dry_run: bool,
}

/// Whether the hold stops a change of one of these keys. Without keys: a change of any key of the document.
fn covers(hold: &Hold, document: Option<&str>, wanted: &[String]) -> bool {
    meets_keys(&hold.keys, document, wanted)
}

/// The request of one of these holds whose id begins or ends with `typed`.
fn holder_by_id(holds: &[Answer<Hold>], typed: &str) -> Result<Option<String>, Failure> {
    let Ok(part) = IdPart::parse(typed.to_lowercase()) else { return Ok(None) };
    let matching = holds.iter().filter(|hold| part.matches(&hold.operation_id));
    let mut found: Vec<Candidate> =
        matching.map(|hold| Candidate { id: hold.operation_id.clone(), what: format!("holds {}", hold.path) }).collect();
    found.sort_by(|a, b| a.id.cmp(&b.id));
    found.dedup_by(|a, b| a.id == b.id);
    if found.is_empty() {
        return Ok(None);
    }
    check_length(typed)?;
    only(&part, found).map(Some)
}

/// `None`: the file has not moved.
async fn where_to_go(client: &Client, to: &Destination, path: &str) -> Option<String> {
    let new = new_path(client, to, path).await?;
    Some(format!("The file has moved to {new}, with its holds and numbers. Run the command for that path"))
}

async fn reset(client: &Client, reset: &ResetSequence, to: &Destination, signed: &Signed, screen: &Screen) -> Result<(), Failure> {
    let place = to.label.after(format!("{} {}", reset.path, reset.keys.join(", ")).trim_end());
    let mut answer = order(client, reset, signed).await?;
    to.label.add_to(&mut answer.json);
    if answer.outcome == Outcome::Already {
        let advice = where_to_go(client, to, &reset.path).await.map(|advice| format!(". {advice}")).unwrap_or_default();
        return Err(Failure::new(Kind::NotFound, format!("{place} has no sequence, so nothing was changed{advice}")));
    }
    let number = answer.before.as_ref().and_then(|before| before.sequence).map(|number| format!(" {number}")).unwrap_or_default();
    screen.answer(&answer.json, |screen| {
        if signed.dry_run {
            return screen.say(&format!("Nothing was changed. The command would reset the sequence{number} of {place}."));
        }
        screen.say(&format!("Reset the sequence{number} of {place}. The next job lands with any number, so start the newest build now."));
    });
    Ok(())
}

pub async fn release(client: &Client, release: Release, screen: &Screen) -> Result<(), Failure> {
    let Release { held, keys: wanted, env, reason, reset_sequence, which, dry_run } = release;
    if let Some(environment) = env {
        let ids = holds_of_service(client, &held, &environment, &which, screen).await?;
        return end(client, &Served::read(client, which.target.as_deref()).await?, ids, reason, screen).await;
    }
    if wanted.is_empty()
        && !reset_sequence
        && let Some(promotion) = promotions::find(client, &held).await?
    {
        let ids: BTreeSet<String> = promotion.services.iter().flat_map(|service| service.holds.clone()).collect();
        if ids.is_empty() {
            return Err(Failure::new(Kind::NotFound, "no hold follows this promotion. List the holds: muster holds"));
        }
        return end(client, &Served::read(client, which.target.as_deref()).await?, ids, reason, screen).await;
    }

    let (file, document) = held.rsplit_once('#').map_or((held.as_str(), None), |(file, document)| (file, Some(document)));
    let location = Location::find(client, &which).await?;
    let repository_path = |file: &str| location.repository_path(Path::new(file)).map_err(wrong);
    let path = repository_path(&held)?;
    let without_document = repository_path(file)?;
    let spelled = |key: &String| assignment::place(key).map(|at| edits::place(&at)).map_err(wrong);
    let wanted = wanted.iter().map(spelled).collect::<Result<Vec<_>, _>>()?;
    if reset_sequence {
        let to = which.choose(client, Files(&[without_document.as_str()]), screen).await?;
        let asked =
            ResetSequence { target_key: to.target.clone(), path: without_document, document: document.map(str::to_owned), keys: wanted };
        return reset(client, &asked, &to, &Signed { reason: reason.unwrap_or_default(), dry_run }, screen).await;
    }
    let mut holds = call(client, Call::get("/holds")).await?;
    let id = if holds.iter().any(|hold| hold.path == path) { None } else { holder_by_id(&holds, &held)? };
    holds.retain(|hold| {
        let is_named = hold.path == path || Some(&hold.operation_id) == id.as_ref();
        is_named && covers(hold, None, &wanted) || hold.path == without_document && covers(hold, document, &wanted)
    });
    let served = Served::read(client, which.target.as_deref()).await?;
    let held_path = if holds.iter().any(|hold| hold.path == path) { path.as_str() } else { without_document.as_str() };
    let mut label = Label::default();
    if id.is_some() {
        holds.iter().try_for_each(|hold| which.repository.check(&served, "this hold", Some(&hold.partition)))?;
    } else if let Some(meant) = which.partitions(&served, Files(&[held_path]))? {
        holds.retain(|hold| meant.contains(&hold.partition));
        label = served.label(meant.first().map(String::as_str));
    }
    if holds.is_empty() {
        let place = label.after(&[&[path][..], &wanted[..]].concat().join(" "));
        let advice = match which.choose(client, Files(&[without_document.as_str()]), screen).await {
            Ok(to) => where_to_go(client, &to, &without_document).await,
            Err(_) => None,
        };
        let advice = advice.unwrap_or_else(|| "List the holds: muster holds".to_owned());
        let failure = Failure::new(Kind::NotFound, format!("there is no hold of {place}. {advice}"));
        return Err(instead_of_file(client, "release", &held, failure).await);
    } else if holds.iter().any(|hold| hold.partition != holds[0].partition) {
        return Err(wrong(format!(
            "{path} is held in several partitions; add --repo and --branch, or give the id of the request, which `muster holds` shows"
        )));
    }
    end(client, &served, holds.iter().map(|hold| hold.operation_id.clone()).collect(), reason, screen).await
}

/// The hold of an inherited value stays if it is also that of other environments.
async fn holds_of_service(
    client: &Client,
    service: &str,
    environment: &str,
    which: &WhichBranch,
    screen: &Screen,
) -> Result<BTreeSet<String>, Failure> {
    let found = InEnvironment::find(client, service, environment, which, screen).await?;

    let mut ids = BTreeSet::new();
    let mut advice = "List the holds: muster holds".to_owned();
    for value in &found.values {
        for hold in &value.holds {
            if value.is_inherited && found.other_holds.contains(&hold.operation_id) {
                advice = format!("It inherits a held value: {}", found.to.command(&format!("muster release {}", value.path)));
            } else {
                ids.insert(hold.operation_id.clone());
            }
        }
    }
    if ids.is_empty() {
        return Err(Failure::new(Kind::NotFound, format!("there is no hold of {service} in {environment}. {advice}")));
    }
    Ok(ids)
}

async fn end(client: &Client, served: &Served, ids: BTreeSet<String>, reason: Option<String>, screen: &Screen) -> Result<(), Failure> {
    let mut released = Vec::new();
    // Each rollback of a key has its own hold.
    let mut said = BTreeSet::new();
    for id in ids {
        let query = reason.iter().map(|reason| ("reason", reason.clone())).collect();
        let release = Call { method: Method::DELETE, query, ..Call::get(format!("/holds/{id}")) };
        let mut ended = call(client, release).await.map_err(|failure| options::named(&failure, &[]))?;
        for hold in &mut ended {
            served.add_label(&mut hold.json);
            let line = format!("Released {}: {}", Label::of(&hold.json).after(&hold.path), keys(hold));
            if said.insert(line.clone()) {
                screen.say(&line);
            }
            kept_overrides(hold).into_iter().filter(|note| said.insert(note.clone())).for_each(|note| screen.say(&note));
        }
        released.extend(ended);
    }
    screen.answer(&Answer::array(&released), |screen| screen.say("Jobs that the hold has stopped do not run again by themselves."));
    Ok(())
}

/// What a person must know about the keys that a rollback has added to the file.
fn kept_overrides(hold: &Answer<Hold>) -> Vec<String> {
    let repository = Label::of(&hold.json).repository.map(|name| format!(" --repo {name}")).unwrap_or_default();
    let note = |KeptOverride { key, shared_path }: &KeptOverride| {
        let shared_path = shared_path.as_deref().unwrap_or("the shared file");
        let whole_key = key.strip_suffix(&format!(".{}", edits::TAG)).unwrap_or(key);
        let unset = file_and_key_for_shell(&hold.path, Some(&format!("{whole_key}-"))).join(" ");
        format!(
            "The file keeps {key}, so {shared_path} no longer reaches {}. To inherit it again: muster set {unset}{repository}",
            hold.name
        )
    };
    hold.overrides.iter().map(note).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_release_finds_each_hold_that_stops_a_change_of_its_key() {
        let finds = |keys: &[&str], document, key: &str| {
            covers(&Hold { keys: keys.iter().map(ToString::to_string).collect(), ..Hold::default() }, document, &[key.to_owned()])
        };
        let ledger = ["#Deployment/ledger image.|tag"];
        assert!(
            finds(&ledger, None, "image")
                && finds(&ledger, Some("ledger"), "image.|tag")
                && finds(&ledger, Some("Deployment/ledger"), "image")
        );
        assert!(!finds(&ledger, Some("Deployment/kiosk"), "image") && !finds(&ledger, None, "im"));
        assert!(finds(&["image"], None, "image.tag") && finds(&[], None, "image.tag"));
    }
}
