//! Parses the command line, after it has cleaned the values.

use std::ffi::OsString;

use clap::error::ErrorKind;
use clap::parser::ValueSource;
use clap::{ArgMatches, Command, FromArgMatches};

use super::{Cli, help};
use crate::typed::{control_in, pair, trimmed};

/// Arguments that may have several lines: a reason, a comment, and settings such as a template or a JSON value.
const WITH_LINES: [&str; 3] = ["reason", "comment", "settings"];

/// Parses a command line without the white space around its values. A control character inside a value is an error.
pub fn parse(words: impl IntoIterator<Item = OsString>) -> Result<Cli, clap::Error> {
    let mut command = help::command();
    let matches = command.try_get_matches_from_mut(words.into_iter().map(trimmed_word))?;
    match problem(&command, &matches) {
        Some(problem) => Err(clap::Error::raw(ErrorKind::InvalidValue, format!("{problem}\n"))),
        None => Cli::from_arg_matches(&matches),
    }
}

fn trimmed_word(word: OsString) -> OsString {
    let Some(text) = word.to_str().map(trimmed) else { return word };
    match pair(text) {
        Some((option, value)) if text.starts_with("--") => format!("{option}={value}").into(),
        _ => text.into(),
    }
}

fn problem(command: &Command, matches: &ArgMatches) -> Option<String> {
    let here = command.get_arguments().find_map(|argument| {
        let id = argument.get_id().as_str();
        let mut values = matches.try_get_raw(id).ok()??;
        if matches.value_source(id) != Some(ValueSource::CommandLine) {
            return None;
        }
        let allowed: &[char] = if WITH_LINES.contains(&id) { &['\n', '\r', '\t'] } else { &[] };
        let found = values.find_map(|value| control_in(&value.to_string_lossy().replace(allowed, "")))?;
        let other = if (command.get_name(), id) == ("set", "words") { r#", or write the text as JSON: KEY:='"one\ntwo\n"'"# } else { "" };
        Some(format!("the value for '{argument}' contains {found}; remove it{other}"))
    });
    here.or_else(|| matches.subcommand().and_then(|(name, matches)| problem(command.find_subcommand(name)?, matches)))
}

#[cfg(test)]
mod tests {
    fn parsed(words: &[&str]) -> Result<String, String> {
        let words = std::iter::once(&"muster").chain(words).map(Into::into);
        super::parse(words).map(|cli| format!("{cli:?}")).map_err(|error| error.to_string())
    }

    #[test]
    fn every_word_is_trimmed_and_may_not_contain_a_control_character() {
        let clean = ["grant", "ann", "db", "--role", "reader", "--priority", "3", "--approval=T 1", "--url", "http://muster", "--wait"];
        assert!(parsed(&clean).is_ok());
        for at in 0..clean.len() {
            let with = |word: &str| parsed(&[&clean[..at], &[word], &clean[at + 1..]].concat());
            for padded in [format!("{}\r", clean[at]), format!("\u{feff} {}\u{a0}\n", clean[at].replace('=', "= "))] {
                assert_eq!(with(&padded), parsed(&clean), "{padded:?}");
            }
            assert!(with(&format!("{}\x1bx", clean[at])).is_err(), "{}", clean[at]);
        }
        let refused = parsed(&["grant", "ann", "db", "--role", "read\rer"]);
        assert_eq!(refused, Err("error: the value for '--role <ROLE>' contains a line break; remove it\n".to_owned()));
        assert!(parsed(&["partition", "set", "p", "-m", "two\nlines", "--set", "entry_template={\n}"]).is_ok());
    }
}
