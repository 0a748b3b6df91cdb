//! The links between the documents.

use std::path::{Path, PathBuf};

/// All Markdown files below a folder, except those of hidden folders and of builds.
fn pages(folder: &Path) -> Vec<PathBuf> {
    let mut found = Vec::new();
    for entry in std::fs::read_dir(folder).expect("a folder").map(|entry| entry.expect("an entry")) {
        let name = entry.file_name().to_string_lossy().into_owned();
        if entry.file_type().expect("a type").is_dir() && !name.starts_with('.') && name != "target" && name != "node_modules" {
            found.extend(pages(&entry.path()));
        } else if entry.path().extension().is_some_and(|extension| extension == "md") {
            found.push(entry.path());
        }
    }
    found
}

/// The lines of a page outside its fenced blocks.
fn prose(page: &Path) -> Vec<String> {
    let text = std::fs::read_to_string(page).unwrap_or_else(|why| panic!("{}: {why}", page.display()));
    let parts = text.lines().collect::<Vec<_>>();
    parts.split(|line| line.trim_start().starts_with("```")).step_by(2).flatten().map(|line| (*line).to_owned()).collect()
}

/// The targets of the relative links and images of a line. Text in backticks has no links.
fn links(line: &str) -> Vec<String> {
    let plain: String = line.split('`').step_by(2).collect();
    let targets = plain.split("](").skip(1).filter_map(|rest| rest.split_once(')')).map(|(target, _)| target);
    targets.filter(|target| !target.contains("://")).map(str::to_owned).collect()
}

/// The anchor that forges give to a heading.
fn anchor(line: &str) -> Option<String> {
    let heading = line.strip_prefix('#')?.trim_start_matches('#').strip_prefix(' ')?;
    Some(heading.to_lowercase().replace(' ', "-").chars().filter(|one| one.is_alphanumeric() || "-_".contains(*one)).collect())
}

fn is_reachable(from: &Path, link: &str) -> bool {
    let (path, wanted) = link.split_once('#').unwrap_or((link, ""));
    let target = if path.is_empty() { from.to_owned() } else { from.with_file_name(path) };
    target.exists() && (wanted.is_empty() || prose(&target).iter().filter_map(|line| anchor(line)).any(|one| one == wanted))
}

#[test]
fn every_relative_link_reaches_its_file_and_heading() {
    let mut count = 0;
    let mut broken = Vec::new();
    for page in pages(local::places::checkout()) {
        for link in prose(&page).iter().flat_map(|line| links(line)) {
            count += 1;
            broken.extend((!is_reachable(&page, &link)).then(|| format!("{}: {link}", page.display())));
        }
    }
    assert!(count > 100 && broken.is_empty(), "of {count} links, these are broken: {broken:#?}");
    let readme = local::places::checkout().join("README.md");
    assert!(!is_reachable(&readme, "#no-such-heading") && !is_reachable(&readme, "docs/no-such-page.md"));
}

#[test]
fn the_architecture_shows_the_tested_drawings_of_the_states() {
    let read = |path: &str| std::fs::read_to_string(local::places::checkout().join(path)).expect("a page");
    let architecture = read("ARCHITECTURE.md");
    let tested = read("tests/tests/all/project/architecture/TRANSITIONS.md");

    let drawings: Vec<&str> = architecture.split("```").filter(|block| block.starts_with("mermaid")).collect();
    assert!(!drawings.is_empty(), "ARCHITECTURE.md has no drawing");
    for drawing in drawings {
        assert!(tested.contains(&format!("{drawing}```")), "copy this drawing from TRANSITIONS.md again:\n{drawing}");
    }
}
