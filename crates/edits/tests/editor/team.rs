//! A team's file in each format, and independent readers for it.

use edits::{Action, Edit, Format, Step};
use serde_json::Value;

pub const FORMATS: [Format; 5] = [Format::Yaml, Format::Json, Format::Toml, Format::Hcl, Format::Lines];

/// Names: some need quotes in some format, some do not.
pub const NAMES: [&str; 14] = [
    "ann@example.com",
    "ben",
    "Jürgen Müller",
    "10.0.0.1",
    "on",
    "0123",
    "1e3",
    "2024-01-31",
    "a: b",
    "x, y] }",
    "it's \"Eve\"",
    "${var.x} %{if}",
    "back\\slash",
    "- dash",
];

/// A file with these names in the list `members`, in one of several styles.
pub fn file(format: Format, style: u8, members: &[&str]) -> String {
    let quoted: Vec<String> = members.iter().map(|name| Value::from(*name).to_string().replace("${", "$${").replace("%{", "%%{")).collect();
    let json: Vec<String> = members.iter().map(|name| Value::from(*name).to_string()).collect();
    let lines =
        |items: &[String], indent: &str, comma: &str| items.iter().map(|item| format!("{indent}{item}{comma}\n")).collect::<String>();
    let text = match (format, style % 3) {
        (Format::Yaml, _) if members.is_empty() => "# the team\nname: core\nmembers: []  # who\nowner: dan\n".to_owned(),
        (Format::Yaml, 0) => format!("# the team\nname: core\nmembers:  # who\n{}owner: dan\n", lines(&json, "  - ", "  # x")),
        (Format::Yaml, 1) => format!("---\n# the team\nname: core\nmembers:\n{}\nowner: dan", lines(&json, "- ", "")),
        (Format::Yaml, _) => format!("# the team\nname: core\nmembers: [{}]\nowner: dan\n", json.join(", ")),
        (Format::Json, 0) => format!("{{\"name\": \"core\", \"members\": [{}], \"owner\": \"dan\"}}", json.join(", ")),
        (Format::Json, _) => {
            format!("{{\n  \"name\": \"core\",\n  \"members\": [\n    {}\n  ],\n  \"owner\": \"dan\"\n}}\n", json.join(",\n    "))
        }
        (Format::Toml, 0) => format!("# the team\nname = \"core\"\nmembers = [{}]\n\n[limits]\ncpu = 2\n", json.join(", ")),
        (Format::Toml, _) => format!("# the team\nname = \"core\"\nmembers = [\n{}]\n", lines(&json, "  ", ", # x")),
        (Format::Hcl, 0) => format!("# the team\nname = \"core\"\nmembers = [{}]\n", quoted.join(", ")),
        (Format::Hcl, _) => format!("# the team\nmembers = [\n{}]\nlimits = {{\n  cpu = 2\n}}\n", lines(&quoted, "  ", ",")),
        _ => format!("# the team\n{}\n# end\n", members.iter().map(|name| format!("{name}\n")).collect::<String>()),
    };
    if style % 2 == 1 { text.replace('\n', "\r\n") } else { text }
}

/// `no`, `007` and `1_000` are texts, as for Muster.
pub fn yaml(text: &str) -> Option<Value> {
    let options = serde_saphyr::options! { strict_booleans: true, leading_zero_numbers_as_strings: true, allow_numeric_underscores: false };
    serde_saphyr::from_str_with_options(text, options).ok()
}

/// The file without its members, as an independent reader returns it, and the members.
pub fn read(format: Format, text: &str) -> Option<(Value, Vec<String>)> {
    let mut value: Value = match format {
        Format::Yaml => yaml(text)?,
        Format::Json => serde_json::from_str(text).ok()?,
        Format::Toml => toml(text)?,
        Format::Hcl => hcl(text)?,
        _ => {
            let (comments, members): (Vec<_>, Vec<_>) =
                text.lines().map(str::trim).partition(|line| line.is_empty() || line.starts_with('#'));
            return Some((comments.into(), members.into_iter().map(str::to_owned).collect()));
        }
    };
    let members = value.as_object_mut()?.remove("members")?;
    let members = members.as_array()?.iter().map(|member| member.as_str().map(str::to_owned)).collect::<Option<_>>()?;
    Some((value, members))
}

fn toml(text: &str) -> Option<Value> {
    let document = toml_edit::Document::parse(text).ok()?;
    let members: Vec<&str> = document.get("members")?.as_array()?.iter().map(|member| member.as_str()).collect::<Option<_>>()?;
    let others = document
        .iter()
        .filter(|(key, _)| *key != "members")
        .map(|(key, item)| (key.to_owned(), item.span().map_or("", |span| &text[span]).into()));
    let mut value = Value::Object(others.collect());
    value["members"] = members.into();
    Some(value)
}

fn hcl(text: &str) -> Option<Value> {
    let body = hcl_edit::parser::parse_body(text).ok()?;
    let members = body.get_attribute("members")?.value.as_array()?;
    let members: Vec<&str> = members.iter().map(|member| member.as_str()).collect::<Option<_>>()?;
    let others = body.attributes().filter(|attribute| !attribute.has_key("members"));
    let mut value = Value::Object(others.map(|of| (of.key.as_str().to_owned(), of.value.to_string().trim().into())).collect());
    value["members"] = members.into();
    Some(value)
}

/// An edit of the list `members`.
pub fn edit(format: Format, action: Action) -> Edit {
    let at = if format == Format::Lines { Vec::new() } else { vec![Step::Key("members".into())] };
    Edit {
        at,
        action,
        was: None,
        format: Some(format),
        document: None,
        create: false,
        any_case: false,
        order: None,
        anchors: false,
        named: None,
        anchored_value: false,
    }
}

pub fn joins(format: Format, name: &str) -> Edit {
    edit(format, Action::Add { value: name.into(), by: None })
}

pub fn leaves(format: Format, name: &str) -> Edit {
    edit(format, Action::Remove { value: name.into(), by: None })
}
