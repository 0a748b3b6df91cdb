//! Proposes a layout file from the paths, so that a person can correct it. It proposes none if the paths leave too much open.

mod coverage;

use std::collections::{BTreeMap, BTreeSet};

use edits::Format;
use model::decide::values::environments::{is_region, rows};
use model::decide::values::stages::stage;

use super::pattern::{ENVIRONMENT, REGION};
use super::{ServiceLayout, folder_of, with_stars};
use crate::file_names::{KUSTOMIZATIONS, is_kustomization};
use crate::table::{Known, Table, name_of_file};
pub use coverage::{left_out, may_be_declared};

/// For a repository that gets no proposal.
pub const EXAMPLE: &str = "\
environments: [staging, prod]
services:
  - files:
      - \"apps/{service}/values.yaml\"
      - \"apps/{service}/values-{environment}.yaml\"
";

const HEADING: &str = "\
# The services of this repository, for `muster deploys` and `muster promote`. Muster has guessed them, so check each line.
# The environments are in the order of promotion. A later file overrides an earlier one, and the last is the environment's own.
";
/// Nobody checks each line of a longer file.
const LINES_MAX: usize = 40;
/// The guess writes this for the environment.
const MARK: char = '*';
const SEPARATORS: [char; 3] = ['-', '_', '.'];

/// The files of one entry.
#[derive(Default)]
struct Files {
    /// Only if no path has a placeholder for the service.
    name: Option<String>,
    inherited: BTreeSet<String>,
    own: BTreeSet<String>,
}

impl Files {
    /// The files in one folder render together if it has a kustomization, or if they inherit the same file.
    fn render_with(&self, other: &Self) -> bool {
        let folders = [self, other].map(|files| files.own.first().map(|path| folder_of(path)));
        let has_kustomization = self.own.iter().chain(&other.own).any(|path| is_kustomization(path));
        let is_linked = has_kustomization || !self.inherited.is_disjoint(&other.inherited) || !self.own.is_disjoint(&other.own);
        folders[0] == folders[1] && is_linked
    }
}

/// The path of an environment's own file, with [`MARK`] for that environment.
struct OwnFile<'p> {
    path: &'p str,
    /// The names that can tell services apart: its folders. If they tell nothing, also its name without the extension.
    names: Vec<&'p str>,
    rest: &'p str,
    is_named_by_file: bool,
}

type Side<'p> = (usize, usize, &'p str);

/// Equal for the files that one pattern can fit.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Shape<'p> {
    /// For each name that has the environment, the characters before and after it.
    around_environment: Vec<Option<[Option<char>; 2]>>,
    /// Only if the name of the file tells the services apart.
    extension: Option<&'p str>,
}

impl<'p> OwnFile<'p> {
    fn of(path: &'p str) -> Self {
        let folder = folder_of(path);
        let dot = path[folder.len()..].rfind('.').map(|dot| folder.len() + dot);
        // No tool finds a file without an extension by a fixed name, so the team has chosen that name.
        let is_named_by_file = dot.is_none() || name_of_file(folder).is_none() && name_of_file(path).is_some();
        let end = if is_named_by_file { dot.unwrap_or(path.len()) } else { folder.len().saturating_sub(1) };
        Self { path, names: path[..end].split('/').collect(), rest: &path[end..], is_named_by_file }
    }

    fn shape(&self) -> Shape<'p> {
        let around = |name: &&str| name.split_once(MARK).map(|(before, after)| [before.chars().last(), after.chars().next()]);
        Shape { around_environment: self.names.iter().map(around).collect(), extension: self.is_named_by_file.then_some(self.rest) }
    }

    /// The text before or after each [`MARK`], with the position of its name and its own position in that name.
    fn sides(&self) -> impl Iterator<Item = Side<'p>> {
        let sides = |(position, name): (usize, &'p str)| name.split(MARK).enumerate().map(move |(side, text)| (position, side, text));
        self.names.iter().copied().enumerate().flat_map(sides)
    }

    /// The pattern that fits all files with these common sides, and the texts of its stars in this file.
    fn pattern(&self, common: &BTreeSet<Side<'p>>) -> (String, Vec<&'p str>) {
        let mut texts = Vec::new();
        let mut names = Vec::new();
        for (position, name) in self.names.iter().enumerate() {
            let mut sides = Vec::new();
            for (side, own) in name.split(MARK).enumerate() {
                let text = if name.contains(MARK) { own.trim_matches(SEPARATORS) } else { own };
                if common.contains(&(position, side, own)) {
                    sides.push(own.to_owned());
                } else {
                    texts.push(text);
                    sides.push(own.replacen(text, "*", 1));
                }
            }
            names.push(sides.join(ENVIRONMENT));
        }
        (names.join("/") + &self.rest.replace(MARK, ENVIRONMENT), texts)
    }
}

