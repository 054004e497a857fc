//! Fits a status message into the table of `juju status` without losing its remedy.

use juju::UnitName;

/// `juju status` cuts a longer message.
const MESSAGE_BYTES_MAX: usize = 120;

/// What `juju status` puts before a unit's message while a hook runs, for the longest of the hooks that it names.
const HOOK_PREFIX: &str = "(config-changed) ";

/// A last clause that leaves less than this for the cause is not a remedy, but the rest of another program's message.
const CAUSE_BYTES_MIN: usize = 20;

/// A name, path or checksum is not shortened below this. No option has a longer name.
const WORD_BYTES_MIN: usize = 28;

/// A longer list of units is shortened to its first units and a count.
const UNITS_MAX: usize = 3;

const ELLIPSIS: &str = "...";

/// The space for one status message.
#[derive(Debug, Clone, Copy)]
pub(crate) struct StatusWidth<'a> {
    /// The application whose unit names may be abbreviated.
    app: &'a str,
    bytes: usize,
}

impl<'a> StatusWidth<'a> {
    /// The space for a status of `unit`. The application's status has no hook prefix, so it can name the unit instead.
    pub(crate) fn of_unit(unit: &'a UnitName) -> Self {
        Self { app: unit.app(), bytes: MESSAGE_BYTES_MAX - HOOK_PREFIX.len() }
    }

    /// Shortens `text` if it is too long. In this order, until it fits: lists of units, long words, the number of
    /// peers, and the end of the cause. The remedy is never changed.
    pub(crate) fn fit(self, text: &str) -> String {
        if text.len() <= self.bytes {
            return text.to_owned();
        }
        let (cause, remedy) = split_remedy(text);
        let (cause, remedy) =
            if remedy.len() + CAUSE_BYTES_MIN <= self.bytes { (cause, remedy) } else { (text, "") };
        let bytes_max = self.bytes - remedy.len();
        let mut cause = with_short_words(self.with_short_units(cause), bytes_max);
        if cause.len() > bytes_max {
            cause = without_peer_count(&cause);
        }
        if cause.len() > bytes_max {
            cause =
                format!("{}{ELLIPSIS}", start_of(&cause, bytes_max - ELLIPSIS.len()).trim_end());
        }
        cause + remedy
    }

    /// Both texts in one message, if that fits with abbreviated unit names and without the number of peers.
    pub(crate) fn both(self, first: &str, second: &str) -> Option<String> {
        let text = format!("{first}; {second}");
        let (cause, remedy) = split_remedy(&text);
        let shortest = without_peer_count(&self.with_short_units(cause)).len() + remedy.len();
        (shortest <= self.bytes).then_some(text)
    }

    /// All of `second`, after as much of `first` as fits: all of it, its cause, or only its first clause.
    pub(crate) fn join(self, first: &str, second: &str) -> String {
        let first_clause = first.split_once(": ").map_or(first, |(clause, _)| clause);
        self.both(first, second)
            .or_else(|| self.both(split_remedy(first).0, second))
            .unwrap_or_else(|| format!("{first_clause}; {second}"))
    }

    /// Replaces `app/1, app/2` by `units 1, 2` wherever that is shorter.
    fn with_short_units(self, text: &str) -> String {
        let prefix = format!("{}/", self.app);
        let (mut short, mut rest) = (String::new(), text);
        while !rest.is_empty() {
            let (numbers, after) = leading_units(rest, &prefix);
            if numbers.is_empty() {
                let word = rest.split_inclusive(' ').next().unwrap_or(rest);
                short.push_str(word);
                rest = &rest[word.len()..];
                continue;
            }
            let (list, abbreviated) = (&rest[..rest.len() - after.len()], numbered_units(&numbers));
            short.push_str(if abbreviated.len() < list.len() { &abbreviated } else { list });
            rest = after;
        }
        short
    }
}

/// The application's message for the `message` of `unit`.
pub(crate) fn with_unit_prefix(unit: &UnitName, message: &str) -> String {
    let text = format!("{unit}: {message}");
    if text.len() <= MESSAGE_BYTES_MAX {
        return text;
    }
    format!("unit {}: {}", unit.number(), StatusWidth::of_unit(unit).fit(message))
}

