//! `--demo`: starts a MySQL and a GitLab stand-in in a folder of the user's cache, so that nothing else is needed.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use serde_json::json;
use servers::gitlab::{StandIn, Webhook};
use servers::mysql;
use servers::places::{self, RunFolder};
use servers::sample::{self, PROJECT, TARGET_BRANCH};

use super::Server;
use super::sign_in::LOCAL_CALLER;
use crate::home;
use crate::screen::tell;

const PIPELINE_TAKES: Duration = Duration::from_secs(2);
const ROUND_EVERY_S: &str = "5";

pub struct Demo {
    database_url: String,
    database: Option<mysql::Server>,
    forge: StandIn,
    token: String,
    webhook_token: String,
    _repository: RunFolder,
}

/// Starts both servers. If a database is given, no MySQL is started.
pub async fn start(database: Option<&str>) -> Result<Demo> {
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
    migrations::apply(&database_url).await?;
    let (forge, repository, token) = sample::start_stand_in(PIPELINE_TAKES).await?;
    Ok(Demo { database_url, database: server, forge, token, webhook_token: sample::secret(), _repository: repository })
}

impl Demo {
    /// Settings of the server, besides those that the user gave.
    pub fn settings(&self, given: BTreeMap<&'static str, String>) -> BTreeMap<&'static str, String> {
        let mut settings = BTreeMap::from([("LISTEN", "127.0.0.1:0".to_owned()), ("ROUND_EVERY_S", ROUND_EVERY_S.to_owned())]);
        settings.extend(given);
        settings.extend([
            ("STAGE", "local".to_owned()),
            ("DATABASE_URL", self.database_url.clone()),
            ("GITLAB_URL", self.forge.url()),
            ("GITLAB_TOKEN", self.token.clone()),
            ("WEBHOOK_TOKEN", self.webhook_token.clone()),
        ]);
        settings
    }

    /// Creates the partition for requests, and prints commands to try.
    pub async fn open(&self, server: &Server) -> Result<()> {
        self.forge.set_webhook(Some(Webhook { url: format!("{}/webhooks/gitlab", server.url), secret: self.webhook_token.clone() }));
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
        let answer = ops::handle(&server.works.relay, partition, Instant::now() + super::works::INVOCATION).await;
        let answer = answer.map_err(|error| anyhow::anyhow!("cannot create the demo's partition: {error}"))?;
        ensure!(answer["outcome"] == "done" || answer["outcome"] == "already", "the demo's partition was refused: {answer}");
        home::note_demo(&server.url)?;
        tell(&format!(
            "  Muster merges requests into {}\n\nTry in another terminal:\n  muster grant alice@example.com billing-db --role reader --wait\n  \
             muster status\n\nPress Ctrl-C to stop the demo.",
            self.forge.repository().display()
        ));
        Ok(())
    }

    pub async fn end(self) -> Result<()> {
        home::forget_demo();
        self.forge.stop().await;
        match self.database {
            Some(server) => server.stop().await,
            None => Ok(()),
        }
    }
}
