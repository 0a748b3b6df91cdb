//! Looks at the branch, the merge requests and the waiting commands, and lets the oracle judge each change in them.

use super::installation::name_of;
use super::player::Player;
use super::promises::{self, Verdict};
use super::seen::Exit;
use super::steps::FILES;

/// The exit code of a command that would have waited longer.
const STILL_WAITS: i32 = 6;
/// The command reads once, and never sleeps.
const TIMEOUT: &str = "--timeout 0";

impl Player {
    pub fn look_at_branch(&mut self) -> Verdict {
        for (place, value) in self.muster.values().into_iter().enumerate() {
            if self.seen.present(place) == value {
                continue;
            }
            self.tell(&format!("{} has {value}", FILES[place]));
            let value = self.seen.writer_of(place, &value);
            let sent = self.seen.runs.iter().find(|run| run.change.value == value && run.change.places.contains(&place));
            let change = sent.unwrap_or_else(|| panic!("nobody has sent {value} for {}", FILES[place])).change.clone();
            promises::judge_landing(&self.seen, &change, place)?;
            self.seen.landed[place].push(change);
        }
        Ok(())
    }

    pub async fn look_at_runs(&mut self) -> Verdict {
        self.look_at_runs_before(self.seen.runs.len()).await
    }

    pub async fn look_at_runs_before(&mut self, end: usize) -> Verdict {
        self.look_at_merge_requests();
        for index in 0..end {
            if self.seen.runs[index].waits() {
                self.look_at_run(index).await?;
            }
        }
        Ok(())
    }

    fn look_at_merge_requests(&mut self) {
        let mut tested = self.muster.tested();
        for one in &mut tested {
            let known = self.seen.tested.iter().find(|known| (known.place, known.pipeline) == (one.place, one.pipeline));
            one.value = known.map_or_else(|| self.seen.writer_of(one.place, &one.value), |known| known.value.clone());
        }
        for new in &tested {
            if !self.seen.tested.contains(new) {
                self.tell(&format!("a pipeline tests {} in {}", new.value, FILES[new.place]));
            }
        }
        self.seen.tested = tested;
    }

    /// A command that waits is the same as `muster watch` of its id. Without an id, it sends its change again.
    pub async fn look_at_run(&mut self, index: usize) -> Verdict {
        let run = self.seen.runs[index].clone();
        let line = match &run.id {
            Some(id) => format!("watch {id} {TIMEOUT}"),
            None => format!("{} --wait {TIMEOUT}", run.change.command()),
        };
        let done = self.muster.command(name_of(run.change.author), &line).await;
        if run.id.is_none()
            && let Some(id) = printed_id(&done.out)
        {
            self.tell(&format!("Muster accepts {}", run.change.value));
            self.seen.runs[index].id = Some(id);
            self.seen.note_birth(&run.change);
            self.muster.follow_admission(&self.seen.partitions[run.change.places[0]]).await;
        }
        let code = done.code.expect("no signal ends the command");
        if code == STILL_WAITS {
            return Ok(());
        }
        let message = done.err.split_once("muster: ").map(|(_, message)| format!(": {}", message.trim().replace('\n', " ")));
        self.tell(&format!("the run of {} exits {code}{}", run.change.value, message.unwrap_or_default()));
        let at = self.seen.tick();
        self.seen.runs[index].exit = Some(Exit { at, code });
        // An earlier rollback can have written the same value.
        let place = run.change.places[0];
        let is_there = self.seen.present(place) == run.change.written() && !self.seen.landed[place].contains(&run.change);
        if code == 0 && run.change.rollback.is_some() && is_there {
            self.seen.landed[place].push(run.change.clone());
        }
        promises::judge_exit(&self.seen, &self.seen.runs[index], code)
    }
}

/// Reads `Request ID: …` or `Proposal ID: …`.
fn printed_id(output: &str) -> Option<String> {
    let rest = output.lines().find_map(|line| line.strip_prefix("Request ").or_else(|| line.strip_prefix("Proposal ")))?;
    rest.split([':', ' ']).next().map(str::to_owned)
}
