//! Why the places cannot hold a grant.

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Unfit {
    /// The attribute that is the cause, if there is one.
    pub attribute: Option<(String, AttributeFault)>,
    pub sentence: String,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum AttributeFault {
    Missing,
    NotStored,
    Invalid,
}

impl Unfit {
    pub(crate) fn of(name: &str, fault: AttributeFault, sentence: String) -> Self {
        Self { attribute: Some((name.to_owned(), fault)), sentence }
    }

    pub(crate) fn general(sentence: String) -> Self {
        Self { attribute: None, sentence }
    }
}

impl From<Unfit> for String {
    fn from(unfit: Unfit) -> Self {
        unfit.sentence
    }
}
