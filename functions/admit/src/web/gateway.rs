//! What API Gateway knows about a request. A request through `muster serve` has none of it.

use std::collections::HashMap;

use adapters::Request;

pub(crate) fn of(request: &Request) -> Option<&Gateway> {
    request.extensions().get()
}

#[derive(Debug, Clone)]
pub(crate) struct Gateway {
    /// The path without the name of the stage; `None`: the path of the URI.
    pub path: Option<String>,
    /// Empty: the query of the URI.
    pub query: Vec<(String, String)>,
    pub request_id: Option<String>,
    pub authorized: Option<Authorized>,
}

/// What the authorizer has found out about the caller.
#[derive(Debug, Clone)]
pub(crate) enum Authorized {
    Token { claims: HashMap<String, String> },
    Signature(Signer),
}

/// The user or role of AWS that has signed the request.
#[derive(Debug, Clone)]
pub(crate) struct Signer {
    pub user_arn: Option<String>,
    pub user_id: Option<String>,
    pub account_id: Option<String>,
    pub principal_org_id: Option<String>,
}
