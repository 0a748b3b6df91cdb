//! The group "Deploy" of `muster --help`. Each command has a module of its name.
//!
//! This file has the options and the sending of a change.

mod applied;
mod assignment;
pub mod deploys;
mod dry_run;
mod echo;
mod forms;
pub mod get;
mod held;
pub mod history;
pub mod holds;
mod location;
mod operands;
mod outcome;
mod past;
mod present;
pub mod promote;
pub mod release;
pub mod rollback;
mod rows;
mod send_planned;
mod service;
pub mod set;
pub mod submit;
mod types;
mod working_tree;

use api::admissions::{Admitted, NewRequest};
use clap::Args;
use model::no_target::{NO_TARGET, partition_in};
use model::request::FileEdit;
use model::request::subject::shortened;
use model::state::Action;
use serde_json::{Value, json};

use self::location::Location;
use super::base::options;
use super::base::repository::{DRY_RUN_LIMIT, Destination, Files, Label, WhichBranch};
use super::base::send_request::Sending;
use crate::client::failure::{Failure, Kind};
use crate::client::{Answer, Client, Connection};
use crate::screen::{Screen, put_json};

/// The largest number that every JSON reader keeps exactly.
const SEQUENCE_MAX: u64 = (1 << 53) - 1;

#[derive(Debug, Args)]
struct Options {
    /// A name that has its own --sequence, such as shop-api [default: the numbers belong to the keys]
    #[arg(long)]
    subject: Option<String>,
    #[command(flatten)]
    which: WhichBranch,
    /// A number that grows with each build; a request with a lower number than an earlier one exits 7
    #[arg(long, value_name = "NUMBER", value_parser = clap::value_parser!(u64).range(..=SEQUENCE_MAX))]
    sequence: Option<u64>,
    /// Land first, and hold the keys until `muster release`: other changes of them exit 8. With --reason, it can pass a freeze
    #[arg(long)]
    hold: bool,
    /// Land also over a later commit, and over a change that followed an earlier run with this --sequence
    #[arg(long)]
    overwrite: bool,
    /// Print the change as a diff, and send nothing
    #[arg(long)]
    dry_run: bool,
    #[command(flatten)]
    sending: Sending,
}

impl Options {
    /// The body of the request, without its destination. `named` is the subject if the user gave none.
    fn body(&self, named: &str, change: Value) -> NewRequest {
        self.sending.completed(NewRequest {
            action: Action::Change.into(),
            subject_id: self.subject.clone().unwrap_or_else(|| shortened(named)),
            change: Some(change),
            sequence: self.sequence,
            sequence_of_place: self.subject.is_none(),
            hold: self.hold,
            overwrite: self.overwrite,
            ..NewRequest::default()
        })
    }

    /// As [`Location::for_repository`], before the command has connected. A dry run also works without the server.
    async fn locate(&self, connection: &Connection, location: Location) -> Result<Location, Failure> {
        if !location.depends_on_repository() {
            return Ok(location);
        }
        let located = async { location.clone().for_repository(&Client::connect(connection).await?, &self.which).await };
        if !self.dry_run {
            return located.await;
        }
        let located = tokio::time::timeout(DRY_RUN_LIMIT, located).await;
        Ok(located.ok().and_then(Result::ok).unwrap_or(location))
    }

    /// Connects, and finds the repository of the files.
    async fn connect(&self, connection: &Connection, files: Files<'_>, screen: &Screen) -> Result<(Client, Destination), Failure> {
        let client = Client::connect(connection).await?;
        let to = self.which.choose(&client, files, screen).await?;
        Ok((client, to))
    }

    /// Sends the request. `asked` describes the change for a person. `expected` has the keys that should exist on the target branch.
    async fn send(
        &self,
        client: &Client,
        to: &Destination,
        body: NewRequest,
        asked: &str,
        expected: &[FileEdit],
        screen: &Screen,
    ) -> Result<(), Failure> {
        let mut body = addressed(body, to);
        // The command knows of no second repository, but it may not see all. Without a target, the server checks that only one fits.
        if to.target == NO_TARGET && self.which.target.is_none() && to.label.repository.is_none() {
            body.target_key.clear();
        }
        let answer = self.post(client, &body, screen).await;
        let mut admitted = answer.map_err(|failure| to.label.explain(Self::explained(failure, &body, to, screen)))?;
        to.label.add_to(&mut admitted.json);
        let mut notes = Vec::from_iter(self.sending.stop(client, &admitted, screen).await);
        if self.hold && matches!(admitted.typed, Admitted::Proposal(_)) {
            notes.push("The hold begins only with the approval. Until then, jobs can change these keys.".to_owned());
        }
        // With --wait, the result names a wrong key. A job with --sequence would spend calls of the forge on the same keys in each build.
        if !self.sending.wait && self.sequence.is_none() && !screen.is_json() {
            let missing = present::first_missing(client, &to.target, expected).await;
            notes.extend(missing.map(|why| format!("Warning: {why}. Check the file and the key, because Muster may reject the request.")));
        }
        let shown = echo::by_server(client, &body, &admitted.typed, screen).await;
        self.sending.show(&admitted, &to.label.after(shown.as_deref().unwrap_or(asked)), &notes, screen);
        self.sending.follow(client, &admitted, screen).await
    }

