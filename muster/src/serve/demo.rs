//! `--demo`: starts a MySQL and a forge (GitLab's stand-in or a real Gitea), so that nothing else is needed.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

use adapters::forge::ForgeKind;
use admit::bearer::Claims;
use anyhow::{Context, Result, ensure};
use api::ops::Outcome;
use api::ops::partitions::SetPartitionAnswer;
use serde::Deserialize;
use serde_json::json;
use servers::gitea::{FORBIDDEN_ROLE, User};
use servers::mysql;
use servers::places;
use servers::sample::{self, PROJECT, SampleForge, TARGET_BRANCH};
use servers::samples::{ApplyJob, Story, fast_time};
use tokio::task::JoinSet;

use super::Server;
use super::sign_in::LOCAL_CALLER;
use crate::environment::variable;
use crate::home;
use crate::screen::tell;

const PIPELINE_TAKES: Duration = Duration::from_secs(2);
const ROUND_EVERY_S: &str = "5";
/// Only a sweep reads the results of the apply job.
const SAMPLES_SWEEP_EVERY_S: &str = "2";
/// A demo takes only these variables. The others may name the database, the forge or the receivers of a real server.
const FROM_ENVIRONMENT: [&str; 4] = ["ROUND_EVERY_S", "SWEEP_EVERY_S", "NOTIFY_FORM", "NOTIFY_EVENTS"];
/// A user who sets one of these would wait in vain for events, so the demo names them.
const IGNORED_RECEIVERS: [&str; 3] = ["NOTIFY_URL", "EVENTS_URL", "EVENTS_QUEUE_URL"];
/// How the server reads the claims of the sample persons.
const CLAIMS: [(&str, &str); 3] = [("PERSON_CLAIM", "sub"), ("OPERATOR_CLAIM", "part"), ("OPERATOR_VALUE", "operator")];

pub struct Demo {
    database_url: String,
    database: Option<mysql::Server>,
    /// Only a demo with samples has one.
    apply_job: Option<ApplyJob>,
    /// Lets `--applied` answer within seconds. Empty without samples.
    ending_pauses: JoinSet<()>,
    forge: Arc<SampleForge>,
    webhook_token: String,
    /// `None`: the demo has no samples.
    story: Option<Story>,
}

/// Starts both servers. If a database is given, no MySQL is started.
pub async fn start(database: Option<&str>, forge: ForgeKind, samples: bool) -> Result<Demo> {
    places::keep_in(home::cache()?);
    let (database_url, server) = match database {
        Some(url) => (url.to_owned(), None),
        None => {
            tell(&format!("Starting MySQL for the demo in {}", places::muster()?.display()));
            let server = mysql::start_durable(mysql::Brand::MySql)
                .await
                .context("the demo cannot start MySQL; give the address of a running MySQL server with --database")?;
            (server.url.clone(), Some(server))
        }
    };
    ensure!(
        !samples || migrations::missing(migrations::options(&database_url, &[])?).await? == migrations::versions(),
        "the samples need a new database, but this one has Muster's tables; create another one, or leave out --database"
    );
    migrations::apply(&database_url).await?;
    let forge = SampleForge::start(forge.key().parse()?, PIPELINE_TAKES).await.context("the demo cannot start its forge")?;
    let forge = Arc::new(forge);
    let story = samples.then(Story::read).transpose()?;
    let apply_job = samples.then(|| ApplyJob::start(Arc::clone(&forge)));
    let ending_pauses = if samples { fast_time::end_pauses(migrations::options(&database_url, &[])?) } else { JoinSet::new() };
    Ok(Demo { database_url, database: server, apply_job, ending_pauses, forge, webhook_token: sample::secret(), story })
}

