//! Tells data and configuration, in which a name may give an access, from prose, pictures and comments.
//!
//! A file of an unknown kind counts as data, and a doubtful part of a line counts as no comment.

const PROSE: [&str; 7] = ["md", "markdown", "mdx", "rst", "adoc", "html", "htm"];
/// These names are prose without an extension, and with `.txt`.
const PROSE_NAMES: [&str; 10] =
    ["readme", "license", "licence", "copying", "notice", "changelog", "changes", "authors", "contributing", ".mailmap"];
const MEDIA: [&str; 19] = [
    "png", "jpg", "jpeg", "gif", "webp", "ico", "bmp", "svg", "pdf", "docx", "pptx", "mp3", "mp4", "webm", "woff", "woff2", "ttf", "otf",
    "eot",
];

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum FileKind {
    /// Also configuration and source code.
    Data,
    Prose,
    /// A picture, a font or a document that has no plain text.
    Media,
}

impl FileKind {
    pub fn of(path: &str) -> Self {
        let (stem, extension) = name_of(path);
        match extension.as_str() {
            known if PROSE.contains(&known) => Self::Prose,
            known if MEDIA.contains(&known) => Self::Media,
            "" | "txt" if PROSE_NAMES.contains(&stem.as_str()) => Self::Prose,
            _ => Self::Data,
        }
    }
}

/// The file's name without its extension, and the extension, in lower case.
fn name_of(path: &str) -> (String, String) {
    let name = path.rsplit('/').next().unwrap_or(path).to_lowercase();
    match name.rsplit_once('.') {
        Some((stem, extension)) if !stem.is_empty() => (stem.to_owned(), extension.to_owned()),
        _ => (name, String::new()),
    }
}

/// The marks that begin a comment up to the end of the line, and the two marks around a block.
type Comments = (&'static [&'static str], Option<(&'static str, &'static str)>);

fn comments_of(path: &str) -> Comments {
    const STARS: Option<(&str, &str)> = Some(("/*", "*/"));
    match name_of(path).1.as_str() {
        "tf" | "tfvars" | "hcl" | "jsonnet" | "libsonnet" | "php" => (&["#", "//"], STARS),
        "json" | "jsonc" | "json5" | "cue" | "js" | "ts" | "go" | "rs" | "java" | "kt" | "groovy" | "c" | "h" | "cpp" | "cs" => {
            (&["//"], STARS)
        }
        "sql" => (&["--"], STARS),
        "xml" => (&[], Some(("<!--", "-->"))),
        "ini" => (&["#", ";"], None),
        "csv" | "tsv" => (&[], None),
        _ => (&["#"], None),
    }
}

/// Each line of the text, without its comment. A block is a comment only if it begins its line.
pub fn without_comments<'t>(path: &str, text: &'t str) -> Vec<&'t str> {
    let (marks, block) = comments_of(path);
    let mut lines = Vec::new();
    let mut is_in_block = false;
    for mut line in text.lines() {
        if let Some((start, end)) = block
            && (is_in_block || line.trim_start().starts_with(start))
        {
            let rest = line.split_once(end).map(|(_, rest)| rest);
            is_in_block = rest.is_none();
            line = rest.unwrap_or_default();
        }
        lines.push(before_comment(line, marks));
    }
    lines
}

/// A mark counts outside of quotes, at the start of the line or between blanks. So `#4711` and `#general` behind a word are data.
fn before_comment<'l>(line: &'l str, marks: &[&str]) -> &'l str {
    if marks.iter().any(|mark| line.trim_start().starts_with(mark)) {
        return "";
    }
    let mut quote = None;
    let mut before = ' ';
    for (at, letter) in line.char_indices() {
        let is_mark = |mark: &&str| line[at..].strip_prefix(*mark).is_some_and(|rest| rest.starts_with(char::is_whitespace));
        match quote {
            Some(open) if letter == open && before != '\\' => quote = None,
            None if matches!(letter, '"' | '\'' | '`') => quote = Some(letter),
            None if before.is_whitespace() && marks.iter().any(is_mark) => return &line[..at],
            _ => {}
        }
        before = letter;
    }
    line
}
