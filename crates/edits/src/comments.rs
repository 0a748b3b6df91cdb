//! Finds the comment lines directly above an entry.

use crate::names::folded;
use crate::source::{Comments, Source};

/// The starts of the comments that fill the lines directly above `at`, the nearest first. None of them starts before `floor`.
pub(crate) fn above<'s>(source: &'s Source<'_>, at: usize, floor: usize) -> impl Iterator<Item = usize> + 's {
    let line = source.starts_line(at).then(|| source.line_start(at));
    std::iter::successors(line, move |end| comment_before(source, *end).filter(|start| *start >= floor)).skip(1)
}

/// The start of the highest comment directly above `at` that contains this name. The lines below it continue that comment.
pub(crate) fn naming(source: &Source<'_>, at: usize, floor: usize, name: &str) -> Option<usize> {
    let name = folded(name);
    let mut end = at;
    above(source, at, floor).filter(|start| has_word(&folded(&source.text[*start..std::mem::replace(&mut end, *start)]), &name)).last()
}

fn comment_before(source: &Source<'_>, end: usize) -> Option<usize> {
    let start = source.line_start(end.checked_sub(1)?);
    let line = source.text[start..end].trim();
    let slashes = matches!(source.comments, Comments::Json | Comments::Hcl);
    if line.starts_with('#') && source.comments != Comments::Json || slashes && line.starts_with("//") {
        return Some(start);
    }
    if !slashes || !line.ends_with("*/") {
        return None;
    }
    let open = source.text[..end].rfind("/*")?;
    source.starts_line(open).then(|| source.line_start(open))
}

/// Whether the text has this word, and not only a longer name such as `joann`, `ann-marie` or `ann@example.com` for `ann`.
fn has_word(text: &str, word: &str) -> bool {
    let continues = |side: &mut dyn Iterator<Item = char>| match side.next() {
        Some('-' | '.' | '@' | '+') => side.next().is_some_and(char::is_alphanumeric),
        next => next.is_some_and(|c| c.is_alphanumeric() || c == '_'),
    };
    let is_whole = |at: usize| !continues(&mut text[..at].chars().rev()) && !continues(&mut text[at + word.len()..].chars());
    !word.is_empty() && text.match_indices(word).any(|(at, _)| is_whole(at))
}
