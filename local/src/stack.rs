//! Starts and connects everything that Muster needs: database, cloud, forge, and the deployed template.

use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, Result, bail, ensure};
use serde_json::{Value, json};
use servers::sample::{Kind, SampleForge};
pub use servers::sample::{PROJECT, PROJECT_ID, TARGET_BRANCH, secret, start_stand_in};
use servers::samples::ApplyJob;

use crate::cloud::{Cloud, Roles};
use crate::functions::{FUNCTIONS, READS};
use crate::gitlab::StandIn;
use crate::places;
use crate::progress::say;
use crate::{environment, migrations, mysql};

/// Name of the deployed stack; every function's name starts with it.
const STACK: &str = "muster";
/// The caller of a call without a token, and the only operator. Any other person's token is that person's name.
pub const DEVELOPER: &str = "developer@localhost";
/// The webhooks in `events/` are signed with it. It protects nothing, because the local stack lets every caller in.
const WEBHOOK_TOKEN: &str = "local-webhook-token";
/// Duration of a pipeline in the stand-in.
const PIPELINE_TAKES: Duration = Duration::from_millis(800);

/// A running stack. Its servers end when this is dropped or its process dies.
pub struct Stack {
    pub cloud: Cloud,
    pub forge: Forge,
    /// Root of the HTTP API, without a slash at its end. It contains a `$`, so quote it in a shell.
    pub api: String,
    pub database_url: String,
    /// Outputs of the template.
    outputs: Value,
    apply_job: Option<ApplyJob>,
    database: Option<mysql::Server>,
}

/// The forge on which requests land.
pub struct Forge {
    pub url: String,
    token: String,
    kind: Kind,
    /// `None`: a variable names the server.
    own: Option<Arc<SampleForge>>,
}

/// The servers before the deployment.
struct Servers {
    cloud: Cloud,
    forge: Forge,
    database_url: String,
    database: Option<mysql::Server>,
}

impl Stack {
    /// Starts all servers, and deploys the functions that `binaries` builds (a folder of `NAME/bootstrap`) at the
    /// same time. FORGE chooses the forge. DATABASE_URL, AWS_ENDPOINT_URL or FORGE_URL replaces the server of its kind.
    ///
    /// # Errors
    /// If any part does not start; the parts that had started end.
    pub async fn start(binaries: impl Future<Output = Result<std::path::PathBuf>>, roles: Roles) -> Result<Self> {
        let kind = environment::variable("FORGE").unwrap_or_default().parse()?;
        let (folder, servers) = tokio::try_join!(binaries, Servers::start(roles, kind))?;
        servers.deploy(&folder).await
    }

    /// The deployed name of one of [`FUNCTIONS`].
    #[must_use]
    pub fn function(&self, name: &str) -> String {
        format!("{STACK}-{name}")
    }

    /// The stand-in, with all actions of a person or a test.
    ///
    /// # Errors
    /// If the stack uses another forge.
    pub fn stand_in(&self) -> Result<&StandIn> {
        match self.own_forge()? {
            SampleForge::StandIn { stand_in, .. } => Ok(stand_in),
            SampleForge::Gitea { .. } => bail!("this needs the stand-in for GitLab: unset FORGE"),
        }
    }

    /// The forge that this stack has started.
    ///
    /// # Errors
    /// If a variable named a running forge.
    pub fn own_forge(&self) -> Result<&SampleForge> {
        let own = self.forge.own.as_deref();
        own.context("the demo needs its own forge, whose CI it controls: unset FORGE_URL and GITLAB_URL (`make watch` takes them)")
    }

    /// Whether this stack has started the database.
    #[must_use]
    pub fn has_own_database(&self) -> bool {
        self.database.is_some()
    }

    /// Starts the job that `--applied` waits for, if this stack has started the forge.
    pub fn start_apply_job(&mut self) {
        self.apply_job = self.forge.own.clone().map(ApplyJob::start);
    }

    /// One output of the template.
    ///
    /// # Errors
    /// If the template has no such output.
    pub fn output(&self, name: &str) -> Result<&str> {
        self.outputs[name].as_str().with_context(|| format!("template.yaml has no output {name}"))
    }

    /// The functions' log lines since the Unix time `since_ms`. A line appears only after its call has ended.
    ///
    /// # Errors
    /// If the local cloud does not answer.
    pub async fn logs(&self, since_ms: u64) -> Result<Vec<String>> {
        let names: Vec<String> = FUNCTIONS.into_iter().chain([READS]).map(|name| self.function(name)).collect();
        let answer = self.cloud.ask("logs", &json!({ "functions": names, "since_ms": since_ms })).await?;
        let lines = answer["lines"].as_array().cloned().unwrap_or_default();
        Ok(lines
            .iter()
            .map(|line| format!("{}: {}", line["function"].as_str().unwrap_or("?"), line["text"].as_str().unwrap_or("?")))
            .collect())
    }

