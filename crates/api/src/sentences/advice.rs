//! Finds the advice in a message. The server stores and sends it only as words.

use edits::Advice as OfEdit;

/// What a message advises a caller of the API to do.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Advice {
    Edit(OfEdit),
    SendChange,
    NameRole,
    NewKey,
    AllowPath,
    NoLimit,
    SendReason,
    OwnNumbers,
    Overwrite,
    OtherKey,
    Release,
    SetAndHold,
}

/// The words with which each advice was first released. They stay when a message gets other words.
const RELEASED: &[(Advice, &str)] = &[
    (Advice::Edit(OfEdit::NamePath), "name that file as \"path\""),
    (Advice::Edit(OfEdit::ConfirmNewKey), "send \"was\": null"),
    (Advice::Edit(OfEdit::Create), "send \"create\""),
    (Advice::Edit(OfEdit::NameFormat), "send \"format\""),
    (Advice::Edit(OfEdit::NameDocument), "send \"document\""),
    (Advice::Edit(OfEdit::AllowAnchors), "send \"anchors\""),
    (Advice::SendChange, "send \"change\""),
    (Advice::Edit(OfEdit::ConfirmBlock), "only if \"was\" contains"),
    (Advice::Edit(OfEdit::ConfirmNumber), "the number with \"was\""),
    (Advice::Edit(OfEdit::Unset), "with \"unset\""),
    (Advice::Edit(OfEdit::SubmitWhole), "submit it whole"),
    (Advice::Edit(OfEdit::OtherFormat), "not of the form NAME=VALUE"),
    (Advice::Edit(OfEdit::Insist), "send \"insist\": true"),
    (Advice::Edit(OfEdit::SendText), "send a JSON string"),
    (Advice::Edit(OfEdit::SendNumber), "send a JSON number"),
    (Advice::Edit(OfEdit::SendBoolean), "send a JSON boolean"),
    (Advice::Edit(OfEdit::NameOneStep), "name it as one step of \"at\""),
    (Advice::Edit(OfEdit::EditList), "send \"add\" or \"remove\""),
    (Advice::NameRole, "attributes.role is missing"),
    (Advice::NewKey, "this Idempotency-Key"),
    (Advice::AllowPath, "of the allowed_prefixes"),
    (Advice::NoLimit, "give null for no limit"),
    (Advice::SendReason, "send \"reason\""),
    (Advice::OwnNumbers, "its own numbers with \"subject_id\""),
    (Advice::Overwrite, "with \"overwrite\": true"),
    (Advice::OtherKey, "and another idempotency key"),
    (Advice::Release, "once the hold is released"),
    (Advice::SetAndHold, "as a change with \"hold\": true"),
];

pub fn advice_in(message: &str) -> Vec<Advice> {
    let has_present_words = |advice: Advice| matches!(advice, Advice::Edit(advice) if message.contains(&advice.to_string()));
    RELEASED.iter().filter(|(advice, words)| message.contains(words) || has_present_words(*advice)).map(|(advice, _)| *advice).collect()
}
