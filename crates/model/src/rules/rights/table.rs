//! The table of rights. `make accept` writes it into docs/reference/SECURITY.md.

/// Makes the enum, its complete match and the rows of the document from the same lines.
macro_rules! rights {
    ($($act:ident $words:literal [$($call:literal),*] => $($role:ident)|+,)+) => {
        /// What a caller wants to read or do.
        #[derive(Debug, Clone, Copy, PartialEq, Eq)]
        pub enum Act {
            $(#[doc = $words] $act,)+
        }

        impl Act {
            /// Each act with its description, and with the routes and actions that do it.
            pub const ROWS: &[(Self, &str, &[&str])] = &[$((Self::$act, $words, &[$($call),*])),+];

            /// A caller needs one of these roles for the object.
            pub fn roles(self) -> &'static [Role] {
                match self {
                    $(Self::$act => &[$(Role::$role),+],)+
                }
            }
        }
    };
}

rights! {
    ReadPublic "read what contains no data"
        ["GET /", "GET /sign-in", "GET /health", "GET /stack", "GET /openapi.json", "GET /problems/{id}", "GET /download/{id}"]
        => Anyone,
    ReadStatus "read the status, the batches, and the caller's own rights"
        ["GET /status", "GET /history", "GET /batches", "GET /batches/{id}", "GET /me", "GET /offers", "GET /repositories"]
        => Caller,
    Ask "send a request, within the conditions of its rule" ["POST /requests", "POST /requests/batch"]
        => CallerWithoutRules | CallerOfRule,
    AskForAccess "send a grant or a revoke" []
        => OperatorWithoutRules | CallerOfRule,
    ReadRequest "read a request, a proposal or an access"
        ["GET /requests", "GET /requests/{id}", "GET /proposals", "GET /proposals/{id}", "GET /promotions/{id}", "GET /accesses"]
        => Sender | Subject | ApproverOfTarget | ApproverOfProposal | Reader | Operator,
    ReadAccess "read in it what the request has kept of an existing access" []
        => CallerWithoutRules | Subject | AccountOfSubject | ApproverOfTarget | ApproverOfProposal | Reader | Operator,
    ReadSentValue "read in it the value that a change sets" []
        => Sender | CallerWithoutRules | WriterOfFile | ApproverOfFile | ApproverOfProposal | Reader | Operator,
    // A second revoke is answered with the first one, so its caller must be able to follow that one.
    FollowRevoke "read a revoke by its id, without its reason and its approval" []
        => CallerOfRevokeRule,
    ReadTarget "list all requests and accesses of a target" []
        => ApproverOfTarget | Reader | Operator,
    WithdrawRequest "withdraw a request" ["DELETE /requests/{id}"]
        => Sender | Operator,
    // A second revoke is answered with the first one. So one caller's revoke may also stand for that of an owner.
    WithdrawRevoke "withdraw a revoke in a partition with rules" []
        => Operator,
    WithdrawProposal "withdraw a proposal" ["DELETE /proposals/{id}"]
        => Sender | Subject | Operator,
    // Roles have no order, so the earlier one may be the higher one.
    EndRole "end a temporary role early; for one's own role, one must have sent each grant of it" ["DELETE /temporary-roles/{id}"]
        => Sender | Owner | Operator,
    DecideProposal "approve or deny a proposal of other persons" ["POST /proposals/{id}/decisions", "POST /promotions/{id}/decisions"]
        => ApproverOfProposal,
    ReadValue "read a harmless value of a file: now, in its history, or in a request or a proposal"
        ["get", "try_change", "try_rollback", "plan_promotion", "plan_deploy", "deploys_at",
            "GET /values", "GET /values/history", "GET /values/commits", "GET /values/rollback"]
        => CallerWithoutRules | CallerOfRule | ApproverOfFile | Reader | Operator,
    ReadAnyValue "read there also the other values, except known secrets" []
        => WriterOfFile | ApproverOfFile | Reader | Operator,
    ReadJobErrors "read the errors of the job that has failed for a change" []
        => CallerWithoutRules | CallerWithoutApproval | ApproverOfFile | Reader | Operator,
    ReadAccessInFile "read a value that is part of an access" []
        => Operator,
    ReadHold "read a hold" ["GET /holds"]
        => CallerWithoutRules | CallerOfRule | ApproverOfFile | Reader | Operator,
    AskForHold "ask for a hold" []
        => CallerWithoutRules | CallerOfHoldRule,
    EndHold "end a hold" ["DELETE /holds/{id}"]
        => SenderWithoutRules | Holder | ApproverOfHold | Operator,
    ReadReviews "read the due reviews and the decisions" ["GET /reviews", "GET /reviews/decisions"]
        => Owner | Reader | Operator,
    Review "keep or remove the access of another person" ["POST /reviews/decisions"]
        => Owner | OperatorWithoutOwner,
    ReadPartition "read the log, each reason of a pause, the paths of unread files, and the forge's refusals" ["log"]
        => Reader | Operator,
    Operate "run every other action" ["POST /ops"]
        => Operator,
}

