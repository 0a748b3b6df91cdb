//! `muster set` and `muster submit`: requests for changes that are not accesses.

mod assignment;
mod get;
mod holds;
mod location;
pub(super) mod operands;
mod set;
mod submit;
mod working_tree;

use clap::Args;
use serde_json::{Map, Value, json};
use sha2::{Digest, Sha256};
use shared::ids::NAME_MAX;

use super::ask::Sending;
use super::look::text;
use super::options;
use crate::client::failure::{Failure, Kind};
use crate::client::{Client, Connection};
use crate::screen::{Screen, put};
pub use get::{Get, get};
pub use holds::{Release, holds, release};
pub use set::{Set, set};
pub use submit::{Submit, submit};

/// The largest number that every JSON reader keeps exactly.
const SEQUENCE_MAX: u64 = (1 << 53) - 1;
/// Hex digits that keep two shortened subjects apart.
const HASH_DIGITS: usize = 12;

#[derive(Debug, Args)]
struct Options {
    /// Name of what changes, such as shop-api; it has its own --sequence [default: made from the arguments; the numbers then belong to the keys]
    #[arg(long)]
    subject: Option<String>,
    /// Where it changes, such as production; the target selects the branch, and the paths select its partition
    #[arg(long, env = "MUSTER_TARGET", default_value = "default")]
    target: String,
    /// A number that grows with each build; a request with a lower number than an earlier one exits 7
    #[arg(long, value_name = "NUMBER", value_parser = clap::value_parser!(u64).range(..=SEQUENCE_MAX))]
    sequence: Option<u64>,
    /// Land first, and hold the places until `muster release`: other changes of them exit 8. With --reason, it can pass a freeze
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
    /// The body of the request. `named` is the subject if the user gave none.
    fn body(&self, named: &str, change: Value) -> Value {
        let subject = self.subject.clone().unwrap_or_else(|| shortened(named));
        let mut members = Map::from_iter([("change".to_owned(), change)]);
        members.extend(self.sequence.map(|sequence| ("sequence".to_owned(), json!(sequence))));
        let flags = [("sequence_of_place", self.subject.is_none()), ("hold", self.hold), ("overwrite", self.overwrite)];
        members.extend(flags.into_iter().filter(|(_, is_set)| *is_set).map(|(name, _)| (name.to_owned(), json!(true))));
        self.sending.body("change", &subject, &self.target, members)
    }

    /// Sends the request. `asked` describes the change for a person.
    async fn send(&self, connection: &Connection, body: &Value, asked: &str, screen: &Screen) -> Result<(), Failure> {
        let client = Client::connect(connection).await?;
        let admitted = self.post(&client, body, screen).await.map_err(|failure| self.explained(failure, body))?;
        self.sending.show(&admitted, asked, "", screen);
        self.sending.follow(&client, &admitted, screen).await
    }

    /// With `--wait`, a change is late only when the later change has landed. Until then it waits in the server, which keeps its age.
    async fn post(&self, client: &Client, body: &Value, screen: &Screen) -> Result<Value, Failure> {
        let problem = match self.sending.post(client, body).await {
            Err(failure) if self.sending.wait && failure.to_json()["merged"] == false => failure.to_json(),
            answer => return answer,
        };
        let mut in_turn = body.clone();
        in_turn["wait_in_turn"] = json!(true);
        let later = format!("the later change {} has not landed yet", text(&problem["operation_id"]));
        match self.sending.post(client, &in_turn).await {
            // The last release does not know this member.
            Err(failure) if failure.name() == "invalid-request" => {
                Err(Failure::new(Kind::No, format!("{later}, so nothing was changed; run this job again if that one fails")).with(problem))
            }
            answer => answer.inspect(|_| screen.progress(&format!("Waiting, because {later}. If it fails, this change takes its turn."))),
        }
    }

    fn explained(&self, failure: Failure, body: &Value) -> Failure {
        let (problem, target) = (failure.to_json(), &self.target);
        match failure.name() {
            "stale-sequence" if !problem["without_value"].is_null() => failure.then("Start a new job, or set these places by another command."),
            "stale-sequence" if problem["sequence"] == body["sequence"] => {
                let later = text(&problem["operation_id"]);
                let message = format!(
                    "this job is late, so nothing was changed: a later change was sent after its first run\n\
                     Show that change: muster show {later}\nTo replace its value, start a new job, or add --overwrite"
                );
                Failure::new(Kind::Late, message).with(problem)
            }
            "stale-sequence" => {
                let (subject, own, highest) = (text(&body["subject_id"]), &body["sequence"], &problem["sequence"]);
                let newer = problem["operation_id"].as_str().map(|id| format!("\nShow the newer request: muster show {id}"));
                let message = format!(
                    "this job is late, so nothing was changed: it has the sequence {own}, and {subject} already has {highest}{}\n\
                     If your build numbers have started again, add a constant to them, or give the job a new --subject",
                    newer.unwrap_or_default()
                );
                Failure::new(Kind::Late, message).with(problem)
            }
            "place-held" => Failure::new(Kind::Held, failure.message()).with(problem).then("List the holds: muster holds"),
            "unknown-target" | "partition-not-configured" => failure.then(&format!(
                "Choose another target with --target, or let an operator create it: muster target set {target} --partition NAME --reason TEXT"
            )),
            "invalid-request" => options::named(&failure, options::OF_REQUEST),
            _ => failure,
        }
    }
}

fn wrong(message: String) -> Failure {
    Failure::new(Kind::Usage, message)
}

/// A name that fits a subject. A longer name keeps its start, and ends with a hash of the whole.
fn shortened(name: &str) -> String {
    if name.chars().count() <= NAME_MAX {
        return name.to_owned();
    }
    let start: String = name.chars().take(NAME_MAX - HASH_DIGITS - 1).collect();
    format!("{start}~{}", &hex::encode(Sha256::digest(name))[..HASH_DIGITS])
}

/// A unified diff of one file. `None`: the file does not exist on that side.
fn diff(path: &str, before: Option<&str>, after: Option<&str>) -> String {
    let name = |side: &str, text: Option<&str>| text.map_or_else(|| "/dev/null".to_owned(), |_| format!("{side}/{path}"));
    let lines = similar::TextDiff::from_lines(before.unwrap_or_default(), after.unwrap_or_default());
    format!("--- {}\n+++ {}\n{}", name("a", before), name("b", after), lines.unified_diff())
}

/// Prints the result of `--dry-run`: the diff if it is known, else the request. `--json` prints both.
fn show_dry_run(body: &Value, diff: Option<&str>, screen: &Screen) {
    let pretty = |value: &Value| serde_json::to_string_pretty(&edits::AsWritten(value)).unwrap_or_default() + "\n";
    put(&match diff {
        _ if screen.is_json() => pretty(&json!({ "request": body, "diff": diff })),
        Some(diff) => diff.to_owned(),
        None => pretty(body),
    });
}

#[cfg(test)]
mod tests {
    use shared::ids::SubjectId;

    use super::shortened;

    #[test]
    fn long_names_give_valid_subjects_that_differ() {
        let [one, other] = ["a", "b"].map(|end| shortened(&format!("{}{end}", "ü/".repeat(100))));
        assert!(one != other && SubjectId::parse(one).is_ok());
        assert_eq!(shortened("apps/shop.yaml:image.tag"), "apps/shop.yaml:image.tag");
    }
}
