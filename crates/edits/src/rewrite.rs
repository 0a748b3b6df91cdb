//! Walks through a changed tree and writes each change into the text.

use std::cell::OnceCell;

use crate::layout::Dialect;
use crate::models::{Namesakes, New};
use crate::source::Source;
use crate::splice::{Splice, Written};
use crate::tree::{Id, NodeSpan, Tree};
use crate::{Cause, Format, comments};

/// Writes changes in one format.
pub(crate) trait Writer {
    fn dialect(&self) -> Dialect;

    /// Writes the removed and added entries of a list or map in the text.
    fn entries(&self, change: &mut Change<'_>, parent: Option<Parent>, id: Id) -> Result<(), Cause>;

    /// Replaces `old` with `new`.
    fn value(&self, change: &mut Change<'_>, parent: Option<Parent>, old: Id, new: Id) -> Result<(), Cause>;

    /// Formats the text after all changes.
    fn finish(&self, _old: &str, new: Written) -> String {
        new.text
    }
}

/// The list, map or text around a node, and the position of the node in it.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Parent {
    pub id: Id,
    pub at: usize,
}

/// A changed tree, its original text, and the changes of that text.
pub(crate) struct Change<'t> {
    pub tree: &'t Tree,
    pub source: &'t Source<'t>,
    pub dialect: Dialect,
    pub splice: Splice,
    pub namesakes: OnceCell<Namesakes<'t>>,
    /// Indentation of the first list below a key.
    pub yaml_list_step: OnceCell<Option<usize>>,
    /// Indentation of the first map below a key.
    pub yaml_map_step: OnceCell<Option<usize>>,
    indent_step: OnceCell<&'t str>,
}

/// New entries that follow each other.
pub(crate) struct Group {
    /// The position of the old entry before them. `None`: no old entry before them stays.
    pub after: Option<usize>,
    pub entries: Vec<New>,
}

/// An entry of a list or map of the text.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Entry {
    /// The list item, or the key of the pair.
    pub key: Id,
    /// The list item, or the value of the pair.
    pub value: Id,
    /// The end of the entry before it, or 0.
    pub floor: usize,
    /// The start of the comments that are removed with the entry; without such comments, `start`.
    pub top: usize,
    pub start: usize,
    pub end: usize,
    pub gone: bool,
}

/// Writes all changes of the tree.
pub(crate) fn rewrite(tree: &Tree, source: &Source<'_>, writer: &dyn Writer) -> Result<String, Cause> {
    let mut change = Change {
        tree,
        source,
        dialect: writer.dialect(),
        splice: Splice::default(),
        namesakes: OnceCell::new(),
        yaml_list_step: OnceCell::new(),
        yaml_map_step: OnceCell::new(),
        indent_step: OnceCell::new(),
    };
    for root in &tree.documents {
        change.visit(writer, None, *root)?;
    }
    Ok(writer.finish(source.text, change.splice.write(source)))
}

impl<'t> Change<'t> {
    /// Writes the inner changes first: if two insertions have the same place, the inner one belongs before the outer one.
    fn visit(&mut self, writer: &dyn Writer, parent: Option<Parent>, id: Id) -> Result<(), Cause> {
        let tree = self.tree;
        let node = &self.tree.nodes[id];
        if node.place.is_none() {
            return match node.replaces {
                Some(old) => writer.value(self, parent, old, id),
                None => Ok(()),
            };
        }
        if let Some(document) = tree.embedded.get(&id).filter(|document| document.writable) {
            return self.visit(writer, Some(Parent { id, at: 0 }), document.root);
        }
        let mut changed = false;
        for (at, entry) in (0..).map_while(|at| tree.entry(id, at)).enumerate() {
            if tree.nodes[entry.key].gone || self.tree.is_new(entry.key) {
                changed = true;
            } else {
                self.visit(writer, Some(Parent { id, at }), entry.value)?;
            }
        }
        if !changed {
            return Ok(());
        }
        for entry in self.old_entries(id).iter().filter(|entry| entry.top < entry.start) {
            self.splice.cut(entry.top..self.source.line_start(entry.start));
        }
        writer.entries(self, parent, id)
    }

    /// Place of a node in the text, or of the node that it replaces.
    pub fn place(&self, id: Id) -> NodeSpan {
        let node = &self.tree.nodes[id];
        node.place.or_else(|| self.tree.nodes[node.replaces?].place).unwrap_or_default()
    }

    /// The entries of a list or map that are in the text.
    pub fn old_entries(&self, id: Id) -> Vec<Entry> {
        let mut before = 0;
        let old = (0..).map_while(|at| self.tree.entry(id, at)).filter(|entry| !self.tree.is_new(entry.key));
        old.map(|entry| {
            let start = self.place(entry.key).mark;
            let end = self.place(entry.value).end;
            let gone = self.tree.nodes[entry.key].gone;
            let floor = std::mem::replace(&mut before, end);
            let name = if gone { self.tree.removed_as.get(&entry.key) } else { None };
            let top = name.and_then(|name| comments::naming(self.source, start, floor, name)).unwrap_or(start);
            Entry { key: entry.key, value: entry.value, floor, top, start, end, gone }
        })
        .collect()
    }

    /// The new entries of a list or map, in their order.
    pub fn added(&self, id: Id) -> Vec<Group> {
        let mut groups = Vec::<Group>::new();
        let mut after = None;
        for (at, entry) in self.tree.sequence(id).filter_map(|at| Some((at, self.tree.entry(id, at)?))) {
            if !self.tree.is_new(entry.key) {
                after = Some(at);
                continue;
            }
            let new = self.imitate(entry, Some(Parent { id, at: after.unwrap_or(0) }));
            match groups.last_mut().filter(|group| group.after == after) {
                Some(group) => group.entries.push(new),
                None => groups.push(Group { after, entries: vec![new] }),
            }
        }
        groups
    }

    /// The start of the first line of an entry with its comments. A comment at the top of the file counts only if it names the entry.
    pub fn above(&self, entry: &Entry) -> usize {
        let tree = self.tree;
        let source = self.source;
        let top = comments::above(source, entry.start, entry.floor).last();
        let named = || {
            let names = tree.pairs(entry.key).iter().map(|pair| pair.value).chain([entry.key]).filter_map(|id| tree.text(id));
            names.filter_map(|name| comments::naming(source, entry.start, entry.floor, name)).min()
        };
        let heads_plain_list = self.dialect.format == Format::Lines && entry.floor == 0;
        top.filter(|top| !heads_plain_list && !matches!(source.text[..*top].trim(), "" | "---"))
            .or_else(named)
            .unwrap_or(source.line_start(entry.start))
    }

    /// One level of indentation: that of the first indented line.
    pub fn indent_step(&self) -> &'t str {
        self.indent_step.get_or_init(|| {
            let lines = self.source.text.lines().filter(|line| !line.trim().is_empty() && !line.trim_start().starts_with('*'));
            lines.map(|line| &line[..line.len() - line.trim_start_matches([' ', '\t']).len()]).find(|step| !step.is_empty()).unwrap_or("  ")
        })
    }
}
