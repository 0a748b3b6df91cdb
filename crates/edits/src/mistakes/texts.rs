//! Finds a value that a CI or a shell has put together wrongly, for example with a variable that it should have replaced.
//! Other variables are values: Flux and Compose replace `${DOMAIN}` later.

use crate::Step;
use crate::describe::place;
use crate::images::{KeyKind, holds_only_tag, is_image_tag, is_more_than_tag};

/// All variables of a CI begin so.
const PREFIXES: &str = "CI_ CIRCLE_ BUILDKITE_ DRONE_COMMIT DRONE_BUILD_ TRAVIS_ CODEBUILD_ GITHUB_REF GITHUB_RUN_ GITEA_REF GITEA_RUN_ \
    FORGEJO_REF FORGEJO_RUN_ BUILD_SOURCE Build. System. Pipeline.";
/// Applications have variables with the same prefixes, such as `GITHUB_CLIENT_ID`.
const NAMES: &str = "GITHUB_SHA GITHUB_HEAD_REF GITHUB_BASE_REF GITHUB_REPOSITORY GITHUB_REPOSITORY_OWNER GITHUB_ACTOR GITEA_SHA FORGEJO_SHA \
    DRONE_TAG DRONE_BRANCH BITBUCKET_COMMIT BITBUCKET_TAG BITBUCKET_BRANCH BITBUCKET_BUILD_NUMBER BUILD_NUMBER BUILD_ID BUILD_TAG \
    BUILD_BUILDID BUILD_BUILDNUMBER GIT_COMMIT GIT_BRANCH BRANCH_NAME TAG_NAME COMMIT_SHA SHORT_SHA";
/// The expressions of GitHub, GitLab, CircleCI, TeamCity, Harness and Octopus.
const EXPRESSIONS: [&str; 10] =
    ["${{", "$[[", "<< pipeline.", "<<pipeline.", "<< parameters.", "<<parameters.", "%build.", "%teamcity.", "<+pipeline.", "#{Octopus."];
/// What `jq -r`, JavaScript and Python print for a missing value.
const MISSING_VALUES: [&str; 3] = ["null", "undefined", "None"];

/// Why a text is probably not what its sender meant. It has only known names, because the text may be a secret.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum TextMistake {
    Empty,
    /// A program has printed a word such as `null` instead of a tag.
    Missing,
    /// The words name the variable or the expression.
    Variable(String),
    Template,
    /// Two keys in one value, as in `v2 replicas=3`.
    MoreWords,
    TagCharacters,
    NoTag,
    /// A boolean, a list or a map in the place of a tag.
    NoText,
    /// Helm reads each number as a float. So it prints `1.10` as `1.1`, `2.0` as `2`, and `20270104` as `2.0270104e+07`.
    InexactNumber,
}

impl TextMistake {
    /// The first mistake of a text for this place.
    pub fn of(at: &[Step], text: &str) -> Option<Self> {
        if text.trim().is_empty() {
            return Some(Self::Empty);
        }
        if is_image_tag(at) && MISSING_VALUES.contains(&text) {
            return Some(Self::Missing);
        }
        if is_image_tag(at) && !text.contains('{') && (!text.is_ascii() || text.contains([',', '"', '\'', '%', '<'])) {
            return Some(Self::TagCharacters);
        }
        if let Some(variable) = variable(at, text) {
            return Some(Self::Variable(variable));
        }
        if has_template(at, text) {
            return Some(Self::Template);
        }

        let literal = without_placeholders(text);
        if has_more_words(at, &literal) {
            return Some(Self::MoreWords);
        }
        (is_image_tag(at) && is_impossible_tag(at, &literal)).then_some(Self::NoTag)
    }

    /// Whether only the end of the key's name speaks against the text. The key's present value then decides.
    pub fn is_guess(&self, at: &[Step]) -> bool {
        matches!(self, Self::Template | Self::MoreWords) && !is_image_tag(at)
    }

    /// What is wrong, and what the sender can check.
    pub fn in_words(&self, at: &[Step]) -> String {
        let key = if at.is_empty() { ".".to_owned() } else { place(at) };
        let wrong = match self {
            Self::Empty => "is empty; check the variable that gives it".to_owned(),
            Self::Missing => "is a program's word for a missing value; check the command that gives it".to_owned(),
            Self::Variable(variable) => format!("has {variable}, which was not replaced; check its quotes"),
            Self::Template => "has a template, which was not replaced; check its quotes".to_owned(),
            Self::MoreWords => "goes on after a space or a comma; give each key its own value".to_owned(),
            Self::TagCharacters => "is not a valid tag: a tag must be ASCII text without quotes, commas, % and <".to_owned(),
            Self::NoTag => {
                "is not a valid tag: a tag cannot contain '/', ':' or white space, or begin with '-', '.' or '='; give only the tag"
                    .to_owned()
            }
            Self::NoText => "is not a valid tag: a tag is a text, and no boolean, list or map".to_owned(),
            Self::InexactNumber => "is a number whose digits Helm changes, for example 1.10 to 1.1; put it in quotes".to_owned(),
        };
        format!("the value of {key:.100} {wrong}")
    }
}

