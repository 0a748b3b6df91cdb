//! The values of a key as a stack.
//!
//! A change puts its value on top. A hold that returns to a value of the stack removes the values above it. So a second rollback goes
//! further back.

use model::decide::values::Kept;
use model::decide::values::changed::Landed;
use model::ids::BatchId;
use model::state::ApplyStatus;

/// A point in the history of a file.
#[derive(Debug, Clone, Copy)]
pub(super) enum Point<'h> {
    Before(&'h Landed),
    After(&'h Landed),
}

pub(super) type Time<'h> = ((BatchId, &'h str), bool);

impl<'h> Point<'h> {
    pub fn change(self) -> &'h Landed {
        let (Self::Before(change) | Self::After(change)) = self;
        change
    }

    pub fn time(self) -> Time<'h> {
        (self.change().position(), matches!(self, Self::After(_)))
    }

    pub fn value(self) -> &'h Kept {
        match self {
            Self::Before(change) => &change.old,
            Self::After(change) => &change.new,
        }
    }

    pub fn commit(self) -> Option<&'h String> {
        match self {
            Self::Before(change) => change.old_sha.as_ref(),
            // A batch that changes nothing has no merge.
            Self::After(change) => change.merge_sha.as_ref().or(change.old_sha.as_ref()),
        }
    }
}

/// What a commit by hand means if it returns to a value of the stack. Only its author knows.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum ByHand {
    Rollback,
    Change,
}

/// A value of the stack.
pub(super) struct Layer<'h> {
    pub since: Point<'h>,
    pub last_seen: Point<'h>,
    pub failed: Option<&'h Landed>,
}

pub(super) struct Stack<'h> {
    pub present: &'h Landed,
    pub layers: Vec<Layer<'h>>,
    /// When the key got the value that the rollback replaces. `None`: the rollback leaves this key.
    pub undone: Option<Point<'h>>,
    pub passed_over: Vec<&'h Landed>,
}

impl<'h> Stack<'h> {
    /// `changes` has the newest first.
    pub fn of(present: &'h Landed, changes: &[&'h Landed], by_hand: ByHand) -> Self {
        let mut stack = Self { present, layers: Vec::new(), undone: None, passed_over: Vec::new() };
        let mut changes = changes.iter().rev().copied().peekable();
        while let Some(first) = changes.next() {
            // A person has squashed the merge request of the change before.
            let is_repeated =
                first.operation_id.is_none() && stack.layers.last().is_some_and(|top| top.last_seen.value().is_same(&first.new));
            if !is_repeated {
                stack.put(Point::Before(first), by_hand);
            }
            let last = changes.next_if(|next| is_absence(first, next, by_hand)).unwrap_or(first);
            let is_undone = last.operation_id.is_none() && changes.peek().is_some_and(|next| next.is_hold && next.new.is_same(&first.old));
            stack.put(Point::After(last), if is_undone { ByHand::Change } else { by_hand });
        }
        stack
    }

    pub fn put(&mut self, point: Point<'h>, by_hand: ByHand) {
        let mut layer = Layer { since: point, last_seen: point, failed: None };
        if let Some(at) = self.continued_by(point, by_hand) {
            layer = Layer { last_seen: point, ..self.layers[at] };
            self.layers.truncate(at);
        }
        if let Point::After(change) = point {
            if change.had_failed || change.apply_status == Some(ApplyStatus::Failed) {
                layer.failed = Some(change);
            } else if change.apply_status == Some(ApplyStatus::Applied) {
                layer.failed = None;
            }
        }
        self.layers.push(layer);
    }

    /// The layer whose value stays or returns at this point.
    fn continued_by(&self, point: Point<'h>, by_hand: ByHand) -> Option<usize> {
        let top = self.layers.len().checked_sub(1)?;
        let value = |at: usize| self.layers[at].last_seen.value();
        let same = (0..=top).rfind(|at| value(*at).is_same(point.value()));
        let may_return = by_hand == ByHand::Rollback;
        match point {
            _ if same == Some(top) => same,
            // The keys inside a map have their own history.
            Point::Before(_) if !value(top).is_known() && !point.value().is_known() => Some(top),
            // A hold without an old value is no rollback. For example, it has only put quotes around the value.
            Point::After(change) if change.is_hold && change.old != Kept::Unknown => {
                // Release 0.3.0 has stored no digests, so any digest may be that of the value below.
                let is_possible = |below: &usize| may_return && *value(*below) == Kept::Unknown && !change.new.is_known();
                same.or(top.checked_sub(1).filter(is_possible))
            }
            Point::After(change) if change.operation_id.is_some() => None,
            Point::Before(_) | Point::After(_) if may_return => same,
            Point::Before(_) | Point::After(_) => None,
        }
    }

    /// When the key got its top value. `None`: no value is below it.
    pub fn changed_at(&self) -> Option<Time<'h>> {
        Some(self.layers.get(1..)?.last()?.since.time())
    }

    pub fn pop(&mut self) -> Option<Layer<'h>> {
        let top = self.layers.pop()?;
        self.undone.get_or_insert(top.since);
        Some(top)
    }
}

/// Whether the key had no value between these two commits by hand, and a rollback passes over that time. That is sure if its file was
/// deleted or unreadable.
fn is_absence(gone: &Landed, back: &Landed, by_hand: ByHand) -> bool {
    let is_passed = match gone.new {
        Kept::Missing => back.old_sha.is_none() || by_hand == ByHand::Rollback,
        Kept::Unknown => true,
        Kept::Value(_) | Kept::Digest(_) => false,
    };
    is_passed && gone.old != gone.new && gone.operation_id.is_none() && back.operation_id.is_none()
}
