//! Explains to a requester why a request waits, and for about how long. The text contains no names and no content of other requests.

use serde::{Deserialize, Serialize};

use crate::codes;
use crate::forge_words::ForgeWords;
use crate::freeze::Frozen;

/// Why a request waits.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Waits {
    /// Stable name of the reason.
    #[serde(rename = "for")]
    pub code: &'static str,
    pub reason: String,
    /// Estimated seconds until it is merged, from the last batches of the partition; `None`: there is no estimate.
    pub about_s: Option<u64>,
}

/// The stored state on which the answer depends. Truth values are 1 or 0.
#[derive(Debug, Clone, Default, PartialEq, Eq, Deserialize)]
pub struct Met {
    pub is_paused: u8,
    /// Seconds until the pause ends; `None`: an operator ends it.
    pub pause_s: Option<i64>,
    pub spares_revokes: u8,
    #[serde(skip)]
    pub frozen: Option<Frozen>,
    /// The forge limits the calls, or does not answer.
    pub is_forge_away: u8,
    /// A batch with this request has failed, and smaller batches find out which request is the cause.
    pub is_suspect: u8,
    /// The batch that holds the partition's slot.
    pub batch_id: Option<String>,
    pub is_blocked: u8,
    /// Why it is BLOCKED.
    pub code: Option<String>,
    pub is_failing: u8,
    /// The last attempt to make its commit and open its merge request has failed.
    pub cannot_open: u8,
    pub step: Option<String>,
    /// Address of its merge request, which shows the kind of the forge.
    pub mr_url: Option<String>,
    /// Seconds since it was claimed.
    pub age_s: Option<u64>,
    /// Whether this batch contains the request.
    pub holds_it: u8,
    /// Usual duration of a batch in this partition, in seconds.
    #[serde(skip)]
    pub usual_s: Option<u64>,
}

/// `in_batch`: the request is itself in the batch that holds the slot.
pub fn waits(met: &Met, in_batch: bool, revokes: bool) -> Waits {
    let say = |code, reason: String, about_s| Waits { code, reason, about_s };
    let left = met.usual_s.map(|usual| usual.saturating_sub(met.age_s.unwrap_or_default()));
    let is_paused = met.is_paused == 1 && !(revokes && met.spares_revokes == 1);
    let frozen = met.frozen.as_ref().filter(|_| !in_batch && !revokes);
    if !in_batch && is_paused {
        let until = met.pause_s.and_then(|seconds| u64::try_from(seconds).ok());
        let end = if until.is_some() { "the pause ends by itself" } else { "until an operator resumes it" };
        let reason = format!("an operator paused the partition of this target; {end}");
        // A freeze may last longer than the pause.
        let until = until.map(|until| until.max(frozen.map_or(0, |frozen| frozen.left_s)));
        return say("paused", reason, until.zip(met.usual_s).map(|(until, usual)| until + usual));
    }
    if let Some(frozen) = frozen {
        return say("frozen", frozen.reason(), met.usual_s.map(|usual| frozen.left_s + usual));
    }
    let words = met.mr_url.as_deref().map(ForgeWords::of_url);
    if met.is_forge_away == 1 {
        let forge = words.map_or("the forge", |words| words.name);
        return say(
            "forge_away",
            format!("{forge} does not answer, or limits the calls; Muster continues when {forge} accepts calls again"),
            None,
        );
    }
    let Some(batch) = &met.batch_id else {
        if met.is_suspect == 1 {
            return say("division", divided("the next round tries some of the requests"), None);
        }
        return say("next_round", "the next round takes the request".into(), met.usual_s);
    };
    let what = if in_batch { format!("its batch {batch}") } else { format!("batch {batch} must end first. It") };
    let step = met.step.as_deref().unwrap_or_default();
    match step {
        _ if met.is_blocked == 1 => {
            let cause = codes::sentence(met.code.as_deref()).map(|sentence| format!(": {sentence}")).unwrap_or_default();
            say("operator", format!("{what} is blocked until an operator has checked it{cause}"), None)
        }
        "waits_for_target" => say(
            "target_red",
            format!("{what} waits until the pipeline of the target branch passes again; a person must repair the branch"),
            None,
        ),
        _ if step.starts_with("waits_for_") => {
            let merge_request = words.unwrap_or(ForgeWords::GITLAB).merge_request;
            say("people", format!("{what} waits for people: its {merge_request} lacks an approval, or has an open thread"), None)
        }
        _ if met.is_failing == 1 => {
            say("failing_batch", format!("{what} has failed and is being withdrawn; then the next round begins"), None)
        }
        _ if met.cannot_open == 1 => {
            say("forge_away", format!("{what} has not started, because the forge refuses it or does not answer; Muster tries again"), None)
        }
        _ if in_batch => say("pipeline", format!("{what} merges when its pipeline passes"), left.filter(|left| *left > 0)),
        _ if met.is_suspect == 1 => say("division", divided(&format!("batch {batch} tries some of the requests")), None),
        _ => {
            let about_s = left.zip(met.usual_s).map(|(left, usual)| left + usual);
            say("batch_before", format!("batch {batch} must end first; then the next batch takes the request"), about_s)
        }
    }
}

