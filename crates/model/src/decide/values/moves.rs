//! Decides which deleted file has become which added one. In doubt, a file has not moved.

mod outline;
mod teams;

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use crate::decide::values::environments::{Location, locate};
use crate::decide::values::stages::stage;
use crate::paths::Move;
use crate::request::blob_id;
use crate::state::MoveEvidence;
pub use outline::Outline;
pub use teams::{Member, lines_beside_entries, members_of};

/// A deleted file has at most so many possible new paths.
const CANDIDATES_MAX: usize = 300;

/// The outlines of files, by the ids of their contents.
pub type Outlines = BTreeMap<String, Outline>;

/// A file that has moved, or may have moved.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Pair {
    pub from: String,
    pub to: String,
    pub evidence: MoveEvidence,
}

/// How well two files fit: the number of equal names at the ends of their paths, and then the share of equal lines.
type Likeness = (usize, usize);

/// Files that are not known to have moved: the ids of their contents, by path.
#[derive(Debug, Clone, Default)]
pub struct Unpaired {
    pub deleted: BTreeMap<String, String>,
    pub added: BTreeMap<String, String>,
}

/// Whether both paths name one service, by the name of the file or of its folders. They may name two stages, such as `qa` and `prod`.
pub fn is_same_service(one: &str, other: &str) -> bool {
    let name = |path: &str| {
        let Location { service, environment } = locate(&[(path, "")]).pop()?;
        // A folder such as `overlays/fax/` may be a service, too.
        let unknown_environment = environment.filter(|name| stage(name).is_none());
        (!service.contains('*')).then_some((service, unknown_environment))
    };
    name(one).is_some_and(|own| name(other) == Some(own))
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

    /// Takes out the edited files that have surely moved, and that fit each other better than any other file.
    pub fn take_edited(&mut self, outlines: &Outlines) -> Vec<Pair> {
        let mut sure: Vec<(Pair, Likeness)> = self.deleted.keys().flat_map(|old| self.similar_to(old, outlines)).collect();
        sure.retain(|(pair, _)| pair.evidence.is_sure());

        // For each file: its best likeness, and the number of pairs that have it.
        let mut best = BTreeMap::<&String, (Likeness, usize)>::new();
        for (pair, likeness) in &sure {
            for path in [&pair.from, &pair.to] {
                let known = best.entry(path).or_insert((*likeness, 0));
                if *likeness > known.0 {
                    *known = (*likeness, 1);
                } else if *likeness == known.0 {
                    known.1 += 1;
                }
            }
        }

        let is_best = |(pair, likeness): &&(Pair, Likeness)| best[&pair.from] == (*likeness, 1) && best[&pair.to] == (*likeness, 1);
        let moves: Vec<Pair> = sure.iter().filter(is_best).map(|(pair, _)| pair.clone()).collect();
        for pair in &moves {
            self.deleted.remove(&pair.from);
            self.added.remove(&pair.to);
        }
        moves
    }

    /// The added files that this deleted file may have become, the most likely first.
    pub fn doubtful(&self, old: &str, outlines: &Outlines) -> Vec<Pair> {
        let mut similar = self.similar_to(old, outlines);
        similar.sort_by_key(|(pair, likeness)| (!pair.evidence.is_sure(), Reverse(*likeness)));

        let in_doubt = |(pair, _): (Pair, Likeness)| {
            if pair.evidence.is_sure() { Pair { evidence: MoveEvidence::SeveralFiles, ..pair } } else { pair }
        };
        similar.into_iter().map(in_doubt).take(CANDIDATES_MAX).collect()
    }

    fn similar_to(&self, old: &str, outlines: &Outlines) -> Vec<(Pair, Likeness)> {
        let Some(old_id) = self.deleted.get(old).filter(|id| **id != blob_id("")) else { return Vec::new() };
        let old_outline = outlines.get(old_id);

        let compare = |(new, new_id): (&String, &String)| {
            let same_names = || old.rsplit('/').zip(new.rsplit('/')).take_while(|(one, other)| one == other).count();
            let (evidence, share) = if old_id == new_id {
                (MoveEvidence::SeveralFiles, usize::MAX)
            } else {
                let (before, after) = (old_outline?, outlines.get(new_id)?);
                (before.evidence(after, old, new)?, before.share(after))
            };
            Some((Pair { from: old.to_owned(), to: new.clone(), evidence }, (same_names(), share)))
        };
        self.added.iter().filter_map(compare).collect()
    }

    /// Adds the files of a later commit, and takes out the moves that it completes: a copy and a deletion, in any order.
    pub fn continue_with(&mut self, mut later: Self) -> Vec<Pair> {
        // A file that comes back is no copy. If several equal files are new and one goes, none of them is its copy.
        later.added.retain(|path, _| self.deleted.remove(path).is_none());
        let (contested, clear) = self.contested(&later);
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

        let judged = |found: Move| {
            let is_clear = !contested.contains(&found.0) || clear.contains(&found);
            let evidence = if is_clear { MoveEvidence::TwoCommits } else { MoveEvidence::SeveralFiles };
            Pair { from: found.0, to: found.1, evidence }
        };
        moves.into_iter().map(judged).collect()
    }

    /// If equal files have gone and come without a clear pair, a later commit does not end that doubt.
    /// Returns the deleted files with such a content, and those of their moves that the paths make clear.
    fn contested(&self, later: &Self) -> (BTreeSet<String>, Vec<Move>) {
        let deleted: BTreeSet<&String> = self.deleted.values().collect();
        let contents: BTreeSet<&String> = self.added.values().filter(|id| deleted.contains(id)).collect();

        let mut all = self.clone();
        all.deleted.extend(later.deleted.clone());
        all.added.extend(later.added.clone());
        all.deleted.retain(|_, id| contents.contains(id));
        (all.deleted.keys().cloned().collect(), all.take_equal())
    }

    fn remove(&mut self, moves: &[Move]) {
        for (old, new) in moves {
            self.deleted.remove(old);
            self.added.remove(new);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// `-a=xy +b=xz` deletes `a` and adds `b`. Each letter is a line, and `|` divides commits. `a?b` is a doubtful move.
    fn moves_in(commits: &str) -> String {
        let mut earlier = Unpaired::default();
        let mut moves = Vec::new();
        for commit in commits.split('|') {
            let mut files = Unpaired::default();
            let mut outlines = Outlines::new();
            for (path, letters) in commit.split(' ').filter_map(|file| file.split_once('=')) {
                // A capital letter is the name of an image.
                let line = |letter: char| if letter.is_uppercase() { format!("image: {letter}\n") } else { format!("{letter}: 1\n") };
                let text: String = letters.chars().map(line).collect();
                let side = if path.starts_with('-') { &mut files.deleted } else { &mut files.added };
                side.insert(path[1..].to_owned(), blob_id(&text));
                outlines.insert(blob_id(&text), Outline::of("values.yaml", &text, BTreeSet::new()));
            }
            moves.extend(files.take_equal().iter().map(|(old, new)| format!("{old}>{new}")));
            moves.extend(files.take_edited(&outlines).iter().map(|pair| format!("{}>{}", pair.from, pair.to)));
            let doubtful = files.deleted.keys().flat_map(|old| files.doubtful(old, &outlines));
            moves.extend(doubtful.map(|pair| format!("{}?{}", pair.from, pair.to)));
            for Pair { from, to, evidence } in earlier.continue_with(files) {
                moves.push(format!("{from}{}{to}", if evidence.is_sure() { '>' } else { '?' }));
            }
        }
        moves.join(" ")
    }

    #[test]
    fn a_file_has_moved_only_if_that_is_clear() {
        for (commits, expected) in [
            ("-a=x +b=x +c=y", "a>b"),
            ("-p/a/v=x -p/b/v=x +q/a/v=x +q/b/v=x", "p/a/v>q/a/v p/b/v>q/b/v"),
            ("-p/a/v=x -q/a/v=x +p/b/v=x +q/b/v=x", "p/a/v>p/b/v q/a/v>q/b/v"),
            ("-a=x +b=x +c=x", "a?b a?c"),
            ("-a=x -b=x +c=x", "a?c b?c"),
            ("-a= +b=", ""),
            ("-a=Axy +b=Axw", "a>b"),
            ("-a=xyz +b=xyw", "a?b"),
            ("-a=xy +b=xw", ""),
            ("-qa/a=xy +prod/a=xw", "qa/a>prod/a"),
            ("-p/a=xy +q/a=xw", "p/a?q/a"),
            ("-a=Axy +b=Axv +c=Axw", "a?b a?c"),
            ("-a=Axyz +b=Bxyz", "a?b"),
            ("-a=Axyz +b=Bxyz +c=Axvw", "a>c"),
            ("-a=x | +b=x", "a>b"),
            ("+b=x | -a=x", "a>b"),
            ("+a=x | +b=x | -a=x", "a>b"),
            ("+a=x | +b=x | -b=x", ""),
            ("+a=x +b=x | -a=x", ""),
            ("-a=x | -b=x | +b=x", ""),
            ("-a=xyz | +b=xyw", ""),
            ("-a=x -b=x +c=x | -d=x", "a?c b?c d?c"),
            ("-a=x +b=x +c=x | +d=x", "a?b a?c a?d"),
            ("+b=x +c=x | -a=x | +d=x", "a?d"),
            ("-a=x +b=x +c=x | -d=y | +e=y", "a?b a?c d>e"),
            ("+b=x +c=x | -p/a=x | +q/a=x", "p/a>q/a"),
        ] {
            assert_eq!(moves_in(commits), expected, "{commits}");
        }
    }

    #[test]
    fn only_a_name_in_both_paths_shows_one_service() {
        for (one, other, expected) in [
            ("envs/qa/lark.yaml", "envs/prod/lark.yaml", true),
            ("apps/fax/values.yaml", "services/fax/values-prod.yaml", true),
            ("apps/fax.yaml", "apps/chat.yaml", false),
            ("apps/fax/values.yaml", "apps/chat/values.yaml", false),
            ("apps/fax/eu/config.yaml", "apps/chat/eu/config.yaml", false),
            ("overlays/fax/kustomization.yaml", "overlays/chat/kustomization.yaml", false),
            ("shop/overlays/fax/kustomization.yaml", "shop/overlays/chat/kustomization.yaml", false),
            ("qa/values.yaml", "prod/values.yaml", false),
        ] {
            assert_eq!(is_same_service(one, other), expected, "{one} {other}");
        }
    }
}
