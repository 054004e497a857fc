//! Sizes as etcdutl prints them.

/// `376 MB`, `1.2 GB`: powers of a thousand, with a decimal below ten.
pub fn size(bytes: u64) -> String {
    const UNITS: [&str; 7] = ["B", "kB", "MB", "GB", "TB", "PB", "EB"];
    if bytes < 10 {
        return format!("{bytes} B");
    }
    let power = bytes.ilog(1000);
    let tenths = (bytes as f64 / 1000_f64.powi(power as i32) * 10.0 + 0.5).floor() / 10.0;
    let unit = UNITS[power as usize];
    if tenths < 10.0 { format!("{tenths:.1} {unit}") } else { format!("{tenths:.0} {unit}") }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sizes_are_abbreviated() {
        for (bytes, text) in
            [(0, "0 B"), (9, "9 B"), (10, "10 B"), (20_480, "20 kB"), (1_234_567, "1.2 MB")]
        {
            assert_eq!(size(bytes), text);
        }
    }
}
