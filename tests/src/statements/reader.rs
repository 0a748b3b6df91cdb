//! Parses the part of Rust in which SQL texts are written: string literals, `concat!`, `sql!`, and macros of literals that concatenate.

use std::collections::BTreeMap;

/// The macros that concatenate texts, by file and name.
#[derive(Debug, Default)]
pub struct Macros(BTreeMap<(String, String), Macro>);

#[derive(Debug)]
struct Macro {
    parameters: Vec<String>,
    body: String,
}

impl Macros {
    /// Adds the macros of a file whose bodies are a `concat!` or an `sql!`.
    pub fn learn(&mut self, file: &str, source: &str) {
        for rest in source.split("macro_rules! ").skip(1) {
            let Some((name, rest)) = rest.split_once(" {") else { continue };
            let Some((pattern, rest)) = rest.split_once("=> {") else { continue };
            let body = rest.trim_start();
            if !body.starts_with("concat!(") && !body.starts_with("sql!(") {
                continue;
            }
            let parameters = pattern.split('$').skip(1).filter_map(|one| one.split(':').next()).map(str::to_owned).collect();
            self.0.insert((file.to_owned(), name.to_owned()), Macro { parameters, body: body.to_owned() });
        }
    }

    /// The file's own macro, else another file's.
    fn find(&self, file: &str, name: &str) -> Option<&Macro> {
        self.0.get(&(file.to_owned(), name.to_owned())).or_else(|| self.0.iter().find(|((_, other), _)| other == name).map(|(_, one)| one))
    }
}

/// Every text of a file that begins with a name.
pub fn texts(file: &str, source: &str, macros: &Macros) -> Vec<String> {
    // The rest are unit tests, which may contain other texts.
    let source = source.split("#[cfg(test)]").next().unwrap_or(source);
    // The first text of a `concat!` is read together with its other texts.
    let is_joined = |at: &usize| ["concat!(", "sql!("].iter().any(|call| source[..*at].trim_end().ends_with(call));
    let plain = source.match_indices("\"/* ").map(|(at, _)| at).filter(|at| !is_joined(at));
    let joined = source.match_indices("!(").filter_map(|(at, _)| {
        let from = source[..at].rfind(|c: char| !c.is_alphanumeric() && c != '_').map_or(0, |before| before + 1);
        let name = &source[from..at];
        // The value of a constant or of a field, not a part of another text.
        let is_value = ["=", "sql:", "window:", "find:"].iter().any(|before| source[..from].trim_end().ends_with(before));
        (is_value && (name == "concat" || name == "sql" || macros.find(file, name).is_some())).then_some(from)
    });
    let mut found = Vec::new();
    for at in plain.chain(joined) {
        let mut reader = Reader { rest: &source[at..], file, macros, given: &BTreeMap::new() };
        let Some(text) = reader.expression() else { continue };
        if text.starts_with("/* ") && text.contains(" */") {
            found.push(text);
        }
    }
    found
}

struct Reader<'s> {
    rest: &'s str,
    file: &'s str,
    macros: &'s Macros,
    /// The arguments of a macro's parameters.
    given: &'s BTreeMap<String, String>,
}

impl Reader<'_> {
    fn expression(&mut self) -> Option<String> {
        self.rest = self.rest.trim_start();
        if let Some(rest) = self.rest.strip_prefix('"') {
            self.rest = rest;
            return Some(self.literal());
        }
        let parameter = self.rest.strip_prefix('$');
        self.rest = parameter.unwrap_or(self.rest);
        let end = self.rest.find(|c: char| !c.is_alphanumeric() && c != '_')?;
        let (name, rest) = self.rest.split_at(end);
        self.rest = rest;
        if parameter.is_some() {
            return self.given.get(name).cloned();
        }
        self.rest = self.rest.strip_prefix("!(")?;
        let arguments = self.arguments()?;
        if name == "concat" {
            return Some(arguments.concat());
        }
        if name == "sql" {
            return Some(shared::sql::NAMES.iter().fold(arguments.concat(), |text, (name, sql)| text.replace(name, sql)));
        }
        let known = self.macros.find(self.file, name)?;
        let given: BTreeMap<String, String> = known.parameters.iter().cloned().zip(arguments).collect();
        Reader { rest: &known.body, file: self.file, macros: self.macros, given: &given }.expression()
    }

    fn arguments(&mut self) -> Option<Vec<String>> {
        let mut arguments = Vec::new();
        loop {
            self.rest = self.rest.trim_start();
            if let Some(rest) = self.rest.strip_prefix(')') {
                self.rest = rest;
                return Some(arguments);
            }
            arguments.push(self.expression()?);
            self.rest = self.rest.trim_start();
            self.rest = self.rest.strip_prefix(',').unwrap_or(self.rest);
        }
    }

    /// Starts after the opening quote. A backslash at the end of a line removes the white space before the next word.
    fn literal(&mut self) -> String {
        let mut text = String::new();
        let mut characters = self.rest.char_indices();
        while let Some((at, c)) = characters.next() {
            match c {
                '"' => {
                    self.rest = &self.rest[at + 1..];
                    break;
                }
                '\\' => match characters.next() {
                    Some((next, '\n')) => {
                        let rest = self.rest[next..].trim_start();
                        self.rest = rest;
                        characters = rest.char_indices();
                    }
                    Some((_, 'n')) => text.push('\n'),
                    Some((_, other)) => text.push(other),
                    None => break,
                },
                c => text.push(c),
            }
        }
        text
    }
}
