//! What a refusal advises its requester to do.

use std::fmt;

/// A stored refusal is only a text, in which the command finds the advice again. So each message takes these words from here.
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
    OtherFormat,
    Insist,
    SendText,
    SendNumber,
    SendBoolean,
    NameOneStep,
    EditList,
}

impl fmt::Display for Advice {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::NamePath => "name that file as \"path\"",
            Self::ConfirmNewKey => "send \"was\": null",
            Self::Create => "send \"create\"",
            Self::NameFormat => "send \"format\"",
            Self::NameDocument => "send \"document\"",
            Self::AllowAnchors => "send \"anchors\"",
            Self::ConfirmBlock => "only if \"was\" contains",
            Self::ConfirmNumber => "the number with \"was\"",
            Self::Unset => "with \"unset\"",
            Self::SubmitWhole => "submit it whole",
            Self::OtherFormat => "not of the form NAME=VALUE",
            Self::Insist => "send \"insist\": true",
            Self::SendText => "send a JSON string",
            Self::SendNumber => "send a JSON number",
            Self::SendBoolean => "send a JSON boolean",
            Self::NameOneStep => "name it as one step of \"at\"",
            Self::EditList => "send \"add\" or \"remove\"",
        })
    }
}
