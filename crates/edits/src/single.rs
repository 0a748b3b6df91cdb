//! A file with one value, such as `VERSION`. It may have comments, as a plain list does.

use crate::layout::Dialect;
use crate::rewrite::{Change, Parent, Writer};
use crate::tree::{Id, Kind, NodeSpan, Tree};
use crate::{Cause, Format, lines, variables};

pub(crate) struct Single;

pub(crate) fn read(text: &str) -> Result<Tree, String> {
    let mut tree = lines::read(text)?;
    let is_pair = |line: &str| line.contains(": ") || line.trim_start_matches(variables::is_in_name).starts_with('=');
    let found = tree.items(tree.documents[0]).to_vec();
    tree.documents[0] = match found[..] {
        [] => tree.add(Kind::Null, Some(NodeSpan::default())),
        [value] if !tree.text(value).is_some_and(is_pair) => value,
        _ => return Err("it has keys, or several lines".into()),
    };
    Ok(tree)
}

impl Writer for Single {
    fn dialect(&self) -> Dialect {
        Dialect { format: Format::Text, ..lines::Lines.dialect() }
    }

    fn entries(&self, _: &mut Change<'_>, _: Option<Parent>, _: Id) -> Result<(), Cause> {
        Err(Cause::WrongType { expected: "a map or a list", found: "one value" })
    }

    fn value(&self, change: &mut Change<'_>, _: Option<Parent>, old: Id, new: Id) -> Result<(), Cause> {
        let tree = change.tree;
        let text = change.source.text;
        let line = change.place(old).start;
        let new = variables::one_line(tree, new)?;
        if let Kind::Text(old) = &tree.nodes[old].kind {
            let start = line + text[line..].find(old.as_str()).unwrap_or_default();
            change.splice.cut(start..start + old.len());
            change.splice.put(start, new);
        } else {
            change.splice.put_lines(text.len(), new);
        }
        Ok(())
    }
}
