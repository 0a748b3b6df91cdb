//! Reads in bulk which files exist at a commit: 100 paths a call. It uses GraphQL, because REST needs a call for each file.

use std::collections::BTreeMap;

use serde::Deserialize;
use serde_json::json;

use super::branches::unknown_project;
use super::client::Client;
use super::refusal::is_passing;
use super::reply::Reply;
use super::route::{encoded, of_project, with_query};
use crate::forge::git::file_content;
use crate::forge::{EDITED_BYTES_MAX, ExistingFile, FileContent, ForgeError, Kind, PathQuery, ProjectRef};

/// GitLab's largest page.
const PATHS_A_CALL: usize = 100;

const CALL: &str = "read blobs";

const QUERY: &str = "query($project: ID!, $ref: String!, $paths: [String!]!) { project(fullPath: $project) { repository { \
    blobs(ref: $ref, paths: $paths) { nodes { path oid mode } } } } }";

/// Contents exceed GitLab's limit for one GraphQL query, so they are read one by one, this many at a time.
const CONTENTS_AT_ONCE: usize = 4;

pub(super) async fn existing_paths(
    client: &Client,
    project: &ProjectRef,
    commit: &str,
    paths: &[PathQuery],
) -> Result<BTreeMap<String, ExistingFile>, ForgeError> {
    let mut wanted: BTreeMap<&str, bool> = BTreeMap::new();
    for query in paths {
        *wanted.entry(&query.path).or_default() |= query.hash;
    }
    let names: Vec<&str> = wanted.keys().copied().collect();
    let mut project_path = project.path.clone();
    let mut found = BTreeMap::new();
    for chunk in names.chunks(PATHS_A_CALL) {
        for node in read_chunk(client, project, &mut project_path, commit, chunk).await? {
            if let (Some(path), Some(blob_id)) = (node.path, node.oid) {
                // GitLab also lists folders, links and submodules as blobs here; the mode tells them apart.
                let kind = node.mode.as_deref().map(Kind::of_mode).unwrap_or_default();
                found.insert(path, ExistingFile { kind, blob_id, sha256: None });
            }
        }
    }
    let hashed: Vec<String> = found
        .iter()
        .filter(|(path, file)| file.kind == Kind::File && wanted.get(path.as_str()) == Some(&true))
        .map(|(path, _)| path.clone())
        .collect();
    for group in hashed.chunks(CONTENTS_AT_ONCE) {
        let hash = |at: usize| sha256_of(client, project, commit, group.get(at));
        let (first, second, third, fourth) = tokio::join!(hash(0), hash(1), hash(2), hash(3));
        for (path, sha256) in group.iter().zip([first?, second?, third?, fourth?]) {
            if let Some(file) = found.get_mut(path) {
                file.sha256 = sha256;
            }
        }
    }
    Ok(found)
}

/// GraphQL finds a project only by its path. If the path is unknown, the project's number gives the new one.
async fn read_chunk(
    client: &Client,
    project: &ProjectRef,
    path: &mut String,
    commit: &str,
    chunk: &[&str],
) -> Result<Vec<Node>, ForgeError> {
    if let Some(nodes) = ask(client, path, commit, chunk).await? {
        return Ok(nodes);
    }
    if let Some(now) = moved_to(client, project).await?.filter(|now| now != path) {
        *path = now;
        if let Some(nodes) = ask(client, path, commit, chunk).await? {
            return Ok(nodes);
        }
    }
    Err(unknown_project(project))
}

/// The project's current path; `None` if its number is unknown, too.
async fn moved_to(client: &Client, project: &ProjectRef) -> Result<Option<String>, ForgeError> {
    if project.id.is_none() {
        return Ok(None);
    }
    let reply = client.get("read the project", &of_project(project, "")).await?;
    match reply.status {
        200 => Ok(Some(reply.parse::<Named>()?.path_with_namespace)),
        404 => Ok(None),
        _ => Err(reply.unexpected()),
    }
}

async fn sha256_of(client: &Client, project: &ProjectRef, commit: &str, path: Option<&String>) -> Result<Option<String>, ForgeError> {
    let Some(path) = path else { return Ok(None) };
    client.sha256_of("read a file", &raw(project, commit, path)).await.map(Some)
}

/// With `lfs`, GitLab answers with the content of the file instead of the pointer that Git stores.
pub(super) fn raw(project: &ProjectRef, commit: &str, path: &str) -> String {
    with_query(&of_project(project, &format!("repository/files/{}/raw", encoded(path))), &[("ref", commit), ("lfs", "true")])
}

pub(super) async fn read_file(
    client: &Client,
    project: &ProjectRef,
    commit: &str,
    path: &str,
    blob_id: &str,
) -> Result<FileContent, ForgeError> {
    const CALL: &str = "read a file";
    let route = of_project(project, &format!("repository/files/{}/raw", encoded(path)));
    file_content(client.bytes_of(CALL, &with_query(&route, &[("ref", commit)]), EDITED_BYTES_MAX).await?, blob_id)
}

