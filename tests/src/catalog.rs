//! Every command, with the state in which it does the most work.

use std::panic::AssertUnwindSafe;
use std::sync::Mutex;

use futures_util::FutureExt as _;

mod cast;
mod locks;
mod prepare;
mod run;

pub use cast::{Cast, State};
pub use run::Running;

/// A partition without any request, with one target.
const IDLE: &str = "idle";

/// Each person may ask for `db`, and needs the approval of one of these two owners. They review each access once a week.
fn rules(owner: &str) -> String {
    format!("rules: [{{name: db, actions: [grant], targets: [db], callers: [everyone], approvers: [{owner}, otto], review_every: 7d}}]")
}

#[macro_export]
macro_rules! define_commands {
    ($($(#[$about:meta])* $command:ident: $transaction:literal),+ $(,)?) => {
        /// Every command that can run beside another.
        #[derive(Debug, Clone, Copy, PartialEq, Eq)]
        pub enum Command {
            $($(#[$about])* $command,)+
        }

        impl Command {
            pub const ALL: &[Self] = &[$(Self::$command),+];

            pub fn transaction_name(self) -> &'static str {
                match self {
                    $(Self::$command => $transaction,)+
                }
            }
        }
    };
}

/// The only list of the commands, each with the name of its transaction. It calls the macro `$then` with the list.
#[macro_export]
macro_rules! commands {
    ($then:ident $(, $run:ident)?) => {
        $crate::$then! {
            $($run;)?
            Admit: "admit",
            /// For an access that has ended.
            AdmitAgain: "admit",
            AdmitRevoke: "admit",
            /// For an access that is in force.
            AdmitChange: "admit",
            /// A revoke of an access for which a change waits.
            AdmitOvertaking: "admit",
            /// For a target whose seats are not counted.
            AdmitUncounted: "admit",
            /// For an unknown target.
            AdmitUnknown: "admit",
            AdmitGroup: "admit",
            /// A change that replaces a waiting one.
            AdmitSuperseding: "admit",
            /// For a change whose replacement was withdrawn.
            SendAgain: "send_again",
            ReplaceWaiting: "replace_waiting",
            /// A request that needs approval.
            AdmitProposing: "admit",
            /// The last approval, which admits the request.
            Approve: "decide",
            Deny: "decide",
            EndProposal: "end_proposal",
            /// Replaces the rules, and so the owners.
            StoreRules: "store_rules",
            NoteRules: "note_rules",
            NoteTargets: "note_targets",
            AnnounceDue: "announce_due",
            AnnounceEnds: "announce_ends",
            AnnounceOverdue: "announce_overdue",
            TallyMerges: "tally_merges",
            ReviewKeeping: "review",
            /// Admits the revoke.
            ReviewRemoving: "review",
            LockOut: "set_lockout",
            /// Replaces the account of a person.
            Bind: "bind",
            Link: "link",
            /// Of the main name of a person with three names.
            Unlink: "unlink",
            Adopt: "adopt",
            EndAbsent: "end_absent",
            RenameTarget: "rename_target",
            NoteComparison: "note_comparison",
            Claim: "claim",
            RecordRender: "record_render",
            /// Expels all members.
            RenderEmptying: "record_render",
            ExpectApply: "expect_apply",
            RecordApply: "record_apply",
            RecordMergeRequest: "record_merge_request",
            Succeed: "succeed",
            /// Of a batch with a change of an access.
            SucceedChange: "succeed",
            BeginFail: "begin_fail",
            FailRequeueing: "fail",
            FailRejecting: "fail",
            FailHalving: "fail",
            FailAsOrdered: "fail_as_ordered",
            Block: "block",
            /// Of a batch that was merged during its withdrawal.
            BlockFailing: "block",
            Unblock: "unblock",
            WithdrawMember: "withdraw",
            WithdrawWaiting: "withdraw",
            LateMerge: "reconcile_late_merge",
            Recover: "recover",
            RecoverClosing: "recover",
            RecoverMerging: "recover",
            /// For a request that was rejected with its batch.
            RecoverRejected: "recover",
            /// For a change, which looks for newer requests under the gate.
            RecoverValue: "recover",
            CloseFailed: "close_failed",
            LeaseDeliveries: "lease_deliveries",
            RecordDeliveries: "record_deliveries",
            Rearm: "rearm",
            NoteProgress: "note_progress",
            NoteLook: "note_look",
            AcceptHead: "accept_head",
            BeginMerge: "note_merge_attempt",
            MergeRefused: "note_merge_attempt",
            NoteHead: "note_head",
            LeaseBranch: "note_branch",
            AdvanceBranch: "advance_branch",
            FinishWork: "note_work",
            ReleaseHold: "release_hold",
            NoteForge: "note_forge",
            RecordCommits: "record_commits",
            RecordFound: "record_found",
            RecordLayout: "record_layout",
            RecordLost: "record_lost",
            RecordMoves: "record_moves",
            MoveFiles: "move_files",
            RedirectChange: "redirect_change",
            ResetSequence: "reset_sequence",
            Pause: "pause",
            BeginOutage: "note_outage",
            /// Clears a waiting suspect.
            EndOutage: "note_outage",
            EndDueReturn: "end_due_return",
            /// Closes the partition.
            SetPartition: "set_partition",
            /// Moves a folder with a waiting change.
            SplitPartition: "split_partition",
            BeginRemoval: "remove_partition",
            FinishRemoval: "remove_partition",
            DropAccesses: "drop_accesses",
            SetTarget: "set_target",
            RecordCommand: "record_command",
            Purge: "purge",
            PurgeDated: "purge_dated",
            PurgeContents: "purge_contents",
            Forget: "forget",
            /// The accesses of a person.
            ForgetAccesses: "forget_rows",
            /// The events that name a person.
            ForgetRecords: "forget_rows",
            EndForgetting: "end_forgetting",
        }
    };
}

commands!(define_commands);

impl Command {
    /// # Panics
    /// If there is no command with this name.
    pub fn named(name: &str) -> Self {
        let is_it = |one: &&Self| format!("{one:?}") == name;
        *Self::ALL.iter().find(is_it).unwrap_or_else(|| panic!("no command is called {name}"))
    }

    /// The commands that the variable `COMMANDS` names, or all.
    ///
    /// # Panics
    /// If it has an unknown name.
    pub fn chosen() -> Vec<Self> {
        let names = local::environment::variable("COMMANDS").unwrap_or_default();
        let wanted: Vec<Self> = names.split_whitespace().map(Self::named).collect();
        Self::ALL.iter().copied().filter(|one| wanted.is_empty() || wanted.contains(one)).collect()
    }

    /// Whether it skips rows that another transaction has locked, instead of waiting for them.
    pub fn skips_what_is_locked(self) -> bool {
        matches!(self, Self::Claim | Self::LeaseDeliveries)
    }
}

/// Runs `run` for each of the commands, and returns the sum of the results. Four run at a time, because the server does the work.
///
/// # Panics
/// If `run` has panicked for a command. The other commands still run, so one long run finds all that fail.
pub async fn on_each(commands: &[Command], run: impl AsyncFn(Command) -> u32) -> u32 {
    let left = Mutex::new(commands.iter().copied());
    let failed = Mutex::new(Vec::<Command>::new());
    let work = async || {
        let mut sum = 0;
        loop {
            let next = left.lock().expect("no holder panics").next();
            let Some(command) = next else { return sum };
            match AssertUnwindSafe(Box::pin(run(command))).catch_unwind().await {
                Ok(count) => sum += count,
                Err(_) => failed.lock().expect("no holder panics").push(command),
            }
        }
    };
    let (a, b, c, d) = tokio::join!(work(), work(), work(), work());
    assert_eq!(*failed.lock().expect("no holder panics"), Vec::<Command>::new(), "these commands have failed; see above");
    a + b + c + d
}

/// `commands!(test_each, sweep);` creates a test for each command, which calls `sweep` with the command.
///
/// The central commands get names such as `of::Claim`, so `make test` runs them. The others get names such as `of::costly::Purge`.
#[macro_export]
macro_rules! test_each {
    ($run:ident; $($(#[$about:meta])* $command:ident: $transaction:literal),+ $(,)?) => {
        #[allow(non_snake_case, reason = "each test has the name of its command")]
        mod of {
            use super::$run;
            $($crate::test_each! {
                @if_central $command {
                    #[tokio::test]
                    async fn $command() {
                        $run($crate::catalog::Command::$command).await;
                    }
                } else {}
            })+

            mod costly {
                use super::$run;
                $($crate::test_each! {
                    @if_central $command {} else {
                        #[tokio::test]
                        async fn $command() {
                            $run($crate::catalog::Command::$command).await;
                        }
                    }
                })+
            }
        }
    };
    (@if_central Admit { $($then:tt)* } else $other:tt) => { $($then)* };
    (@if_central AdmitChange { $($then:tt)* } else $other:tt) => { $($then)* };
    (@if_central Approve { $($then:tt)* } else $other:tt) => { $($then)* };
    (@if_central Claim { $($then:tt)* } else $other:tt) => { $($then)* };
    (@if_central FailHalving { $($then:tt)* } else $other:tt) => { $($then)* };
    (@if_central Succeed { $($then:tt)* } else $other:tt) => { $($then)* };
    (@if_central $command:ident $then:tt else { $($other:tt)* }) => { $($other)* };
}
