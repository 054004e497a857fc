//! When backups are due: at an interval, or at the times of a cron expression, as the chart's values have them.

use std::time::Duration;

use chrono::{DateTime, Utc};
use croner::Cron;
use croner::parser::{CronParser, Seconds, Year};

/// The value of `--full-every` or `--incremental-every`.
#[derive(Clone, Debug)]
pub enum Schedule {
    /// Counted from the last backup.
    Every(Duration),
    /// In UTC.
    Cron(Box<Cron>),
}

impl Schedule {
    /// Reads a duration, or the schedule of a Kubernetes CronJob.
    pub fn parse(text: &str) -> Result<Self, String> {
        let text = text.trim();
        if let Some(nanoseconds) = duration::parse(text.trim_start_matches("@every ")) {
            let nanoseconds = u64::try_from(nanoseconds).map_err(|_| "the duration is negative")?;
            return Ok(Self::Every(Duration::from_nanos(nanoseconds)));
        }
        // Kubernetes accepts `5/10` for `5-59/10`.
        let parser = CronParser::builder().sloppy_ranges(true);
        let parser = parser.seconds(Seconds::Disallowed).year(Year::Disallowed).build();
        let cron = parser.parse(text).and_then(|cron| {
            cron.find_next_occurrence(&Utc::now(), false)?;
            Ok(Self::Cron(Box::new(cron)))
        });
        cron.map_err(|error| {
            format!("expected a duration such as 24h, or a cron expression such as '0 3 * * *' ({error})")
        })
    }

    /// The time from one backup to the next.
    pub fn period(&self) -> Duration {
        let now = Utc::now();
        match self {
            Self::Every(period) => *period,
            Self::Cron(_) => self.due_age_at(now).saturating_add(self.pause_at(now)),
        }
    }

    /// The age from which a backup is followed by another.
    pub fn due_age(&self) -> Duration {
        self.due_age_at(Utc::now())
    }

    /// The time from a backup that begins now to the next.
    pub fn pause(&self) -> Duration {
        self.pause_at(Utc::now())
    }

    fn due_age_at(&self, now: DateTime<Utc>) -> Duration {
        match self {
            Self::Every(period) => *period,
            Self::Cron(cron) => between(now, cron.find_previous_occurrence(&now, true).ok()),
        }
    }

    fn pause_at(&self, now: DateTime<Utc>) -> Duration {
        match self {
            Self::Every(period) => *period,
            Self::Cron(cron) => between(now, cron.find_next_occurrence(&now, false).ok()),
        }
    }
}

fn between(now: DateTime<Utc>, other: Option<DateTime<Utc>>) -> Duration {
    other.and_then(|other| (other - now).abs().to_std().ok()).unwrap_or(Duration::MAX)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn schedules_of_kubernetes_keep_their_times() {
        // A Saturday.
        let now = "2026-01-31T12:10:00.250Z".parse().unwrap();
        for (text, age_min, pause_min) in [
            ("*/30 * * * *", 10, 20),
            ("5/20 * * * *", 5, 15),
            ("0,45 3,12 * * ?", 10, 35),
            ("@hourly", 10, 50),
            ("0 0 * * SUN", 6 * 1440 + 730, 710),
            ("0 0 * * 0", 6 * 1440 + 730, 710),
        ] {
            let schedule = Schedule::parse(text).unwrap();
            let quarter = Duration::from_millis(250);
            assert_eq!(schedule.due_age_at(now), Duration::from_mins(age_min) + quarter, "{text}");
            assert_eq!(schedule.pause_at(now), Duration::from_mins(pause_min) - quarter, "{text}");
        }
        for text in ["90m", "@every 1h30m"] {
            assert_eq!(Schedule::parse(text).unwrap().due_age_at(now), Duration::from_mins(90));
        }
        for text in ["", "-1h", "daily", "* * * * * *", "61 * * * *", "0 0 30 2 *"] {
            assert!(Schedule::parse(text).is_err(), "{text}");
        }
    }
}
