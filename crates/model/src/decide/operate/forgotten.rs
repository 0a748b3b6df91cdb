//! Finds a person's name in stored texts, in every spelling, and replaces it with a pseudonym.

use icu_properties::CodePointMapData;
use icu_properties::props::{GeneralCategory, GeneralCategoryGroup};
use serde_json::Value;

use crate::ids::{SubjectId, composed, folded};
use crate::paths::encoded;

/// Members of stored JSON that contain a fixed word of Muster, or a name that is not a person's. They are never changed.
const OTHER_MEMBERS: [&str; 24] = [
    "type",
    "status",
    "action",
    "code",
    "fail_code",
    "step",
    "target_key",
    "partition",
    "project",
    "target_branch",
    "path_template",
    "entry_template",
    "places",
    "no_access",
    "secret_values",
    "plain_values",
    "allowed_prefixes",
    "message_template",
    "required_checks",
    "labels",
    "generated_paths",
    "apply_checks",
    "rule",
    "requires",
];
/// Members that contain one person's name and nothing else.
const PERSONS: [&str; 10] =
    ["subject_id", "other_names", "requested_by", "actor", "by", "pause_by", "requester", "person", "approvers", "owners"];

/// A person whose name is replaced.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Forgotten {
    /// The folded name, which is the same for all spellings.
    name: String,
    /// The folded forms in which texts contain the name: as it is, and as paths encode it.
    forms: Vec<String>,
    /// Each stored spelling with its pseudonym. The spelling that was stored first comes first.
    spelled: Vec<(String, String)>,
    /// The folded names of other persons that contain this name.
    others: Vec<String>,
}

/// A folded text, with the place of each of its bytes in the original text.
struct Haystack {
    folded: String,
    at: Vec<usize>,
}

impl Forgotten {
    /// `stored`: the stored spellings of the person's name, the first stored one first. `others`: names of other persons that contain this
    /// name.
    pub fn new(subject: &SubjectId, pseudonym: &str, stored: &[String], others: &[String]) -> Self {
        let name = subject.folded();
        let asked = [subject.to_string()];
        let stored = if stored.is_empty() { &asked } else { stored };
        let mut forms = vec![name.clone()];
        forms.extend(stored.iter().chain([&name]).map(|spelling| encoded(spelling).to_ascii_lowercase()));
        forms.sort_unstable();
        forms.dedup();
        // Only an earlier version stored a second spelling. The rows of the second spelling need different keys.
        let pseudonym = |at: usize| if at == 0 { pseudonym.to_owned() } else { format!("{pseudonym}-{}", at + 1) };
        let spelled = stored.iter().enumerate().map(|(at, spelling)| (spelling.clone(), pseudonym(at))).collect();
        let others = longer_names(&name, others.iter());
        Self { name, forms, spelled, others }
    }

