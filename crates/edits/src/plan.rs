//! Applies the edits of many members to one file.

use crate::change::change;
use crate::exchange::{self, exchange};
use crate::index::Index;
use crate::locate::follow;
use crate::source::line_of;
use crate::tree::Tree;
use crate::{Action, Cause, Edit, Format, Refusal, describe, documents, lines, parts, syntax};

/// Most bytes that one call of [`apply`] reads and writes, in all attempts together. This takes a few seconds.
const MAX_WORK_BYTES: usize = 128 * 1024 * 1024;

/// The resulting file, and the result of each member's edits.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Applied {
    /// The file after the edits. `None`: the file did not exist, and no edit created it.
    pub text: Option<String>,
    /// One result for each member, in the order of the members.
    pub outcomes: Vec<Result<MemberResult, Refusal>>,
}

/// Result of a member's edits.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct MemberResult {
    /// Whether anything changed. If not, the file already had all changes.
    pub changed: bool,
    /// The edits that undo the changes, in the order in which to apply them. They do not remove the parents that `create` made.
    pub inverse: Vec<Edit>,
    /// Description of the member's edits by [`describe`].
    pub description: String,
}

/// Applies the edits of many members to one file, in their order.
///
/// `text` is the file, or `None` if it does not exist. Either all edits of a member are applied or none. A member with an edit that cannot
/// be applied gets a refusal. The other members are still applied.
pub fn apply(path: &str, text: Option<&str>, members: &[Vec<Edit>]) -> Applied {
    let mut plan =
        Plan { path, text: text.map(str::to_owned), format: None, unreadable: None, work: 0, outcomes: Vec::with_capacity(members.len()) };
    plan.members(members);
    Applied { text: plan.text, outcomes: plan.outcomes }
}

/// Whether applying these edits again would change nothing.
pub fn holds(path: &str, text: Option<&str>, edits: &[Edit]) -> Result<bool, Refusal> {
    one(path, text, edits).map(|result| !result.changed)
}

/// The edits that undo `edits` on `text`: an added entry is removed, a new key is unset, and an entry that was already there stays.
pub fn inverse(path: &str, text: Option<&str>, edits: &[Edit]) -> Result<Vec<Edit>, Refusal> {
    one(path, text, edits).map(|result| result.inverse)
}

fn one(path: &str, text: Option<&str>, edits: &[Edit]) -> Result<MemberResult, Refusal> {
    let mut applied = apply(path, text, &[edits.to_vec()]);
    applied.outcomes.swap_remove(0)
}

struct Plan<'p> {
    path: &'p str,
    text: Option<String>,
    /// The format in which the first member reads the file.
    format: Option<Format>,
    /// Why this attempt cannot read the file. Otherwise each member would read it again.
    unreadable: Option<Cause>,
    work: usize,
    outcomes: Vec<Result<MemberResult, Refusal>>,
}

