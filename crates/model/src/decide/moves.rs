//! Decides which deleted file has become which added one. In doubt, a file has not moved.

use std::collections::{BTreeMap, BTreeSet};
use std::hash::{DefaultHasher, Hash, Hasher};

use crate::request::blob_id;

/// The share of equal lines, in thousandths, from which a file counts as edited. Git uses the first number for all files.
const SHARE_WITH_SAME_NAME: usize = 500;
const SHARE_WITH_OTHER_NAME: usize = 600;
/// So many lines of a text are compared.
const LINES_MAX: usize = 300;

/// An old and a new path.
pub type Move = (String, String);

/// Files that are not known to have moved: the ids of their contents, by path.
#[derive(Debug, Clone, Default)]
pub struct Unpaired {
    pub deleted: BTreeMap<String, String>,
    pub added: BTreeMap<String, String>,
}

impl Unpaired {
    /// Takes out the pairs with equal content. Among several such files, the ends of the paths decide, and then their beginnings.
    pub fn take_equal(&mut self) -> Vec<Move> {
        let depth = self.deleted.keys().map(|path| path.split('/').count()).max().unwrap_or(0);
        let mut moves = Vec::new();
        for names in 0..=depth {
            moves.extend(self.take_unique(|path| path.rsplit('/').take(names).collect()));
        }
        for names in 1..depth {
            moves.extend(self.take_unique(|path| path.split('/').take(names).chain(path.rsplit('/').take(1)).collect()));
            moves.extend(self.take_unique(|path| path.split('/').take(names).collect()));
        }
        moves
    }

    fn take_unique(&mut self, part: impl Fn(&str) -> Vec<&str>) -> Vec<Move> {
        let empty = blob_id("");
        let mut groups = BTreeMap::<_, [Vec<&String>; 2]>::new();
        for (side, files) in [&self.deleted, &self.added].into_iter().enumerate() {
            for (path, id) in files.iter().filter(|(_, id)| **id != empty) {
                groups.entry((id, part(path))).or_default()[side].push(path);
            }
        }
        let unique = groups.into_values().filter(|[old, new]| old.len() == 1 && new.len() == 1);
        let moves: Vec<Move> = unique.map(|[old, new]| (old[0].clone(), new[0].clone())).collect();
        self.remove(&moves);
        moves
    }

    /// Takes out the pairs whose texts are more like each other than like any other. A file without `lines` stays.
    pub fn take_similar(&mut self, lines: &BTreeMap<String, Lines>) -> Vec<Move> {
        // For each file: its best likeness, and the only file that has it.
        let mut best = BTreeMap::<&String, (_, Option<&String>)>::new();
        for (old, old_lines) in self.deleted.keys().filter_map(|path| lines.get_key_value(path)) {
            for (new, new_lines) in self.added.keys().filter_map(|path| lines.get_key_value(path)) {
                let same_names = old.rsplit('/').zip(new.rsplit('/')).take_while(|(one, other)| one == other).count();
                let share = old_lines.share(new_lines);
                if share < if same_names > 0 { SHARE_WITH_SAME_NAME } else { SHARE_WITH_OTHER_NAME } {
                    continue;
                }
                let likeness = (same_names, share);
                for (own, other) in [(old, new), (new, old)] {
                    let known = best.entry(own).or_insert(((0, 0), None));
                    if likeness >= known.0 {
                        *known = (likeness, (likeness > known.0).then_some(other));
                    }
                }
            }
        }
        let pair = |old: &String| {
            let new = best.get(old)?.1?;
            (best[new].1 == Some(old)).then(|| (old.clone(), new.clone()))
        };
        let moves: Vec<Move> = self.deleted.keys().filter_map(pair).collect();
        self.remove(&moves);
        moves
    }

