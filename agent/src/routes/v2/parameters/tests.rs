use store::v2::DeleteScope;

use super::*;

const NOW: UnixNanos = UnixNanos(1_000_000_000);

fn read(method: &Method, text: &str) -> Result<Parameters, (ErrorCode, String)> {
    let mut form = Form::default();
    form.add(text.as_bytes()).expect("a form");
    Parameters::read(&form, method).map_err(|error| {
        assert_eq!(error.index, Index(0), "parameter errors have no store index");
        (error.code, error.cause)
    })
}

/// What etcd 3.4 answered.
#[test]
fn invalid_parameter_is_rejected_with_its_error_code() {
    use ErrorCode::{
        IndexNotANumber, InvalidField, PrevValueRequired, TtlNotANumber, TtlRequiredOnRefresh,
        ValueOnRefresh,
    };
    for (text, code, cause) in [
        ("ttl=x", TtlNotANumber, r#"invalid value for "ttl""#),
        ("ttl=-1", TtlNotANumber, r#"invalid value for "ttl""#),
        ("ttl=%2B5", TtlNotANumber, r#"invalid value for "ttl""#),
        ("ttl=18446744073709551616", TtlNotANumber, r#"invalid value for "ttl""#),
        ("dir=maybe", InvalidField, r#"invalid value for "dir""#),
        ("recursive=yes", InvalidField, r#"invalid value for "recursive""#),
        ("sorted=x", InvalidField, r#"invalid value for "sorted""#),
        ("quorum=", InvalidField, r#"invalid value for "quorum""#),
        ("stream=x", InvalidField, r#"invalid value for "stream""#),
        ("noValueOnSuccess=x", InvalidField, r#"invalid value for "noValueOnSuccess""#),
        ("prevExist=maybe", InvalidField, "invalid value for prevExist"),
        ("refresh=x", InvalidField, "invalid value for refresh"),
        ("wait=true", InvalidField, r#""wait" can only be used with GET requests"#),
        ("prevValue=", PrevValueRequired, r#""prevValue" cannot be empty"#),
        ("prevIndex=x", IndexNotANumber, r#"invalid value for "prevIndex""#),
        ("waitIndex=", IndexNotANumber, r#"invalid value for "waitIndex""#),
        ("refresh=true&value=x", ValueOnRefresh, "A value was provided on a refresh"),
        ("refresh=true&value=&ttl=", TtlRequiredOnRefresh, "No TTL value set"),
    ] {
        assert_eq!(read(&Method::PUT, text), Err((code, cause.to_owned())), "{text}");
    }
}

/// The order in which etcd 3.4 reported these errors as they were fixed one by one.
#[test]
fn first_of_several_errors_is_reported() {
    let mut wrong = vec![
        "prevIndex",
        "waitIndex",
        "recursive",
        "sorted",
        "wait",
        "dir",
        "quorum",
        "stream",
        "noValueOnSuccess",
        "ttl",
        "prevExist",
        "refresh",
    ];
    while let Some(first) = wrong.first().copied() {
        let text = wrong.iter().rev().map(|name| format!("{name}=x")).collect::<Vec<_>>().join("&");
        let (_, cause) = read(&Method::GET, &text).expect_err("all parameters are invalid");
        assert_eq!(cause.replace('"', ""), format!("invalid value for {first}"));
        wrong.remove(0);
    }
}

#[test]
fn each_method_uses_only_its_own_parameters() {
    let path = || Path::parse("/a").expect("a path");
    let all = "value=1&prevValue=2&prevIndex=3&prevExist=true&ttl=4&dir=false&recursive=T";
    let write = |method: Method, text: &str| {
        read(&method, text).expect("all parameters are valid").into_write(&method, path(), NOW)
    };
    let expected = || Expected::from_parameters("2", 3);
    let new = || New { value: "1".into(), expires: NOW.after_s(4), ..New::default() };
    assert_eq!(write(Method::PUT, all), Write::CompareAndSwap(path(), expected(), new()));
    assert_eq!(write(Method::POST, all), Write::CreateInOrder(path(), new()));
    assert_eq!(write(Method::DELETE, all), Write::CompareAndDelete(path(), expected()));
    assert_eq!(write(Method::DELETE, "recursive=1"), Write::Delete(path(), DeleteScope::Subtree));
    assert_eq!(write(Method::PUT, ""), Write::Set(path(), New::default()));
}

#[test]
fn quorum_overrides_wait_and_head_ignores_quorum() {
    let parameters = read(&Method::GET, "wait=true&quorum=true").expect("valid parameters");
    assert!(!parameters.waits());
    let reads = |method| parameters.to_read(&method, Path::root()).quorum;
    assert!(reads(Method::GET) && !reads(Method::HEAD));
    assert!(read(&Method::GET, "wait=true&waitIndex=0").is_ok_and(|p| p.waits()));
}
