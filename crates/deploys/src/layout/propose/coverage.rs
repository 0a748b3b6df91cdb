//! Which files a proposal looks at, and which files with versions a layout leaves out.

use std::collections::BTreeSet;

use edits::Format;
use model::decide::values::environments::rows;
use model::decide::values::stages::stage;
use model::paths::{file_name, folders_above};

use crate::file_names::CHART;
use crate::layout::{ServiceLayout, folder_of};
use crate::table::{Known, Table};

/// Only tests have folders with these names.
const TESTS: [&str; 8] = ["tests", "testdata", "test-data", "test_data", "golden", "__tests__", "__snapshots__", "__fixtures__"];
/// A service can have such a name too. So its files give no pattern, but the pattern of other services may fit them.
const PROBABLY_TESTS: [&str; 5] = ["test", "e2e", "fixtures", "snapshots", "expected"];

fn is_below(path: &str, names: &[&str]) -> bool {
    folder_of(path).split('/').any(|folder| names.contains(&folder))
}

/// Whether a file without an extension may have the version of an environment, as `tags/prod/cart` does.
pub fn may_be_declared(path: &str) -> bool {
    !file_name(path).contains('.') && Format::of(path).is_none() && path.split('/').any(|name| stage(name).is_some())
}

/// Such a file may have only an empty tag. That is no version, but it shows that the environments get the chart's `appVersion`.
pub(super) fn values_of_charts(known: &Known) -> BTreeSet<&str> {
    let has_chart = |path: &&str| known.outlines.contains_key(&format!("{}{CHART}", folder_of(path)));
    known.outlines.keys().map(String::as_str).filter(|path| file_name(path) == "values.yaml").filter(has_chart).collect()
}

pub(super) fn without_tests(known: &Known) -> Known {
    let names: Vec<(&str, &str)> = known.outlines.keys().map(|path| (path.as_str(), "")).collect();
    let mut tests = BTreeSet::new();
    // The row has a star for the environment, whose name may be `test`.
    for ((path, _), (row, _)) in names.iter().zip(rows(&names)) {
        if is_below(path, &TESTS) || is_below(&row.path, &PROBABLY_TESTS) {
            tests.insert(*path);
        }
    }

    let mut rest = known.clone();
    rest.keys.retain(|key| !tests.contains(key.path.as_str()));
    rest.outlines.retain(|path, _| !tests.contains(path.as_str()));
    rest
}

pub(super) fn declared_test<'k>(layout: &ServiceLayout, known: &'k Known) -> Option<&'k String> {
    known.outlines.keys().find(|path| is_below(path, &TESTS) && layout.declared(path).is_some())
}