/// The cause, and the last clause with its separator; the latter is empty if there is only one clause.
pub(crate) fn split_remedy(text: &str) -> (&str, &str) {
    text.split_at(text.rfind(": ").max(text.rfind("; ")).unwrap_or(text.len()))
}

/// The numbers of the comma-separated units at the start of `text`, and the text after them.
fn leading_units<'t>(text: &'t str, prefix: &str) -> (Vec<&'t str>, &'t str) {
    let (mut numbers, mut rest, mut next) = (Vec::new(), text, Some(text));
    while let Some(unit) = next.and_then(|next| next.strip_prefix(prefix)) {
        let digits = unit.bytes().take_while(u8::is_ascii_digit).count();
        if digits == 0 {
            break;
        }
        numbers.push(&unit[..digits]);
        rest = &unit[digits..];
        next = rest.strip_prefix(", ");
    }
    (numbers, rest)
}

fn numbered_units(numbers: &[&str]) -> String {
    if let [number] = numbers {
        return format!("unit {number}");
    }
    if numbers.len() <= UNITS_MAX {
        return format!("units {}", numbers.join(", "));
    }
    let (named, more) = numbers.split_at(UNITS_MAX - 1);
    format!("units {} and {} more", named.join(", "), more.len())
}

/// Removes the middle of the longest words until `text` fits. The end of a path or URL says the most.
fn with_short_words(text: String, bytes_max: usize) -> String {
    let mut excess = text.len().saturating_sub(bytes_max);
    let mut words: Vec<String> = text.split(' ').map(str::to_owned).collect();
    let mut longest_first: Vec<&mut String> = words.iter_mut().collect();
    longest_first.sort_by_key(|word| std::cmp::Reverse(word.len()));
    for word in longest_first {
        if excess == 0 || word.len() <= WORD_BYTES_MIN {
            break;
        }
        let kept = word.len().saturating_sub(excess).max(WORD_BYTES_MIN) - ELLIPSIS.len();
        let short =
            format!("{}{ELLIPSIS}{}", start_of(word, kept / 4), end_of(word, kept - kept / 4));
        excess = excess.saturating_sub(word.len() - short.len());
        *word = short;
    }
    words.join(" ")
}

/// Turns `Degraded with 3 known peers: ...` into `Degraded: ...`.
fn without_peer_count(text: &str) -> String {
    let headline = text.split([':', ';']).next().unwrap_or(text);
    match headline.split_once(" with ") {
        Some((verdict, count)) if count.contains(" known peer") => {
            format!("{verdict}{}", &text[headline.len()..])
        }
        _ => text.to_owned(),
    }
}

fn start_of(text: &str, bytes_max: usize) -> &str {
    &text[..text.floor_char_boundary(bytes_max)]
}

fn end_of(text: &str, bytes_max: usize) -> &str {
    &text[text.ceil_char_boundary(text.len().saturating_sub(bytes_max))..]
}

#[cfg(test)]
mod tests {
    use super::*;

    fn fit(bytes: usize, text: &str) -> String {
        StatusWidth { app: "store", bytes }.fit(text)
    }

    #[test]
    fn each_step_is_taken_only_if_the_text_is_still_too_long() {
        let text = "Down with 9 known peers: store/1, store/2, store/3, store/14 are gone: act";
        assert_eq!(fit(120, text), text);
        assert_eq!(fit(70, text), "Down with 9 known peers: units 1, 2 and 2 more are gone: act");
        assert_eq!(fit(50, text), "Down: units 1, 2 and 2 more are gone: act");
        assert_eq!(fit(30, text), "Down: units 1, 2 and 2...: act");
    }

    #[test]
    fn path_keeps_its_end_and_a_command_keeps_its_unit() {
        let text = "store/1 lacks /var/lib/juju/storage/data/0/quorate/member: juju ssh store/1";
        assert_eq!(
            fit(64, text),
            "unit 1 lacks /var/li...e/data/0/quorate/member: juju ssh store/1"
        );
    }

    #[test]
    fn text_without_a_remedy_is_cut_between_characters() {
        for bytes in 30..60 {
            for text in ["é".repeat(99), "é ".repeat(99), format!("cause: {}", "é ".repeat(99))]
            {
                assert!(fit(bytes, &text).len() <= bytes);
            }
        }
    }
}
