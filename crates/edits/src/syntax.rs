//! Reads and writes a file in its format, and compares the written text with the expected value.

use std::collections::HashSet;

use crate::keep::{ByEntry, moves};
use crate::rewrite::{Writer, rewrite};
use crate::source::{Comments, Source, line_of};
use crate::tree::{Id, Tree};
use crate::{Advice, Cause, Format, MAX_ENTRIES, MAX_FILE_BYTES, hcl, json, lines, single, toml, variables, verify, yaml};

/// Some editors write this mark at the start of a file. It is not part of the text, and edits keep it.
pub(crate) const BYTE_ORDER_MARK: char = '\u{feff}';

/// Reads a file. Refuses texts that programs read in different ways.
pub(crate) fn read(format: Format, file: &str) -> Result<Tree, Cause> {
    if file.len() > MAX_FILE_BYTES {
        return Err(Cause::TooLarge { bytes: file.len() });
    }
    let text = file.trim_start_matches(BYTE_ORDER_MARK);
    let entries = separators(text) + if format == Format::Hcl { operators(text) } else { 0 };
    if entries > MAX_ENTRIES {
        return Err(Cause::TooMany { entries });
    }
    let unreadable = |reason| Cause::Unreadable { format, reason };
    if let Some(line) = conflict(text) {
        return Err(unreadable(format!("line {line} is a merge conflict marker; resolve the conflict first")));
    }
    if text.split('\r').skip(1).any(|after| !after.starts_with('\n')) {
        return Err(unreadable("some lines end with a carriage return alone".into()));
    }
    let tree = match format {
        Format::Yaml => yaml::read(text),
        Format::Json => json::read(text),
        Format::Toml => toml::read(text),
        Format::Hcl => hcl::read(text),
        Format::Lines => lines::read(text),
        Format::Text => single::read(text),
        // A name may appear twice there. Only an edit of that name is refused.
        Format::Env | Format::Dockerfile => return variables::read(text, format == Format::Dockerfile).map_err(unreadable),
    };
    let advice = || template(text).or_else(|| if format == Format::Yaml { yaml::spaces::advice(text) } else { None });
    let tree = tree.map_err(|reason| unreadable(reason + &advice().unwrap_or_default()))?;

    let Some(key) = repeated_key(&tree) else { return Ok(tree) };
    let name = tree.text(key).unwrap_or_default();
    let line = line_of(text, tree.start(key).unwrap_or_default());
    Err(unreadable(format!("the key {name:?} appears twice in one map, the second time in line {line}")))
}

/// Writes the changes of a tree into its original file. Returns the text only if reading it gives the same tree.
pub(crate) fn write(format: Format, file: &str, tree: &Tree) -> Result<String, Cause> {
    let text = file.trim_start_matches(BYTE_ORDER_MARK);
    if let Some(reason) = yaml::spaces::lookalike(tree) {
        return Err(Cause::NotWritable { reason });
    }
    // If the single entries of a replaced list or map cannot be written, it is written as a whole.
    let written = match ByEntry::of(tree).map(|by_entry| write_by_entry(format, text, by_entry)) {
        Some(Ok(written)) => written,
        Some(Err(_)) | None => write_tree(format, text, tree)?.0,
    };
    Ok(format!("{}{written}", &file[..file.len() - text.len()]))
}

fn write_by_entry(format: Format, text: &str, mut by_entry: ByEntry) -> Result<String, Cause> {
    let (written, reads_back) = write_tree(format, text, &by_entry.tree)?;
    if by_entry.orders.is_empty() {
        return Ok(written);
    }
    let reordered = moves::reorder(&by_entry, &Source::new(&written, writer(format).1), reads_back);
    for (list, order) in by_entry.orders {
        by_entry.tree.nodes[list].sequence = Some(order);
    }
    read_back(format, &reordered, &by_entry.tree, text)?;
    Ok(reordered)
}

