//! What one environment gets for one key. Deploys, promotions, rollbacks and holds all take this value.

use std::sync::Arc;

use crate::layout::Chain;

#[derive(Debug, Clone)]
pub struct Cell {
    pub environment: Option<String>,
    pub value: Layers,
    /// The digest beside a tag, or the tag beside a digest. Each can win in another file.
    pub partner: Option<Layers>,
    /// The files of the environment. It has none if the line is guessed.
    pub chain: Arc<Chain>,
    /// The key that wins is not in an own file of this environment or region.
    pub is_inherited: bool,
    /// Of a tag, or of the digest beside it: the key `appVersion` of its chart, which an empty tag would stand for.
    pub app_version: Option<usize>,
    /// The key whose empty tag lets `app_version` win.
    pub empty_tag: Option<usize>,
}

impl Cell {
    /// The key that wins among the files of the environment, without its chart.
    pub fn written_key(&self) -> usize {
        self.empty_tag.unwrap_or(self.value.winner)
    }

    /// The key `appVersion`, if the environment gets its value.
    pub fn followed_key(&self) -> Option<usize> {
        self.empty_tag.and(self.app_version)
    }
}

/// One value in all files of an environment. Each number is a position in the keys of the table.
#[derive(Debug, Clone)]
pub struct Layers {
    /// A later key overrides an earlier one, unless its file has lost it.
    pub keys: Vec<usize>,
    /// If the files have lost all keys, this is the first one.
    pub winner: usize,
}

impl Layers {
    pub(super) fn of(key: usize) -> Self {
        Self { keys: vec![key], winner: key }
    }

    /// The keys that the winner overrides.
    pub fn overridden(&self) -> &[usize] {
        &self.keys[..self.position()]
    }

    /// The winner, and the overrides that later files have lost. A hold or a change of one of them concerns the environment.
    pub fn deciding(&self) -> &[usize] {
        &self.keys[self.position()..]
    }

    /// The overrides that later files have lost.
    pub fn removed(&self) -> &[usize] {
        &self.deciding()[1..]
    }

    fn position(&self) -> usize {
        self.keys.iter().position(|key| *key == self.winner).unwrap_or(0)
    }
}
