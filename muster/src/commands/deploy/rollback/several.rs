//! Rolls back several requests in one call, such as those of a promotion. Each lands or fails alone.

use api::doubts::Doubts;
use api::promotions::{PlannedRequest, PromotedService, State};
use serde_json::{Value, json};

use super::plan::checked_plan;
use super::{Rollback, request_id};
use crate::client::Client;
use crate::client::failure::Failure;
use crate::commands::base::confirm::agreed;
use crate::commands::base::describe;
use crate::commands::base::repository::Destination;
use crate::commands::deploy::outcome::{self, Outcome};
use crate::commands::deploy::{Options, send_planned, wrong};
use crate::screen::Screen;

pub(super) async fn rollback(client: &Client, rollback: Rollback, typed: Vec<String>, screen: &Screen) -> Result<(), Failure> {
    if rollback.subject.is_some() {
        return Err(wrong("nothing was sent, because each request needs its own --subject; roll them back one by one".to_owned()));
    }
    // A wrong id stops all, because the user may have meant another request.
    let mut ids = Vec::new();
    for id in &typed {
        let id = if rollback.services.contains_key(id) { id.clone() } else { request_id(client, id).await? };
        if !ids.contains(&id) {
            ids.push(id);
        }
    }

    let mut planned = Vec::new();
    let mut failures = Vec::new();
    for id in &ids {
        let (part, failure) = plan_one(client, &rollback, id).await;
        planned.push(part);
        failures.push(failure);
    }
    let targets: Vec<&String> = planned.iter().flat_map(|part| &part.request).map(|request| &request.target_key).collect();
    if targets.iter().any(|target| *target != targets[0]) {
        return Err(wrong("nothing was sent, because these requests have different targets; roll them back one by one".to_owned()));
    }
    let to = match targets.first() {
        Some(&target) => {
            Destination { label: rollback.which.repository.of_target(client, target).await?, target: target.clone(), is_elsewhere: false }
        }
        None => rollback.which.unchecked(),
    };

    to.label.tell(screen);
    for part in &planned {
        part.values.iter().for_each(|value| screen.progress(&describe::changed_value(value)));
        part.notes.iter().for_each(|note| screen.progress(note));
    }
    if !targets.is_empty() && !rollback.yes && !rollback.dry_run {
        let noun = if rollback.release.is_some() { "service" } else { "request" };
        let question = format!("Roll back {}, and hold these keys against jobs", describe::counted(targets.len(), noun));
        agreed("this rolls back", async || Ok(question)).await?;
    }

    let Rollback { which, dry_run, mut sending, release, .. } = rollback;
    sending.wait |= screen.is_terminal() && !screen.is_json();
    let options = Options { subject: None, which, sequence: None, hold: true, overwrite: false, dry_run, sending };
    let mut outcomes: Vec<Outcome<'_>> = planned.iter().zip(failures).map(|(part, failure)| Outcome::new(part, failure)).collect();
    send_planned::all(client, &options, &to, &mut outcomes, screen).await?;
    if options.sending.wait && !dry_run {
        send_planned::wait(client, &options.sending, &mut outcomes, screen).await?;
    }
    report(&ids, &outcomes, &options, release.as_deref(), screen)
}

/// The rollback of one request, in the form in which a promotion sends its services.
async fn plan_one(client: &Client, rollback: &Rollback, id: &str) -> (PromotedService, Option<Failure>) {
    let name = rollback.services.get(id).map_or(id, String::as_str);
    let key = rollback.sending.key.as_ref().map(|key| send_planned::own_key(key, name));
    let checked = checked_plan(client, rollback, vec![("request", id.to_owned())], key.as_ref(), None).await;
    let mut part = PromotedService {
        service: name.to_owned(),
        state: State::Ready.into(),
        reason: None,
        notes: Vec::new(),
        left_behind: 0,
        doubts: Doubts::new(),
        values: Vec::new(),
        request: None,
    };

    match checked {
        Ok((plan, notes)) => {
            part.notes = notes;
            part.values = plan.values;
            part.request = Some(PlannedRequest { subject_id: plan.subject_id, target_key: plan.target_key, change: plan.change });
            (part, None)
        }
        Err(failure) => (part, Some(failure)),
    }
}

fn report(ids: &[String], outcomes: &[Outcome<'_>], options: &Options, release: Option<&str>, screen: &Screen) -> Result<(), Failure> {
    let noun = if release.is_some() { "service" } else { "request" };
    let document = |(id, outcome): (&String, &Outcome<'_>)| {
        let mut document = json!({ "undoes": id, "values": outcome.service.values, "notes": outcome.service.notes });
        outcome.add_to(&mut document, options);
        document
    };
    let good: Vec<&Outcome<'_>> = outcomes.iter().filter(|outcome| outcome.is_good()).collect();
    let counted = describe::counted(good.len(), noun);

    screen.answer(&json!({ "rollbacks": ids.iter().zip(outcomes).map(document).collect::<Value>() }), |screen| {
        if good.is_empty() {
            return;
        }
        if options.dry_run {
            screen.say(&format!("Nothing was sent. The command would roll back {counted}."));
        } else if options.sending.wait {
            let next = release.map_or_else(|| "List them: muster holds".to_owned(), |command| format!("End them: {command}"));
            screen.say(&format!("\nRolled back {counted}. Holds stop other changes of their keys. {next}"));
        } else {
            good.iter().for_each(|outcome| outcome.tell_admission(screen));
            screen.say("The rollbacks are not done yet. The hold of each stays if its pipeline fails, but ends if it is rejected.");
        }
    });
    outcome::result(outcomes, "the rollback", noun)
}
