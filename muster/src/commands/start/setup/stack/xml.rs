//! Reads the answers of CloudFormation.

use std::collections::BTreeMap;

use aws_smithy_xml::decode::{Document, ScopedDecoder, try_data};

/// What CloudFormation says about a stack. Empty parameters and outputs are left out.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct Description {
    pub name: String,
    pub status: String,
    pub parameters: BTreeMap<String, String>,
    pub outputs: BTreeMap<String, String>,
}

/// `None`: this is no answer to `DescribeStacks`.
pub fn stacks(xml: &str) -> Option<Vec<Description>> {
    let mut document = Document::new(xml);
    let mut list = first(&mut document, "Stacks")?;
    let mut stacks = Vec::new();
    while let Some(mut member) = list.next_tag() {
        let mut stack = Description::default();
        while let Some(mut field) = member.next_tag() {
            match field.start_el().local() {
                "StackName" => stack.name = text(&mut field)?,
                "StackStatus" => stack.status = text(&mut field)?,
                "Parameters" => stack.parameters = pairs(&mut field),
                "Outputs" => stack.outputs = pairs(&mut field),
                _ => {}
            }
        }
        stacks.push(stack);
    }
    Some(stacks)
}

/// The text of the first element with this name, unless it is empty.
pub fn text_of(xml: &str, name: &str) -> Option<String> {
    text(&mut first(&mut Document::new(xml), name)?)
}

fn first<'x, 'd>(document: &'d mut Document<'x>, name: &str) -> Option<ScopedDecoder<'x, 'd>> {
    let start = std::iter::from_fn(|| document.next_start_element()).find(|element| element.matches(name))?;
    Some(document.scoped_to(start))
}

fn pairs(list: &mut ScopedDecoder<'_, '_>) -> BTreeMap<String, String> {
    let mut pairs = BTreeMap::new();
    while let Some(mut member) = list.next_tag() {
        let mut key = None;
        let mut value = None;
        while let Some(mut field) = member.next_tag() {
            match field.start_el().local() {
                "ParameterKey" | "OutputKey" => key = text(&mut field),
                "ParameterValue" | "OutputValue" => value = text(&mut field),
                _ => {}
            }
        }
        pairs.extend(key.zip(value));
    }
    pairs
}

fn text(element: &mut ScopedDecoder<'_, '_>) -> Option<String> {
    try_data(element).ok().filter(|text| !text.is_empty()).map(String::from)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_description_is_read_in_any_order_and_without_empty_values() {
        let xml = "<Stacks><member><Outputs><member><Description>&lt;StackName&gt;x</Description>
            <OutputValue>a&amp;lt;b</OutputValue><OutputKey>ApiId</OutputKey></member></Outputs><StackName>staging</StackName>
            <Parameters><member><ParameterKey>GitlabUrl</ParameterKey><ParameterValue/></member>
            <member><ParameterKey>ForgeAppId</ParameterKey><ParameterValue></ParameterValue></member>
            <member><ParameterKey>Forge</ParameterKey><ParameterValue>gitea</ParameterValue></member></Parameters>
            <Tags/><Capabilities><member>CAPABILITY_IAM</member></Capabilities>
            <StackStatusReason>none</StackStatusReason><StackStatus>CREATE_COMPLETE</StackStatus></member></Stacks>";
        let expected = Description {
            name: "staging".into(),
            status: "CREATE_COMPLETE".into(),
            parameters: [("Forge".into(), "gitea".into())].into(),
            outputs: [("ApiId".into(), "a&lt;b".into())].into(),
        };
        assert_eq!(stacks(xml), Some(vec![expected]));
        assert_eq!(stacks("<html>a proxy</html>"), None);
    }
}