/// Finds a whole image, a branch, a line end, and `-abc`, which remains if the variable in `$PREFIX-abc` is empty.
fn is_impossible_tag(at: &[Step], literal: &str) -> bool {
    if literal.starts_with(['-', '.', '=']) || literal.contains(char::is_whitespace) {
        return true;
    }
    // The editor checks `.|tag` itself.
    holds_only_tag(at) && !is_reference(literal) && is_more_than_tag(literal)
}

/// Another program replaces a reference such as `ref+vault://shop/tag` or `vault:secret/shop#tag`.
fn is_reference(text: &str) -> bool {
    text.contains(":/") || text.contains('#')
}

/// Leaves only `{` of each placeholder, such as `${TAG}` or `{{ env default=1 }}`. Another program reads its content.
fn without_placeholders(text: &str) -> String {
    let mut literal = String::new();
    let mut depth = 0_usize;
    for c in text.chars() {
        if depth == 0 {
            literal.push(c);
        }
        match c {
            '{' => depth += 1,
            '}' => depth = depth.saturating_sub(1),
            _ => {}
        }
    }
    literal
}

/// Finds `tag=v2 replicas=3` in one argument. A range such as `>= 1.2` is one value, and so are pairs such as `env=prod,team=shop`.
fn has_more_words(at: &[Step], literal: &str) -> bool {
    let mut words = literal.trim().split(|c: char| c.is_whitespace() || c == ',');
    if is_image_tag(at) {
        return words.count() > 1;
    }

    let begins_with_pair = words.next().is_some_and(is_assignment);
    KeyKind::of_place(at).selects_release() && !begins_with_pair && words.any(is_assignment)
}

/// A comparison, such as `python>=3` or `os==linux`, is no assignment.
fn is_assignment(word: &str) -> bool {
    let Some((key, value)) = word.split_once('=') else { return false };
    let is_comparison = key.ends_with(['<', '>', '!', '~']) || value.starts_with('=');
    key.starts_with(|c: char| c.is_alphabetic() || c == '_') && !is_comparison
}

/// Names a variable or an expression that a CI or a shell should have replaced.
fn variable(at: &[Step], text: &str) -> Option<String> {
    if let Some(start) = EXPRESSIONS.iter().find(|start| text.contains(**start)) {
        return Some(format!("the expression {start}…"));
    }
    if let Some(name) = of_ci(text) {
        return Some(format!("the variable {name:.60}"));
    }

    // No tag has `$TAG` or `$(git describe)`. But Argo CD replaces its own variables without braces.
    let is_of_shell = |rest: &str| rest.starts_with(|c: char| c.is_ascii_alphabetic() || c == '(') && !rest.starts_with("ARGOCD_");
    (KeyKind::of_place(at).selects_release() && text.split('$').skip(1).any(is_of_shell)).then(|| "a variable".to_owned())
}

/// Reads `$NAME`, `${NAME}`, `$(NAME)`, `$env:NAME`, `${env.NAME}` and `%NAME%`.
fn of_ci(text: &str) -> Option<&str> {
    let mut names = text.split(['$', '%']).skip(1).filter_map(|rest| {
        let is_dotted = rest.starts_with('(');
        let rest = rest.trim_start_matches(['{', '(']).trim_start_matches("env:").trim_start_matches("env.");
        rest.split(|c: char| !(c.is_ascii_alphanumeric() || c == '_' || c == '.' && is_dotted)).next()
    });
    names.find(|name| NAMES.split(' ').any(|known| known == *name) || PREFIXES.split(' ').any(|prefix| name.starts_with(prefix)))
}

/// No tag has `{{.Tag}}`. But Argo CD replaces the templates in a revision.
fn has_template(at: &[Step], text: &str) -> bool {
    match KeyKind::of_place(at) {
        KeyKind::Tag | KeyKind::Digest => text.contains("{{"),
        KeyKind::Image => text.contains(":{{"),
        _ => false,
    }
}
