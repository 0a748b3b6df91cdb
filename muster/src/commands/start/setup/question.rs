//! Gets an answer from its option, from the person at the terminal, or from its default.

use super::wrong;
use crate::client::failure::{Failure, Kind};
use crate::typed::trimmed;

pub struct Question<'q> {
    pub text: &'q str,
    pub option: &'q str,
    pub given: Option<&'q str>,
    pub default: Option<&'q str>,
}

impl Question<'_> {
    /// A person is asked again after an answer that `parse` refuses.
    pub fn ask<T>(&self, can_ask: bool, parse: impl Fn(&str) -> Result<T, String>) -> Result<T, Failure> {
        let Self { text, option, given, default } = *self;
        if given.is_some() || !can_ask {
            let answer = given.or(default).ok_or_else(|| wrong(format!("nothing was done, because {option} is missing ({text})")))?;
            return parse(trimmed(answer)).map_err(|why| wrong(format!("{option}: {why}")));
        }
        loop {
            eprint!("{text}{}: ", default.map(|default| format!(" [{default}]")).unwrap_or_default());
            let line = std::io::stdin().lines().next().and_then(Result::ok).ok_or_else(given_up)?;
            let typed = Some(trimmed(&line)).filter(|typed| !typed.is_empty());
            match typed.or(default).map(&parse) {
                Some(Ok(answer)) => return Ok(answer),
                Some(Err(why)) => eprintln!("  {why}"),
                None => {}
            }
        }
    }
}

pub fn given_up() -> Failure {
    Failure::new(Kind::No, "nothing was done")
}
