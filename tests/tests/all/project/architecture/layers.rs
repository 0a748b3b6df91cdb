//! No module of `shared`, of `model` or of the commands depends on one above it. Between crates, the compiler checks that.

use muster_tests::statements::{sources, sources_in};

/// From the lowest to the highest. A module belongs to the longest entry with which its path begins.
const LAYERS: [&str; 20] = [
    "error sql dialect json_rows server_version",
    "packet access",
    "store tx",
    "outbox hot_row audit",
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

/// The modules of `muster` that lie above the commands.
const ABOVE_COMMANDS: [&str; 5] = ["lib", "commands", "commands::call", "commands::help", "commands::parse"];

fn is_within(path: &str, module: &str) -> bool {
    format!("{path}::").starts_with(&format!("{module}::"))
}

fn module_of(file: &str) -> String {
    let (_, below) = file.split_once("/src/").expect("a source of a crate");
    below.trim_end_matches(".rs").replace('/', "::")
}

fn layer(path: &str) -> Option<usize> {
    LAYERS.iter().rposition(|modules| modules.split(' ').any(|module| is_within(path, module)))
}

/// The paths of higher layers that this source names.
fn upward(module: &str, source: &str) -> Vec<String> {
    let own = layer(module).unwrap_or_else(|| panic!("add {module} to LAYERS"));
    written_paths(source).iter().filter_map(|path| from_root(module, path)).filter(|path| layer(path) > Some(own)).collect()
}

/// Comments and tests do not count.
fn written_paths(source: &str) -> Vec<String> {
    let product = source.split("#[cfg(test)]\nmod tests {").next().unwrap_or(source);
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
    paths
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
        let module = module_of(file);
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

/// `commands::<group>::<name>` for each command of the help.
fn command_modules() -> Vec<String> {
    let (_, help) = sources_in("muster/src").into_iter().find(|(file, _)| module_of(file) == "commands::help").expect("the help");
    let (groups, _) = help.split_once("const GROUPS").and_then(|(_, rest)| rest.split_once("\n];")).expect("the groups of the help");
    let mut texts = groups.split('"').skip(1).step_by(2);
    let mut modules = Vec::new();
    while let (Some(group), Some(names)) = (texts.next(), texts.next()) {
        modules.extend(names.replace('\\', "").split_whitespace().map(|name| format!("commands::{}::{name}", group.to_lowercase())));
    }
    modules
}

/// The paths that this source of `muster` must not name. All commands may use `base`, and the shared parts of their own group.
fn forbidden(module: &str, source: &str, commands: &[String]) -> Vec<String> {
    let is_allowed = |path: &str| match path.strip_prefix("commands::").and_then(|rest| rest.split("::").next()) {
        None => path != "commands",
        Some("base") => is_within(module, "commands"),
        Some(group) => {
            let command = commands.iter().find(|command| is_within(path, command));
            is_within(module, &format!("commands::{group}")) && command.is_none_or(|command| is_within(module, command))
        }
    };
    let paths = written_paths(source).into_iter().filter(|path| path.contains("::") && !path.ends_with("::"));
    paths.map(|path| from_root(module, &path).unwrap_or_else(|| format!("{module}::{path}"))).filter(|path| !is_allowed(path)).collect()
}

#[test]
fn each_command_has_a_module_of_its_name_in_its_group() {
    let modules: Vec<String> = sources_in("muster/src").iter().map(|(file, _)| module_of(file)).collect();
    let elsewhere: Vec<String> = command_modules().into_iter().filter(|command| !modules.contains(command)).collect();
    // The server is the public module `muster::serve`.
    assert_eq!(elsewhere, ["commands::start::serve"]);
}

#[test]
fn only_the_command_line_imports_a_command() {
    let commands = command_modules();
    let mut found = Vec::new();
    for (file, source) in sources_in("muster/src") {
        let module = module_of(&file);
        if !ABOVE_COMMANDS.contains(&module.as_str()) {
            found.extend(forbidden(&module, &source, &commands).iter().map(|path| format!("{file}: {path}")));
        }
    }
    assert!(found.is_empty(), "{found:#?}");
}

#[test]
fn each_forbidden_import_among_the_commands_is_found() {
    let commands = command_modules();
    for (module, source) in [
        ("commands::base::ids", "use crate::commands::follow::show::Show;"),
        ("commands::access::revoke", "use super::{asking, grant};"),
        ("commands::follow::list", "use crate::commands::access::asking;"),
        ("commands::deploy", "get::get()"),
        ("commands::operate::man", "use crate::commands::{base, help};"),
        ("client", "use crate::commands::base::ids;"),
    ] {
        assert_eq!(forbidden(module, source, &commands).len(), 1, "{module}: {source}");
    }
}

#[test]
fn the_requests_rules_secrets_and_settings_of_model_import_no_decision() {
    let mut found = Vec::new();
    for (file, source) in sources_in("crates/model/src") {
        let module = module_of(&file);
        if ["request", "rules", "secrets", "settings"].iter().any(|lower| is_within(&module, lower)) {
            let paths = written_paths(&source).into_iter().filter_map(|path| from_root(&module, &path));
            found.extend(paths.filter(|path| is_within(path, "decide")).map(|path| format!("{file}: {path}")));
        }
    }
    assert!(found.is_empty(), "{found:#?}");
}
