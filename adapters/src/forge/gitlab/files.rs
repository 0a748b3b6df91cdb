//! Reads which files exist at a commit, and their texts. For many files it uses GraphQL, because REST needs a call for each file.

use std::collections::{BTreeMap, BTreeSet};

use futures_util::future::try_join_all;
use serde::Deserialize;
use serde_json::{Value, json};

use super::branches::unknown_project;
use super::client::Client;
use super::refusal::is_passing;
use super::reply::Reply;
use super::route::{encoded, of_project, with_query};
use crate::forge::git::file_content;
use crate::forge::{EDITED_BYTES_MAX, ExistingFile, FileContent, ForgeError, ForgeResult, Kind, PathQuery, ProjectRef};

/// GitLab's largest page.
const PATHS_A_CALL: usize = 100;

const CALL: &str = "read blobs";
const READ_FILE: &str = "read a file";

/// The texts of more files exceed GitLab's limit for the complexity of a query.
pub(super) const TEXTS_A_CALL: usize = 50;
/// GraphQL does not give the content of a file in Git LFS, so the files for hashes are read one by one, this many at a time.
const HASHES_AT_ONCE: usize = 4;

pub(super) async fn existing_paths(
    client: &Client,
    project: &ProjectRef,
    commit: &str,
    paths: &[PathQuery],
) -> ForgeResult<BTreeMap<String, ExistingFile>> {
    let names = Vec::from_iter(paths.iter().map(|query| query.path.as_str()).collect::<BTreeSet<_>>());
    let mut project_path = project.path.clone();
    let mut found = BTreeMap::new();
    for chunk in names.chunks(PATHS_A_CALL) {
        for node in blobs(client, project, &mut project_path, commit, chunk, "path oid mode").await? {
            if let (Some(path), Some(blob_id)) = (node.path, node.oid) {
                // GitLab also lists folders, links and submodules as blobs here; the mode tells them apart.
                let kind = node.mode.as_deref().map(Kind::of_mode).unwrap_or_default();
                found.insert(path, ExistingFile { kind, blob_id, sha256: None });
            }
        }
    }
    let wanted: BTreeSet<&String> = paths.iter().filter(|query| query.hash).map(|query| &query.path).collect();
    let hashed = found.iter_mut().filter(|(path, file)| file.kind == Kind::File && wanted.contains(path));
    let mut hashed: Vec<(String, &mut ExistingFile)> = hashed.map(|(path, file)| (raw(project, commit, path), file)).collect();
    for group in hashed.chunks_mut(HASHES_AT_ONCE) {
        let reads: Vec<_> = group.iter().map(|(route, _)| client.sha256_of(READ_FILE, route)).collect();
        let hashes = try_join_all(reads).await?;
        group.iter_mut().zip(hashes).for_each(|((_, file), hash)| file.sha256 = Some(hash));
    }
    Ok(found)
}

pub(super) async fn read_many(client: &Client, project: &ProjectRef, commit: &str, files: &[(String, String)]) -> ForgeResult<Vec<String>> {
    let paths: Vec<&str> = files.iter().map(|(path, _)| path.as_str()).collect();
    let nodes = blobs(client, project, &mut project.path.clone(), commit, &paths, "rawBlob").await?;
    Ok(nodes.into_iter().filter_map(|node| node.raw_blob).collect())
}

/// These fields of the paths that exist. GraphQL finds a project only by its path. If no project or another one has the path `name`,
/// the project's number gives the new one.
async fn blobs(
    client: &Client,
    project: &ProjectRef,
    name: &mut String,
    commit: &str,
    paths: &[&str],
    fields: &str,
) -> ForgeResult<Vec<Node>> {
    let query = format!(
        "query($project: ID!, $ref: String!, $paths: [String!]!) {{ project(fullPath: $project) {{ id repository {{ \
         blobs(ref: $ref, paths: $paths) {{ nodes {{ {fields} }} }} }} }} }}"
    );
    let body = |name: &str| json!({ "query": query, "variables": { "project": name, "ref": commit, "paths": paths } });
    if let Some(nodes) = nodes_in(&client.graphql(CALL, &body(name)).await?, project.id)? {
        return Ok(nodes);
    }
    *name = moved_to(client, project).await?.filter(|now| now != name).ok_or_else(|| unknown_project(project))?;
    nodes_in(&client.graphql(CALL, &body(name)).await?, project.id)?.ok_or_else(|| unknown_project(project))
}

/// The project's current path; `None` if its number is unknown, too.
async fn moved_to(client: &Client, project: &ProjectRef) -> ForgeResult<Option<String>> {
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

/// With `lfs`, GitLab answers with the content of the file instead of the pointer that Git stores.
pub(super) fn raw(project: &ProjectRef, commit: &str, path: &str) -> String {
    with_query(&of_project(project, &format!("repository/files/{}/raw", encoded(path))), &[("ref", commit), ("lfs", "true")])
}

pub(super) async fn read_file(client: &Client, project: &ProjectRef, commit: &str, path: &str, blob_id: &str) -> ForgeResult<FileContent> {
    let route = of_project(project, &format!("repository/files/{}/raw", encoded(path)));
    file_content(client.bytes_of(READ_FILE, &with_query(&route, &[("ref", commit)]), EDITED_BYTES_MAX).await?, blob_id)
}

/// GraphQL answers 200 to a failed query, with an error beside partly null data. So `errors` are checked first.
/// `None`: GitLab shows no project with this path, or one with another number.
fn nodes_in(reply: &Reply, project_id: Option<u64>) -> ForgeResult<Option<Vec<Node>>> {
    if !reply.is_success() {
        return Err(reply.unexpected());
    }
    let mut answer: Value = reply.parse()?;
    if let Some(problems) = answer["errors"].as_array().filter(|problems| !problems.is_empty()) {
        let detail = problems.iter().filter_map(|problem| problem["message"].as_str()).collect::<Vec<_>>().join("; ");
        return Err(if is_passing(&detail) {
            ForgeError::unreachable(detail)
        } else {
            ForgeError::Unexpected { call: CALL, status: reply.status, detail }
        });
    }
    let Some(project) = answer.pointer_mut("/data/project").filter(|project| !project.is_null()) else { return Ok(None) };
    // A new project can take the old path. For its empty repository, GitLab answers that no file exists at any commit.
    if project_id.is_some_and(|id| project["id"] != format!("gid://gitlab/Project/{id}")) {
        return Ok(None);
    }
    let nodes = project.pointer_mut("/repository/blobs/nodes").and_then(|nodes| Vec::<Option<Node>>::deserialize(nodes.take()).ok());
    // Null without an error is no answer: it does not say that the files are absent.
    let nodes = nodes.ok_or_else(|| ForgeError::unreachable("the GraphQL answer does not contain the requested blobs".into()))?;
    Ok(Some(nodes.into_iter().flatten().collect()))
}

#[derive(Deserialize)]
struct Named {
    path_with_namespace: String,
}

#[derive(Debug, Deserialize)]
#[serde(rename_all = "camelCase")]
struct Node {
    path: Option<String>,
    oid: Option<String>,
    mode: Option<String>,
    raw_blob: Option<String>,
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::forge::git::blob_id_of;

    fn answered(body: &str) -> ForgeResult<Option<usize>> {
        let reply = Reply { call: CALL, status: 200, body: body.into(), next_page: None, clock: None };
        nodes_in(&reply, None).map(|nodes| nodes.map(|nodes| nodes.len()))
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
