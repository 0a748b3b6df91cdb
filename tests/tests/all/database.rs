//! What all transactions rely on: the schema, the runner, the rights of database users, and the cost of statements.

mod backslashes;
mod clock_and_input;
mod grants;
mod hot_row;
mod hot_row_library;
mod json_nulls;
mod lost_commit;
mod named_states;
mod no_connection;
mod plans;
mod runner;
mod schema;
mod schema_keys;
mod trips;

mod costly {
    mod growth;
}