    /// The same person, in texts that also contain the names of these other persons.
    pub fn beside<'n>(&self, names: impl Iterator<Item = &'n String>) -> Self {
        Self { others: [self.others.clone(), longer_names(&self.name, names)].concat(), ..self.clone() }
    }

    pub fn name(&self) -> &str {
        &self.name
    }

    pub fn pseudonym(&self) -> &str {
        &self.spelled[0].1
    }

    /// Stored spellings with their pseudonyms.
    pub fn spelled(&self) -> &[(String, String)] {
        &self.spelled
    }

    /// Patterns for a LIKE without letter case. Each text that contains the name matches at least one pattern. Other texts may match, too.
    pub fn patterns(&self) -> [String; 3] {
        let spelling = &self.spelled[0].0;
        [pattern(&self.name), pattern(spelling), pattern(&encoded(spelling))]
    }

    /// Replaces the name in a column that contains only one name: that of a person, or that of an AWS role with the person's name behind
    /// it. `None`: it is another name.
    pub fn id(&self, text: &str) -> Option<String> {
        if let Some((_, pseudonym)) = self.spelled.iter().find(|(spelling, _)| spelling == text) {
            return Some(pseudonym.clone());
        }
        if folded(text) == self.name {
            return Some(self.pseudonym().to_owned());
        }
        let last = text.rfind(['/', ':'])? + 1;
        (folded(&text[last..]) == self.name).then(|| text[..last].to_owned() + self.pseudonym())
    }

    /// Replaces the name in a sentence, a path or a key. `None`: the text does not contain the name as a word.
    pub fn text(&self, text: &str) -> Option<String> {
        let text = composed(text);
        let haystack = Haystack::of(&text);
        let others: Vec<(usize, usize)> = self.others.iter().flat_map(|other| haystack.find(other)).collect();
        let mut found: Vec<(usize, usize)> = self.forms.iter().flat_map(|form| haystack.find(form)).collect();
        found.retain(|(from, to)| is_word(&text, *from, *to) && !others.iter().any(|(start, end)| start <= from && to <= end));
        found.sort_unstable_by_key(|(from, to)| (*from, std::cmp::Reverse(*to)));
        let mut replaced = String::new();
        let mut rest = 0;
        for (from, to) in found.into_iter().filter(|(from, to)| from < to) {
            if from >= rest {
                replaced = replaced + &text[rest..from] + self.pseudonym();
                rest = to;
            }
        }
        (rest > 0).then(|| replaced + &text[rest..])
    }

    /// Replaces the name in a JSON text. A text that is not JSON is treated as a sentence. `None`: the text does not contain the name.
    pub fn json(&self, text: &str) -> Option<String> {
        let Ok(mut value) = serde_json::from_str::<Value>(text) else { return self.text(text) };
        self.walk(&mut value, None).then(|| value.to_string())
    }

    /// Whether any text in this JSON contains the name.
    pub fn is_in(&self, json: &str) -> bool {
        fn holds(name: &Forgotten, value: &Value) -> bool {
            match value {
                Value::String(text) => name.text(text).is_some(),
                Value::Array(all) => all.iter().any(|one| holds(name, one)),
                Value::Object(all) => all.iter().any(|(key, one)| name.text(key).is_some() || holds(name, one)),
                _ => false,
            }
        }
        serde_json::from_str(json).map_or_else(|_| self.text(json).is_some(), |value| holds(self, &value))
    }

    fn walk(&self, value: &mut Value, member: Option<&str>) -> bool {
        match value {
            Value::String(text) => {
                let replaced = match member {
                    Some(member) if OTHER_MEMBERS.contains(&member) => None,
                    Some(member) if PERSONS.contains(&member) => self.id(text),
                    _ => self.text(text),
                };
                let is_replaced = replaced.is_some();
                *text = replaced.unwrap_or_else(|| std::mem::take(text));
                is_replaced
            }
            Value::Array(all) => all.iter_mut().fold(false, |any, one| self.walk(one, member) | any),
            Value::Object(all) => all.iter_mut().fold(false, |any, (key, one)| self.walk(one, Some(key)) | any),
            _ => false,
        }
    }
}

/// The names that contain this name, folded: as they are, and as paths encode them.
fn longer_names<'n>(name: &str, names: impl Iterator<Item = &'n String>) -> Vec<String> {
    let longer = names.map(|other| (other, folded(other))).filter(|(_, other)| other != name && other.contains(name));
    longer.flat_map(|(spelled, other)| [encoded(spelled).to_ascii_lowercase(), encoded(&other).to_ascii_lowercase(), other]).collect()
}

impl Haystack {
    /// `text` is in the form NFC, so each of its characters can be folded by itself.
    fn of(text: &str) -> Self {
        let mut haystack = Self { folded: String::with_capacity(text.len()), at: Vec::with_capacity(text.len() + 1) };
        for (at, character) in text.char_indices() {
            haystack.folded += &folded(character.encode_utf8(&mut [0; 4]));
            haystack.at.resize(haystack.folded.len(), at);
        }
        haystack.at.push(text.len());
        haystack
    }

    /// Start and end of each occurrence of the word in the original text. No occurrence starts or ends inside a character.
    fn find(&self, word: &str) -> Vec<(usize, usize)> {
        if word.is_empty() {
            return Vec::new();
        }
        let is_edge = |at: usize| at == 0 || self.at[at] != self.at[at - 1];
        let mut found = Vec::new();
        let mut from = 0;
        while let Some(start) = self.folded[from..].find(word).map(|at| from + at) {
            let end = start + word.len();
            if is_edge(start) && is_edge(end) {
                found.push((self.at[start], self.at[end]));
            }
            from = start + self.folded[start..].chars().next().map_or(1, char::len_utf8);
        }
        found
    }
}

/// Whether no letter or digit is directly before or behind this part of the text. The digits of a percent-encoded character before it do
/// not count.
pub fn is_word(text: &str, from: usize, to: usize) -> bool {
    let before = &text.as_bytes()[..from];
    let follows_encoded = matches!(before, [.., b'%', one, other] if one.is_ascii_hexdigit() && other.is_ascii_hexdigit());
    (follows_encoded || !text[..from].chars().next_back().is_some_and(char::is_alphanumeric))
        && !text[to..].chars().next().is_some_and(|next| next.is_alphanumeric() || is_combining_mark(next))
}

fn is_combining_mark(character: char) -> bool {
    GeneralCategoryGroup::Mark.contains(CodePointMapData::<GeneralCategory>::new().get(character))
}

