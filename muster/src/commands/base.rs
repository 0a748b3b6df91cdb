//! What the commands of several groups share. Nothing here imports a command.

pub mod access_list;
pub mod adoption;
pub mod apply;
pub mod branch;
pub mod branch_values;
pub mod checks;
pub mod confirm;
pub mod describe;
pub mod folders;
pub mod ids;
pub mod lists;
pub mod look;
pub mod options;
pub mod orders;
pub mod outage;
mod pace;
pub mod paged;
pub mod phrases;
pub mod places_file;
pub mod proposals;
pub mod repository;
pub mod send_order;
pub mod send_request;
pub mod shell;
pub mod sign_in;
pub mod survey;
pub mod waiting;
