//! The end of the demo: its result, and the addresses for more.

use anyhow::{Context, Result, ensure};
use local::gitea::User;
use local::progress::{heading, say};
use local::rounds;
use local::stack::{Stack, TARGET_BRANCH};
use serde_json::Value;
use servers::sample::SampleForge;

use crate::caller::Caller;
use crate::shell;

/// Shows the rounds, and checks that the target branch has the requested files.
pub async fn show_result(stack: &Stack, landed: &[&str], absent: &[&str]) -> Result<()> {
    let batches = read_batches(&Caller::of(&stack.api)?).await?;
    heading("the result: one merge request for each round");
    println!("{}", rounds::table(&batches));

    let tree = stack.own_forge()?.git(&["ls-tree", "-r", "--name-only", TARGET_BRANCH]).await?;
    // The path template percent-encodes characters that file names should not contain.
    let tree: Vec<String> = tree.lines().map(|path| path.replace("%40", "@")).collect();
    for path in landed {
        ensure!(tree.iter().any(|found| found == path), "{path} is not on {TARGET_BRANCH}: {tree:?}");
    }
    for path in absent {
        ensure!(!tree.iter().any(|found| found == path), "{path} is on {TARGET_BRANCH} and must not be");
    }
    println!();
    say(format!("{TARGET_BRANCH} holds exactly what was granted: {} files, none of the revoked or refused", landed.len()));
    Ok(())
}

/// The batches with their members, oldest first.
async fn read_batches(caller: &Caller) -> Result<Vec<Value>> {
    let page = caller.get("/batches").await?;
    let listed = page["batches"].as_array().with_context(|| format!("no batches in {page}"))?;

    // The list does not have the members.
    let mut batches = Vec::new();
    for batch in listed.iter().rev() {
        let id = batch["batch_id"].as_str().with_context(|| format!("no batch_id in {batch}"))?;
        batches.push(caller.get(&format!("/batches/{id}")).await?);
    }
    Ok(batches)
}

/// The addresses, shown as soon as all servers answer.
pub fn tell_addresses(stack: &Stack) {
    say(format!("the API:         {}", stack.api));
    say(format!("the forge:       {}", stack.forge.url));
    say(format!("the local cloud: {}", stack.cloud.endpoint));
}

/// Shows what a user can try next.
pub fn show_addresses(stack: &Stack) -> Result<()> {
    let api = &stack.api;
    let repository = match stack.own_forge()? {
        SampleForge::StandIn { stand_in, .. } => format!("git --git-dir {} log --stat {TARGET_BRANCH}", stand_in.repository().display()),
        SampleForge::Gitea { repository, server, .. } => format!(
            "git clone {url}.git\n  pull requests:    {url}/pulls?state=all\n  to push or close: sign in as {} with the password {}",
            User::Person.name(),
            server.password,
            url = repository.url(),
        ),
    };
    heading("it is all yours (rounds and sweeps run each minute; Ctrl-C ends everything)");
    println!(
        "
  a request of your own, then its state:
    curl -sS -H 'Idempotency-Key: mine-1' -H 'Content-Type: application/json' \\
      -d '{{\"subject_id\":\"me@example.com\",\"target_key\":\"core\",\"action\":\"grant\",
          \"change\":{{\"edits\":[{{\"path\":\"teams/core.yaml\",\"at\":[\"members\"],\"add\":\"me@example.com\"}}]}}}}' \\
      '{api}/requests'
    curl -sS '{api}/requests?subject=me@example.com'
  a round now, instead of within a minute:
    curl -sS -d '{{}}' {cloud}/2015-03-31/functions/{claim_round}/invocations
  everything that waits or runs:
    curl -sS '{api}/status'
  the page:         {api}/
  the forge:        {forge}
  the repository:   {repository}
  the database:     {database}
  the local cloud:  aws --endpoint-url {cloud} --region eu-west-1 …  (credentials test/test)
",
        cloud = stack.cloud.endpoint,
        claim_round = stack.function("claim-round"),
        forge = stack.forge.url,
        database = stack.database_url,
    );
    shell::offer(stack)
}