/// The LIKE pattern of a name. All characters except ASCII letters and digits may be written in several ways, so the pattern has a wildcard
/// for them. If a name has no ASCII letters and digits, the pattern keeps its other letters.
fn pattern(text: &str) -> String {
    let has_ascii = text.bytes().any(|byte| byte.is_ascii_alphanumeric());
    let mut pattern = String::from("%");
    for character in text.chars() {
        if character.is_ascii_alphanumeric() || (!has_ascii && !character.is_ascii()) {
            pattern.push(character);
        } else if !pattern.ends_with('%') {
            pattern.push('%');
        }
    }
    if !pattern.ends_with('%') {
        pattern.push('%');
    }
    pattern
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    fn forgotten(name: &str) -> Forgotten {
        Forgotten::new(&SubjectId::parse(name).unwrap(), "forgotten-1", &[], &["Mary-Alice@example.com".to_owned()])
    }

    #[test]
    fn a_name_is_replaced_as_a_whole_word_in_every_spelling() {
        let alice = forgotten("Alice@example.com");
        for (text, replaced) in [
            ("for alice@example.com.", "for forgotten-1."),
            ("ALICE@EXAMPLE.COM, alice@example.com", "forgotten-1, forgotten-1"),
            ("access/db/alice%40example.com.json", "access/db/forgotten-1.json"),
            ("hr:grant-alice@example.com-7", "hr:grant-forgotten-1-7"),
            ("x%3Aalice%40example.com", "x%3Aforgotten-1"),
            ("größer: alice@example.com", "größer: forgotten-1"),
        ] {
            assert_eq!(alice.text(text).as_deref(), Some(replaced));
        }
        for other in ["malice@example.com", "alice@example.community", "mary-alice@example.com", "MARY-alice@example.com leaves", "alice"] {
            assert_eq!(alice.text(other), None, "{other}");
        }
    }

    #[test]
    fn a_name_is_found_in_other_unicode_forms() {
        for (name, texts) in [
            ("müller@example.com", vec!["MÜLLER@example.com", "mu\u{308}ller@example.com", "m%C3%BCller%40example.com"]),
            ("Straße 1", vec!["STRASSE 1", "strasse\u{a0}1"]),
            ("王芳", vec!["王芳", "%E7%8E%8B%E8%8A%B3"]),
        ] {
            for text in texts {
                assert_eq!(forgotten(name).text(&format!("({text})")).as_deref(), Some("(forgotten-1)"), "{text}");
            }
        }
        assert_eq!(forgotten("ss").text("ß"), Some("forgotten-1".to_owned()));
        assert_eq!(forgotten("s").text("ß"), None);
    }

    #[test]
    fn an_id_is_replaced_only_if_it_matches_completely() {
        let alice = forgotten("alice");
        assert_eq!(alice.id("Alice").as_deref(), Some("forgotten-1"));
        assert_eq!(alice.id("arn:aws:sts::1:assumed-role/dev/alice").as_deref(), Some("arn:aws:sts::1:assumed-role/dev/forgotten-1"));
        for other in ["alice@example.com", "alice-2", "role/alice/bob"] {
            assert_eq!(alice.id(other), None, "{other}");
        }
    }

    #[test]
    fn two_stored_spellings_get_different_pseudonyms() {
        let stored = ["Alice".to_owned(), "alice".to_owned()];
        let alice = Forgotten::new(&SubjectId::parse("ALICE").unwrap(), "forgotten-1", &stored, &[]);
        assert_eq!(["Alice", "alice", "ALICE"].map(|one| alice.id(one).unwrap()), ["forgotten-1", "forgotten-1-2", "forgotten-1"]);
    }

    #[test]
    fn replacing_a_name_in_json_keeps_musters_own_values() {
        let waiting = forgotten("waiting");
        let payload = r#"{"status":"WAITING","subject_id":"waiting","target_key":"waiting","reason":"is \"waiting\"","n":[1,"waiting-2"]}"#;
        let replaced: Value = serde_json::from_str(&waiting.json(payload).unwrap()).unwrap();
        let wanted = serde_json::json!({
            "status": "WAITING", "subject_id": "forgotten-1", "target_key": "waiting", "reason": "is \"forgotten-1\"", "n": [1, "forgotten-1-2"],
        });
        assert_eq!(replaced, wanted);
        assert_eq!(waiting.json(r#"{"status":"WAITING"}"#), None);
        assert!(waiting.is_in(r#"{"files":[{"content":"a:\nwaiting: 1"}]}"#));
    }

    #[test]
    fn a_search_pattern_matches_every_spelling() {
        assert_eq!(pattern("o'neil@example.com"), "%o%neil%example%com%");
        assert_eq!(pattern("müller"), "%m%ller%");
        assert_eq!(pattern("王芳"), "%王芳%");
        assert_eq!(pattern("100%_"), "%100%");
    }
}
