//! Proposes `muster-services.yaml` for a checkout, and shows the table that it gives.

use std::collections::BTreeMap;
use std::io::Write;
use std::path::Path;

use deploys::deployed::may_have_keys;
use deploys::file::{File, Files};
use deploys::layout::{EXAMPLE, MISNAMED_FILE, ServiceLayout, Unusable, left_out, may_be_declared, propose};
use deploys::table::{Known, Line, Table};
use edits::Format;
use model::paths::SERVICES_FILE;
use model::secrets::Patterns;
use places::Places;

use super::checkout::Checkout;
use crate::client::failure::{Failure, Kind};
use crate::screen::{Screen, width};

/// Rows of the table that a person gets to see.
const ROWS_MAX: usize = 30;
const FOLDERS_MAX: usize = 10;

/// The files of accesses have no versions, so the proposal need not know the real places.
fn without_accesses() -> Places {
    Places::of_path_template("access/{target_key}/{subject_id}.json")
}

/// What the files of a checkout say about versions.
struct Versions {
    table: Table,
    /// The files that have nothing but a version. No layout can declare them.
    bare: Vec<String>,
}

fn is_bare_version(text: &str) -> bool {
    let word = text.trim();
    word.contains(|c: char| c.is_ascii_digit()) && word.chars().all(|c| c.is_ascii_alphanumeric() || "._-+".contains(c))
}

fn read_versions(root: &Path, layout: Option<ServiceLayout>) -> Versions {
    let places = without_accesses();
    let mut texts = BTreeMap::new();
    if let Ok(checkout) = Checkout::open(root) {
        let paths = checkout.paths.iter().filter(|path| may_have_keys(&places, layout.as_ref(), path) || may_be_declared(path));
        texts.extend(paths.map(|path| (path.clone(), checkout.text(path))));
    }

    let mut files = Files::new();
    for (path, text) in &texts {
        let declared = layout.as_ref().and_then(|layout| layout.format_of(path));
        let format = declared.or_else(|| may_be_declared(path).then_some(Format::Yaml));
        files.insert(path, text.as_ref().map(|text| File::new(path, text, &places, Patterns::NONE, format)).map_err(String::clone));
    }
    let mut known = Known { layout, ..Known::default() };
    known.read(&texts.keys().cloned().collect(), &files);
    let bare = texts.iter().filter(|(path, text)| may_be_declared(path) && text.as_deref().is_ok_and(is_bare_version));
    Versions { table: Table::new(known), bare: bare.map(|(path, _)| path.clone()).collect() }
}

/// Reads the layout file as the server does. `None`: the checkout has none.
pub fn read_layout(root: &Path) -> Result<Option<ServiceLayout>, String> {
    let path = root.join(SERVICES_FILE);
    match path.symlink_metadata() {
        Err(_) if root.join(MISNAMED_FILE).exists() => Err(Unusable::Misnamed.in_words()),
        Err(_) => Ok(None),
        Ok(found) if !found.is_file() => Err(Unusable::NoFile.in_words()),
        Ok(_) => {
            let bytes = std::fs::read(&path).map_err(|why| format!("{SERVICES_FILE}: {why}"))?;
            let text = String::from_utf8(bytes).ok().filter(|text| !text.contains('\0')).ok_or_else(|| Unusable::NoText.in_words())?;
            ServiceLayout::parse(&text).map(Some)
        }
    }
}

/// Shows the table of the checkout's layout file. Without that file, it proposes one, and writes it if `agrees` says so.
///
/// Returns whether it has written the file. A broken file is an error.
pub fn offer(root: &Path, agrees: impl FnOnce() -> bool, screen: &Screen) -> Result<bool, Failure> {
    if let Some(layout) = read_layout(root).map_err(|why| Failure::new(Kind::Usage, why))? {
        screen.progress(&format!("\n{SERVICES_FILE} gives this table:"));
        show(&read_versions(root, Some(layout)), screen);
        return Ok(false);
    }

    let text = match propose(&read_versions(root, None).table) {
        Ok(Some(text)) => text,
        Ok(None) => return Ok(false),
        Err(why) => {
            screen.progress(&format!(
                "\nMuster proposes no {SERVICES_FILE}, because {why}.\n\
                 If you promote versions, write one like this, and check it with `muster init`:\n\n{EXAMPLE}"
            ));
            return Ok(false);
        }
    };
    let layout = ServiceLayout::parse(&text).map_err(|why| Failure::new(Kind::No, why))?;
    screen.progress(&format!("\nA proposal for {SERVICES_FILE}:\n\n{text}\nIt gives this table:"));
    show(&read_versions(root, Some(layout)), screen);
    if !agrees() {
        return Ok(false);
    }

    let written = std::fs::File::create_new(root.join(SERVICES_FILE)).and_then(|mut file| file.write_all(text.as_bytes()));
    screen.progress(&match &written {
        Ok(()) => format!("Wrote {SERVICES_FILE}. Correct it, check it with `muster init`, and commit it. Only then does Muster use it.\n"),
        Err(why) => format!("Warning: Muster cannot write {SERVICES_FILE} ({why}).\n"),
    });
    Ok(written.is_ok())
}

fn show(Versions { table, bare }: &Versions, screen: &Screen) {
    let declared: Vec<&Line> = table.lines.iter().filter(|line| line.part.is_some()).collect();
    let widest = declared.iter().take(ROWS_MAX).map(|line| width(&line.service)).max().unwrap_or(0);
    for line in declared.iter().take(ROWS_MAX) {
        let mut cells = Vec::new();
        for cell in &line.cells {
            let value = table.key(cell).value.in_words().unwrap_or_default();
            let inherited = if cell.is_inherited { " (inherited)" } else { "" };
            cells.push(format!("{} {value}{inherited}", cell.environment.as_deref().unwrap_or_default()));
        }
        let gap = " ".repeat(widest - width(&line.service));
        screen.progress(&format!("  {}{gap}  {}: {}", line.service, line.row.key, cells.join(", ")));
    }
    if declared.len() > ROWS_MAX {
        screen.progress(&format!("  and {} more rows", declared.len() - ROWS_MAX));
    } else if declared.is_empty() {
        screen.progress("  No row. Check its paths, which begin at the root of the repository.");
    }

    table.all_warnings().iter().for_each(|warning| screen.progress(&format!("  Warning: {warning}")));

    let mut others = Vec::from_iter(left_out(table, bare));
    let more = if others.len() > FOLDERS_MAX { format!(", and {} more", others.len() - FOLDERS_MAX) } else { String::new() };
    others.truncate(FOLDERS_MAX);
    if !others.is_empty() {
        screen.progress(&format!("  It leaves out the versions in {}{more}", others.join(", ")));
    }
}
