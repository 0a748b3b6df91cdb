//! Reads JSON into a tree.

use jsonc_parser::ast::Value;
use jsonc_parser::common::Ranged;
use jsonc_parser::{CollectOptions, ParseOptions, parse_to_ast};

use crate::tree::{Id, Kind, NodeSpan, Pair, Shape, Tree};

/// JSON as editors and compilers read it: comments and trailing commas, and nothing else beyond the standard.
const WITH_COMMENTS: ParseOptions = ParseOptions {
    allow_comments: true,
    allow_trailing_commas: true,
    allow_loose_object_property_names: false,
    allow_missing_commas: false,
    allow_single_quoted_strings: false,
    allow_hexadecimal_numbers: false,
    allow_unary_plus_numbers: false,
    allow_bare_decimal_point_numbers: false,
    allow_non_finite_numbers: false,
    allow_extended_string_escapes: false,
};

pub(crate) fn read(text: &str) -> Result<Tree, String> {
    let parsed = parse_to_ast(text, &CollectOptions::default(), &WITH_COMMENTS).map_err(|error| error.to_string())?;
    let mut tree = Tree::default();
    let root = match parsed.value {
        Some(value) => plant(&mut tree, text, &value, None),
        None => tree.add(Kind::Null, Some(NodeSpan { start: text.len(), end: text.len(), ..NodeSpan::default() })),
    };
    tree.documents.push(root);
    Ok(tree)
}

fn plant(tree: &mut Tree, text: &str, value: &Value<'_>, mark: Option<usize>) -> Id {
    let range = value.range();
    let kind = match value {
        Value::StringLit(string) => Kind::Text(string.value.to_string()),
        Value::NullKeyword(_) => Kind::Null,
        Value::NumberLit(_) | Value::BooleanLit(_) => Kind::Plain(text[range.start..range.end].to_owned()),
        Value::Array(array) => Kind::List(array.elements.iter().map(|item| plant(tree, text, item, None)).collect()),
        Value::Object(object) => {
            let pair = |pair: &jsonc_parser::ast::ObjectProp<'_>| {
                let start = pair.name.range().start;
                let end = pair.name.range().end;
                let key = NodeSpan { mark: start, start, end, ..NodeSpan::default() };
                Pair {
                    key: tree.add(Kind::Text(pair.name.as_str().to_owned()), Some(key)),
                    value: plant(tree, text, &pair.value, Some(start)),
                }
            };
            Kind::Map(object.properties.iter().map(pair).collect())
        }
    };
    let shape = if matches!(kind, Kind::List(_) | Kind::Map(_)) { Shape::Brackets } else { Shape::Plain };
    let place = NodeSpan { mark: mark.unwrap_or(range.start), after: range.start, start: range.start, end: range.end, shape };
    tree.add(kind, Some(place))
}
