//! Tables that are readable in a terminal and as Markdown.

use std::fs;
use std::path::Path;

use anyhow::{Context, Result};

/// A Markdown table with aligned columns. The first column contains names, the other columns contain numbers.
#[derive(Debug)]
pub struct Table(Vec<Vec<String>>);

impl Table {
    pub fn new<S: Into<String>>(heads: impl IntoIterator<Item = S>) -> Self {
        Self(vec![heads.into_iter().map(Into::into).collect()])
    }

    pub fn row<S: Into<String>>(&mut self, cells: impl IntoIterator<Item = S>) {
        self.0.push(cells.into_iter().map(Into::into).collect());
    }

    #[must_use]
    pub fn text(&self) -> String {
        let columns = self.0[0].len();
        let widths: Vec<usize> = (0..columns)
            .map(|column| self.0.iter().filter_map(|row| row.get(column)).map(|cell| cell.chars().count()).max().unwrap_or(0).max(3))
            .collect();
        let mut text = String::new();
        for (number, row) in self.0.iter().enumerate() {
            for (column, width) in widths.iter().enumerate() {
                let cell = row.get(column).map_or("", String::as_str);
                text += &if column == 0 { format!("| {cell:<width$} ") } else { format!("| {cell:>width$} ") };
            }
            text += "|\n";
            if number == 0 {
                for (column, width) in widths.iter().enumerate() {
                    text += &if column == 0 { format!("| {} ", "-".repeat(*width)) } else { format!("| {}: ", "-".repeat(width - 1)) };
                }
                text += "|\n";
            }
        }
        text
    }
}

/// Writes a file of `docs/benchmarks` in the checkout in which the benchmark was started.
///
/// # Errors
/// If the file cannot be written.
pub fn write(name: &str, text: &str) -> Result<()> {
    let folder = Path::new("docs/benchmarks");
    fs::create_dir_all(folder).with_context(|| format!("cannot create {}", folder.display()))?;
    let path = folder.join(name);
    fs::write(&path, text).with_context(|| format!("cannot write {}", path.display()))?;
    eprintln!("wrote {}", path.display());
    Ok(())
}

/// Replaces the results of one benchmark in a page of the checkout. The rest of that page says what is measured and how.
///
/// # Errors
/// If the page cannot be read or written, or lacks the comments around these results.
pub fn write_results(path: &str, benchmark: &str, results: &str) -> Result<()> {
    let page = fs::read_to_string(path).with_context(|| format!("cannot read {path}"))?;
    let begin = format!("<!-- {benchmark} -->\n");
    let end = format!("<!-- end of {benchmark} -->");

    let (before, rest) = page.split_once(begin.as_str()).with_context(|| format!("{path} lacks {begin}"))?;
    let (_, after) = rest.split_once(end.as_str()).with_context(|| format!("{path} lacks {end}"))?;
    fs::write(path, format!("{before}{begin}{results}{end}{after}")).with_context(|| format!("cannot write {path}"))?;
    eprintln!("wrote {path}");
    Ok(())
}