/// The new text, and the tree that reading it gives.
fn write_tree(format: Format, text: &str, tree: &Tree) -> Result<(String, Tree), Cause> {
    let (writer, comments) = writer(format);
    let source = Source::new(text, comments);
    let written = rewrite(tree, &source, writer)?;
    match read_back(format, &written, tree, text) {
        Ok(reads_back) => Ok((written, reads_back)),
        // A block text that now ends the file needs its line end, although the file had none.
        Err(cause) if format == Format::Yaml && !written.ends_with('\n') => {
            let ended = written + source.line_end;
            let reads_back = read_back(format, &ended, tree, text).map_err(|_| cause)?;
            Ok((ended, reads_back))
        }
        Err(cause) => Err(cause),
    }
}

fn writer(format: Format) -> (&'static dyn Writer, Comments) {
    match format {
        Format::Yaml => (&yaml::Yaml, Comments::Yaml),
        Format::Json => (&json::Json, Comments::Json),
        Format::Toml => (&toml::Toml, Comments::Toml),
        Format::Hcl => (&hcl::Hcl, Comments::Hcl),
        Format::Lines => (&lines::Lines, Comments::Yaml),
        Format::Text => (&single::Single, Comments::Yaml),
        Format::Env => (&variables::Variables(Format::Env), Comments::Yaml),
        Format::Dockerfile => (&variables::Variables(Format::Dockerfile), Comments::Yaml),
    }
}

/// Reads a written text, and refuses it unless it has the value of `wanted`, which comes from the text `before`.
fn read_back(format: Format, written: &str, wanted: &Tree, before: &str) -> Result<Tree, Cause> {
    let reads_back = read(format, written).map_err(|cause| match cause {
        Cause::Unreadable { reason, .. } => Cause::NotWritable { reason: format!("the file would not be readable: {reason}") },
        other => other,
    })?;
    verify::check(wanted, &reads_back, before).map_err(|reason| Cause::NotWritable { reason })?;
    Ok(reads_back)
}

/// Counts commas and line ends, which separate the entries in every format. A comma at the end of a line counts once.
fn separators(text: &str) -> usize {
    let bytes = text.as_bytes();
    bytes.iter().enumerate().filter(|(at, byte)| **byte == b',' || **byte == b'\n' && (*at == 0 || bytes[at - 1] != b',')).count()
}

/// Counts steps such as `.name` and `[0]` outside of quotes. HCL's parser stores each step as a separate entry.
fn operators(text: &str) -> usize {
    text.lines().flat_map(|line| line.split('"').step_by(2)).map(|bare| bare.matches(['.', '[']).count()).sum()
}

/// The line of the first conflict marker that Git left, if there are markers.
fn conflict(text: &str) -> Option<usize> {
    let ours = text.lines().position(|line| line.starts_with("<<<<<<< "))?;
    text.lines().skip(ours).any(|line| line.starts_with(">>>>>>> ")).then_some(ours + 1)
}

/// What to do with an unreadable text that has an action of Go's templates or of Jinja.
fn template(text: &str) -> Option<String> {
    let is_action =
        |line: &str| line.split(['"', '\'', '#']).next().is_some_and(|bare| bare.replace("${{", "").contains("{{") || bare.contains("{%"));
    let line = text.lines().position(is_action)? + 1;
    Some(format!(
        "; line {line} is part of a template, and Muster does not edit templates; move the value into a plain file that the template \
         reads, or change the file yourself, and {}",
        Advice::SubmitWhole
    ))
}

fn repeated_key(tree: &Tree) -> Option<Id> {
    (0..tree.nodes.len()).find_map(|map| {
        let mut seen = HashSet::new();
        let mut keys = tree.pairs(map).iter().map(|pair| pair.key);
        keys.find(|key| tree.text(*key).is_some_and(|name| name != "<<" && !seen.insert(name)))
    })
}
