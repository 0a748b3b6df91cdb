//! Parses the query of a list. Unknown, repeated and malformed parameters are errors.

use std::fmt::Display;

use adapters::Request;
use adapters::problem::Problem;
use model::ids::IdPart;
use model::input_error::InputError;

use crate::web::problems;

/// Entries of a page by default.
const LIMIT_DEFAULT: u32 = 50;
const LIMIT_MAX: u32 = 100;

/// Reads parameters one by one and collects their problems.
pub(crate) struct Query {
    pairs: Vec<(String, String)>,
    errors: Vec<InputError>,
}

impl Query {
    /// An unknown parameter is an error, because a misspelt filter would otherwise be ignored.
    pub fn of(request: &Request, known: &[&str]) -> Self {
        let pairs = match crate::web::gateway::of(request) {
            Some(gateway) if !gateway.query.is_empty() => gateway.query.clone(),
            _ => form_urlencoded::parse(request.uri().query().unwrap_or_default().as_bytes()).into_owned().collect(),
        };
        Self::from_pairs(pairs, known)
    }

    fn from_pairs(pairs: Vec<(String, String)>, known: &[&str]) -> Self {
        let mut errors = Vec::new();
        for (at, (name, _)) in pairs.iter().enumerate() {
            if !known.contains(&name.as_str()) {
                errors.push(InputError::unknown(
                    &format!("{name:.80}"),
                    format!("the query parameter {name:?} is not one of {}", known.join(", ")),
                ));
            } else if pairs[..at].iter().any(|(earlier, _)| earlier == name) {
                errors.push(problems::of_parameter(name, " appears more than once"));
            }
        }
        Self { pairs, errors }
    }

    /// An optional parameter. Absent and empty mean the same.
    pub fn optional<T>(&mut self, name: &str, parse: impl FnOnce(&str) -> Result<T, String>) -> Option<T> {
        let (_, value) = self.pairs.iter().find(|(one, value)| one == name && !value.is_empty())?;
        parse(value).map_err(|why| self.errors.push(problems::of_parameter(name, &format!(": {why}")))).ok()
    }

    /// A parameter that has two names.
    pub fn either<T>(&mut self, [name, alias]: [&str; 2], parse: impl FnOnce(&str) -> Result<T, String>) -> Option<T> {
        let is_given = |wanted: &str| self.pairs.iter().any(|(one, value)| one == wanted && !value.is_empty());
        match (is_given(name), is_given(alias)) {
            (true, true) => {
                self.errors
                    .push(InputError::invalid(alias, format!("the query parameters {name} and {alias} are the same; send one of them")));
                None
            }
            (false, true) => self.optional(alias, parse),
            _ => self.optional(name, parse),
        }
    }

    /// The one of `choices` that the parameter names, such as a state.
    pub fn one_of<T: Copy + Display>(&mut self, name: &str, choices: &[T]) -> Option<T> {
        let names: Vec<String> = choices.iter().map(T::to_string).collect();
        let position =
            |text: &str| names.iter().position(|one| one == text).ok_or_else(|| format!("{text:?} is not one of {}", names.join(", ")));
        self.optional(name, position).map(|at| choices[at])
    }

    pub fn number(&mut self, name: &str, max: u32) -> Option<u32> {
        let parse = |text: &str| text.parse().ok().filter(|number| (1..=max).contains(number));
        self.optional(name, |text| parse(text).ok_or_else(|| format!("{text:?} is not a number from 1 to {max}")))
    }

    /// The beginning or the end of an id. It is the only filter of its list, and that list has one page.
    pub fn id_part(&mut self) -> Option<IdPart> {
        let part = self.optional("id", |text| IdPart::parse(text).map_err(|why| why.to_string()))?;
        if self.pairs.iter().any(|(name, value)| name != "id" && name != "limit" && !value.is_empty()) {
            self.errors.push(problems::of_parameter("id", " can be combined only with limit"));
        }
        Some(part)
    }

    pub fn limit(&mut self) -> u32 {
        self.limit_up_to(LIMIT_MAX)
    }

    pub fn limit_up_to(&mut self, most: u32) -> u32 {
        self.number("limit", most).unwrap_or(LIMIT_DEFAULT)
    }

    pub fn end(self) -> Result<(), Problem> {
        if self.errors.is_empty() { Ok(()) } else { Err(problems::invalid(self.errors)) }
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]

    use super::*;

    fn query(pairs: &[(&str, &str)]) -> Query {
        let pairs = pairs.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned())).collect();
        Query::from_pairs(pairs, &["status", "limit"])
    }

    #[test]
    fn a_limit_must_be_between_1_and_100() {
        assert_eq!(query(&[]).limit(), LIMIT_DEFAULT);
        assert_eq!(query(&[("limit", "")]).limit(), LIMIT_DEFAULT);
        assert_eq!(query(&[("limit", "100")]).limit(), 100);
        for bad in ["0", "101", "-1", "x", "1.5"] {
            let mut query = query(&[("limit", bad)]);
            query.limit();
            assert_eq!(query.end().unwrap_err().kind.status, 400, "{bad}");
        }
    }

    #[test]
    fn an_unknown_or_repeated_filter_is_refused() {
        assert!(query(&[("status", "MERGED")]).end().is_ok());
        let problem = query(&[("staus", "MERGED"), ("limit", "1"), ("limit", "2")]).end().unwrap_err();
        assert_eq!(problem.to_json()["errors"].as_array().unwrap().len(), 2);
    }
}
