//! Fits a table into the width of a terminal.
//!
//! Long cells continue on the next line. If that is not enough, a long last column moves below its row. Then a word breaks after / or =,
//! and other long words lose their middle. An id and an address of the web stay whole.

use model::ids::OperationId;

use super::{GAP, width};

/// A column keeps this width as long as another one can give way. So `3 min ago` stays on one line.
const COMFORTABLE: usize = 24;
/// No word becomes shorter than this.
const NARROWEST: usize = 14;

#[derive(Clone, Copy, PartialEq, Eq)]
enum Words {
    Whole,
    Shortened,
}

/// The width of each column, and 0 for a column without any text. If the last column has no width, it goes below its row.
/// `None`: the table cannot fit.
pub fn widths(headings: &[&str], rows: &[Vec<String>], available: usize) -> Option<Vec<usize>> {
    let (_, others) = headings.split_last()?;
    let fitted = |headings, words| narrowed(headings, rows, available, words);
    let is_last_long = rows.iter().filter_map(|row| row.get(others.len())).any(|last| width(last) > NARROWEST);
    let second_best = || if is_last_long { fitted(others, Words::Whole) } else { fitted(headings, Words::Shortened) };
    fitted(headings, Words::Whole).or_else(second_best).or_else(|| fitted(others, Words::Shortened))
}

fn narrowed(headings: &[&str], rows: &[Vec<String>], available: usize, words: Words) -> Option<Vec<usize>> {
    let widest = |column: usize, measure: &dyn Fn(&str) -> usize| {
        let cells = rows.iter().filter_map(|row| row.get(column));
        match cells.map(|cell| measure(cell)).max() {
            Some(0) | None => 0,
            Some(wide) => wide.max(width(headings[column])),
        }
    };
    let longest_word = |cell: &str| cell.split(' ').map(width).max().unwrap_or(0);
    let longest_kept = |cell: &str| cell.split(' ').filter(|word| must_stay_whole(word)).map(width).max().unwrap_or(0);
    let limits: [&dyn Fn(&str) -> usize; 3] = [
        &|cell| longest_word(cell).max(width(cell).min(COMFORTABLE)),
        &|cell| longest_word(cell).max(width(cell).min(NARROWEST)),
        &|cell| longest_kept(cell).max(longest_word(cell).min(NARROWEST)),
    ];
    let mut widths: Vec<usize> = (0..headings.len()).map(|column| widest(column, &width)).collect();
    let usable = if words == Words::Whole { &limits[..2] } else { &limits[..] };
    for limit in usable {
        let least: Vec<usize> = (0..headings.len()).map(|column| widest(column, *limit)).collect();
        while total(&widths) > available {
            let shrinkable = (0..widths.len()).filter(|column| widths[*column] > least[*column]);
            let Some(column) = shrinkable.max_by_key(|column| widths[*column]) else { break };
            widths[column] -= 1;
        }
    }
    (total(&widths) <= available).then_some(widths)
}

/// The lines of a cell in a column of this width.
pub fn lines(cell: &str, wide: usize) -> Vec<String> {
    if width(cell) <= wide {
        return vec![cell.to_owned()];
    }
    let mut lines: Vec<String> = Vec::new();
    for word in cell.split(' ').flat_map(|word| parts(word, wide)) {
        match lines.last_mut() {
            Some(line) if width(line) + 1 + width(&word) <= wide => *line = format!("{line} {word}"),
            _ => lines.push(word),
        }
    }
    lines
}

fn total(widths: &[usize]) -> usize {
    widths.iter().filter(|wide| **wide > 0).map(|wide| wide + GAP).sum::<usize>().saturating_sub(GAP)
}

fn must_stay_whole(word: &str) -> bool {
    word.contains("://") || OperationId::parse(word.trim_matches(|one: char| !one.is_ascii_alphanumeric())).is_ok()
}

/// The parts of a word, each for a line of its own.
fn parts(word: &str, wide: usize) -> Vec<String> {
    if must_stay_whole(word) {
        return vec![word.to_owned()];
    }
    let mut parts: Vec<String> = Vec::new();
    // A key such as `images[name=example.com/cart]` can also break after its sign.
    for segment in word.split_inclusive(['/', '=']) {
        match parts.last_mut() {
            Some(part) if width(part) + width(segment) <= wide => part.push_str(segment),
            _ => parts.push(shortened(segment, wide)),
        }
    }
    parts
}

fn shortened(word: &str, wide: usize) -> String {
    if width(word) <= wide {
        return word.to_owned();
    }
    let cuts = || word.char_indices().map(|(at, _)| word.split_at(at));
    let start = cuts().map(|(start, _)| start).take_while(|start| width(start) <= wide / 2).last().unwrap_or_default();
    let room = wide.saturating_sub(width(start) + 1);
    let end = cuts().rev().map(|(_, end)| end).take_while(|end| width(end) <= room).last().unwrap_or_default();
    format!("{start}…{end}")
}

#[cfg(test)]
mod tests {
    use super::*;

    const ID: &str = "01890000-0000-7000-8000-000000000000";

    fn fitted(available: usize) -> Option<Vec<Vec<String>>> {
        let row = [ID, "", "apps/production/shop.yaml", "the pipeline of the batch has failed"].map(str::to_owned).to_vec();
        let widths = widths(&["REQUEST", "EMPTY", "FILE", "WHY"], std::slice::from_ref(&row), available)?;
        assert!(total(&widths) <= available && widths[1] == 0, "{widths:?}");
        Some(row.iter().zip(widths).map(|(cell, wide)| lines(cell, wide)).collect())
    }

    #[test]
    fn a_narrow_table_wraps_sentences_first_and_never_cuts_an_id() {
        let cells = |available| fitted(available).expect("it fits");
        assert_eq!(cells(120)[3], ["the pipeline of the batch has failed"]);
        assert_eq!(cells(90)[2..], [vec!["apps/production/shop.yaml"], vec!["the pipeline of the batch", "has failed"]]);
        assert_eq!(cells(68), [[ID], [""], ["apps/production/shop.yaml"]], "the last column is below the row");
        assert_eq!(cells(52)[2], ["apps/", "production/", "shop.yaml"]);
        assert_eq!(lines("a-very-long-name.yaml", 14), ["a-very-…e.yaml"]);
        assert_eq!(fitted(51), None);
    }
}