/// `None` if GitLab shows no project with this path.
async fn ask(client: &Client, project_path: &str, commit: &str, paths: &[&str]) -> Result<Option<Vec<Node>>, ForgeError> {
    let body = json!({"query": QUERY, "variables": {"project": project_path, "ref": commit, "paths": paths}});
    nodes_in(&client.graphql(CALL, &body).await?)
}

/// GraphQL answers 200 to a failed query, with an error beside partly null data. So `errors` are checked first.
fn nodes_in(reply: &Reply) -> Result<Option<Vec<Node>>, ForgeError> {
    if !reply.is_success() {
        return Err(reply.unexpected());
    }
    let answer: GraphQl = reply.parse()?;
    if let Some(problems) = answer.errors.filter(|problems| !problems.is_empty()) {
        let detail = problems.into_iter().filter_map(|problem| problem.message).collect::<Vec<_>>().join("; ");
        return Err(if is_passing(&detail) {
            ForgeError::Unreachable { detail }
        } else {
            ForgeError::Unexpected { call: CALL, status: reply.status, detail }
        });
    }
    let Some(project) = answer.found.and_then(|found| found.project) else { return Ok(None) };
    let blobs = project.repository.and_then(|repository| repository.blobs).and_then(|blobs| blobs.nodes);
    // Null without an error is no answer: it does not say that the files are absent.
    let nodes =
        blobs.ok_or_else(|| ForgeError::Unreachable { detail: "the GraphQL answer does not contain the requested blobs".to_owned() })?;
    Ok(Some(nodes.into_iter().flatten().collect()))
}

#[derive(Deserialize)]
struct Named {
    path_with_namespace: String,
}

#[derive(Deserialize)]
struct GraphQl {
    #[serde(default, rename = "data")]
    found: Option<Found>,
    #[serde(default)]
    errors: Option<Vec<Problem>>,
}

#[derive(Deserialize)]
struct Problem {
    #[serde(default)]
    message: Option<String>,
}

#[derive(Deserialize)]
struct Found {
    #[serde(default)]
    project: Option<Project>,
}

#[derive(Deserialize)]
struct Project {
    #[serde(default)]
    repository: Option<Repository>,
}

#[derive(Deserialize)]
struct Repository {
    #[serde(default)]
    blobs: Option<Nodes>,
}

#[derive(Deserialize)]
struct Nodes {
    #[serde(default)]
    nodes: Option<Vec<Option<Node>>>,
}

#[derive(Debug, Deserialize)]
struct Node {
    #[serde(default)]
    path: Option<String>,
    #[serde(default)]
    oid: Option<String>,
    #[serde(default)]
    mode: Option<String>,
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::forge::git::blob_id_of;

    fn answered(body: &str) -> Result<Option<usize>, ForgeError> {
        let reply = Reply { call: CALL, status: 200, body: body.into(), next_page: None, clock: None };
        nodes_in(&reply).map(|nodes| nodes.map(|nodes| nodes.len()))
    }

    #[test]
    fn a_blob_id_equals_the_one_of_git() {
        assert_eq!(blob_id_of(b""), "e69de29bb2d1d6434b8b29ae775ad8c2e48c5391");
        assert_eq!(blob_id_of(b"hello\n"), "ce013625030ba8dba906f756967f9e9ca394464a");
    }

    #[test]
    fn a_failed_graphql_query_is_not_read_as_missing_files() {
        let repository = |inner: &str| format!(r#"{{"data":{{"project":{{"repository":{inner}}}}}}}"#);
        assert_eq!(answered(r#"{"data":{"project":null}}"#), Ok(None));
        assert_eq!(answered(&repository(r#"{"blobs":{"nodes":[null,{"path":"a","oid":"b"}]}}"#)), Ok(Some(1)));
        for nothing in ["null", r#"{"blobs":null}"#, r#"{"blobs":{"nodes":null}}"#] {
            assert!(matches!(answered(&repository(nothing)), Err(ForgeError::Unreachable { .. })), "{nothing}");
        }
        let passing = r#"{"data":{"project":{"repository":{"blobs":null}}},"errors":[{"message":"Timeout on blobs"}]}"#;
        assert!(matches!(answered(passing), Err(ForgeError::Unreachable { .. })));
        assert!(matches!(answered(r#"{"errors":[{"message":"Timeout on validation of query"}]}"#), Err(ForgeError::Unreachable { .. })));
        assert!(matches!(answered(r#"{"errors":[{"message":"Field 'x' doesn't exist"}]}"#), Err(ForgeError::Unexpected { .. })));
    }
}