/// The widest folders that have versions, and no file of the layout. A file beside declared ones is named itself.
///
/// `others` are more files with a version, of which the table has no key.
pub fn left_out(table: &Table, others: &[String]) -> BTreeSet<String> {
    let Some(layout) = &table.known.layout else { return BTreeSet::new() };
    let declared = table.known.outlines.keys().filter(|path| layout.declared(path).is_some());
    let covered: BTreeSet<&str> = declared.flat_map(|path| folders_above(path)).collect();

    let guessed = table.lines.iter().filter(|line| line.part.is_none()).flat_map(|line| &line.cells).map(|cell| &table.key(cell).path);
    let widest = |path: &String| {
        let folder = folders_above(path).find(|folder| !covered.contains(folder));
        folder.map_or_else(|| path.clone(), |folder| format!("{folder}/"))
    };
    guessed.chain(others).map(widest).collect()
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]

    use std::collections::BTreeSet;

    use edits::Format;
    use model::secrets::Patterns;
    use places::Places;

    use super::{left_out, may_be_declared};
    use crate::file::File;
    use crate::layout::{ServiceLayout, propose};
    use crate::table::{Known, Table};

    /// `ENV` in a path stands for staging and for prod.
    fn table(layout: Option<&str>, paths: &[&str]) -> Table {
        let places = Places::of_path_template("access/{target_key}/{subject_id}.json");
        let paths: BTreeSet<String> = paths.iter().flat_map(|path| ["staging", "prod"].map(|name| path.replace("ENV", name))).collect();
        let mut known = Known { layout: layout.map(|text| ServiceLayout::parse(text).unwrap()), ..Known::default() };
        let file = |path| File::new(path, "image_tag: v1\n", &places, Patterns::NONE, may_be_declared(path).then_some(Format::Yaml));
        known.read(&paths, &paths.iter().map(|path| (path.as_str(), Ok(file(path.as_str())))).collect());
        Table::new(known)
    }

    /// The entries of the proposal in one line, and what it leaves out.
    fn proposal(paths: &[&str]) -> Result<(String, String), String> {
        let text = propose(&table(None, paths))?.unwrap();
        let entries = text.split_once("services:").unwrap().1.split_whitespace().filter(|word| !["-", "files:"].contains(word));
        let left = left_out(&table(Some(&text), paths), &[]);
        Ok((Vec::from_iter(entries).join(" ").replace('"', ""), Vec::from_iter(left).join(" ")))
    }

    const OVERLAYS: [&str; 2] = ["apps/cart/overlays/ENV/patch.yaml", "apps/mail/overlays/ENV/patch.yaml"];

    #[test]
    fn the_files_of_tests_are_left_out_and_named() {
        for (path, named) in [
            ("tests/golden/cart/ENV.yaml", "tests/"),
            ("test/cart/ENV.yaml", "test/"),
            ("apps/cart/tests/values-ENV.yaml", "apps/cart/tests/"),
            ("apps/versions.yaml", "apps/versions.yaml"),
        ] {
            let expected = ("apps/*/overlays/{environment}/patch.yaml".to_owned(), named.to_owned());
            assert_eq!(proposal(&[OVERLAYS[0], OVERLAYS[1], path]), Ok(expected));
        }

        let why = proposal(&["red/cart/ENV.yaml", "blue/mail/ENV.yaml", "tests/cart/ENV.yaml"]).unwrap_err();
        assert_eq!(why, "its patterns would also fit the files of tests, such as tests/cart/prod.yaml");
        let why = proposal(&["cart/values.yaml", "mail/values.yaml", "tests/cart/ENV.yaml"]).unwrap_err();
        assert!(why.ends_with("the files of tests do not count"), "{why}");
    }

    #[test]
    fn an_environment_or_a_service_may_have_the_name_test() {
        let with_environment = [OVERLAYS[0], OVERLAYS[1], "apps/cart/overlays/test/patch.yaml"];
        assert!(propose(&table(None, &with_environment)).unwrap().unwrap().contains("[test, staging, prod]"));
        assert_eq!(proposal(&[OVERLAYS[0], OVERLAYS[1], "apps/e2e/overlays/ENV/patch.yaml"]).unwrap().1, "");
    }

    #[test]
    fn files_without_an_extension_get_a_format() {
        for folder in ["tags", "charts/app.config/image-tags"] {
            let tags = ["cart", "mail"].map(|name| format!("{folder}/ENV/{name}"));
            let (entries, left) = proposal(&[&tags[0], &tags[1], "sites/blog/values-ENV.yaml", "sites/wiki/values-ENV.yaml"]).unwrap();
            assert!(entries.contains(&format!("{folder}/{{environment}}/* format: yaml")), "{entries}");
            assert!(entries.contains("sites/*/values-{environment}.yaml") && left.is_empty(), "{entries} {left}");
        }
        assert!(!may_be_declared("LICENSE") && !may_be_declared("prod/notes.txt"));
    }

    #[test]
    fn a_path_can_name_its_environment_twice() {
        let twice = ["apps/ENV/cart/values-ENV.yaml", "apps/ENV/mail/values-ENV.yaml", "apps/staging/new/values-staging.yaml"];
        assert_eq!(proposal(&twice), Ok(("apps/{environment}/*/values-{environment}.yaml".to_owned(), String::new())));

        let once = ["apps/ENV/prod-tools/values.yaml", "apps/ENV/cart/values.yaml", "apps/staging/staging-only/values.yaml"];
        assert_eq!(proposal(&once), Ok(("apps/{environment}/*/values.yaml".to_owned(), String::new())));
    }

    #[test]
    fn the_cause_names_a_service_that_would_be_in_one_environment() {
        let why = proposal(&["clusters/staging/blue/shop/values.yaml", "clusters/prod/green/shop/values.yaml"]).unwrap_err();
        assert!(why.ends_with("in only one environment, such as blue in staging"), "{why}");
    }
}
