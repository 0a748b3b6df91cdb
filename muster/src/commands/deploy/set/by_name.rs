//! `muster set SERVICE --env ENV VERSION`: asks the server for the files and the keys.

use std::time::Duration;

use api::named_deploys::{PlanDeploy, PlannedDeploy, WHICH_IMAGE};
use deploys::promotion::given::NewVersion;
use model::request::{Change, ValueChange, Writes, short_form};
use tokio::time::{Instant, sleep};

use super::Set;
use crate::client::failure::{Failure, Kind};
use crate::client::{Answer, Client, Connection};
use crate::commands::base::outage::OUTAGE_MAX;
use crate::commands::base::send_request::Sending;
use crate::commands::deploy::{present, wrong};
use crate::screen::Screen;

/// Each try costs calls of the forge.
const TRY_EVERY: Duration = Duration::from_secs(5);

pub(super) async fn change(connection: &Connection, set: &mut Set, environment: String, screen: &Screen) -> Result<Change, Failure> {
    let version = match &set.words[..] {
        [version] if !version.contains('=') => version.clone(),
        _ => return Err(wrong("with --env, give a service and one version, as in: muster set shop --env staging 1.4.2".to_owned())),
    };
    NewVersion::parse(&version).map_err(wrong)?;

    let client = Client::connect(connection).await?;
    let to = set.options.which.choose_branch(&client, screen).await?;
    let order = PlanDeploy {
        target_key: to.target.clone(),
        service: set.file.clone(),
        environment,
        version,
        image: set.image.clone(),
        idempotency_key: set.options.sending.key.clone(),
    };
    let start = Instant::now();
    let planned = read_plan(&client, &order, &set.options.sending, screen).await.map_err(|failure| to.label.explain(failure))?;
    // The wait for the plan and the wait for the result share the time.
    if let Some(timeout) = &mut set.options.sending.timeout {
        *timeout = timeout.saturating_sub(Duration::from_secs(start.elapsed().as_secs()));
    }
    planned.notes.iter().for_each(|note| screen.progress(note));
    // Another repository can have the same paths.
    if to.label.repository.is_some() {
        set.options.which.target = Some(to.target);
    }

    let mut edits = planned.edits;
    for file in &mut edits {
        file.edit.anchors = set.anchors;
        file.edit.anchored_value = set.anchors;
    }
    let mut change = ValueChange { writes: Writes::of_edits(edits), ..ValueChange::default() };
    match short_form::complete(&mut change, &[]).first() {
        Some(refused) => Err(wrong(refused.in_words(&change.writes.edits))),
        None => Ok(Change::Value(change)),
    }
}

/// A change of a named file waits in the queue while the forge is down. So with `--wait`, this one does not fail then either.
async fn read_plan(client: &Client, order: &PlanDeploy, sending: &Sending, screen: &Screen) -> Result<PlannedDeploy, Failure> {
    let until = Instant::now() + sending.timeout.unwrap_or(OUTAGE_MAX);
    let mut is_announced = false;
    loop {
        let failure = match client.order_by_api(order).await.and_then(Answer::<PlannedDeploy>::of) {
            Ok(planned) => return Ok(planned.typed),
            Err(failure) => explained(failure),
        };
        if failure.kind() != Kind::Unavailable || !sending.wait || Instant::now() + TRY_EVERY > until {
            return Err(failure);
        }
        if !is_announced {
            screen.progress(&format!("Nothing was sent yet, and the command keeps trying: {}", failure.message()));
            is_announced = true;
        }
        sleep(TRY_EVERY).await;
    }
}

fn explained(failure: Failure) -> Failure {
    let answer = failure.to_json();
    match answer["code"].as_str() {
        Some(WHICH_IMAGE) => wrong(format!("nothing was sent, because {}", failure.message())).with(answer).then("Name one with --image."),
        Some("ambiguous") => wrong(failure.message().to_owned()).with(answer),
        _ => present::explained(failure),
    }
}
