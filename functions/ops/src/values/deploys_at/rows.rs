//! The rows of an earlier table, as far as the caller may read them.

use api::deploys::{PresentValue, ValueRow};
use api::past_deploys::{PastRow, PastValue};
use deploys::differences::compared;
use deploys::table::{Cell, Line, Table};
use model::secrets::{Audience, stored};

use crate::values::plan_promotion::reach::Reach;

/// By service. Values without an environment come last.
pub(super) fn of(table: &Table, reach: &Reach<'_>) -> Vec<PastRow> {
    let mut rows = Vec::new();
    for line in &table.lines {
        for (key, cells) in table.rows_of(line) {
            let values: Vec<PastValue> = cells.into_iter().filter_map(|cell| value(table, reach, cell)).collect();
            if !values.is_empty() {
                rows.push(row(table, line, key, values));
            }
        }
    }
    rows.sort_by_cached_key(|row| (row.values[0].environment.is_none(), row.service.clone(), row.path.clone(), row.key.clone()));
    rows
}

fn value(table: &Table, reach: &Reach<'_>, cell: &Cell) -> Option<PastValue> {
    let key = table.key(cell);
    // Without one of its files, nobody can tell which value wins in an environment.
    let is_forbidden = |path: &String| reach.owner_of(path).is_some() && reach.partition_of(path).is_none();
    if cell.chain.after(&key.path).iter().any(is_forbidden) {
        return None;
    }

    let partition = reach.partition_of(&key.path)?;
    let audience = reach.audience(partition, &key.path);
    let patterns = &partition.settings.secrets;
    if audience != Audience::Trusted && stored::key(&key.name, &key.path, patterns) != key.name {
        return None;
    }
    Some(PastValue {
        environment: cell.environment.clone(),
        path: key.path.clone(),
        key: key.name.clone(),
        value: key.value.read_by(audience, &key.path, key.place.as_ref(), patterns).in_words(),
        is_inherited: cell.is_inherited,
    })
}

/// It is compared as a row of today is.
fn row(table: &Table, line: &Line, key: &str, values: Vec<PastValue>) -> PastRow {
    let as_today = |value: &PastValue| Some(PresentValue { key: value.key.clone(), value: value.value.clone(), ..PresentValue::default() });
    let plain = ValueRow {
        folders: values.iter().filter_map(|value| value.environment.clone()).collect(),
        values: values.iter().map(as_today).collect(),
        ..ValueRow::default()
    };
    let layout = line.part.and(table.known.layout.as_ref());
    let ValueRow { is_compared, differs, .. } = compared(plain, layout.map(|layout| layout.environments.as_slice()));

    PastRow {
        service: line.service.clone(),
        path: line.row.path.clone(),
        key: key.to_owned(),
        is_version: line.is_version,
        is_compared,
        differs,
        values,
    }
}