/// `whole` is the table of the guess, with an outline for each file. `None`: the repository needs no layout. An error says why there is no proposal.
pub fn propose(whole: &Table) -> Result<Option<String>, String> {
    let table = &Table::new(coverage::without_tests(&whole.known));
    let with_versions: BTreeSet<&str> = table.lines.iter().flat_map(|line| &line.cells).map(|cell| table.key(cell).path.as_str()).collect();
    if with_versions.is_empty() || with_versions.union(&coverage::values_of_charts(&table.known)).count() < 2 {
        return Ok(None);
    }

    let (environments, own_paths) = own_files(table);
    if environments.len() < 2 {
        let cause = "the files with versions do not have the usual names of two environments in their paths, such as staging and prod";
        let has_tests = table.known.keys.len() < whole.known.keys.len();
        return Err(if has_tests { format!("{cause}; the files of tests do not count") } else { cause.to_owned() });
    }

    let mut text = format!("{HEADING}environments: [{}]\nservices:\n", environments.join(", "));
    for Files { name, inherited, own } in entries(table, &own_paths)? {
        text += &name.map_or_else(|| "  - files:\n".to_owned(), |name| format!("  - name: {name:?}\n    files:\n"));
        let needs_format = inherited.iter().chain(&own).any(|path| Format::of(path).is_none());
        for mut files in [inherited, own].map(Vec::from_iter) {
            files.sort_by_key(|path| is_kustomization(path));
            text.extend(files.iter().map(|file| format!("      - {file:?}\n")));
        }
        if needs_format {
            text += "    format: yaml\n";
        }
    }

    let lines = text.lines().count();
    if lines > LINES_MAX {
        return Err(format!("the paths have so many forms that it would need {lines} lines"));
    }
    let layout = ServiceLayout::parse(&text).map_err(|why| format!("its draft would have a mistake: {why}"))?;
    if let Some(path) = coverage::declared_test(&layout, &whole.known) {
        return Err(format!("its patterns would also fit the files of tests, such as {path}"));
    }
    check(&Table::new(Known { layout: Some(layout), ..table.known.clone() }))?;
    Ok(Some(text))
}

/// `table` is that of the proposal.
fn check(table: &Table) -> Result<(), String> {
    if let Some(flaw) = table.flaws.iter().find(|flaw| flaw.image().is_none()) {
        return Err(flaw.in_words());
    }

    let mut environments = BTreeMap::<Option<&str>, BTreeSet<&String>>::new();
    for part in &table.parts {
        let present = part.chains.iter().filter(|chain| chain.is_present);
        environments.entry(part.service()).or_default().extend(present.map(|chain| &chain.environment));
    }
    // For example, each cluster has its own name in the path.
    let alone = Vec::from_iter(environments.iter().filter(|(_, own)| own.len() < 2));
    if alone.len() * 2 > environments.len() {
        let example = alone.iter().find_map(|(service, own)| Some(format!(", such as {} in {}", service.as_ref()?, own.first()?)));
        return Err(format!("by their paths, most services would be in only one environment{}", example.unwrap_or_default()));
    }
    Ok(())
}

/// The environments in the order of promotion, and the paths of their own files. Only a usual name counts, because `values-blog.yaml` may be a service.
fn own_files(table: &Table) -> (Vec<&str>, BTreeSet<String>) {
    let with_versions: BTreeSet<&str> = table.lines.iter().map(|line| line.row.path.as_str()).collect();
    let folders: BTreeSet<&str> = with_versions.iter().map(|path| folder_of(path)).collect();

    // An environment that only inherits has a file, but no version.
    let names: Vec<(&str, &str)> =
        table.known.outlines.keys().filter(|path| !path.contains(['{', '}', MARK])).map(|path| (path.as_str(), "")).collect();
    let mut files = Vec::new();
    for (row, environment) in rows(&names) {
        let is_wanted = with_versions.contains(row.path.as_str()) || is_kustomization(&row.path) && folders.contains(folder_of(&row.path));
        if let Some(environment) = environment.filter(|name| stage(name).is_some()) {
            files.push(Marked { everywhere: with_stars(&row.path, &[environment]), path: row.path, environment, is_wanted });
        }
    }
    mark_repeated_names(&mut files);

    let paths: BTreeSet<String> = files.iter().filter(|file| file.is_wanted).map(|file| file.path.clone()).collect();
    let environments: BTreeSet<&str> = files.iter().filter(|file| paths.contains(&file.path)).map(|file| file.environment).collect();
    let mut environments = Vec::from_iter(environments);
    environments.sort_by_key(|name| stage(name));
    (environments, paths)
}

