//! `POST /api/graphql`: answers which blobs a commit has at given paths, and refuses every other query with an error.

use std::{collections::HashMap, sync::Arc};

use axum::{
    body::Bytes,
    extract::State,
    http::{HeaderMap, StatusCode},
    response::{IntoResponse, Response},
};
use graphql_parser::query::{self, Definition, OperationDefinition, Selection, Type, Value as Given, parse_query};
use serde::Deserialize;
use serde_json::{Map, Value, json};

use super::{app::App, errors::ok, params::authorize, tree::Listed};

type Field = query::Field<'static, String>;
type Fields = query::SelectionSet<'static, String>;

/// Page size of a GitLab connection; a query for more paths is refused.
const MOST_PATHS: usize = 100;

/// GitLab's limit for the cost of a signed-in user's query, and the cost of a path without and with its content, in thousandths.
const MOST_COMPLEXITY: usize = 250_000;
const OF_A_PATH: usize = 2_173;
const OF_A_CONTENT: usize = 4_360;

/// Why a query has no answer: GraphQL's `errors`, or a fault of the stand-in.
enum Refusal {
    Query(String),
    Fault(anyhow::Error),
}

impl From<anyhow::Error> for Refusal {
    fn from(error: anyhow::Error) -> Self {
        Self::Fault(error)
    }
}

type Answer<T = Value> = Result<T, Refusal>;

fn refuse<T>(text: impl Into<String>) -> Answer<T> {
    Err(Refusal::Query(text.into()))
}

pub(crate) async fn answer(State(app): State<Arc<App>>, headers: HeaderMap, body: Bytes) -> Response {
    if authorize(&app, &headers).is_err() {
        return (StatusCode::UNAUTHORIZED, axum::Json(json!({ "errors": [{ "message": "Invalid token" }] }))).into_response();
    }
    match run(&app, &body).await {
        Ok(data) => ok(json!({ "data": data })),
        Err(Refusal::Query(text)) => ok(json!({ "errors": [{ "message": text }] })),
        Err(Refusal::Fault(error)) => {
            tracing::error!(error = format!("{error:#}"), "the GitLab stand-in failed inside a GraphQL query");
            let body = json!({ "errors": [{ "message": "Internal server error" }] });
            (StatusCode::INTERNAL_SERVER_ERROR, axum::Json(body)).into_response()
        }
    }
}

#[derive(Deserialize)]
struct Asked {
    query: String,
    #[serde(default)]
    variables: Map<String, Value>,
}

async fn run(app: &App, body: &[u8]) -> Answer {
    let Ok(asked) = serde_json::from_slice::<Asked>(body) else { return refuse("No query string was present") };
    let document = parse_query::<String>(&asked.query).map_err(|error| Refusal::Query(format!("Parse error: {error}")))?.into_static();
    let [Definition::Operation(OperationDefinition::Query(query))] = &document.definitions[..] else {
        return refuse("Only one operation is answered here, and it must be a query");
    };
    let mut scope = Scope { app, variables: declared(query, asked.variables)?, cost: 0 };
    let mut found = Map::new();
    for project in only("project", &query.selection_set, "Query")? {
        let path = scope.argument(project, "fullPath")?;
        let id = project_id(app, path.as_str().unwrap_or_default());
        let mut members = Map::new();
        for field in fields(&project.selection_set)? {
            let value = match field.name.as_str() {
                "id" => json!(id.map(|id| format!("gid://gitlab/Project/{id}"))),
                "repository" => {
                    let mut all = Map::new();
                    for blobs in only("blobs", &field.selection_set, "Repository")? {
                        all.insert(key(blobs), scope.blobs(blobs, id).await?);
                    }
                    Value::Object(all)
                }
                other => return no_field(other, "Project"),
            };
            members.insert(key(field), value);
        }
        found.insert(key(project), if id.is_some() { Value::Object(members) } else { Value::Null });
    }
    Ok(Value::Object(found))
}

/// The number of the project that has this path now.
fn project_id(app: &App, path: &str) -> Option<u64> {
    let world = app.world();
    if path == app.path(&world) {
        return Some(app.project.id);
    }
    let is_successor = world.knobs.old_path_is_taken && path == app.project.path;
    is_successor.then_some(app.project.id + 1)
}

/// The values of the variables that the query declares.
fn declared(query: &query::Query<'static, String>, mut given: Map<String, Value>) -> Answer<HashMap<String, Value>> {
    let value = |variable: &query::VariableDefinition<'static, String>| {
        let value = given.remove(&variable.name).unwrap_or_default();
        if value.is_null() && matches!(variable.var_type, Type::NonNullType(_)) {
            return refuse(format!("Variable ${} of type {} was provided invalid value", variable.name, variable.var_type));
        }
        Ok((variable.name.clone(), value))
    };
    query.variable_definitions.iter().map(value).collect()
}

