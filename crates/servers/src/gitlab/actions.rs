//! The actions of `POST repository/commits`, applied one after the other to the files of the parent commit.

use std::collections::{BTreeMap, BTreeSet};

use base64::{Engine, engine::general_purpose::STANDARD};
use serde_json::Value;

use super::{
    errors::{ApiError, ApiResult},
    params::Params,
    tree::Files,
};

#[derive(Clone, Copy, PartialEq, Eq)]
enum Kind {
    Create,
    Update,
    Delete,
}

struct Action {
    kind: Kind,
    path: String,
    content: Vec<u8>,
}

/// All actions of a call, after the checks that need no repository.
pub(crate) struct Actions(Vec<Action>);

/// Changes of a tree.
pub(crate) struct Changes {
    pub removed: Vec<Vec<u8>>,
    /// Mode and content by path.
    pub written: BTreeMap<Vec<u8>, (String, Vec<u8>)>,
}

impl Actions {
    pub fn parse(params: &Params) -> ApiResult<Self> {
        let Some(Value::Array(items)) = params.0.get("actions") else {
            return Err(ApiError::parameter("actions is invalid"));
        };
        items.iter().enumerate().map(|(number, item)| parse_one(number, item)).collect::<ApiResult<Vec<_>>>().map(Self)
    }

    pub fn paths(&self) -> impl Iterator<Item = &str> {
        self.0.iter().map(|action| action.path.as_str())
    }

    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Applies the actions in order to `files`.
    pub fn apply(self, files: &Files) -> ApiResult<Changes> {
        let mut paths: BTreeSet<Vec<u8>> = files.keys().cloned().collect();
        let mut written: BTreeMap<Vec<u8>, (String, Vec<u8>)> = BTreeMap::new();
        for Action { kind, path, content } in self.0 {
            let path = checked_path(&path)?;
            if kind == Kind::Create {
                must_be_free(&paths, &path)?;
                paths.insert(path.clone());
                written.insert(path, ("100644".to_owned(), content));
                continue;
            }
            if !paths.contains(&path) {
                return Err(ApiError::bad("A file with this name doesn't exist"));
            }
            let mode = written.remove(&path).map(|(mode, _)| mode).or_else(|| files.get(&path).map(|entry| entry.mode.clone()));
            if kind == Kind::Update {
                written.insert(path, (mode.unwrap_or_default(), content));
            } else {
                paths.remove(&path);
            }
        }
        let removed = files.keys().filter(|path| !paths.contains(*path)).cloned().collect();
        Ok(Changes { removed, written })
    }
}

fn must_be_free(paths: &BTreeSet<Vec<u8>>, path: &[u8]) -> ApiResult<()> {
    let folder = [path, b"/"].concat();
    if paths.range(folder.clone()..).next().is_some_and(|found| found.starts_with(&folder)) {
        return Err(ApiError::bad("A directory with this name already exists"));
    }
    let parents = path.iter().enumerate().filter(|(_, byte)| **byte == b'/').map(|(at, _)| &path[..at]);
    if parents.chain([path]).any(|taken| paths.contains(taken)) {
        return Err(ApiError::bad("A file with this name already exists"));
    }
    Ok(())
}

fn checked_path(path: &str) -> ApiResult<Vec<u8>> {
    let path = path.trim_start_matches('/');
    if path.is_empty() {
        return Err(ApiError::bad("You must provide a file path"));
    }
    if path.split('/').any(|part| part == "..") {
        return Err(ApiError::bad("Path cannot include directory traversal"));
    }
    let bad = |part: &str| part.is_empty() || part == "." || part.eq_ignore_ascii_case(".git");
    if path.split('/').any(bad) || path.contains('\0') {
        return Err(ApiError::bad(format!("invalid path: '{path}'")));
    }
    Ok(path.as_bytes().to_vec())
}

fn parse_one(number: usize, item: &Value) -> ApiResult<Action> {
    let text = |name: &str| item.get(name).and_then(Value::as_str).map(str::to_owned);
    let name = |field: &str| format!("actions[{number}][{field}]");
    let kind = match text("action").as_deref() {
        Some("create") => Kind::Create,
        Some("update") => Kind::Update,
        Some("delete") => Kind::Delete,
        Some(_) => return Err(ApiError::parameter(format!("{} does not have a valid value", name("action")))),
        None => return Err(ApiError::parameter(format!("{} is missing", name("action")))),
    };
    let Some(path) = text("file_path") else {
        return Err(ApiError::parameter(format!("{} is missing", name("file_path"))));
    };
    let content = text("content").unwrap_or_default();
    let content = match text("encoding").as_deref() {
        None | Some("text") => content.into_bytes(),
        Some("base64") => {
            let compact: String = content.split_whitespace().collect();
            STANDARD.decode(compact).map_err(|_invalid| ApiError::bad("invalid base64"))?
        }
        Some(_) => return Err(ApiError::parameter(format!("{} does not have a valid value", name("encoding")))),
    };
    Ok(Action { kind, path, content })
}
