//! What a refusal advises its requester to do.

use std::fmt;

/// Muster stores a refusal, and does not know who will read it. So an advice names the member of the API and the option of the command.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Advice {
    NamePath,
    ConfirmNewKey,
    Create,
    NameFormat,
    NameDocument,
    AllowAnchors,
    ConfirmBlock,
    ConfirmNumber,
    Unset,
    SubmitWhole,
    Insist,
    SendText,
    SendNumber,
    SendBoolean,
    NameOneStep,
    EditList,
}

impl fmt::Display for Advice {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (of_api, of_command) = match self {
            Self::NamePath => ("name that file as \"path\"", "write ./ before it"),
            Self::ConfirmNewKey => ("send \"was\": null", "--was KEY:=null"),
            Self::Create => ("send \"create\"", "--create"),
            Self::NameFormat => ("send \"format\"", "--format"),
            Self::NameDocument => ("send \"document\"", "--document"),
            Self::AllowAnchors => ("send \"anchors\": \"all\"", "--anchors"),
            Self::ConfirmBlock => ("\"was\"", "--was KEY:=JSON"),
            Self::ConfirmNumber => ("the number with \"was\"", "--was OLD"),
            Self::Unset => ("with \"unset\"", "KEY-"),
            Self::SubmitWhole => ("submit it whole", "muster submit"),
            Self::Insist => ("send \"insist\": true", "KEY:='\"TEXT\"'"),
            Self::SendText => ("send a JSON string", "KEY=TEXT"),
            Self::SendNumber => ("send a JSON number", "KEY:=NUMBER"),
            Self::SendBoolean => ("send a JSON boolean", "KEY:=true or KEY:=false"),
            Self::NameOneStep => ("name it as one step of \"at\"", "keep its double quotes, as in '\"a.b\"=TEXT'"),
            Self::EditList => ("send \"add\" or \"remove\"", "'KEY[+]=TEXT' or 'KEY[-]=TEXT'"),
        };
        write!(f, "{of_api} (command line: {of_command})")
    }
}
