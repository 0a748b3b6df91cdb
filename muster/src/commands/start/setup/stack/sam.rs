//! Writes a `sam deploy` command that needs no samconfig.toml.

use crate::commands::base::shell::quoted;

/// SAM keeps the stack's value of each parameter that the command does not name.
pub fn deploy(stack: &str, region: &str, parameters: impl IntoIterator<Item = (impl AsRef<str>, impl AsRef<str>)>) -> String {
    let stack = quoted(stack);
    let mut command = format!("sam deploy --stack-name {stack} --region {region} --resolve-s3 --capabilities CAPABILITY_IAM");
    command += " --parameter-overrides";
    for (name, value) in parameters {
        let value = value.as_ref();
        // SAM splits its arguments again, after the shell.
        let value = if value.is_empty() || value.contains(' ') { format!("\"{value}\"") } else { value.to_owned() };
        command += &format!(" {}={}", name.as_ref(), quoted(&value));
    }
    command
}
