//! Finds the files that have moved. The same rules hold on each forge, so no forge is asked for its renames.

use std::collections::BTreeMap;

use edits::Format;
use model::decide::moves::{Lines, Move, Unpaired};
use shared::read::sweep::branches::HalfMove;

use super::spans::{Scope, Span, Spans};
use crate::contents::each_text;
use crate::forge::ForgeResult;

/// If more files of a commit are deleted or added without an equal one, their texts are not compared.
pub(super) const COMPARED_TEXTS_MAX: usize = 300;
/// The position keeps so many half moves, for so long.
const HALF_MOVES_MAX: usize = 3;
const HALF_MOVE_S: i64 = 24 * 60 * 60;

#[derive(Default)]
pub(super) struct Moves<'s> {
    /// By the last path of a file: its earlier paths, the oldest first, and the span that has completed the move.
    pub earlier_paths: BTreeMap<String, (Vec<String>, &'s Span)>,
    /// For the next position.
    pub halves: Vec<HalfMove>,
}

impl<'s> Moves<'s> {
    pub async fn find(scope: Scope<'_>, spans: &'s Spans) -> ForgeResult<Self> {
        let now = scope.position.now.unix_s();
        let mut found = Self { halves: scope.position.half_moves.clone(), ..Self::default() };
        found.halves.retain(|half| half.seen_unix_s + HALF_MOVE_S > now);
        let mut paired = Vec::new();
        let mut halves = Vec::new();
        for span in &spans.of_line {
            let (moves, left) = within(scope, span).await?;
            let has_added = !left.added.is_empty();
            let has_deleted = !left.deleted.is_empty();
            if has_added || has_deleted {
                halves.push(HalfMove { before: span.before.clone(), after: span.after.clone(), has_added, has_deleted, seen_unix_s: now });
            }
            paired.push((span, moves, left));
        }
        let may_complete = |old: &HalfMove| halves.iter().any(|new| old.has_added && new.has_deleted || old.has_deleted && new.has_added);
        let mut open = if found.halves.iter().any(may_complete) { left_by(scope, &found.halves).await? } else { Unpaired::default() };
        for (span, moves, left) in paired {
            found.add(moves, span);
            found.add(open.continue_with(left), span);
        }
        for span in &spans.of_others {
            found.add(within(scope, span).await?.0, span);
        }
        found.halves.extend(halves);
        found.halves.drain(..found.halves.len().saturating_sub(HALF_MOVES_MAX));
        Ok(found)
    }

    /// Each earlier path of a file with its last one.
    pub fn pairs(&self) -> Vec<Move> {
        let all = self.earlier_paths.iter().flat_map(|(new, (paths, _))| paths.iter().map(move |old| (old.clone(), new.clone())));
        all.filter(|(old, new)| old != new).collect()
    }

    fn add(&mut self, moves: Vec<Move>, span: &'s Span) {
        for (old, new) in moves {
            let older = self.earlier_paths.remove(&old).map(|(paths, _)| paths).unwrap_or_default();
            let (paths, _) = self.earlier_paths.entry(new).or_insert((Vec::new(), span));
            for path in older.into_iter().chain([old]) {
                if !paths.contains(&path) {
                    paths.push(path);
                }
            }
        }
    }
}

/// The files that earlier reads have left without a partner.
async fn left_by(scope: Scope<'_>, halves: &[HalfMove]) -> ForgeResult<Unpaired> {
    let mut open = Unpaired::default();
    for half in halves {
        if let Some(span) = scope.compare(&half.before, &half.after).await? {
            open.continue_with(within(scope, &span).await?.1);
        }
    }
    Ok(open)
}

/// The moves of one span, and the other files that it has added or deleted in the folders of a partition.
async fn within(scope: Scope<'_>, span: &Span) -> ForgeResult<(Vec<Move>, Unpaired)> {
    let mut left = Unpaired::default();
    for file in &span.files {
        match (&file.before, &file.after) {
            (Some(id), None) => left.deleted.insert(file.path.clone(), id.clone()),
            (None, Some(id)) => left.added.insert(file.path.clone(), id.clone()),
            _ => continue,
        };
    }
    let mut moves = left.take_equal();
    let is_owned = |path: &String| scope.owner(path).is_some();
    let sides: [Vec<(String, String)>; 2] = [&left.deleted, &left.added]
        .map(|files| files.clone().into_iter().filter(|(path, _)| is_owned(path) || Format::of(path).is_some()).collect());
    if sides.iter().all(|files| (1..=COMPARED_TEXTS_MAX).contains(&files.len())) && sides.iter().flatten().any(|(path, _)| is_owned(path)) {
        let mut lines = BTreeMap::new();
        for (commit, files) in [(&span.before, &sides[0]), (&span.after, &sides[1])] {
            let at = scope.moved.project.at(&*scope.relay.forge, commit);
            each_text(at, files, |number, text| lines.extend(text.map(|text| (files[number].0.clone(), Lines::of(&text))))).await?;
        }
        moves.extend(left.take_similar(&lines));
    }
    left.deleted.retain(|path, _| is_owned(path));
    left.added.retain(|path, _| is_owned(path));
    Ok((moves, left))
}
