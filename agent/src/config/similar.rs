//! Suggestions for mistyped words.

/// The minimum similarity for a suggestion, from 0 to 1.
const SIMILARITY_MIN: f64 = 0.7;

/// The candidate that is most like the word, if one is. Case and the kind of dash do not matter.
pub(super) fn closest<'a>(
    word: &str,
    candidates: impl IntoIterator<Item = &'a str>,
) -> Option<&'a str> {
    let word = word.to_lowercase().replace('_', "-");
    let likeness = |candidate| strsim::normalized_damerau_levenshtein(&word, candidate);
    let rated = candidates.into_iter().map(|candidate| (likeness(candidate), candidate));
    let alike = rated.filter(|(likeness, _)| *likeness >= SIMILARITY_MIN);
    alike.max_by(|one, other| one.0.total_cmp(&other.0)).map(|(_, candidate)| candidate)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_near_misses_get_a_suggestion() {
        let flags = ["data-dir", "name", "listen-client-urls"];
        for (word, meant) in [
            ("data_dir", Some("data-dir")),
            ("DataDir", Some("data-dir")),
            ("nmae", Some("name")),
            ("listen-client-url", Some("listen-client-urls")),
            ("bogus", None),
            ("", None),
        ] {
            assert_eq!(closest(word, flags), meant, "{word}");
        }
    }
}