impl Act {
    /// The act of a route, such as `GET /holds`. `None`: it has no row, so nobody may call it.
    pub fn of_call(call: &str) -> Option<Self> {
        Self::ROWS.iter().find(|(_, _, calls)| calls.contains(&call)).map(|(act, ..)| *act)
    }

    /// The act of an action of `POST /ops`. An action without its own row is for operators.
    pub fn of_action(action: &str) -> Self {
        if action.contains('/') { Self::Operate } else { Self::of_call(action).unwrap_or(Self::Operate) }
    }
}

macro_rules! roles {
    ($($role:ident $name:literal $meaning:literal,)+) => {
        /// What a caller is for an object.
        #[derive(Debug, Clone, Copy, PartialEq, Eq)]
        pub enum Role {
            $(#[doc = $meaning] $role,)+
        }

        impl Role {
            /// Each role with its name and its meaning.
            pub const ROWS: &[(Self, &str, &str)] = &[$((Self::$role, $name, $meaning)),+];
        }
    };
}

roles! {
    Anyone "anyone" "needs no sign-in",
    Caller "caller" "has signed in, and is not locked out",
    CallerWithoutRules "caller without rules" "is any caller but a job with the token of its CI, in a partition without rules",
    SenderWithoutRules "sender without rules" "has sent the request, in a partition without rules",
    OperatorWithoutRules "operator without rules" "is an operator, in a partition without rules",
    CallerOfRule "caller of a rule" "is among the `callers` of a rule for this action, target and file, also if it needs approval",
    CallerWithoutApproval "caller without approval" "is a caller of a rule for changes of the file that needs neither an approval nor break-glass",
    WriterOfFile "file's writer" "is a caller without approval whose rule has no `keys`",
    CallerOfHoldRule "caller of a hold rule" "is a caller of such a rule with `hold: true`",
    CallerOfRevokeRule "caller of a revoke rule" "is among the `callers` of a rule for revokes of this subject and target",
    Holder "holder" "could set this hold without an approval, and gives a reason if the rule needs one",
    Sender "sender" "has sent the request",
    Subject "subject" "is the person whom the request is for, under any linked name",
    AccountOfSubject "subject's account" "has the subject as its `sub` or token name, and is no CI job",
    Owner "owner" "is an approver of a rule for grants or revokes of the target",
    ApproverOfTarget "target's approver" "is an approver of any rule for the target",
    ApproverOfProposal "proposal's approver" "is an approver of the proposal's rule",
    ApproverOfFile "file's approver" "is an approver of a rule for changes of the file",
    ApproverOfHold "hold's approver" "could approve this hold alone, and gives a reason if the rule needs one",
    Reader "reader" "is among the `readers` of the partition",
    Operator "operator" "has the operators' claim, or an operator's token",
    OperatorWithoutOwner "operator in place of an owner" "is an operator and a person, and no owner can decide",
}