impl Demo {
    /// Settings of the server, besides those that the user gave.
    pub fn settings(&self, given: BTreeMap<&'static str, String>) -> BTreeMap<&'static str, String> {
        let mut settings = BTreeMap::from([("LISTEN", "127.0.0.1:0".to_owned()), ("ROUND_EVERY_S", ROUND_EVERY_S.to_owned())]);
        settings.extend(FROM_ENVIRONMENT.into_iter().filter_map(|name| Some((name, variable(name)?))));
        settings.extend(given);
        if self.story.is_some() {
            settings.entry("SWEEP_EVERY_S").or_insert_with(|| SAMPLES_SWEEP_EVERY_S.to_owned());
            settings.extend(CLAIMS.map(|(name, value)| (name, value.to_owned())));
        }
        // The demo always uses its own forge.
        settings.remove("GITLAB_URL");
        settings.extend([
            ("ALLOW_NO_SIGN_IN", "true".to_owned()),
            ("DATABASE_URL", self.database_url.clone()),
            ("FORGE", self.forge.kind().key().to_owned()),
            ("FORGE_URL", self.forge.url()),
            ("FORGE_TOKEN", self.forge.token().to_owned()),
            ("WEBHOOK_TOKEN", self.webhook_token.clone()),
        ]);
        settings
    }

    /// The persons between whom a caller can switch. Nothing else gives a server such persons.
    pub fn persons(&self) -> Vec<Claims> {
        self.story.as_ref().map(|story| story.persons.clone()).unwrap_or_default()
    }

    /// Prepares the server for requests, and prints commands to try.
    pub async fn open(&self, server: &Server) -> Result<()> {
        self.forge.send_webhooks(&server.url, &self.webhook_token).await?;
        let commands = if let Some(story) = &self.story {
            story.play(&self.forge, &server.url).await.context("the demo cannot send its samples")?;
            fast_time::make_reviews_due(&migrations::options(&self.database_url, &[])?).await?;
            tell(
                "  Open this address in a browser. Send a burst of deploys there, or switch between an operator, a requester and an approver.",
            );
            tell("  Only this machine can call Muster. A command acts as the operator, unless MUSTER_TOKEN names another person.");
            story.commands.join("\n  ")
        } else {
            Self::create_partition(server).await?;
            "muster grant alice@example.com billing-db --role reader --wait\n  muster status".to_owned()
        };
        for name in IGNORED_RECEIVERS.into_iter().filter(|name| variable(name).is_some()) {
            tell(&format!("  The demo ignores {name}, because it may name a real receiver. --notify gives the demo a chat."));
        }
        home::note_demo(&server.url)?;
        let destination = self.destination();
        tell(&format!(
            "  Muster merges requests into {destination}\n\nTry in another terminal:\n  {commands}\n\nPress Ctrl-C to stop the demo."
        ));
        Ok(())
    }

    async fn create_partition(server: &Server) -> Result<()> {
        let partition = json!({
            "action": "set_partition",
            "actor": LOCAL_CALLER,
            "reason": "the demo needs a partition",
            "partition": "default",
            "project": PROJECT,
            "target_branch": TARGET_BRANCH,
            "path_template": "access/{target_key}/{subject_id}.json",
            "allowed_prefixes": ["access/"],
        });
        let answer = ops::handle(&server.background.relay(), partition, Instant::now() + super::background::INVOCATION).await;
        let answer = answer.map_err(|error| anyhow::anyhow!("cannot create the demo's partition: {error}"))?;
        let outcome = SetPartitionAnswer::deserialize(&answer).map(|typed| typed.outcome);
        ensure!(matches!(outcome, Ok(Outcome::Done | Outcome::Already)), "the demo's partition was refused: {answer}");
        Ok(())
    }

    /// Where a person sees what has merged.
    fn destination(&self) -> String {
        match &*self.forge {
            SampleForge::StandIn { stand_in, .. } => stand_in.repository().display().to_string(),
            SampleForge::Gitea { repository, server, .. } => format!(
                "{url} on {}. Its CI refuses the role {FORBIDDEN_ROLE}.\n  Pull requests: {url}/pulls?state=all\n  \
                 To push or close, sign in as {} with the password {}",
                self.forge.name(),
                User::Person.name(),
                server.password,
                url = repository.url(),
            ),
        }
    }

    pub async fn end(mut self) -> Result<()> {
        home::forget_demo();
        self.ending_pauses.shutdown().await;
        if let Some(job) = self.apply_job {
            job.stop().await;
        }
        Arc::into_inner(self.forge).context("the apply job still uses the forge")?.stop().await?;
        match self.database {
            Some(server) => server.stop().await,
            None => Ok(()),
        }
    }
}
