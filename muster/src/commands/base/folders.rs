//! Proposes the folders that requests may change. A request that could change a file of the CI could replace its own checks.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use model::paths::{check_prefix, contains, folders_above, is_ci_file};
use model::portable::folded;
use serde_json::Value;

use super::survey::services::read_layout;
use crate::input;
use crate::remote::git;

/// Keys that deploy jobs set, and the files that can have them.
const DEPLOY_KEYS: &str = r#"(image|images|tag|version|revision|replicas|digest)"? *[:=]"#;
pub const DEPLOY_FILES: &str =
    "*.yaml *.yml *.json *.toml *.tf *.tfvars *.env :!.* :!muster-* :!*package*.json :!*Cargo.toml :!*pyproject.toml";
/// A pattern of the layout, such as `{service}.yaml`, can also fit the files of Muster and of other tools.
const WITHOUT_TOOLS: &str = ". :!.* :!muster-*";
const YAML_FILES: &str = "*.yaml *.yml";
/// Keys of a job, and of a file that includes others.
const JOB_KEYS: &str = r"^[ -]*(script|before_script|steps):|^(include|stages):";
/// A manifest of Kubernetes can have `steps` or a `script`, and is no job.
const MANIFEST_KEY: &str = "^apiVersion:";

/// The folders and files at the root that have deploy keys.
pub fn deploy_folders(root: &Path) -> Vec<String> {
    let files = Checkout::read(root, None).deploy_files();
    let folders: BTreeSet<&str> = files.iter().filter_map(|path| path.split_inclusive('/').next()).collect();
    folders.into_iter().map(str::to_owned).collect()
}

pub struct Checkout<'c> {
    root: &'c Path,
    /// The files that a CI reads, by their names or their content.
    pub ci_files: BTreeSet<String>,
    /// The first of them in each folder, by its folded name without the last slash.
    ci_folders: BTreeMap<String, String>,
}

impl<'c> Checkout<'c> {
    /// `configured` is the file that the forge names as the start of its pipelines.
    pub fn read(root: &'c Path, configured: Option<&str>) -> Self {
        let all = tracked(root, &["ls-files", "-z"], ".");
        let manifests = tracked(root, &["grep", "-zIlE", MANIFEST_KEY], YAML_FILES);
        let mut ci_files = tracked(root, &["grep", "-zIlE", JOB_KEYS], YAML_FILES);
        ci_files.retain(|path| !manifests.contains(path) && !is_helm_values(path));
        let is_of_atlantis = |path: &str| path.starts_with("atlantis.");
        ci_files.extend(all.iter().filter(|path| is_ci_file(path) || is_of_atlantis(path) || Some(path.as_str()) == configured).cloned());
        let mut unread: Vec<String> = ci_files.iter().cloned().collect();
        while let Some(path) = unread.pop() {
            for pattern in included_by(&input::unicode(&root.join(path)).unwrap_or_default()) {
                let named = all.iter().filter(|path| is_named_by(&pattern, path));
                unread.extend(named.filter(|path| ci_files.insert((*path).clone())).cloned());
            }
        }
        let mut ci_folders = BTreeMap::new();
        for file in &ci_files {
            ci_folders.entry(folded(folder_of(file).trim_end_matches('/'))).or_insert_with(|| file.clone());
        }
        Self { root, ci_files, ci_folders }
    }

    /// The files with a deploy key, except those in a folder of the CI.
    pub fn deploy_files(&self) -> BTreeSet<String> {
        let mut paths = self.files_with_deploy_keys();
        paths.retain(|path| self.ci_file_near(path).is_none());
        paths
    }

    /// The folders whose files [`Self::deploy_files`] omits, each with the file of the CI that causes this.
    pub fn omitted_folders(&self) -> BTreeMap<String, String> {
        let paths = self.files_with_deploy_keys();
        paths.iter().filter_map(|path| self.ci_file_near(path)).map(|file| (folder_of(file).to_owned(), file.clone())).collect()
    }

    fn files_with_deploy_keys(&self) -> BTreeSet<String> {
        let mut paths = tracked(self.root, &["grep", "-zIliE", DEPLOY_KEYS], DEPLOY_FILES);
        // The team may have declared other keys, or files without an extension.
        if let Ok(Some(layout)) = read_layout(self.root) {
            paths.extend(tracked(self.root, &["ls-files", "-z"], WITHOUT_TOOLS).into_iter().filter(|path| layout.declared(path).is_some()));
        }

        paths.retain(|path| check_prefix(path).is_ok());
        paths
    }

