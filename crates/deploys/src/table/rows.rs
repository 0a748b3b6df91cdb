//! The rows in which an answer shows a line.

use super::{Cell, Line, Table};

impl Table {
    /// Each row with its key. A row has one value for each environment, so a second tag of an image gets another row.
    pub fn rows_of<'t>(&'t self, line: &'t Line) -> Vec<(&'t str, Vec<&'t Cell>)> {
        let mut rows: Vec<(&str, Vec<&Cell>)> = vec![(&line.row.key, Vec::new())];
        for cell in &line.cells {
            match rows.iter_mut().find(|(_, cells)| cells.iter().all(|other| other.environment != cell.environment)) {
                Some((_, cells)) => cells.push(cell),
                None => rows.push((&self.key(cell).name, vec![cell])),
            }
        }
        rows
    }
}
