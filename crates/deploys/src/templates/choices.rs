//! Finds the versions that the templates use only while another key is empty, as `image.tag` in
//! `.Values.global.imageTag | default .Values.image.tag`.

use std::collections::{BTreeMap, BTreeSet};

use edits::images::KeyKind;
use serde::{Deserialize, Serialize};

use super::{is_inside, key_of};

/// A choice counts through so many named templates that include each other.
const DEPTH_MAX: usize = 8;

type Keys = BTreeSet<String>;

/// The keys that come before one version.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Preferred {
    /// Wherever the templates use it.
    pub everywhere: Keys,
    /// The other versions that do so in one place or more.
    pub somewhere: Keys,
}

/// One place that has a version, or includes a named template.
struct Use<'w> {
    /// The template that has this place.
    template: &'w str,
    name: &'w str,
    before: Keys,
}

/// A word, or an expression in parentheses.
#[derive(Default)]
struct Operand<'w> {
    /// Empty for an expression.
    word: &'w str,
    /// The operand has a value if one of these keys has one.
    deciding: Keys,
    /// Each version and each included template in it, with the keys that come before it.
    versions: Vec<(&'w str, Keys)>,
}

#[derive(Default)]
struct Pipeline<'w> {
    /// The function and its arguments.
    command: Vec<Operand<'w>>,
    /// The result of the command before it, which is the last argument.
    piped: Option<Operand<'w>>,
}

/// An `if` or a `range` that has not ended.
#[derive(Default)]
struct Block {
    /// The present branch runs if one of these keys has a value.
    condition: Keys,
    /// The same for the branches before it.
    passed: Keys,
}

impl<'w> Operand<'w> {
    fn of(word: &'w str) -> Self {
        let key = key_of(word);
        let version = key.filter(|key| KeyKind::of(key).selects_release());
        Self {
            word,
            deciding: key.map(str::to_owned).into_iter().collect(),
            versions: Vec::from_iter(version.map(|key| (key, Keys::new()))),
        }
    }
}

impl<'w> Pipeline<'w> {
    fn add(&mut self, word: &'w str) {
        match self.command.last_mut() {
            // `(.Values.global).imageTag`
            Some(map) if map.word.is_empty() && word.starts_with('.') && key_of(word).is_none() => {
                map.deciding = map.deciding.iter().map(|key| format!("{key}{word}")).collect();
            }
            Some(function) if matches!(function.word, "include" | "template") => {
                self.command.push(Operand { word, versions: vec![(word, Keys::new())], ..Operand::default() });
            }
            _ => self.command.push(Operand::of(word)),
        }
    }

    fn result(mut self) -> Operand<'w> {
        self.command.extend(self.piped);
        let function = self.command.first().map_or("", |first| first.word);
        let takes_first_value = self.command.len() == 1 || matches!(function, "default" | "or" | "coalesce" | "toString");
        if function == "default" {
            self.command.reverse();
        }

        let mut result = Operand::default();
        for operand in self.command {
            result.versions.extend(operand.versions.into_iter().map(|(version, before)| (version, &before | &result.deciding)));
            if takes_first_value {
                result.deciding.extend(operand.deciding);
            }
        }
        result
    }
}

fn evaluate(expression: &[String]) -> Operand<'_> {
    let mut outer = Vec::new();
    let mut pipeline = Pipeline::default();
    for word in expression {
        match word.as_str() {
            "(" => outer.push(std::mem::take(&mut pipeline)),
            ")" => {
                let inner = std::mem::replace(&mut pipeline, outer.pop().unwrap_or_default());
                pipeline.command.push(inner.result());
            }
            "|" => pipeline = Pipeline { command: Vec::new(), piped: Some(pipeline.result()) },
            word => pipeline.add(word),
        }
    }
    pipeline.result()
}

/// By version. `words` are those of a [`Walk`](super::Walk).
pub(super) fn preferred(words: &[String]) -> BTreeMap<String, Preferred> {
    let uses = uses(words);
    let mut found = BTreeMap::<&str, Preferred>::new();
    // What comes before a named template also comes before each version in it.
    for _ in 0..DEPTH_MAX {
        let outer = std::mem::take(&mut found);
        for Use { template, name, before } in &uses {
            let around = outer.get(template).cloned().unwrap_or_default();
            let here = before | &around.everywhere;
            let own = found.entry(name).or_insert_with(|| Preferred { everywhere: here.clone(), somewhere: Keys::new() });
            own.everywhere.retain(|key| key != name && here.contains(key));
            own.somewhere.extend(before.union(&around.somewhere).filter(|key| key != name && KeyKind::of(key).selects_release()).cloned());
        }
    }

    found.retain(|name, preferred| name.starts_with('.') && *preferred != Preferred::default());
    found.into_iter().map(|(name, preferred)| (name.to_owned(), preferred)).collect()
}

fn uses(words: &[String]) -> Vec<Use<'_>> {
    let mut uses = Vec::new();
    let mut template = "";
    let mut blocks = Vec::<Block>::new();
    for action in words.split(|word| word == "{{") {
        let (inside, behind) = action.split_at(action.iter().position(|word| word == "}}").unwrap_or(action.len()));
        if let [keyword, name] = inside
            && keyword == "define"
        {
            template = name;
            blocks.clear();
            continue;
        }

        let is_keyword = |word: &&String| matches!(word.as_str(), "if" | "range" | "block" | "else" | "end" | ":=" | "=");
        let (keywords, expression) = inside.split_at(inside.iter().take_while(is_keyword).count());
        let Operand { deciding, versions, .. } = evaluate(expression);
        match (keywords.first().map(String::as_str), blocks.last_mut()) {
            (Some("if" | "range" | "block"), _) => blocks.push(Block { condition: deciding, passed: Keys::new() }),
            (Some("else"), Some(block)) => block.passed.extend(std::mem::replace(&mut block.condition, deciding)),
            (Some("end"), _) => drop(blocks.pop()),
            _ => {}
        }

        for (name, mut before) in versions {
            before.extend(blocks.iter().flat_map(|block| &block.passed).cloned());
            uses.push(Use { template, name, before });
        }
        // If the action gives a variable another value, the walk names the earlier one behind it.
        for (name, _) in behind.iter().flat_map(|word| Operand::of(word).versions) {
            uses.push(Use { template, name, before: entering(&blocks) });
        }
    }
    uses
}

/// The keys of which each alone makes the innermost of these blocks run. An outer block may ask for the map around it.
fn entering(blocks: &[Block]) -> Keys {
    let enters = |key: &&String, block: &Block| block.passed.is_empty() && block.condition.iter().any(|outer| is_inside(key, outer));
    let innermost = blocks.last().into_iter().flat_map(|block| &block.condition);
    innermost.filter(|key| blocks.iter().all(|block| enters(key, block))).cloned().collect()
}