    /// With `--wait`, a change is late only when the later change has landed. Until then it waits in the server, which keeps its age.
    async fn post(&self, client: &Client, body: &NewRequest, screen: &Screen) -> Result<Answer<Admitted>, Failure> {
        let refusal = match self.sending.post(client, body).await {
            Err(failure) if self.sending.wait && failure.facts().merged == Some(false) => failure,
            answer => return answer,
        };
        let later = format!("the later change {} has not landed yet", screen.id(&refusal.facts().operation_id.unwrap_or_default()));
        let admitted = self.sending.post(client, &NewRequest { wait_in_turn: true, ..body.clone() }).await?;
        screen.progress(&format!("Waiting, because {later}. If it fails, this change takes its turn."));
        Ok(admitted)
    }

    fn explained(failure: Failure, body: &NewRequest, to: &Destination, screen: &Screen) -> Failure {
        let problem = failure.to_json();
        let facts = failure.facts();
        let target = &to.target;
        let later = screen.id(facts.operation_id.as_deref().unwrap_or_default());
        match failure.name() {
            "stale-sequence" if facts.without_value.is_some() => options::named(&failure, options::OF_REQUEST).then("Start a new job with a higher number, or set these keys by another command."),
            "stale-sequence" if facts.sequence == body.sequence => {
                let message = format!(
                    "this job is late, so nothing was changed: a later change was sent after its first run\n\
                     Show that change: muster show {later}\nTo replace its value, start a new job, or add --overwrite"
                );
                Failure::new(Kind::Late, message).with(problem)
            }
            "stale-sequence" => {
                let own = body.sequence.map_or_else(|| "no sequence".to_owned(), |own| format!("the sequence {own}"));
                let message = format!(
                    "this job is late, so nothing was changed: it has {own}, and {} already has {}\n\
                     Show the newer request: muster show {later}\n\
                     If that number is wrong, or your build numbers have started again, an operator can reset it: \
                     {} --reset-sequence --reason TEXT",
                    body.subject_id,
                    facts.sequence.unwrap_or_default(), to.command("muster release FILE")
                );
                Failure::new(Kind::Late, message).with(problem)
            }
            "place-held" => Failure::new(Kind::Held, failure.message()).with(problem).then("List the holds: muster holds"),
            "unknown-target" | "partition-not-configured" => failure.then(&format!(
                "Choose another target with --target, or let an operator create it: muster target set {target} --partition NAME --reason TEXT"
            )),
            _ => options::named(&failure, options::OF_REQUEST),
        }
    }
}

/// A change without a target names its branch by `partition`.
fn addressed(body: NewRequest, to: &Destination) -> NewRequest {
    match partition_in(&to.target) {
        Some(key) => NewRequest { target_key: NO_TARGET.to_owned(), partition: Some(key.to_string()), ..body },
        None => NewRequest { target_key: to.target.clone(), ..body },
    }
}

fn wrong(message: String) -> Failure {
    Failure::new(Kind::Usage, message)
}

/// A unified diff of one file. `None`: the file does not exist on that side.
fn diff(path: &str, before: Option<&str>, after: Option<&str>) -> String {
    let name = |side: &str, text: Option<&str>| text.map_or_else(|| "/dev/null".to_owned(), |_| format!("{side}/{path}"));
    let lines = similar::TextDiff::from_lines(before.unwrap_or_default(), after.unwrap_or_default());
    format!("--- {}\n+++ {}\n{}", name("a", before), name("b", after), lines.unified_diff())
}

/// Prints the result of `--dry-run`: the diff if it is known, else the change in words. `--json` prints the request and the diff.
fn show_dry_run(body: &NewRequest, label: &Label, asked: &str, diff: Option<&str>, notes: &[String], screen: &Screen) {
    if screen.is_json() {
        let mut document = json!({ "request": body, "diff": diff, "notes": notes });
        label.add_to(&mut document);
        return put_json(&serde_json::to_string_pretty(&edits::AsWritten(&document)).unwrap_or_default());
    }
    label.tell(screen);
    match diff {
        Some(diff) => screen.content(diff),
        None => screen.say(&format!("Nothing was sent. The command would ask for {asked}")),
    }
    notes.iter().for_each(|note| screen.progress(note));
}
