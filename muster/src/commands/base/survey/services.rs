//! Proposes `muster-services.yaml` for a checkout, and shows the table that it gives.

use std::collections::{BTreeMap, BTreeSet};
use std::io::Write;
use std::path::Path;

use deploys::deployed::may_have_keys;
use deploys::layout::{ServiceLayout, propose};
use deploys::outline::{File, Files};
use deploys::table::{Known, Line, Table};
use model::decide::values::stages::without_region;
use model::paths::SERVICES_FILE;
use model::secrets::Patterns;
use places::Places;

use super::checkout::Checkout;
use crate::client::failure::{Failure, Kind};
use crate::input;
use crate::screen::Screen;

/// Rows of the table that a person gets to see.
const ROWS_MAX: usize = 30;

/// The texts of the files that may have a version, by path.
struct Texts(BTreeMap<String, String>);

/// The files of accesses have no versions, so the proposal need not know the real places.
fn without_accesses() -> Places {
    Places::of_path_template("access/{target_key}/{subject_id}.json")
}

impl Texts {
    fn read(root: &Path) -> Self {
        let Ok(checkout) = Checkout::open(root) else { return Self(BTreeMap::new()) };
        let places = without_accesses();
        let paths = checkout.paths.iter().filter(|path| may_have_keys(&places, path));
        Self(paths.filter_map(|path| Some((path.clone(), checkout.text(path).ok()?))).collect())
    }

    fn table(&self, layout: Option<ServiceLayout>) -> Table {
        let places = without_accesses();
        let files: Files<'_> =
            self.0.iter().map(|(path, text)| (path.as_str(), Ok(File { text, layout: &places, patterns: Patterns::NONE }))).collect();
        let mut known = Known { layout, ..Known::default() };
        known.read(&self.0.keys().cloned().collect(), &files);
        Table::new(known)
    }
}

/// Shows the table of the checkout's layout file. Without that file, it proposes one, and writes it if `agrees` says so.
///
/// Returns whether it has written the file. A broken file is an error.
pub fn offer(root: &Path, agrees: impl FnOnce() -> bool, screen: &Screen) -> Result<bool, Failure> {
    let path = root.join(SERVICES_FILE);
    let texts = Texts::read(root);
    if path.symlink_metadata().is_ok() {
        let text = input::unicode(&path).map_err(|why| Failure::new(Kind::Usage, format!("{SERVICES_FILE}: {why}")))?;
        let layout = ServiceLayout::parse(&text).map_err(|why| Failure::new(Kind::Usage, why))?;
        screen.progress(&format!("\n{SERVICES_FILE} gives this table:"));
        show(&texts.table(Some(layout)), screen);
        return Ok(false);
    }

    if path.with_extension("yml").exists() {
        return Err(Failure::new(Kind::Usage, format!("Muster does not read muster-services.yml; rename it to {SERVICES_FILE}")));
    }
    let Some(text) = propose(&texts.table(None)) else { return Ok(false) };
    let layout = ServiceLayout::parse(&text).map_err(|why| Failure::new(Kind::No, why))?;
    screen.progress(&format!("\nA proposal for {SERVICES_FILE}:\n\n{text}\nIt gives this table:"));
    show(&texts.table(Some(layout)), screen);
    if !agrees() {
        return Ok(false);
    }

    let written = std::fs::File::create_new(&path).and_then(|mut file| file.write_all(text.as_bytes()));
    screen.progress(&match &written {
        Ok(()) => format!("Wrote {SERVICES_FILE}. Correct it, check it with `muster init`, and commit it. Only then does Muster use it.\n"),
        Err(why) => format!("Warning: Muster cannot write {SERVICES_FILE} ({why}).\n"),
    });
    Ok(written.is_ok())
}

fn show(table: &Table, screen: &Screen) {
    let declared: Vec<&Line> = table.lines.iter().filter(|line| line.part.is_some()).collect();
    let width = declared.iter().take(ROWS_MAX).map(|line| line.service.chars().count()).max().unwrap_or(0);
    for line in declared.iter().take(ROWS_MAX) {
        let mut cells = Vec::new();
        for cell in &line.cells {
            let value = table.key(cell).value.in_words().unwrap_or_default();
            let inherited = if cell.is_inherited { " (inherited)" } else { "" };
            cells.push(format!("{} {value}{inherited}", cell.environment.as_deref().unwrap_or_default()));
        }
        screen.progress(&format!("  {:width$}  {}: {}", line.service, line.row.key, cells.join(", ")));
    }
    if declared.len() > ROWS_MAX {
        screen.progress(&format!("  and {} more rows", declared.len() - ROWS_MAX));
    } else if declared.is_empty() {
        screen.progress("  No row. Check its paths, which begin at the root of the repository.");
    }

    warn_of_unused_names(table, screen);

    let others: BTreeSet<&str> = table.lines.iter().filter(|line| line.part.is_none()).map(|line| line.row.path.as_str()).collect();
    if let Some(first) = others.first() {
        screen.progress(&format!("  Files with versions that it does not name: {}, such as {first}", others.len()));
    }
}

/// A misspelled environment would seem to inherit everything.
fn warn_of_unused_names(table: &Table, screen: &Screen) {
    for environment in table.known.layout.iter().flat_map(|layout| &layout.environments) {
        let chains = table.parts.iter().flat_map(|part| &part.chains).filter(|chain| without_region(&chain.environment) == environment);
        if !chains.filter_map(|chain| chain.files.last()).any(|own| table.known.outlines.contains_key(own)) {
            screen.progress(&format!("  Warning: no service has a file of its own in {environment}. Check that name, and the paths."));
        }
    }
}
