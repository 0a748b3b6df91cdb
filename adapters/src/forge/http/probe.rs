//! Points of a call to the forge at which tests end or freeze the process.

/// A moment of one HTTP call.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Moment {
    /// Nothing has been sent yet.
    Before,
    /// It was answered or lost, and nothing has used the answer yet.
    After,
}

/// Watches the calls one by one. Tests end the process at a call of their choice.
pub trait CallProbe: Send + Sync {
    /// `call` is what the call does, in words, such as `make the commit`.
    fn reached(&self, call: &'static str, moment: Moment);
}