fn divided(now: &str) -> String {
    format!("a batch with this request failed, and the cause may be another request; smaller batches find the cause, and {now}")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn batch(step: &str) -> Met {
        Met { batch_id: Some("7".into()), step: Some(step.into()), age_s: Some(100), usual_s: Some(300), ..Met::default() }
    }

    #[test]
    fn a_requester_sees_why_and_how_long_a_request_waits() {
        let on_gitea = |step| Met { mr_url: Some("https://git.example/a/b/pulls/12".into()), ..batch(step) };
        let paused = Met { is_paused: 1, spares_revokes: 1, pause_s: Some(60), usual_s: Some(300), ..Met::default() };
        for (met, in_batch, code, said, about_s) in [
            (Met { usual_s: Some(300), ..Met::default() }, false, "next_round", "the next round", Some(300)),
            (Met::default(), false, "next_round", "the next round", None),
            (paused.clone(), false, "paused", "ends by itself", Some(360)),
            (Met { pause_s: None, ..paused.clone() }, false, "paused", "until an operator resumes it", None),
            (batch("armed"), false, "batch_before", "the next batch takes the request", Some(500)),
            (batch("armed"), true, "pipeline", "merges when its pipeline passes", Some(200)),
            (Met { age_s: Some(400), ..batch("armed") }, true, "pipeline", "its batch 7", None),
            (Met { is_paused: 1, ..batch("armed") }, true, "pipeline", "its batch 7", Some(200)),
            (batch("waits_for_target"), false, "target_red", "batch 7 must end first. It waits", None),
            (batch("waits_for_approval"), true, "people", "approval", None),
            (Met { is_blocked: 1, ..batch("armed") }, true, "operator", "until an operator has checked it", None),
            (Met { is_failing: 1, ..batch("failing") }, false, "failing_batch", "being withdrawn", None),
            (Met { is_forge_away: 1, ..batch("claimed") }, true, "forge_away", "the forge", None),
            (Met { is_forge_away: 1, ..on_gitea("armed") }, true, "forge_away", "Gitea does not answer", None),
            (on_gitea("waits_for_approval"), true, "people", "its pull request lacks", None),
            (Met { is_suspect: 1, ..batch("armed") }, false, "division", "batch 7 tries some of the requests", None),
            (Met { is_suspect: 1, ..Met::default() }, false, "division", "the cause may be another request", None),
        ] {
            let shown = waits(&met, in_batch, false);
            assert!(shown.code == code && shown.reason.contains(said) && shown.about_s == about_s, "{met:?}: {shown:?}");
        }
        assert_eq!(waits(&paused, false, true).code, "next_round", "a revoke passes this pause");
    }
}
