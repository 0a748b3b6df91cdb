//! What the failed checks of a commit have said: their texts and annotations, and the logs of GitHub Actions. The page of a status is
//! never read.

use reqwest::header::{AUTHORIZATION, HeaderMap, HeaderValue};
use serde_json::Value;

use super::calls::API_VERSION;
use super::repository::Repository;
use crate::forge::http::client::logs::JOBS_MAX;
use crate::forge::http::encoding::encoded_path;
use crate::forge::{ForgeResult, JobOutput};

const OUTPUT: &str = "query Output($owner: String!, $name: String!, $commit: GitObjectID!, $after: String) { \
    repository(owner: $owner, name: $name) { object(oid: $commit) { ... on Commit { statusCheckRollup { \
    contexts(first: 100, after: $after) { pageInfo { hasNextPage endCursor } nodes { __typename \
    ... on StatusContext { context description } \
    ... on CheckRun { databaseId name conclusion title summary annotations(first: 30) { nodes { annotationLevel path message } } } \
    } } } } } } }";

fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_default()
}

fn messages(node: &Value) -> String {
    let failures = node["annotations"]["nodes"].as_array().into_iter().flatten().filter(|one| one["annotationLevel"] == "FAILURE");
    let annotations = failures.map(|one| format!("{}: {}", text(&one["path"]), text(&one["message"]).replace('\n', " ")));
    [text(&node["description"]).to_owned(), text(&node["title"]).to_owned()].into_iter().chain(annotations).collect::<Vec<_>>().join("\n")
}

impl Repository<'_> {
    pub async fn job_output(&self, commit: &str) -> ForgeResult<Vec<JobOutput>> {
        let checks = self.checks(commit, &self.rules().await?.checks).await?.of_merge(self.project);
        let nodes = self.contexts("read the output of the checks", OUTPUT, commit).await?;
        let mut all = Vec::new();
        for check in checks.failed().take(JOBS_MAX) {
            let same = nodes
                .iter()
                .filter(|node| node["context"] == check.name || (node["name"] == check.name && node["conclusion"] == "FAILURE"));
            let node = same.max_by_key(|node| node["databaseId"].as_u64()).unwrap_or(&Value::Null);
            // A job of Actions has the id of its check run. Other Apps have no log, but may write a summary.
            let log = match node["databaseId"].as_u64() {
                Some(job) if check.run.is_some() => self.log(job).await?,
                _ => text(&node["summary"]).to_owned(),
            };
            all.push(JobOutput { name: check.name.clone(), url: check.url.clone(), messages: messages(node), log });
        }
        Ok(all)
    }

    async fn log(&self, job: u64) -> ForgeResult<String> {
        let mut headers = HeaderMap::new();
        headers.insert(AUTHORIZATION, self.github.token(self.project).await?);
        headers.insert("x-github-api-version", HeaderValue::from_static(API_VERSION));
        let path = format!("{}repos/{}/actions/jobs/{job}/logs", self.github.roots.rest, encoded_path(&self.settings.name_with_owner));
        Ok(self.github.client.log_at(&path, headers).await)
    }
}
