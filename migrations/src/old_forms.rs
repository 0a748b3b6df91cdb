//! Rewrites the old forms of rows that SQL alone cannot rewrite. `V68__one_form_of_each_fact.sql` does the rest.
//!
//! Each write is a transaction of one row or of the marks of one file, and has the old form as its guard. So a server of the last release can run at the same time,
//! and a second run continues where the first has stopped.

mod marks;
mod rules;

use mysql_async::Conn;

/// The migration that follows this step. The statements here fit the schema directly before it.
pub const VERSION: i32 = 68;

/// # Errors
/// If the database does not answer, or refuses a statement.
pub async fn rewrite(session: &mut Conn) -> mysql_async::Result<()> {
    rules::rewrite(session).await?;
    marks::rewrite(session).await
}