    /// A file of the CI whose folder contains this path.
    fn ci_file_near(&self, path: &str) -> Option<&String> {
        let path = folded(path);
        folders_above(&path).chain([path.as_str()]).filter_map(|folder| self.ci_folders.get(folder)).min()
    }

    /// The files of the CI that only an exclusion protects. Muster refuses the others by their names.
    pub fn unprotected_ci_files(&self) -> impl Iterator<Item = &String> {
        self.ci_files.iter().filter(|path| check_prefix(path).is_ok())
    }

    /// The parts, such as `apps/ci/`, that take the files of the CI out of `allowed`, each with one of these files.
    /// A folder that contains one of `needed` stays, and only the file is taken out.
    pub fn exclusions(&self, allowed: &BTreeSet<String>, needed: &BTreeSet<String>) -> BTreeMap<String, String> {
        let prefixes: Vec<String> = allowed.iter().cloned().collect();
        let mut parts = BTreeMap::new();
        for file in self.unprotected_ci_files().filter(|file| model::paths::is_allowed(file, &prefixes)) {
            let folder = folder_of(file);
            let is_needed = needed.iter().any(|prefix| contains(folder, prefix));
            let part = if is_needed { file.as_str() } else { folder };
            parts.insert(part.to_owned(), file.clone());
        }
        parts
    }

    /// A file and the key of an image in it, for an example.
    pub fn example(&self, files: &BTreeSet<String>) -> Option<(String, String)> {
        files.iter().find_map(|path| {
            let document = edits::settings(&input::unicode(&self.root.join(path)).ok()?, edits::Format::Yaml).ok()?;
            Some((path.clone(), key_of_image(&document)?))
        })
    }
}

fn key_of_image(value: &Value) -> Option<String> {
    let is_plain = |key: &str| key.chars().all(|c| c.is_ascii_alphanumeric() || c == '_' || c == '-');
    value.as_object()?.iter().filter(|(key, _)| is_plain(key)).find_map(|(key, inner)| {
        if inner.is_string() && ["tag", "image", "version"].contains(&key.as_str()) {
            return Some(key.clone());
        }
        Some(format!("{key}.{}", key_of_image(inner)?))
    })
}

/// The values of a chart can have any key, such as the `steps` of a canary. They count for the CI only if a file of the CI includes them.
fn is_helm_values(path: &str) -> bool {
    let mut parts = path.rsplit('/');
    let name = parts.next().unwrap_or(path);
    name.split(['.', '-', '_']).any(|word| word == "values") || parts.any(|folder| folder == "values")
}

/// The folder of a file. A file at the root stands for itself.
fn folder_of(path: &str) -> &str {
    path.rfind('/').map_or(path, |slash| &path[..=slash])
}

/// The YAML files that the key `include` names. It reads lines, because the files of GitLab have tags that are no plain YAML.
fn included_by(text: &str) -> Vec<String> {
    let mut lines = text.lines().skip_while(|line| !line.starts_with("include:"));
    let first = lines.next();
    let block = first.into_iter().chain(lines.take_while(|line| line.is_empty() || line.starts_with([' ', '-', '#'])));
    let words = block.flat_map(|line| line.split([' ', '"', '\'', ',', '[', ']', '{', '}']));
    words.filter(|word| word.ends_with(".yml") || word.ends_with(".yaml")).map(|word| word.trim_start_matches('/').to_owned()).collect()
}

/// A pattern counts from its start to its first `*`, and from its last `*` to its end.
fn is_named_by(pattern: &str, path: &str) -> bool {
    match (pattern.split_once('*'), pattern.rsplit_once('*')) {
        (Some((start, _)), Some((_, end))) => path.starts_with(start) && path.ends_with(end),
        _ => path == pattern,
    }
}

/// The paths that a Git command lists for these patterns. `git grep` fails if it finds nothing.
pub fn tracked(root: &Path, command: &[&str], patterns: &str) -> BTreeSet<String> {
    let words: Vec<&str> = command.iter().copied().chain(["--"]).chain(patterns.split(' ')).collect();
    git(root, &words).unwrap_or_default().split_terminator('\0').map(str::to_owned).collect()
}