/// A file of one environment.
struct Marked<'t> {
    /// The guess gives it one [`MARK`].
    path: String,
    /// With a mark for each use of the environment's name.
    everywhere: String,
    environment: &'t str,
    is_wanted: bool,
}

/// `prod/cart/values-prod.yaml` names its environment twice, but `dev/dev-portal/values.yaml` does not. The other environments show that.
fn mark_repeated_names(files: &mut [Marked<'_>]) {
    let mut counts = BTreeMap::<String, usize>::new();
    for file in files.iter() {
        for path in BTreeSet::from([&file.path, &file.everywhere]) {
            *counts.entry(path.clone()).or_default() += 1;
        }
    }

    let are_names_repeated = files.iter().any(|file| file.path != file.everywhere && counts[&file.everywhere] > 1);
    for file in files {
        if are_names_repeated && counts[&file.path] == 1 {
            file.path.clone_from(&file.everywhere);
        }
    }
}

fn entries(table: &Table, own_paths: &BTreeSet<String>) -> Result<Vec<Files>, String> {
    let mut groups = BTreeMap::<_, Vec<OwnFile<'_>>>::new();
    for file in own_paths.iter().map(|path| OwnFile::of(path)) {
        groups.entry(file.shape()).or_default().push(file);
    }
    let services: BTreeSet<String> = own_paths.iter().filter_map(|path| name_of_service(path)).collect();

    let mut shared = table.shared_files();
    for path in coverage::values_of_charts(&table.known) {
        if let Some(name) = name_of_file(path) {
            shared.entry(name).or_default().insert(path);
        }
    }
    // The kustomization of a base can rename an image, although it has no version.
    for paths in shared.values_mut() {
        let beside = paths.iter().flat_map(|path| KUSTOMIZATIONS.map(|name| format!("{}{name}", folder_of(path))));
        let existing: Vec<&str> = beside.filter_map(|path| Some(table.known.outlines.get_key_value(&path)?.0.as_str())).collect();
        paths.extend(existing);
    }

    let mut entries = Vec::<Files>::new();
    let groups = Vec::from_iter(groups.values().map(|group| (group, common_sides(group))));
    for (file, common) in groups.iter().flat_map(|(group, common)| group.iter().map(move |file| (file, common))) {
        let (own, texts) = file.pattern(common);
        if let Some(name) = texts.iter().find(|text| is_region(text)) {
            return Err(format!("the paths do not show whether {name} is a service or a region; write {REGION} for a region"));
        }
        let inherited = name_of_file(file.path).and_then(|name| shared.get(&name)).into_iter().flatten();
        // `cart/migrate` is a part of `cart`.
        let whole = |name: String| services.iter().find(|whole| name.starts_with(&format!("{whole}/"))).cloned().unwrap_or(name);
        let mut files = Files {
            name: if texts.is_empty() { name_of_service(file.path).map(whole) } else { None },
            inherited: inherited.filter_map(|path| shared_pattern(path, &texts)).collect(),
            own: [own].into(),
        };

        // A missing file counts as empty, so one list also describes a service without one of its files.
        while let Some(position) = entries.iter().position(|other| other.render_with(&files)) {
            let other = entries.remove(position);
            files.inherited.extend(other.inherited);
            files.own.extend(other.own);
        }
        entries.push(files);
    }
    Ok(entries)
}

fn common_sides<'p>(group: &[OwnFile<'p>]) -> BTreeSet<Side<'p>> {
    group.iter().map(|file| BTreeSet::from_iter(file.sides())).reduce(|common, own| &common & &own).unwrap_or_default()
}

fn name_of_service(path: &str) -> Option<String> {
    name_of_file(folder_of(path)).or_else(|| name_of_file(path))
}

/// The path with a star for each of these texts. `None`: it lacks one, so no pattern says which service it belongs to.
fn shared_pattern(path: &str, texts: &[&str]) -> Option<String> {
    let mut pattern = String::new();
    let mut rest = path;
    for text in texts {
        let is_word = |start: &usize| {
            !rest[..*start].ends_with(char::is_alphanumeric) && !rest[start + text.len()..].starts_with(char::is_alphanumeric)
        };
        let start = rest.match_indices(text).map(|(start, _)| start).find(is_word)?;
        pattern += &rest[..start];
        pattern.push('*');
        rest = &rest[start + text.len()..];
    }
    Some(pattern + rest)
}
