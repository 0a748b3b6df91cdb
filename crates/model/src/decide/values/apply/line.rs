//! The newest commits of a target branch, and which of them contain a given commit.

use std::collections::BTreeMap;

/// The head and its first parents. Other commits were never the head, so their checks belong to merge requests and apply nothing.
#[derive(Debug, Default)]
pub struct Line {
    /// The oldest first.
    pub commits: Vec<String>,
    /// For each known commit: the position of the oldest one of `commits` that contains it.
    positions: BTreeMap<String, usize>,
}

impl Line {
    /// `listed`: commits with their parents, the head first.
    pub fn of(listed: &[(String, Vec<String>)]) -> Self {
        let parents: BTreeMap<&String, &Vec<String>> = listed.iter().map(|(id, parents)| (id, parents)).collect();
        let head = listed.first().map(|(id, _)| id);
        let first_parents = std::iter::successors(head, |id| parents.get(id)?.first());
        let mut commits: Vec<String> = first_parents.take_while(|id| parents.contains_key(id)).take(listed.len()).cloned().collect();
        commits.reverse();
        let mut positions = BTreeMap::new();
        for (position, commit) in commits.iter().enumerate() {
            let mut reached = vec![commit];
            while let Some(id) = reached.pop() {
                if !positions.contains_key(id) {
                    positions.insert(id.clone(), position);
                    reached.extend(parents.get(id).into_iter().flat_map(|parents| parents.iter()));
                }
            }
        }
        Self { commits, positions }
    }

    /// The commit, and the later ones that contain it. An unknown commit counts as older than all.
    pub fn starting_at<'l>(&'l self, commit: &'l str) -> impl Iterator<Item = &'l str> {
        let later = self.commits[self.positions.get(commit).copied().unwrap_or(0)..].iter().map(String::as_str);
        std::iter::once(commit).chain(later.filter(move |later| *later != commit))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_heads_that_contain_a_commit_follow_it() {
        // A person has merged the branch, with `ours`, into the own commit `side`, and has pushed the result.
        let listed = [("head", "pull"), ("pull", "side ours"), ("ours", "base"), ("side", "base")];
        let line = Line::of(&listed.map(|(id, parents)| (id.to_owned(), parents.split(' ').map(String::from).collect())));
        for (commit, expected) in [("ours", "ours pull head"), ("pull", "pull head"), ("old", "old side pull head")] {
            assert_eq!(line.starting_at(commit).collect::<Vec<_>>().join(" "), expected);
        }
        assert_eq!(Line::default().starting_at("ours").count(), 1);
    }
}
