//! Follows `with`, variables and `include`, to give each name of a template its whole form, such as `.Values.image.tag`.
//!
//! A name that goes anywhere else counts as read, with all that lies below it. So the walk need not know what a function does.

use std::collections::{BTreeMap, BTreeSet};

use super::actions::{Action, actions_of};

/// A named template can include itself with ever deeper keys.
const INCLUDES_MAX: usize = 1_000;

/// The whole form of a name. It is empty for the top, which has `.Values` and `.Chart`. `None`: it is the result of a function.
type Name = Option<String>;

#[derive(Default)]
pub(super) struct Walk {
    /// Of all actions that can run, with their braces. `with` has become `if`. Each template begins with `define` and its name.
    pub words: Vec<String>,
    pub read: BTreeSet<String>,
    pub tested: BTreeSet<String>,
}

/// The named templates, and the data with which others include them.
#[derive(Default)]
struct Includes<'a> {
    bodies: BTreeMap<&'a str, Vec<&'a [Action<'a>]>>,
    seen: BTreeSet<(&'a str, Name)>,
    open: Vec<(&'a str, &'a [Action<'a>], Name)>,
}

struct Scope<'a> {
    dot: Name,
    variables: Vec<(&'a str, Name)>,
    /// For each open block: the dot around it, and the number of variables before it.
    blocks: Vec<(Name, usize)>,
}

/// The number of actions before the `end` of a block that has just begun.
fn length_of_block(actions: &[Action<'_>]) -> usize {
    let mut depth = 1;
    let is_its_end = |action: &Action<'_>| {
        depth += i32::from(action.opens_block()) - i32::from(action.words == ["end"]);
        depth == 0
    };
    actions.iter().position(is_its_end).unwrap_or(actions.len())
}

impl<'a> Includes<'a> {
    /// Returns whether the walk will go through that template.
    fn follow(&mut self, name: &'a str, data: Name) -> bool {
        let Some(bodies) = self.bodies.get(name) else { return false };
        if self.seen.len() >= INCLUDES_MAX {
            return false;
        }
        if self.seen.insert((name, data.clone())) {
            self.open.extend(bodies.iter().map(|body| (name, *body, data.clone())));
        }
        true
    }
}

impl<'a> Scope<'a> {
    fn name_of(&self, word: &str) -> Name {
        let (variable, keys) = word.split_at(word.find('.').unwrap_or(word.len()));
        let start = match variable {
            "" => &self.dot,
            _ => &self.variables.iter().rfind(|(name, _)| *name == variable)?.1,
        };
        match start {
            Some(start) => Some(format!("{start}{}", keys.trim_end_matches('.'))),
            // Charts pass the top on in a `dict`, or in a copy.
            None => (keys.starts_with(".Values.") || keys.starts_with(".Chart.")).then(|| keys.to_owned()),
        }
    }

    /// The name, if the words have nothing else.
    fn only_name(&self, words: &[&str]) -> Name {
        if let [word] = words { self.name_of(word) } else { None }
    }

    /// Opens or closes the block of an action. Returns its keywords, and its other words.
    fn enter<'w>(&mut self, action: &'w Action<'a>) -> (&'w [&'a str], &'w [&'a str]) {
        if action.opens_block() {
            self.blocks.push((self.dot.clone(), self.variables.len()));
        }
        match action.words[..] {
            ["end"] => {
                if let Some((dot, variables)) = self.blocks.pop() {
                    self.dot = dot;
                    self.variables.truncate(variables);
                }
            }
            ["else", ..] => self.dot = self.blocks.last().and_then(|(dot, _)| dot.clone()),
            _ => {}
        }
        let is_keyword = |word: &&&str| matches!(**word, "if" | "with" | "range" | "block" | "else" | "end");
        action.words.split_at(action.words.iter().take_while(is_keyword).count())
    }
}

impl Walk {
    pub fn through(own: &[&str], libraries: &[&str]) -> Self {
        let files: Vec<Vec<Action<'_>>> = own.iter().chain(libraries).map(|text| actions_of(text)).collect();
        let mut includes = Includes::default();
        for actions in &files {
            for (position, action) in actions.iter().enumerate() {
                if let ["define", name] = action.words[..] {
                    let body = &actions[position + 1..];
                    includes.bodies.entry(name).or_default().push(&body[..length_of_block(body)]);
                }
            }
        }
        includes.open.extend(files[..own.len()].iter().map(|actions| ("FILE", &actions[..], Some(String::new()))));

        let mut walk = Self::default();
        while let Some((name, mut actions, data)) = includes.open.pop() {
            walk.words.extend(["{{", "define", name, "}}"].map(str::to_owned));
            let mut scope = Scope { dot: data.clone(), variables: vec![("$", data)], blocks: Vec::new() };
            while let [action, rest @ ..] = actions {
                actions = rest;
                if action.words[0] == "define" {
                    actions = rest.get(length_of_block(rest) + 1..).unwrap_or_default();
                } else {
                    walk.action(action, &mut scope, &mut includes);
                }
            }
        }
        walk
    }

    fn action<'a>(&mut self, action: &'a Action<'a>, scope: &mut Scope<'a>, includes: &mut Includes<'a>) {
        let (keywords, rest) = scope.enter(action);
        let (variables, expression) = rest.split_at(rest.iter().position(|word| matches!(*word, ":=" | "=")).map_or(0, |sign| sign + 1));
        let only_name = scope.only_name(expression);

        self.words.push("{{".to_owned());
        self.words.extend(keywords.iter().map(|word| if *word == "with" { "if" } else { word }).map(str::to_owned));
        self.words.extend(variables.last().map(|sign| (*sign).to_owned()));
        let mut value = None;
        match (keywords.last().copied(), variables, only_name) {
            (Some("if" | "with"), [], Some(name)) => {
                self.words.push(name.clone());
                self.tested.insert(name.clone());
                value = Some(name);
            }
            (None, [_, ":="], Some(name)) => value = Some(name),
            _ => self.expression(expression, scope, includes),
        }
        self.words.push("}}".to_owned());
        if action.has_text_after {
            self.words.push("TEXT".to_owned());
        }

        for variable in variables.iter().filter(|word| word.starts_with('$')) {
            if variables.last() == Some(&":=") {
                scope.variables.push((variable, value.clone()));
            } else if let Some(earlier) = scope.variables.iter_mut().rfind(|(name, _)| name == variable).and_then(|(_, name)| name.take()) {
                self.read(earlier);
            }
        }
        if matches!(keywords.last(), Some(&("with" | "range" | "block"))) {
            scope.dot = value;
        }
    }

    fn expression<'a>(&mut self, words: &[&'a str], scope: &Scope<'a>, includes: &mut Includes<'a>) {
        let mut passed_on = None;
        for (position, word) in words.iter().enumerate() {
            match words[position..] {
                // The checksum of another file of the chart, through which the walk goes anyway.
                ["include", "(", _, folder, _, ")", data, ..]
                    if folder.ends_with(".Template.BasePath") && scope.name_of(data).is_some_and(|name| name.is_empty()) =>
                {
                    passed_on = Some(position + 6);
                }
                ["include" | "template", name, ref arguments @ ..] => {
                    let data = scope.only_name(arguments.split(|word| matches!(*word, ")" | "|")).next().unwrap_or_default());
                    if includes.follow(name, data.clone()) && data.is_some() {
                        passed_on = Some(position + 2);
                    }
                }
                _ => {}
            }

            match scope.name_of(word) {
                Some(name) if passed_on != Some(position) => self.read(name),
                Some(_) => self.words.push("DATA".to_owned()),
                None => self.words.push((*word).to_owned()),
            }
        }
    }

    fn read(&mut self, name: String) {
        self.words.push(name.clone());
        self.read.insert(name);
    }
}
