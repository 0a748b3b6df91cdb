//! Finds a value that a CI or a shell has put together wrongly, for example with a variable that it should have replaced.
//! Other variables are values: Flux and Compose replace `${DOMAIN}` later.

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

    let key = if at.is_empty() { ".".to_owned() } else { edits::place(at) };
    let found = EXPRESSIONS.iter().find(|start| text.contains(**start)).map(|start| format!("the expression {start}…"));
    let found = found.or_else(|| of_ci(text).map(|name| format!("the variable {name}")));
    if let Some(found) = found.or_else(|| in_release(at, text).map(str::to_owned)) {
        return Err(format!(
            "the value of {key} has {found}, which was not replaced; check its quotes, or write KEY:='\"TEXT\"' to keep it as it is"
        ));
    }

    let literal = without_placeholders(text);
    if has_more_words(at, &literal) {
        return Err(format!(
            "the value of {key} goes on after a space or a comma; give each KEY=VALUE its own argument, or its own line in a job, \
             or write KEY:=JSON to keep this text"
        ));
    }

    if is_image_tag(at) && is_impossible_tag(at, &literal) {
        return Err(format!(
            "the value of {key} is not a valid tag: a tag cannot contain '/' or ':', or begin with '-', '.' or '='; \
             give only the tag, or write KEY:=JSON to keep this text"
        ));
    }
    Ok(())
}

/// Finds a whole image, a branch such as `feature/login`, and `-abc`, which remains if the variable in `$PREFIX-abc` is empty.
fn is_impossible_tag(at: &[Step], literal: &str) -> bool {
    if literal.starts_with(['-', '.', '=']) {
        return true;
    }

    // A key such as `image_tag` may hold a whole image, as `docker build --tag` does. The crate edits checks `.|tag`.
    let holds_only_tag = match at {
        [.., Step::Key(parent), Step::Key(key)] if key == "tag" => parent == "image",
        [.., Step::Key(key)] => key == "newTag",
        _ => false,
    };
    // Another program replaces a reference such as `ref+vault://shop/tag` or `vault:secret/shop#tag`.
    let is_reference = literal.contains(":/") || literal.contains('#');
    if !holds_only_tag || is_reference {
        return false;
    }

    // Some charts take a digest as the tag, or expect the colon in the value.
    let tag = literal.split('@').next().unwrap_or_default();
    let rest = ["sha256:", "sha512:", ":"].iter().find_map(|start| tag.strip_prefix(start)).unwrap_or(tag);
    tag.ends_with(':') || rest.contains(['/', ':'])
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
    key_ends_with(at, &RELEASES) && !begins_with_pair && words.any(is_assignment)
}

/// A comparison, such as `python>=3` or `os==linux`, is no assignment.
fn is_assignment(word: &str) -> bool {
    let Some((key, value)) = word.split_once('=') else { return false };
    let is_comparison = key.ends_with(['<', '>', '!', '~']) || value.starts_with('=');
    key.starts_with(|c: char| c.is_alphabetic() || c == '_') && !is_comparison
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
