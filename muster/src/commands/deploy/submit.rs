//! `muster submit`: sends the changed files of the working tree, each with the content that it replaces as its base.

use std::path::PathBuf;

use clap::Args;
use model::request::BODY_BYTES_MAX;
use serde_json::{Value, json};
use sha2::{Digest, Sha256};

use super::location::Location;
use super::working_tree::{Changed, changed_files};
use super::{Options, diff, dry_run, wrong};
use crate::client::Connection;
use crate::client::failure::{Failure, Kind};
use crate::commands::base::repository::Files;
use crate::screen::Screen;

#[derive(Debug, Args)]
pub struct Submit {
    /// Send only the changes of these files and folders [default: the whole checkout]
    #[arg(value_name = "PATH")]
    paths: Vec<PathBuf>,
    /// Delete these files, whatever they contain. This needs no checkout, and a file may be absent
    #[arg(long, requires = "paths")]
    delete: bool,
    #[command(flatten)]
    options: Options,
}

pub async fn submit(connection: &Connection, submit: Submit, screen: &Screen) -> Result<(), Failure> {
    let location = Location::current().map_err(wrong)?;
    let options = &submit.options;
    if submit.delete {
        return delete(connection, &submit, &options.locate(connection, location).await?, screen).await;
    }
    if !location.is_checkout {
        return Err(wrong(format!("{} is not in a Git checkout; run the command in one, or use `muster set`", location.root.display())));
    }
    let mut paths = submit.paths.iter().map(|path| location.repository_path(path)).collect::<Result<Vec<_>, _>>().map_err(wrong)?;
    paths.sort();
    if paths.iter().any(String::is_empty) {
        paths.clear();
    }
    if paths.is_empty() && options.sequence.is_some() && options.subject.is_none() {
        return Err(wrong(
            "--sequence needs a subject that is the same for each build; give --subject, or a PATH below the root".to_owned(),
        ));
    }
    let files = changed_files(&location.root, &paths).map_err(wrong)?;
    if files.is_empty() {
        let place = if paths.is_empty() { "the working tree".to_owned() } else { paths.join(", ") };
        return Err(Failure::new(Kind::No, format!("there is nothing to submit: no file of {place} differs from HEAD")));
    }
    let names: Vec<String> = files.iter().map(|file| file.path.clone()).collect();
    let subject = if paths.is_empty() { &names } else { &paths }.join(",");
    let body = options.body(&subject, json!({ "files": files.iter().map(in_request).collect::<Vec<_>>() }));
    let bytes = json!(body).to_string().len();
    if bytes > BODY_BYTES_MAX {
        return Err(wrong(format!("the request would have {bytes} bytes, and {BODY_BYTES_MAX} are allowed; submit fewer files at once")));
    }
    let names: Vec<&str> = names.iter().map(String::as_str).collect();
    let changed = Files(&names);
    if !options.dry_run {
        let (client, to) = options.connect(connection, changed, screen).await?;
        return options.send(&client, &to, body, &names.join(", "), &[], screen).await;
    }
    let of_file = |file: &Changed| diff(&file.path, file.before.as_deref().map(String::from_utf8_lossy).as_deref(), file.after.as_deref());
    let diffs: String = files.iter().map(of_file).collect();
    dry_run::show(connection, options, changed, body, &names.join(", "), Some(&diffs), screen).await
}

/// A deletion has no base, so it also removes what an earlier build has written since. Its number refuses the builds that come late.
async fn delete(connection: &Connection, submit: &Submit, location: &Location, screen: &Screen) -> Result<(), Failure> {
    let mut paths = submit.paths.iter().map(|path| location.repository_path(path)).collect::<Result<Vec<_>, _>>().map_err(wrong)?;
    paths.sort();
    paths.dedup();
    paths.iter().try_for_each(|path| model::paths::check_path(path)).map_err(wrong)?;
    let files: Vec<Value> = paths.iter().map(|path| json!({ "path": path, "delete": true })).collect();
    let options = &submit.options;
    let body = options.body(&paths.join(","), json!({ "files": files }));
    let asked = format!("the deletion of {}", paths.join(", "));
    let paths: Vec<&str> = paths.iter().map(String::as_str).collect();
    let deleted = Files(&paths);
    if options.dry_run {
        return dry_run::show(connection, options, deleted, body, &asked, None, screen).await;
    }
    let (client, to) = options.connect(connection, deleted, screen).await?;
    options.send(&client, &to, body, &asked, &[], screen).await
}

fn in_request(file: &Changed) -> Value {
    let base = file.before.as_ref().map_or_else(|| "absent".to_owned(), |bytes| hex::encode(Sha256::digest(bytes)));
    match &file.after {
        Some(content) => json!({ "path": file.path, "content": content, "base": base }),
        None => json!({ "path": file.path, "delete": true, "base": base }),
    }
}
