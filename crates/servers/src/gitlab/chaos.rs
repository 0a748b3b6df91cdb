//! Random faults that can be repeated: the same seed and the same order of calls give the same answers.

use serde::{Deserialize, Serialize};

use super::faults::{Fault, FaultEffect};

/// Frequency of the faults. Each share is a part of all calls, or of all webhooks, from 0 to 1. The shares of calls add up to at most 1,
/// and so do the shares of webhooks.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Chaos {
    pub seed: u64,
    /// Calls that take effect and whose answer never arrives.
    pub lost: f64,
    /// 500 after the effect.
    pub broken: f64,
    /// 502 of a proxy, without effect.
    pub bad_gateway: f64,
    /// 429, alternately with and without headers.
    pub limited: f64,
    /// 409 `Resource lock`.
    pub locked: f64,
    /// Calls that are answered `slow_ms` later.
    pub slow: f64,
    pub slow_ms: u64,
    pub webhooks_dropped: f64,
    pub webhooks_doubled: f64,
    pub webhooks_reordered: f64,
    #[serde(skip)]
    drawn: u64,
}

/// How one webhook is sent.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Sending {
    Sent,
    Dropped,
    Doubled,
    Reordered,
}

impl Chaos {
    /// # Errors
    /// A sentence, if a share is not between 0 and 1 or their sum is too large.
    pub fn check(&self) -> Result<(), String> {
        let calls = [self.lost, self.broken, self.bad_gateway, self.limited, self.locked, self.slow];
        let webhooks = [self.webhooks_dropped, self.webhooks_doubled, self.webhooks_reordered];
        for (shares, what) in [(&calls[..], "calls"), (&webhooks[..], "webhooks")] {
            let all: f64 = shares.iter().sum();
            if shares.iter().any(|share| !(0.0..=1.0).contains(share)) || all > 1.0 {
                return Err(format!("the shares of the {what} must be from 0 to 1 and add up to at most 1: they add up to {all}"));
            }
        }
        Ok(())
    }

    /// The fault of the next call, if it has one.
    pub fn call(&mut self) -> Option<FaultEffect> {
        let number = self.drawn;
        let limited = Fault::rate_limited("", "", number.is_multiple_of(2).then_some(1)).effect;
        self.pick(&[
            (self.lost, FaultEffect::Cut { after_effect: true }),
            (self.broken, Fault::broken_after_effect("", "").effect),
            (self.bad_gateway, Fault::bad_gateway("", "").effect),
            (self.limited, limited),
            (self.locked, Fault::resource_lock("", "").effect),
            (self.slow, FaultEffect::Delay { ms: self.slow_ms }),
        ])
    }

    pub fn webhook(&mut self) -> Sending {
        let sendings = [
            (self.webhooks_dropped, Sending::Dropped),
            (self.webhooks_doubled, Sending::Doubled),
            (self.webhooks_reordered, Sending::Reordered),
        ];
        self.pick(&sendings).unwrap_or(Sending::Sent)
    }

    fn pick<T: Clone>(&mut self, shares: &[(f64, T)]) -> Option<T> {
        let draw = self.draw();
        let mut below = 0.0;
        shares.iter().find_map(|(share, what)| {
            below += share;
            (draw < below).then(|| what.clone())
        })
    }

    /// A random number from 0 to below 1. The algorithm (SplitMix64) is written here, because a later version of a crate could give other
    /// numbers.
    fn draw(&mut self) -> f64 {
        self.drawn += 1;
        let mut z = self.seed.wrapping_add(self.drawn.wrapping_mul(0x9E37_79B9_7F4A_7C15));
        z = (z ^ (z >> 30)).wrapping_mul(0xBF58_476D_1CE4_E5B9);
        z = (z ^ (z >> 27)).wrapping_mul(0x94D0_49BB_1331_11EB);
        z ^= z >> 31;
        (z >> 11) as f64 / (1_u64 << 53) as f64
    }
}
