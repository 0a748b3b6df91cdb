//! Runs the examples of the help.

use super::*;

#[tokio::test]
async fn each_example_prints_what_was_reviewed() {
    let world = World::empty().await;
    // `muster status` counts the requests that are not applied yet.
    let demo = Demo::with_apply_results(&world).await;
    let mut printed = String::new();
    for (name, examples) in examples().await.iter().filter(|(name, _)| !NOT_ON_THE_DEMO.contains(&name.as_str())) {
        for example in examples {
            demo.until_idle().await;
            if name == "forget" {
                demo.let_six_minutes_pass(&world).await;
            }
            let script = prepared(&demo, name, example).await;
            let done = on_terminal(&demo, &script).await;
            let code = done.code.expect("an exit code");
            let end = if code == 0 { String::new() } else { format!("[exit {code}]\n") };
            printed += &format!("$ {example}\n{}{}{end}\n", done.out, done.err);
        }
    }
    assert_snapshot("examples", &printed);
}
