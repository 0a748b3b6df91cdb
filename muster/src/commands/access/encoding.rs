//! Lets a person confirm the guessed encoding of a sheet.
//!
//! The same bytes are `Łukasz` in Windows-1250 and `£ukasz` in Windows-1252. Only a person knows which name is right.

use std::collections::BTreeSet;

use clap::Args;
use encoding_rs::Encoding;

use super::headings::Column;
use super::sheet::Sheet;
use crate::commands::base::confirm::{can_ask, is_confirmed};
use crate::screen::Screen;

const EXAMPLES_MAX: usize = 8;

#[derive(Debug, Args)]
pub struct NamedEncoding {
    /// The encoding of a file that is not Unicode, such as windows-1252 [default: Muster guesses, and asks you]
    #[arg(long, value_name = "NAME", value_parser = crate::input::encoding)]
    pub encoding: Option<&'static Encoding>,
}

/// Passes if no cell that Muster uses depends on the guess, or if the person at the terminal has confirmed it.
pub fn confirm(sheet: &Sheet, guessed: Option<&'static Encoding>, screen: &Screen) -> Result<(), String> {
    let Some(encoding) = guessed else { return Ok(()) };
    let examples = examples(sheet);
    if examples.is_empty() {
        return Ok(());
    }

    let name = encoding.name();
    let found = format!("In the encoding {name}, it has {}", examples.join(", "));
    if can_ask(screen) && is_confirmed(&format!("The file is not Unicode. {found}. Is each letter right")) {
        return Ok(());
    }
    Err(format!(
        "the file is not Unicode, so Muster is not sure of its letters. {found}. If that is right, add --encoding {name}; \
         otherwise name another encoding, such as windows-1250, or save the sheet as \"CSV UTF-8\""
    ))
}

/// Words of the used cells. Each shows a letter outside ASCII that no word before it has.
fn examples(sheet: &Sheet) -> Vec<String> {
    let cells = sheet.lines.iter().chain([&sheet.headings]).flat_map(|line| line.cells.iter().zip(&sheet.columns));
    let used = cells.filter(|(_, column)| **column != Column::Ignored);

    let mut seen = BTreeSet::new();
    let mut examples = Vec::new();
    for word in used.flat_map(|(cell, _)| cell.split(' ')) {
        let known = seen.len();
        seen.extend(word.chars().filter(|letter| !letter.is_ascii()));
        if seen.len() > known {
            examples.push(format!("{word:?}"));
        }
    }
    examples.truncate(EXAMPLES_MAX);
    examples
}
