//! The outcomes of transactions, and their stable names for logs, metrics and answers.

/// What a transaction returns. Most outcomes are enums of `outcomes!`.
pub trait Outcome: Send {
    fn name(&self) -> &'static str {
        "done"
    }
}

// A plain value has no name of its own. Its transaction gives it one by `Guarded::outcome_name`.
impl Outcome for () {}
impl Outcome for bool {}
impl Outcome for u64 {}
impl Outcome for usize {}
impl<T: Send> Outcome for Option<T> {}
impl<T: Send> Outcome for Vec<T> {}

/// Defines an enum that is an [`Outcome`]. Each variant ends with its name: `SlotOccupied { batch: BatchId } = "slot_occupied",`.
macro_rules! outcomes {
    (
        $(#[$attribute:meta])*
        pub enum $name:ident $(<$generic:ident>)? {
            $($(#[$doc:meta])* $variant:ident $(($value:ty))? $({ $($fields:tt)* })? = $text:literal,)+
        }
    ) => {
        #[must_use]
        #[derive(Debug, Clone, PartialEq, Eq)]
        $(#[$attribute])*
        pub enum $name $(<$generic>)? {
            $($(#[$doc])* $variant $(($value))? $({ $($fields)* })?,)+
        }

        impl $(<$generic>)? $name $(<$generic>)? {
            pub fn name(&self) -> &'static str {
                match self { $(Self::$variant { .. } => $text,)+ }
            }
        }

        impl $(<$generic: Send>)? $crate::tx::Outcome for $name $(<$generic>)? {
            fn name(&self) -> &'static str {
                Self::name(self)
            }
        }
    };
}
pub(crate) use outcomes;
