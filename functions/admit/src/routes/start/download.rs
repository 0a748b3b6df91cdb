//! `GET /download/{name}` on a stack. Lambda cannot send a file of that size, so the answer names the team's own copy.

use http::Uri;

use crate::web::answer::{self, Answered};
use crate::web::problems::NOT_FOUND;

const WHAT_TO_SET: &str = "set the stack's parameter CommandUrl to the https address of the folder that has muster-Linux-x86_64 and its \
    .sha256, without a password or a query. `make package` writes both files";

pub(crate) fn redirect(folder: Option<&str>, name: &str) -> Answered {
    let Some(folder) = folder.map(|folder| folder.trim_end_matches('/')) else {
        return Err(NOT_FOUND.because(format!("this stack does not know where the command is; {WHAT_TO_SET}")));
    };
    // Anyone reads this answer, and a wrong address may have a password.
    if !is_folder(folder) {
        return Err(NOT_FOUND.because(format!("the address of the command is not valid; {WHAT_TO_SET}")));
    }

    let Some(file) = published_name(name) else {
        return Err(NOT_FOUND.because("the name must be muster-SYSTEM-MACHINE, such as muster-Linux-x86_64, or that name with .sha256"));
    };
    Ok(answer::redirect(&format!("{folder}/{file}")))
}

/// The checksum comes from the same folder, so only TLS protects the command on its way to another machine.
fn is_folder(address: &str) -> bool {
    let Ok(uri) = address.parse::<Uri>() else { return false };
    let is_protected = uri.scheme_str() == Some("https") || (uri.scheme_str() == Some("http") && uri.host() == Some("127.0.0.1"));
    let is_file = uri.path().rsplit('/').next().and_then(published_name).is_some();
    is_protected && !is_file && !address.contains(['@', '?', '#'])
}

/// The name with the words of `uname`. It accepts the same spellings as `muster serve`.
fn published_name(name: &str) -> Option<String> {
    let name = name.to_lowercase();
    let (program, ending) = name.strip_suffix(".sha256").map_or((name.as_str(), ""), |program| (program, ".sha256"));
    let platform = match program.strip_prefix("muster-")?.split_once('-')? {
        ("linux", "x86_64" | "amd64") => "Linux-x86_64",
        ("linux", "aarch64" | "arm64") => "Linux-aarch64",
        ("darwin" | "macos", "x86_64" | "amd64") => "Darwin-x86_64",
        ("darwin" | "macos", "aarch64" | "arm64") => "Darwin-arm64",
        _ => return None,
    };
    Some(format!("muster-{platform}{ending}"))
}
