//! Splits a template of Go into its actions, and each action into words.

/// What stands between `{{` and `}}`.
pub(super) struct Action<'t> {
    pub words: Vec<&'t str>,
    /// Other text than spaces follows it.
    pub has_text_after: bool,
}

impl Action<'_> {
    pub fn opens_block(&self) -> bool {
        matches!(self.words.first(), Some(&("if" | "with" | "range" | "define" | "block")))
    }
}

/// Without the comments.
pub(super) fn actions_of(template: &str) -> Vec<Action<'_>> {
    let mut actions = Vec::<Action<'_>>::new();
    let mut rest = template;
    loop {
        let (text, inside) = rest.split_once("{{").unwrap_or((rest, ""));
        if let Some(last) = actions.last_mut() {
            last.has_text_after |= !text.trim().is_empty();
        }
        if inside.is_empty() {
            return actions;
        }

        rest = inside.strip_prefix('-').unwrap_or(inside).trim_start();
        if rest.starts_with("/*") {
            rest = rest.split_once("*/").map_or("", |(_, after)| after).trim_start();
        }

        let mut words = Vec::new();
        while !rest.is_empty() && !rest.starts_with("}}") && !rest.starts_with("-}}") {
            let (word, after) = rest.split_at(length_of_word(rest));
            words.push(word);
            // In `(.Values.image).tag`, the parentheses stay, because a key follows.
            if let [.., "(", only, ")"] = words[..]
                && !after.starts_with('.')
            {
                words.truncate(words.len() - 3);
                words.push(only);
            }
            rest = after.trim_start();
        }
        rest = rest.split_once("}}").map_or("", |(_, after)| after);
        if !words.is_empty() {
            actions.push(Action { words, has_text_after: false });
        }
    }
}

/// `text` is not empty, and begins with no space.
fn length_of_word(text: &str) -> usize {
    let mut characters = text.char_indices();
    match characters.next() {
        Some((_, quote @ ('"' | '`' | '\''))) => {
            while let Some((position, character)) = characters.next() {
                if character == quote {
                    return position + 1;
                }
                if character == '\\' && quote != '`' {
                    characters.next();
                }
            }
            text.len()
        }
        Some((_, '(' | ')' | '|' | ',' | '=')) => 1,
        _ if text.starts_with(":=") => 2,
        _ => characters.find(|(_, next)| next.is_whitespace() || "()|,:=}\"`".contains(*next)).map_or(text.len(), |(end, _)| end),
    }
}
