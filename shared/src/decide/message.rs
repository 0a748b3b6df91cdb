//! Text for the commits and the merge request of a batch, from the partition's template.

/// Longest template, in characters.
pub const TEMPLATE_MAX: usize = 1_024;
/// Longest first line: GitLab's limit for the title of a merge request.
const TITLE_MAX: usize = 255;
/// Most approvals that are listed. The rest is counted.
const NAMED_REFS: usize = 20;
/// A forge closes or reopens an issue if its number follows a word with one of these parts. GitLab does so also in code.
pub const ISSUE_VERBS: [&str; 5] = ["clos", "fix", "resolv", "implement", "reopen"];
const PLACES: [&str; 5] = ["{approval_refs}", "{changes}", "{count}", "{partition}", "{batch_id}"];

/// Values for the placeholders of a template.
#[derive(Debug, Clone, Default)]
pub struct Values {
    /// As the requesters gave them.
    pub approval_refs: Vec<String>,
    /// The changed values in one line, in which no forge reads a command.
    pub changes: String,
    pub count: usize,
    pub partition: String,
    pub batch_id: String,
}

/// All problems of a template, one sentence each.
pub fn problems(template: &str) -> Vec<String> {
    let mut problems = Vec::new();
    let mut check = |wrong: bool, sentence: &str| {
        if wrong {
            problems.push(format!("message_template {sentence}"));
        }
    };
    check(template.chars().count() > TEMPLATE_MAX, "is longer than 1,024 characters");
    check(template.trim().is_empty() || template.starts_with('\n'), "has no first line, which becomes the title");
    check(
        template.chars().any(|character| character.is_control() && character != '\n'),
        "contains a control character other than a line feed",
    );
    let literal = PLACES.iter().fold(template.to_owned(), |text, place| text.replace(place, ""));
    check(
        literal.contains(['{', '}']),
        "contains a brace that belongs to none of {approval_refs}, {changes}, {count}, {partition} and {batch_id}",
    );
    let lower = template.to_lowercase().replace(['_', '-'], " ");
    check(lower.contains("[skip ci]") || lower.contains("[ci skip]"), "contains [skip ci], so no pipeline would check a batch");
    check(lower.contains("muster batch:"), "contains the line Muster-Batch, which Muster writes itself");
    problems
}

/// The text with its placeholders replaced. Its first line is the title. The trailer is not part of it.
pub fn message(template: &str, values: &Values) -> String {
    let mut refs: Vec<String> = Vec::new();
    for given in &values.approval_refs {
        let plain = plain(given);
        if !plain.is_empty() && !refs.contains(&plain) {
            refs.push(plain);
        }
    }
    let more = refs.len().saturating_sub(NAMED_REFS);
    refs.truncate(NAMED_REFS);
    if more > 0 {
        refs.push(format!("{more} more"));
    }
    // Text from users is inserted last, so that it is never read as a placeholder.
    let text = template
        .replace("{count}", &values.count.to_string())
        .replace("{partition}", &values.partition)
        .replace("{batch_id}", &values.batch_id);
    let end = if completes_a_command(values.changes.to_lowercase().trim_end_matches([':', '"'])) { "_" } else { "" };
    text.replace("{approval_refs}", &refs.join(", ")).replace("{changes}", &format!("{}{end}", values.changes)).trim_end().to_owned()
}

/// The first line, as long as a title may be.
pub fn title(message: &str) -> String {
    message.lines().next().unwrap_or_default().chars().take(TITLE_MAX).collect()
}

/// Text from a user without characters that GitLab interprets: it skips no pipeline, mentions no user, closes no issue and is no trailer.
fn plain(text: &str) -> String {
    // At the start of a title, these words make a draft, which waits for a person.
    if ["wip", "draft"].contains(&text.trim().to_lowercase().as_str()) {
        return format!("_{}", text.trim());
    }
    let text: String = text
        .trim()
        .chars()
        .map(|character| if character.is_alphanumeric() || "-_./".contains(character) { character } else { '_' })
        .collect();
    if completes_a_command(&text.to_lowercase()) { text + "_" } else { text }
}

/// Whether the template's own text can make a command of it: `{approval_refs} #12` closes an issue, `[{approval_refs}]` skips a pipeline.
fn completes_a_command(text: &str) -> bool {
    let mut stems = ["", "e", "s", "es", "ed", "ing"].iter().filter_map(|ending| text.strip_suffix(ending));
    stems.any(|stem| ISSUE_VERBS.iter().any(|verb| stem.ends_with(verb)))
        || ["skip_ci", "ci_skip"].contains(&text.replace('-', "_").as_str())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn values(refs: &[&str]) -> Values {
        Values {
            approval_refs: refs.iter().map(|text| (*text).to_owned()).collect(),
            changes: "a.yaml: tag = {count} hotfix".into(),
            count: 3,
            partition: "default".into(),
            batch_id: "7".into(),
        }
    }

    #[test]
    fn every_placeholder_of_a_template_is_filled() {
        let template = "ACCESS-1 {count} for {partition}, batch {batch_id}\n\nApproved by {approval_refs}\n";
        assert_eq!(problems(template), Vec::<String>::new());
        let text = message(template, &values(&["CHG-1", "CHG-2", "CHG-1"]));
        assert_eq!(text, "ACCESS-1 3 for default, batch 7\n\nApproved by CHG-1, CHG-2");
        assert_eq!(title(&text), "ACCESS-1 3 for default, batch 7");
    }

    #[test]
    fn special_characters_in_user_text_are_replaced() {
        let text = message("X {approval_refs}", &values(&["[skip ci]", "closes #1", "@all", "a\nMuster-Batch: 00", "{count}"]));
        assert_eq!(text, "X _skip_ci_, closes__1, _all, a_Muster-Batch__00, _count_");
        assert_eq!(message("{approval_refs}: access", &values(&["WIP"])), "_WIP: access");
    }

    #[test]
    fn user_text_completes_no_command_of_the_template() {
        for (given, written) in
            [("Fixes", "Fixes_"), ("CHG-1.close", "CHG-1.close_"), ("skip ci", "skip_ci_"), ("CI-skip", "CI-skip_"), ("FIX-1", "FIX-1")]
        {
            assert_eq!(message("[{approval_refs}] {approval_refs} #12", &values(&[given])), format!("[{written}] {written} #12"));
        }
    }

    #[test]
    fn a_changed_value_is_no_placeholder_and_completes_no_command() {
        assert_eq!(message("{changes} #12", &values(&[])), "a.yaml: tag = {count} hotfix_ #12");
    }

    #[test]
    fn a_long_list_of_approvals_is_shortened() {
        let many: Vec<String> = (0..25).map(|number| format!("C-{number}")).collect();
        let text = message("{approval_refs}", &Values { approval_refs: many, ..values(&[]) });
        assert!(text.ends_with("C-19, 5 more"), "{text}");
    }

    #[test]
    fn an_invalid_message_template_is_refused() {
        for (template, word) in [
            ("", "first line"),
            ("\nbody", "first line"),
            ("a\tb", "control character"),
            ("{subject_id}", "brace"),
            ("x [ci-skip]", "pipeline"),
            ("x\n\nMuster-Batch: 1", "Muster-Batch"),
        ] {
            let found = problems(template);
            assert!(found.len() == 1 && found[0].contains(word), "{template:?}: {found:?}");
        }
        assert_eq!(problems(&"x".repeat(TEMPLATE_MAX + 1)).len(), 1);
    }
}