/// The fields of a selection, if all of them have the supported name.
fn only<'s>(name: &str, selection: &'s Fields, kind: &str) -> Answer<Vec<&'s Field>> {
    let fields = fields(selection)?;
    match fields.iter().find(|field| field.name != name) {
        Some(other) => no_field(&other.name, kind),
        None => Ok(fields),
    }
}

fn fields(selection: &Fields) -> Answer<Vec<&Field>> {
    let items = selection.items.iter().map(|item| match item {
        Selection::Field(field) => Ok(field),
        Selection::FragmentSpread(_) | Selection::InlineFragment(_) => refuse("Fragments are not answered here"),
    });
    items.collect()
}

fn no_field<T>(field: &str, kind: &str) -> Answer<T> {
    refuse(format!("Field '{field}' doesn't exist on type '{kind}'"))
}

/// The name of a field in the answer.
fn key(field: &Field) -> String {
    field.alias.as_ref().unwrap_or(&field.name).clone()
}

struct Scope<'a> {
    app: &'a App,
    variables: HashMap<String, Value>,
    /// Cost of all fields so far, in thousandths of GitLab's points.
    cost: usize,
}

impl Scope<'_> {
    fn argument(&self, field: &Field, name: &str) -> Answer {
        match field.arguments.iter().find(|(known, _)| *known == name) {
            Some((_, Given::Variable(variable))) => match self.variables.get(variable) {
                Some(value) => Ok(value.clone()),
                None => refuse(format!("Variable ${variable} is used but not declared")),
            },
            Some((_, Given::String(text))) => Ok(json!(text)),
            _ => refuse(format!("Field '{}' is missing required arguments: {name}", field.name)),
        }
    }

    async fn blobs(&mut self, field: &Field, project_id: Option<u64>) -> Answer {
        let reference = self.argument(field, "ref")?;
        let paths = self.argument(field, "paths")?;
        let paths: Vec<&str> = paths.as_array().into_iter().flatten().filter_map(Value::as_str).collect();
        if paths.len() > MOST_PATHS {
            return refuse(format!("paths: at most {MOST_PATHS} paths can be asked for at once, {} were given", paths.len()));
        }
        let nodes = only("nodes", &field.selection_set, "RepositoryBlobConnection")?;
        let wanted = nodes.iter().map(|nodes| fields(&nodes.selection_set)).collect::<Answer<Vec<_>>>()?.concat();
        if let Some(other) = wanted.iter().find(|field| !["path", "oid", "mode", "rawBlob"].contains(&field.name.as_str())) {
            return no_field(&other.name, "RepositoryBlob");
        }
        let reads_contents = wanted.iter().any(|field| field.name == "rawBlob");
        self.cost += paths.len() * if reads_contents { OF_A_CONTENT } else { OF_A_PATH };
        if self.cost > MOST_COMPLEXITY {
            let cost = self.cost.div_ceil(1_000);
            let most = MOST_COMPLEXITY / 1_000;
            return refuse(format!("Query has complexity of {cost}, which exceeds max complexity of {most}"));
        }
        let found = match self.app.repo.commit_of(reference.as_str().unwrap_or("HEAD")).await? {
            // GitLab does not check that an empty repository has the commit.
            Some(_) if project_id != Some(self.app.project.id) => Vec::new(),
            // Gitaly's GetBlobs also returns folders and submodules, and GitLab shows them as blobs.
            Some(commit) => self.app.repo.entries_at(&commit, &paths).await?,
            None => Vec::new(),
        };
        let ids: Vec<String> = found.iter().filter(|file| reads_contents && file.kind == "blob").map(|file| file.id.clone()).collect();
        let contents = if ids.is_empty() { HashMap::new() } else { self.app.repo.blobs(&ids).await? };
        let node = |file: &Listed| {
            let value = |field: &&Field| match field.name.as_str() {
                "path" => json!(file.path),
                "oid" => json!(file.id),
                "mode" => json!(file.mode),
                _ => json!(contents.get(&file.id).map(|content| String::from_utf8_lossy(content))),
            };
            wanted.iter().map(|field| (key(field), value(field))).collect::<Value>()
        };
        let all: Value = found.iter().map(node).collect();
        Ok(nodes.into_iter().map(|nodes| (key(nodes), all.clone())).collect())
    }
}
