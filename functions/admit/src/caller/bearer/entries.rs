//! The callers who are no people, as `muster.toml` or the secret of a stack lists them.

use adapters::config::{Issuer, from_toml};
use serde::Deserialize;
use toml::{Spanned, Table};

use super::jobs::{self, JobIssuer};
use super::tokens::Token;

#[derive(Debug, Clone, Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Entries {
    #[serde(rename = "token")]
    pub tokens: Vec<Token>,
    #[serde(rename = "job_issuer")]
    pub job_issuers: Vec<JobIssuer>,
}

/// Why Muster cannot use a text of entries.
#[derive(Debug)]
pub struct Mistakes {
    pub first_line: Option<usize>,
    /// It can quote the text, so it is only for operators.
    pub description: String,
}

/// Where the entries are in their text.
#[derive(Default, Deserialize)]
#[serde(default)]
struct Positions {
    token: Vec<Spanned<Table>>,
    job_issuer: Vec<Spanned<Table>>,
}

impl Entries {
    /// Reads and checks a text that has only entries. `company` is the issuer of people's tokens.
    ///
    /// # Errors
    /// The mistakes, each with its line.
    pub fn parse(text: &str, company: Option<&Issuer>) -> Result<Self, Mistakes> {
        let line_at = |offset: usize| text.bytes().take(offset).filter(|byte| *byte == b'\n').count() + 1;
        let unreadable = |description| {
            let span = toml::from_str::<Self>(text).err().and_then(|why| why.span());
            Mistakes { first_line: span.map(|span| line_at(span.start)), description }
        };
        let entries: Self = from_toml(text).map_err(unreadable)?;
        let problems = entries.indexed_problems(company);
        if problems.is_empty() {
            return Ok(entries);
        }
        let positions: Positions = from_toml(text).map_err(unreadable)?;
        let lines: Vec<usize> = positions.token.iter().chain(&positions.job_issuer).map(|entry| line_at(entry.span().start)).collect();
        let described: Vec<String> = problems.iter().map(|(at, problem)| format!("line {}: {problem}", lines[*at])).collect();
        Err(Mistakes { first_line: problems.iter().map(|(at, _)| lines[*at]).min(), description: described.join("; ") })
    }

    /// The mistakes, each with what to give.
    pub fn problems(&self, company: Option<&Issuer>) -> Vec<String> {
        self.indexed_problems(company).into_iter().map(|(_, problem)| problem).collect()
    }

    pub fn tokens_with_one_hash(&self) -> Option<(&Token, &Token)> {
        let mut seen = std::collections::BTreeMap::new();
        self.tokens.iter().find_map(|token| Some((seen.insert(token.sha256(), token)?, token)))
    }

    /// The index counts the tokens first, and then the issuers.
    fn indexed_problems(&self, company: Option<&Issuer>) -> Vec<(usize, String)> {
        let of_tokens = self.tokens.iter().enumerate().filter_map(|(at, token)| Some((at, token.problem()?)));
        let of_issuers = jobs::problems(&self.job_issuers, company, &self.tokens);
        of_tokens.chain(of_issuers.into_iter().map(|(at, problem)| (self.tokens.len() + at, problem))).collect()
    }
}
