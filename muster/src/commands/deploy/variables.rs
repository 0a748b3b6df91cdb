//! Finds a variable that a CI or a shell should have replaced. Other variables are values: Flux and Compose replace `${DOMAIN}` later.

use edits::Step;
use model::decide::values::deployed::is_image_tag;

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
/// The key of a release ends with one of these.
const RELEASES: [&str; 5] = ["tag", "version", "revision", "digest", "image"];

/// The message quotes only a known name, because the text may be a secret.
pub fn check(at: &[Step], text: &str) -> Result<(), String> {
    if is_image_tag(at) && !text.contains('{') && (!text.is_ascii() || text.contains([',', '"', '\'', '%', '<'])) {
        return Err("an image's tag must be ASCII text without quotes, commas, % and <; \
                    put a space between two keys, or write KEY:=JSON to keep this text"
            .to_owned());
    }
    if has_more_words(at, text) {
        return Err(format!(
            "the value of {} goes on after a space; give each KEY=VALUE its own argument, or its own line in a job, \
             or write KEY:=JSON to keep this text",
            edits::place(at)
        ));
    }
    let found = EXPRESSIONS.iter().find(|start| text.contains(**start)).map(|start| format!("the expression {start}…"));
    let found = found.or_else(|| of_ci(text).map(|name| format!("the variable {name}")));
    let Some(found) = found.or_else(|| in_release(at, text).map(str::to_owned)) else { return Ok(()) };
    let key = if at.is_empty() { ".".to_owned() } else { edits::place(at) };
    Err(format!("the value of {key} has {found}, which was not replaced; check its quotes, or write KEY:='\"TEXT\"' to keep it as it is"))
}

/// Finds `tag=v2 replicas=3` in one argument. A version may be a range, such as `>= 1.2`, and an expression may have spaces.
fn has_more_words(at: &[Step], text: &str) -> bool {
    let Some((first, more)) = text.trim().split_once(char::is_whitespace) else { return false };
    if !first.chars().all(|c| c.is_ascii_alphanumeric() || "._-+:/@~^".contains(c)) {
        return false;
    }

    let is_assignment = |word: &str| word.starts_with(|c: char| c.is_alphabetic() || c == '_') && word.contains('=');
    is_image_tag(at) || key_ends_with(at, &RELEASES) && more.split_whitespace().any(is_assignment)
}

fn key_ends_with(at: &[Step], ends: &[&str]) -> bool {
    let Some(Step::Key(key)) = at.last() else { return false };
    ends.iter().any(|end| key.to_lowercase().ends_with(end))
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

/// No tag has `$TAG`, `$(git describe)` or `{{.Tag}}`. But Argo CD replaces its own variables without braces, and the templates in a revision.
fn in_release(at: &[Step], text: &str) -> Option<&'static str> {
    let is_of_shell = |rest: &str| rest.starts_with(|c: char| c.is_ascii_alphabetic() || c == '(') && !rest.starts_with("ARGOCD_");
    if key_ends_with(at, &RELEASES) && text.split('$').skip(1).any(is_of_shell) {
        return Some("a variable");
    }

    if key_ends_with(at, &["tag", "digest"]) && text.contains("{{") || key_ends_with(at, &["image"]) && text.contains(":{{") {
        return Some("a template");
    }
    None
}
