//! Divides the runs of a campaign among machines.

use std::fmt;
use std::str::FromStr;

use serde::{Deserialize, Serialize};
use splitbrain::simulate::Campaign;

/// One of the parts of a campaign: `3/40` is the third of forty.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub(crate) struct Shard {
    pub(crate) number: u16,
    pub(crate) of: u16,
}

impl Shard {
    /// Returns this shard's runs. Shards are consecutive ranges whose lengths differ by at most
    /// one.
    pub(crate) fn part_of(self, campaign: &Campaign) -> Campaign {
        let end =
            |number| (u128::from(campaign.runs) * u128::from(number) / u128::from(self.of)) as u64;
        let start = end(self.number - 1);
        Campaign {
            first: campaign.first + start,
            runs: end(self.number) - start,
            ..campaign.clone()
        }
    }
}

impl FromStr for Shard {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Shard, Self::Err> {
        match text.split_once('/').map(|(number, total)| (number.parse(), total.parse())) {
            Some((Ok(number), Ok(total))) if (1..=total).contains(&number) => {
                Ok(Shard { number, of: total })
            }
            _ => Err("write K/N, such as 3/40: K counts from 1 to N, and N is 65535 at most"),
        }
    }
}

impl fmt::Display for Shard {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}/{}", self.number, self.of)
    }
}

impl TryFrom<String> for Shard {
    type Error = &'static str;

    fn try_from(text: String) -> Result<Shard, Self::Error> {
        text.parse()
    }
}

impl From<Shard> for String {
    fn from(shard: Shard) -> String {
        shard.to_string()
    }
}
