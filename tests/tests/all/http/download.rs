//! A stack sends the download of the command on to the address of its parameter.

use super::*;

/// The status, and the new address or the problem. The call has no caller.
async fn download(world: &World, folder: Option<&str>, name: &str) -> (u16, String) {
    let state = AdmitState { command_url: folder.map(str::to_owned), ..AdmitState::on(world.store()) };
    let mut request = adapters::Request::default();
    *request.uri_mut() = format!("/download/{name}").parse().expect("a path");
    let answer = ::admit::respond(&state, request).await;
    let location = answer.headers().get("location").map(|location| location.to_str().expect("text").to_owned());
    (answer.status().as_u16(), location.unwrap_or_else(|| answer.into_body()))
}

#[tokio::test]
async fn a_download_goes_only_to_a_command_or_its_checksum_in_the_named_folder() {
    let world = World::new().await;
    let folder = Some("https://files.example.com/v1/");
    for (name, file) in [("muster-Linux-x86_64", "muster-Linux-x86_64"), ("muster-linux-arm64.sha256", "muster-Linux-aarch64.sha256")] {
        assert_eq!(download(&world, folder, name).await, (302, format!("https://files.example.com/v1/{file}")));
    }
    for name in ["muster", "muster-plan9-mips", "muster-Linux-x86_64.sig", "..%2Fmuster-Linux-x86_64"] {
        let (status, said) = download(&world, folder, name).await;
        assert!(status == 404 && said.contains("muster-SYSTEM-MACHINE"), "{name}: {said}");
    }
}

#[tokio::test]
async fn without_a_valid_folder_the_answer_names_the_parameter() {
    let world = World::new().await;
    let wrong = [
        "files.example.com",
        "http://files.example.com",
        "https://ann:hunter2@files.example.com",
        "https://files.example.com/v1?token=hunter2",
        "https://files.example.com/v 1",
        "https://files.example.com/v1/muster-Linux-x86_64",
    ];
    for folder in wrong.map(Some).into_iter().chain([None]) {
        let (status, said) = download(&world, folder, "muster-Linux-x86_64").await;
        assert!(status == 404 && said.contains("CommandUrl") && !said.contains("hunter2"), "{folder:?}: {said}");
    }
}
