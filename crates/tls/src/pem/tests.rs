use super::*;

const ONE: &str = "-----BEGIN CERTIFICATE-----\nT25lI\nG9uZQ==\n-----END CERTIFICATE-----";
const TWO: &str = "-----BEGIN X509 CRL-----\nVHdv\n-----END X509 CRL-----";

/// The blocks of `ONE` and `TWO`, as labels and contents.
fn both() -> Vec<(String, Vec<u8>)> {
    vec![("CERTIFICATE".to_owned(), b"One one".into()), ("X509 CRL".to_owned(), b"Two".into())]
}

fn read(text: impl AsRef<[u8]>) -> Vec<(String, Vec<u8>)> {
    let text = text.as_ref();
    let blocks = blocks(text).unwrap_or_else(|why| panic!("{}: {why}", text.escape_ascii()));
    blocks.into_iter().map(|block| (block.label, block.der)).collect()
}

fn refusal(text: impl AsRef<[u8]>) -> String {
    let text = text.as_ref();
    blocks(text).map(|found| panic!("{}: {found:?}", text.escape_ascii())).unwrap_err().to_string()
}

/// Regression test for `cat a.pem b.pem` where `a.pem` has no final newline: the second block was skipped as a comment,
/// so a revoked client was accepted.
#[test]
fn concatenated_files_lose_no_block() {
    for between in [
        "",
        "\n",
        "\r\n",
        "\r",
        "\n\n",
        " ",
        "\u{feff}",
        "\n\u{feff}",
        "\n  ",
        "\nsubject=CN = two",
        "\n# two",
        "\nBag Attributes\n    localKeyID: 01 \nKey Attributes: <No Attributes>\n",
        "\n        Signature Value:\n        30:46:02:21:00:f3:5f\n",
        "\n----\nFrom: somebody -- BEGIN reading here\n",
        "\x1a",
    ] {
        assert_eq!(read(format!("{between}{ONE}{between}{TWO}{between}")), both(), "{between:?}");
    }
    // Comments are in any code page.
    assert_eq!(read([ONE.as_bytes(), b"\n# K\xf6ln ", TWO.as_bytes()].concat()), both());
}

#[test]
fn blocks_are_read_however_they_were_saved() {
    let text = format!("{ONE}\n{TWO}\n");
    let utf16 = |unit: fn(u16) -> [u8; 2]| {
        format!("\u{feff}{text}").encode_utf16().flat_map(unit).collect::<Vec<u8>>()
    };
    for saved in [
        text.replace('\n', "\r\n").into_bytes(),
        text.replace('\n', "\r").into_bytes(),
        text.replace('\n', "\n\n").into_bytes(),
        text.replace('\n', " \t\n").into_bytes(),
        text.replace('\n', "\n    ").into_bytes(),
        text.replace('\n', " ").into_bytes(),
        text.replace('\n', "").into_bytes(),
        format!("\u{feff}{text}").into_bytes(),
        utf16(u16::to_le_bytes),
        utf16(u16::to_be_bytes),
    ] {
        assert_eq!(read(&saved), both());
    }
}

#[test]
fn invalid_block_is_rejected_with_its_line_number() {
    let half = ONE.split_once("\n-----END").unwrap().0;
    let without = |part: &str| format!("{TWO}\n{}", ONE.replacen(part, "", 1));
    for (text, line) in [
        (half.to_owned(), 1),
        (format!("{TWO}\n{half}"), 4),
        (format!("{half}\n{TWO}"), 1),
        (format!("{half}\n{ONE}"), 1),
        (format!("{TWO}\n-----BEG"), 4),
        (format!("{TWO}{}", &ONE[DASHES.len()..]), 3),
        (format!("\r\n\r\n{}", TWO.replace("END X509 CRL", "END CERTIFICATE")), 3),
        (without("-----BEGIN CERTIFICATE-----\n"), 6),
        (without("-"), 4),
        (without("-----\n"), 4),
        (ONE.trim_end_matches('-').to_owned(), 1),
        (format!("{ONE}\n{}", TWO.replace("-----", "–")), 5),
        (ONE.replace("-----", "---"), 1),
        (ONE.replace("-----", ""), 1),
        (format!("{ONE}\n{}", TWO.to_lowercase()), 5),
        (ONE.replace("-----", "----- "), 1),
        (ONE.replace("T25l", "T2*l"), 1),
        (ONE.replace('\n', "\\n"), 1),
        (ONE.replace('\n', "\n> "), 1),
        (ONE.replace("T25l", "T"), 1),
    ] {
        let why = refusal(&text);
        assert!(why.starts_with(&format!("line {line}: damaged PEM")), "{text}: {why}");
    }
}

/// The Windows shell appends to a file in UTF-16, regardless of the file's encoding.
#[test]
fn a_file_in_two_encodings_is_refused() {
    let utf16 = |text: &str, unit: fn(u16) -> [u8; 2]| {
        format!("\u{feff}{text}").encode_utf16().flat_map(unit).collect::<Vec<u8>>()
    };
    let (little, big) = (utf16(ONE, u16::to_le_bytes), utf16(TWO, u16::to_be_bytes));
    for parts in [
        [TWO.as_bytes(), &little],
        [&little, TWO.as_bytes()],
        [&little, format!("{TWO}\n").as_bytes()],
        [&little, &big],
        [ONE.as_bytes(), b"\n\0\0\0"],
    ] {
        assert_eq!(blocks(&parts.concat()).unwrap_err(), PemError::NotText);
    }
}

#[test]
fn commented_out_block_is_ignored() {
    let out = format!("# {}", ONE.replace('\n', "\n# "));
    assert_eq!(read(&out), []);
    assert_eq!(read(format!("{out}\n{TWO}")), both()[1..]);
    assert_eq!(read(format!("{out}{TWO}")), both()[1..], "without a line end between them");
    let why = refusal(format!("#{ONE}"));
    assert!(why.starts_with("line 4: damaged PEM"), "{why}");
}

#[test]
fn encrypted_key_is_detected_from_its_headers() {
    let text = "-----BEGIN RSA PRIVATE KEY-----\nProc-Type: 4,ENCRYPTED\nDEK-Info: AES-128-CBC,00\n\n\
                T25l\n-----END RSA PRIVATE KEY-----\n";
    let found = blocks(text.as_bytes()).unwrap();
    assert_eq!((found.len(), found[0].is_encrypted, &*found[0].der), (1, true, &b"One"[..]));
    assert!(!format!("{found:?}").contains("79"), "contents are not shown");
}

#[test]
fn block_behind_any_comment_sign_is_not_read_and_prose_is_no_marker() {
    for sign in ["# ", "; ", "// "] {
        for separator in [" ".to_owned(), format!("\n{sign}")] {
            let commented = ONE.replace('\n', &separator);
            let text =
                format!("Each CA follows its BEGIN CERTIFICATE line\n{sign}{commented}\n{TWO}");
            let labels = Vec::from_iter(parse(&text).unwrap().into_iter().map(|block| block.label));
            assert_eq!(labels, ["X509 CRL"], "{text}");
        }
        assert!(parse(&format!("{sign}{ONE}")).is_err(), "only the first line is a comment");
    }
}
