//! Variables of the form `NAME=VALUE`: the lines of a `.env` file, and the `ARG` instructions of a Dockerfile. Every value is a text.

use crate::layout::Dialect;
use crate::rewrite::{Change, Parent, Writer};
use crate::source::{Comments, Source};
use crate::tree::{Id, Kind, NodeSpan, Pair, Shape, Tree};
use crate::{Advice, Cause, Format, lines};

/// Most names in one `ARG`. For each name the reader searches the rest of its line, which would take minutes for a line of megabytes.
const NAMES_MAX: usize = 200;

pub(crate) struct Variables(pub Format);

pub(crate) fn is_in_name(c: char) -> bool {
    c.is_ascii_alphanumeric() || "_.-".contains(c)
}

pub(crate) fn read(text: &str, is_dockerfile: bool) -> Result<Tree, String> {
    let source = Source::new(text, Comments::Yaml);
    let mut tree = Tree::default();
    let mut pairs = Vec::new();
    let behind = |at: usize, skipped: &dyn Fn(char) -> bool| text.len() - text[at..].trim_start_matches(skipped).len();
    let mut mark = source.skip(0);
    while mark < text.len() {
        let wrong = || {
            let line = text[..mark].matches('\n').count() + 1;
            format!("line {line} is not of the form NAME=VALUE; for a file with another format, {}", Advice::NameFormat)
        };
        let word = text[mark..source.line_stop(mark)].split_once([' ', '\t']).map_or("", |(word, _)| word);
        let has_keyword = word.eq_ignore_ascii_case(if is_dockerfile { "arg" } else { "export" });
        let mut at = if has_keyword { mark + word.len() } else { mark };
        let mut names = 0;
        while (has_keyword || !is_dockerfile) && !source.ends_line(at) {
            names += 1;
            if names > NAMES_MAX {
                return Err(format!("an instruction has more than {NAMES_MAX} parts; split it"));
            }
            let start = source.skip(at);
            let end = behind(start, &is_in_name);
            let sign = behind(end, &|c| !is_dockerfile && c == ' ');
            at = if is_dockerfile && text[start..source.line_stop(start)].trim_end() == "\\" {
                source.next_line(start)
            } else if start < end && source.byte(sign) == Some(b'=') {
                let (value, place) = value(&source, sign + 1, is_dockerfile).ok_or_else(wrong)?;
                let key = tree.add(Kind::Text(text[start..end].to_owned()), Some(NodeSpan { mark, start, end, ..place }));
                pairs.push(Pair { key, value: tree.add(Kind::Text(value.to_owned()), Some(NodeSpan { mark, ..place })) });
                place.end
            } else if start < end && (at < start || at == mark) && (is_dockerfile || source.ends_line(end)) {
                end
            } else {
                return Err(wrong());
            };
        }
        mark = source.skip(source.next_line(at));
    }
    let root = tree.add(Kind::Map(pairs), Some(NodeSpan { end: text.len(), shape: Shape::Lines, ..NodeSpan::default() }));
    tree.documents.push(root);
    Ok(tree)
}

/// The value behind an equals sign, without its quotes, and its place with them. `None`: a quote is not closed.
fn value<'t>(source: &Source<'t>, after: usize, ends_at_space: bool) -> Option<(&'t str, NodeSpan)> {
    let text = source.text;
    let line = &source.text[after..source.line_stop(after)];
    let comment = [" #", "\t#"].iter().filter_map(|mark| line.find(mark)).min();
    let end = if ends_at_space { line.find([' ', '\t']) } else { comment };
    let bare = line[..end.unwrap_or(line.len())].trim_end();
    let start = after + bare.len() - bare.trim_start().len();
    let bare = bare.trim_start();
    let Some(quote) = bare.chars().next().filter(|first| "\"'".contains(*first)) else {
        return Some((bare, NodeSpan { after, start, end: start + bare.len(), ..NodeSpan::default() }));
    };
    let mut is_escaped = false;
    let length = text[start + 1..].find(|c: char| {
        let is_end = c == quote && !is_escaped;
        is_escaped = c == '\\' && quote == '"' && !is_escaped;
        is_end
    })?;
    Some((&text[start + 1..][..length], NodeSpan { after, start, end: start + length + 2, ..NodeSpan::default() }))
}

impl Writer for Variables {
    fn dialect(&self) -> Dialect {
        Dialect { format: self.0, ..lines::Lines.dialect() }
    }

    fn entries(&self, change: &mut Change<'_>, _: Option<Parent>, id: Id) -> Result<(), Cause> {
        if self.0 == Format::Dockerfile {
            return Err(Cause::NotWritable { reason: "in a Dockerfile, only the default value that an ARG already has can change".into() });
        }
        let tree = change.tree;
        let source = change.source;
        let old = change.old_entries(id);
        old.iter().filter(|entry| entry.gone).for_each(|gone| change.splice.cut_lines(source, gone.start..gone.end));
        let export = if old.last().is_some_and(|last| source.text[last.start..].starts_with("export ")) { "export " } else { "" };
        let at = old.last().map_or(source.text.len(), |last| source.next_line(last.end));
        for new in change.added(id).iter().flat_map(|group| &group.entries) {
            let name = new.key.and_then(|key| tree.text(key)).unwrap_or_default();
            change.splice.put_lines(at, format!("{export}{name}={}", quoted(one_line(tree, new.value)?, "")?));
        }
        Ok(())
    }

    fn value(&self, change: &mut Change<'_>, _: Option<Parent>, old: Id, new: Id) -> Result<(), Cause> {
        let NodeSpan { start, end, .. } = change.place(old);
        let text = quoted(one_line(change.tree, new)?, &change.source.text[start..end])?;
        change.splice.cut(start..end);
        change.splice.put(start, text);
        Ok(())
    }
}

pub(crate) fn one_line(tree: &Tree, id: Id) -> Result<&str, Cause> {
    match &tree.nodes[id].kind {
        Kind::Text(text) if !text.contains(char::is_control) => Ok(text),
        _ => Err(Cause::NotWritable { reason: format!("each value of this file is a text on one line; {}", Advice::SendText) }),
    }
}

/// The text with the quotes of the old value, or else with quotes in which a shell expands nothing. Programs differ in their escapes, so it
/// uses none. Special characters that the old value had, such as those of `${REGISTRY}/shop:v1`, stay as they were.
fn quoted(text: &str, old: &str) -> Result<String, Cause> {
    let adds_nothing_special = old.contains(text.trim_end_matches(|c: char| c.is_alphanumeric() || "_-./:@+,=%?".contains(c)));
    let fits_double_quotes = !text.contains(['"', '$', '`', '\\']);
    match old.as_bytes().first() {
        Some(b'"') if fits_double_quotes || adds_nothing_special => Ok(format!("\"{text}\"")),
        first if !matches!(first, Some(b'"' | b'\'')) && adds_nothing_special => Ok(text.to_owned()),
        _ if !text.contains('\'') => Ok(format!("'{text}'")),
        _ if fits_double_quotes => Ok(format!("\"{text}\"")),
        _ => Err(Cause::NotWritable { reason: "the text fits neither single nor double quotes".into() }),
    }
}