impl Plan<'_> {
    /// Applies all members together. If their changes cannot be written together, applies each half separately.
    fn members(&mut self, members: &[Vec<Edit>]) {
        let before = self.outcomes.len();
        let format = self.format;
        let Err(cause) = self.together(members) else { return };
        self.outcomes.truncate(before);
        self.format = format;
        match members {
            [] => {}
            [edits] => {
                let outcome = self.one_by_one(edits, cause);
                self.outcomes.push(outcome);
            }
            members => {
                let (first, second) = members.split_at(members.len() / 2);
                self.members(first);
                self.members(second);
            }
        }
    }

    /// Reads the file once, applies all edits to its tree, and writes the text once.
    fn together(&mut self, members: &[Vec<Edit>]) -> Result<(), Cause> {
        let mut open: Option<Open> = None;
        self.unreadable = None;
        for edits in members {
            let outcome = self.member(&mut open, edits);
            self.outcomes.push(outcome);
        }
        let Some(Open { format, tree, exists, .. }) = open else { return Ok(()) };
        if tree.now() == 0 || !exists {
            return Ok(());
        }
        let before = self.text.as_deref().unwrap_or_default();
        self.work += before.len();
        if self.work > MAX_WORK_BYTES {
            return Err(Cause::TooMuchWork);
        }
        let written = syntax::write(format, before, &tree)?;
        self.text = Some(written);
        Ok(())
    }

    /// Applies one member's edits to the tree, or none of them.
    fn member(&mut self, open: &mut Option<Open>, edits: &[Edit]) -> Result<MemberResult, Refusal> {
        let mut inverse = Vec::new();
        let now = open.as_ref().map_or(0, |open| open.tree.now());
        let existed = open.as_ref().map_or(self.text.is_some(), |open| open.exists);
        let mut exchanged = Vec::new();
        for (at, edit) in edits.iter().enumerate() {
            if exchanged.contains(&at) {
                continue;
            }
            // An addition with another format is applied separately, so that `open` refuses it.
            let again = exchange::again(edits, at).filter(|again| self.format_of(&edits[*again]) == self.format_of(edit));
            let outcome = self.open(open, edit).and_then(|open| match again.and_then(|again| open.exchange(edit, &edits[again])) {
                Some(back) => {
                    exchanged.extend(again);
                    Ok(back)
                }
                None => open.edit(edit),
            });
            match outcome {
                Ok(back) => inverse.splice(0..0, back).for_each(drop),
                Err(cause) => {
                    if let Some(open) = open {
                        open.tree.undo_to(now);
                        open.exists = existed;
                    }
                    let reached = open.as_ref().and_then(|open| open.tree.reached).filter(|_| cause.needs_line());
                    let text = self.text.as_deref().unwrap_or_default().trim_start_matches(syntax::BYTE_ORDER_MARK);
                    return Err(Refusal { line: reached.map(|at| line_of(text, at)), ..self.refusal(edit, cause) });
                }
            }
        }
        let changed = open.as_ref().is_some_and(|open| open.tree.now() > now);
        Ok(MemberResult { changed, inverse, description: describe(edits) })
    }

    fn refusal(&self, edit: &Edit, cause: Cause) -> Refusal {
        Refusal { file: self.path.to_owned(), place: describe::place(&edit.at), cause, line: None }
    }

    fn format_of(&self, edit: &Edit) -> Option<Format> {
        edit.format.or_else(|| Format::of(self.path))
    }

    /// The file, read once for all edits.
    fn open<'o>(&mut self, open: &'o mut Option<Open>, edit: &Edit) -> Result<&'o mut Open, Cause> {
        let format = self.format_of(edit).ok_or(Cause::UnknownFormat)?;
        let first = *self.format.get_or_insert(format);
        if first != format {
            return Err(Cause::TwoFormats { other: first });
        }
        if open.is_none() {
            let text = self.text.as_deref();
            if self.work > MAX_WORK_BYTES {
                return Err(Cause::TooMuchWork);
            }
            if let Some(cause) = &self.unreadable {
                return Err(cause.clone());
            }
            let mut tree = syntax::read(format, text.unwrap_or_default()).inspect_err(|cause| self.unreadable = Some(cause.clone()))?;
            if format == Format::Lines && self.path.to_ascii_lowercase().ends_with(".csv") {
                tree.heading = lines::heading(&tree);
            }
            self.work += text.map_or(0, str::len);
            *open = Some(Open { format, tree, index: Index::default(), exists: text.is_some() });
        }
        open.as_mut().ok_or(Cause::NoFile)
    }

    /// Applies a member's edits one by one, each to the text that the previous one left.
    fn one_by_one(&mut self, edits: &[Edit], cause: Cause) -> Result<MemberResult, Refusal> {
        let Some(first) = edits.first() else {
            return Ok(MemberResult { changed: false, inverse: Vec::new(), description: String::new() });
        };
        if edits.len() == 1 || matches!(cause, Cause::TooMuchWork) {
            return Err(self.refusal(first, cause));
        }
        let before = self.text.clone();
        let at = self.outcomes.len();
        let mut inverse = Vec::new();
        for edit in edits {
            let written = self.together(&[vec![edit.clone()]]);
            let outcome = self.outcomes.drain(at..).next();
            match (written, outcome) {
                (Ok(()), Some(Ok(result))) => inverse.splice(0..0, result.inverse).for_each(drop),
                (Err(cause), _) => {
                    self.text = before;
                    return Err(self.refusal(edit, cause));
                }
                (Ok(()), refused) => {
                    self.text = before;
                    return refused.unwrap_or_else(|| Err(self.refusal(edit, Cause::NoFile)));
                }
            }
        }
        Ok(MemberResult { changed: self.text != before, inverse, description: describe(edits) })
    }
}

/// A file that was read, with the edits applied to its tree.
struct Open {
    format: Format,
    tree: Tree,
    index: Index,
    /// Whether the file exists, or an edit creates it.
    exists: bool,
}

impl Open {
    fn edit(&mut self, edit: &Edit) -> Result<Vec<Edit>, Cause> {
        if !self.exists {
            match edit.action {
                Action::Remove { .. } | Action::Unset => return Ok(Vec::new()),
                Action::Add { .. } | Action::Set(_) if !edit.create => return Err(Cause::NoFile),
                Action::Add { .. } | Action::Set(_) => self.exists = true,
            }
        }
        if let (Format::Lines, Action::Add { value, .. }) = (self.format, &edit.action) {
            lines::check(value)?;
        }
        let tree = &mut self.tree;
        tree.reached = None;
        let Some(document) = documents::choose(tree, edit)? else {
            return if edit.action == Action::Unset { Ok(Vec::new()) } else { Err(documents::which(tree)) };
        };
        if matches!(self.format, Format::Env | Format::Dockerfile) {
            // Refuses a variable that the file defines twice.
            follow(tree, document, &edit.at)?;
        }
        let whole = parts::of_whole_text(tree, &mut self.index, document, edit)?;
        let back = change(tree, &mut self.index, document, whole.as_ref().unwrap_or(edit))?;
        if edit.named.as_ref().is_some_and(|named| !documents::is_named(tree, document, named)) {
            return Err(Cause::NotWritable { reason: "the edit changes the kind or the name that selects its document".into() });
        }
        Ok(back)
    }

    /// Changes an entry that the member removes and adds again. `None`: both edits must be applied, one after the other.
    fn exchange(&mut self, removal: &Edit, addition: &Edit) -> Option<Vec<Edit>> {
        let document = documents::choose(&mut self.tree, removal).ok()??;
        if !self.exists {
            return None;
        }
        exchange(&mut self.tree, &mut self.index, document, removal, addition)
    }
}
