//! Requests and proposals, as their callers see them.

pub mod failed_job;
pub mod id_parts;
pub mod offers;
pub mod proposal_list;
pub mod proposal_view;
mod request_answer;
pub mod request_search;
pub mod requests;
pub mod rewritten;
