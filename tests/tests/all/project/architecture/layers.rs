//! No module of `shared` depends on one above it. Between crates, the compiler checks that.

use muster_tests::statements::sources;

/// From the lowest to the highest. A module belongs to the longest entry with which its path begins.
const LAYERS: [&str; 21] = [
    "error sql dialect json_rows server_version",
    "packet access",
    "store tx",
    "outbox hot_row audit",
    "compat",
    "read",
    "read::sweep",
    "read::claim",
    "read::settle",
    "read::admit",
    "read::access",
    "read::values",
    "read::operate",
    "transactions",
    "transactions::admit",
    "transactions::claim",
    "transactions::settle",
    "transactions::sweep",
    "transactions::access",
    "transactions::values",
    "transactions::operate",
];

fn layer(path: &str) -> Option<usize> {
    LAYERS.iter().rposition(|modules| modules.split(' ').any(|module| format!("{path}::").starts_with(&format!("{module}::"))))
}

/// The paths of higher layers that this source names. Comments and the re-exports of released paths do not count.
fn upward(module: &str, source: &str) -> Vec<String> {
    let own = layer(module).unwrap_or_else(|| panic!("add {module} to LAYERS"));
    let product = source.split("#[cfg(test)]\nmod tests {").next().unwrap_or(source).replace("#[doc(hidden)]\npub use", "//");
    let code: Vec<&str> = product.lines().filter(|line| !line.trim_start().starts_with("//")).collect();
    let mut paths = Vec::new();
    for statement in code.join(" ").split(';') {
        let words = |text: &str| text.split(|c: char| !c.is_alphanumeric() && !"_:".contains(c)).map(str::to_owned).collect::<Vec<_>>();
        paths.extend(words(statement));
        if let Some((before, list)) = statement.split_once("::{") {
            let parent = words(before).pop().unwrap_or_default();
            paths.extend(words(list).iter().map(|name| format!("{parent}::{name}")));
        }
    }
    paths.iter().filter_map(|path| from_root(module, path)).filter(|path| layer(path) > Some(own)).collect()
}

fn from_root(module: &str, path: &str) -> Option<String> {
    let Some(rest) = path.strip_prefix("super::") else { return path.strip_prefix("crate::").map(str::to_owned) };
    let Some((parent, _)) = module.rsplit_once("::") else { return Some(rest.to_owned()) };
    from_root(parent, rest).or_else(|| Some(format!("{parent}::{rest}")))
}

#[test]
fn no_module_depends_on_one_above_it() {
    let mut found = Vec::new();
    for (file, source) in sources().iter().filter(|(file, _)| !file.ends_with("/lib.rs")) {
        let module = file.trim_start_matches("shared/src/").trim_end_matches(".rs").trim_end_matches("/mod").replace('/', "::");
        found.extend(upward(&module, source).iter().map(|path| format!("{file}: {path}")));
    }
    assert!(found.is_empty(), "{found:#?}");
}

#[test]
fn each_form_of_a_path_upwards_is_found() {
    for source in ["use crate::transactions::Claim;", "use crate::read::{view, operate};", "super::super::admit::find()"] {
        assert_eq!(upward("read::claim::plan", source).len(), 1, "{source}");
    }
}