    /// Adds the files of a later commit, and takes out the moves that it completes: a copy and a deletion, in any order.
    pub fn continue_with(&mut self, mut later: Self) -> Vec<Move> {
        // A file that comes back is no copy. If several equal files are new and one goes, none of them is its copy.
        later.added.retain(|path, _| self.deleted.remove(path).is_none());
        let mut moves = Vec::new();
        let mut copies = Self { deleted: later.deleted, added: std::mem::take(&mut self.added) };
        let own: BTreeSet<String> = copies.deleted.keys().filter_map(|path| copies.added.remove(path)).collect();
        copies.added.retain(|_, id| !own.contains(id));
        moves.extend(copies.take_equal());
        self.added = later.added;
        moves.extend(self.take_equal());
        self.deleted.extend(copies.deleted);
        // A copy replaces the older files with its content, so that the deletion of one of them completes a move.
        let copied: BTreeSet<&String> = self.added.values().collect();
        copies.added.retain(|_, id| !copied.contains(id));
        self.added.extend(copies.added);
        moves
    }

    fn remove(&mut self, moves: &[Move]) {
        for (old, new) in moves {
            self.deleted.remove(old);
            self.added.remove(new);
        }
    }
}

/// The hashes of the lines of a text.
#[derive(Debug)]
pub struct Lines(BTreeSet<u64>);

impl Lines {
    pub fn of(text: &str) -> Self {
        let hash = |line: &str| {
            let mut hasher = DefaultHasher::new();
            line.hash(&mut hasher);
            hasher.finish()
        };
        Self(text.lines().map(str::trim).filter(|line| line.contains(char::is_alphanumeric)).take(LINES_MAX).map(hash).collect())
    }

    pub fn is_like(&self, other: &Self) -> bool {
        self.share(other) >= SHARE_WITH_SAME_NAME
    }

    /// Whether the `added` file continues this text at least as well as the `present` file at its path.
    pub fn may_have_become(&self, added: &Self, present: Option<&Self>) -> bool {
        self.is_like(added) && present.is_none_or(|present| self.share(added) >= self.share(present))
    }

    fn share(&self, other: &Self) -> usize {
        2_000 * self.0.intersection(&other.0).count() / (self.0.len() + other.0.len()).max(1)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// `-a=xy +b=xz` deletes `a` and adds `b`. Each letter is a line, and `|` divides commits.
    fn moves_in(commits: &str) -> String {
        let mut earlier = Unpaired::default();
        let mut moves = Vec::new();
        for commit in commits.split('|') {
            let mut files = Unpaired::default();
            let mut lines = BTreeMap::new();
            for (path, letters) in commit.split(' ').filter_map(|file| file.split_once('=')) {
                let text: String = letters.chars().flat_map(|letter| [letter, '\n']).collect();
                let side = if path.starts_with('-') { &mut files.deleted } else { &mut files.added };
                side.insert(path[1..].to_owned(), blob_id(&text));
                lines.insert(path[1..].to_owned(), Lines::of(&text));
            }
            moves.extend(files.take_equal());
            moves.extend(files.take_similar(&lines));
            moves.extend(earlier.continue_with(files));
        }
        moves.iter().map(|(old, new)| format!("{old}>{new}")).collect::<Vec<_>>().join(" ")
    }

    #[test]
    fn a_file_has_moved_only_if_that_is_clear() {
        for (commits, expected) in [
            ("-a=x +b=x +c=y", "a>b"),
            ("-p/a/v=x -p/b/v=x +q/a/v=x +q/b/v=x", "p/a/v>q/a/v p/b/v>q/b/v"),
            ("-p/a/v=x -q/a/v=x +p/b/v=x +q/b/v=x", "p/a/v>p/b/v q/a/v>q/b/v"),
            ("-a=x +b=x +c=x", ""),
            ("-a=x -b=x +c=x", ""),
            ("-a= +b=", ""),
            ("-a=xyz +b=xyw", "a>b"),
            ("-a=xy +b=xw", ""),
            ("-p/a=xy +q/a=xw", "p/a>q/a"),
            ("-a=xyz +b=xyv +c=xyw", ""),
            ("-a=x | +b=x", "a>b"),
            ("+b=x | -a=x", "a>b"),
            ("+a=x | +b=x | -a=x", "a>b"),
            ("+a=x | +b=x | -b=x", ""),
            ("+a=x +b=x | -a=x", ""),
            ("-a=x | -b=x | +b=x", ""),
            ("-a=xyz | +b=xyw", ""),
        ] {
            assert_eq!(moves_in(commits), expected, "{commits}");
        }
    }
}
