//! The pages that a browser shows.

use local::gitlab::PipelinePlan;

use crate::stand_in::forge::Forge;

async fn page(url: &str) -> (u16, String) {
    let answer = reqwest::get(url).await.unwrap();
    (answer.status().as_u16(), answer.text().await.unwrap())
}

#[tokio::test]
async fn the_web_urls_of_the_api_show_pages() {
    let forge = Forge::with(PipelinePlan::Hang).await;
    let (iid, _) = forge.ready("round", "ci_still_running").await;
    let found = forge.wait(iid, |found| found["head_pipeline"]["status"] == "running").await;
    let url = found["web_url"].as_str().unwrap();
    let (status, text) = page(url).await;
    assert!(status == 200 && text.contains("opened, ci_still_running") && text.contains("+++ b/grants/round.json"), "{text}");
    let (status, text) = page(found["head_pipeline"]["web_url"].as_str().unwrap()).await;
    assert!(status == 200 && text.contains("running"), "{text}");
    let (status, text) = page(&format!("{}/acme/access", forge.standin.url())).await;
    assert!(status == 200 && text.contains(url), "{text}");
    assert_eq!(page(&format!("{}/acme/access/-/merge_requests/99", forge.standin.url())).await.0, 404);
}

#[tokio::test]
async fn a_button_closes_a_merge_request_and_user_text_is_escaped() {
    let forge = Forge::with(PipelinePlan::Hang).await;
    let (iid, _) = forge.ready("round", "ci_still_running").await;
    let title = serde_json::json!({ "to": "<script>alert(1)</script>" });
    assert_eq!(forge.post(&format!("/_standin/merge_requests/{iid}/retitle"), title).await.status, 200);
    let url = format!("{}/acme/access/-/merge_requests/{iid}", forge.standin.url());
    let answer = reqwest::Client::new().post(format!("{url}/close")).send().await.unwrap();
    let text = answer.text().await.unwrap();
    assert!(text.contains("<p>closed") && text.contains("&lt;script&gt;") && !text.contains("<script>"), "{text}");
    let foreign = reqwest::Client::new().post(format!("{url}/reopen")).header("sec-fetch-site", "cross-site").send().await.unwrap();
    assert_eq!((foreign.status().as_u16(), forge.merge_request(iid).await["state"].as_str()), (403, Some("closed")));
}