    /// Stops everything, and waits for its end.
    ///
    /// # Errors
    /// If waiting for the end of a server fails.
    pub async fn stop(self) -> Result<()> {
        // The functions first, because they use the other servers.
        if !self.cloud.is_ours() {
            self.cloud.ask("delete", &json!({ "stack": STACK })).await?;
        }
        self.cloud.stop().await?;
        if let Some(job) = self.apply_job {
            job.stop().await;
        }
        if let Some(forge) = self.forge.own {
            Arc::into_inner(forge).context("the apply job still uses the forge")?.stop().await?;
        }
        match self.database {
            Some(server) => server.stop().await,
            None => Ok(()),
        }
    }
}

impl Servers {
    async fn start(roles: Roles, kind: Kind) -> Result<Self> {
        let (database, cloud, forge) = tokio::try_join!(start_database(), start_cloud(roles), start_forge(kind))?;
        let (database_url, database) = database;
        Ok(Self { cloud, forge, database_url, database })
    }

    async fn deploy(self, binaries: &Path) -> Result<Stack> {
        let wanted = json!({
            "stack": STACK,
            "template": places::checkout().join("template.yaml"),
            "functions": binaries,
            "parameters": {
                "Stage": "local",
                "DatabaseUrl": self.database_url,
                "Forge": self.forge.kind.key(),
                "ForgeUrl": self.forge.url,
                "ForgeToken": self.forge.token,
                "WebhookToken": WEBHOOK_TOKEN,
                "DevPrincipal": DEVELOPER,
                "PersonClaim": "sub",
                "OperatorClaim": "sub",
                "OperatorValue": DEVELOPER,
            },
        });
        let deployed = self.cloud.ask("deploy", &wanted).await.context("template.yaml cannot be deployed")?;
        let outputs = deployed["outputs"].clone();
        let id = outputs["ApiId"].as_str().context("template.yaml has no output ApiId")?;
        let api = format!("{}/_aws/execute-api/{id}/$default", self.cloud.endpoint);
        if let Some(forge) = &self.forge.own {
            forge.send_webhooks(&api, WEBHOOK_TOKEN).await?;
        }
        say(format!("template.yaml deployed as the stack `{STACK}`: functions, API, queues, schedules"));
        Ok(Stack {
            cloud: self.cloud,
            forge: self.forge,
            api,
            database_url: self.database_url,
            outputs,
            apply_job: None,
            database: self.database,
        })
    }
}

async fn start_database() -> Result<(String, Option<mysql::Server>)> {
    let (url, server) = match environment::variable("DATABASE_URL") {
        Some(url) => {
            say("database: the one that DATABASE_URL names");
            (url, None)
        }
        None => {
            let server = mysql::start(mysql::Brand::MySql).await?;
            say(format!("MySQL {} answers", server.version));
            (server.url.clone(), Some(server))
        }
    };
    let applied = migrations::apply(&url).await?;
    say(format!("schema: {} migrations applied", applied.len()));
    Ok((url, server))
}

async fn start_cloud(roles: Roles) -> Result<Cloud> {
    let cloud = Cloud::start(roles).await?;
    say(format!("MiniStack, the local cloud, answers on {}", cloud.endpoint));
    Ok(cloud)
}

async fn start_forge(kind: Kind) -> Result<Forge> {
    for prefix in ["FORGE", "GITLAB"] {
        let Some(url) = environment::variable(&format!("{prefix}_URL")) else { continue };
        ensure!(prefix == "FORGE" || kind == Kind::GitLab, "FORGE is {}, but GITLAB_URL is set: unset one of them", kind.key());
        let token = environment::variable(&format!("{prefix}_TOKEN"))
            .with_context(|| format!("{prefix}_URL is set but {prefix}_TOKEN is not: it takes an access token of that forge"))?;
        say(format!("forge: {url}, whose webhooks do not reach this machine; the sweep asks it each minute"));
        return Ok(Forge { url, token, kind, own: None });
    }
    let forge = SampleForge::start(kind, PIPELINE_TAKES).await?;
    say(format!("{} serves {PROJECT} on {}", forge.name(), forge.url()));
    Ok(Forge { url: forge.url(), token: forge.token().to_owned(), kind, own: Some(Arc::new(forge)) })
}
