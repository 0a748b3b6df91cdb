//! The local Gitea and its CI program, on which the other tests rely.

use anyhow::Result;
use local::gitea::{Ci, Gitea, Server, TARGET_BRANCH, User};
use serde_json::{Value, json};

#[tokio::test]
async fn ci_checks_each_head_once_and_gitea_shows_the_result() -> Result<()> {
    let repository = Gitea::from_environment()?.repository(&[("a b/ann.yaml", "role: reader\n"), ("ben.json", "{")]).await?;
    let mut ci = Ci::new(&repository);
    let state = async || repository.call(User::Muster, "GET", "/commits/main/status", Value::Null).await?.ok();
    assert!(ci.pass().await?[0].problems[0].starts_with("ben.json: invalid JSON"));
    assert_eq!(state().await?["state"], "failure");

    repository.push(TARGET_BRANCH, "Mend", &[("a b/ann.yaml", Some("role: writer\n")), ("ben.json", None)]).await?;
    assert_eq!((ci.pass().await?.len(), ci.pass().await?.len()), (1, 0));
    assert_eq!(state().await?["state"], "success");
    assert_eq!(repository.file(TARGET_BRANCH, "a b/ann.yaml").await?.as_deref(), Some("role: writer\n"));
    Ok(())
}

#[tokio::test]
async fn a_killed_server_returns_with_its_rules_and_leaves_no_files() -> Result<()> {
    let mut server = Server::start().await?;
    let repository = server.gitea.repository(&[]).await?;
    let push = json!({ "branch": TARGET_BRANCH, "content": "" });
    server.kill().await?;
    assert!(repository.pull_requests().await.is_err());

    server.restart().await?;
    assert_eq!(repository.call(User::Muster, "POST", "/contents/a", push.clone()).await?.status, 403);
    assert_eq!(repository.call(User::Person, "POST", "/contents/a", push).await?.status, 201);
    server.stop().await?;
    assert!(!repository.path().exists());
    Ok(())
}
