//! The parameters of a v2 request: a form in the body, a query string, or both.

use bytes::Bytes;
use http::header::CONTENT_TYPE;
use http::{HeaderMap, Method, Request};
use http_body::Body;
use http_body_util::{BodyExt, LengthLimitError, Limited};

use super::percent::{self, InvalidEscape, Plus};
use crate::routes::http::drain_body;

const FORM: &str = "application/x-www-form-urlencoded";

/// The maximum encoded size, in bytes, of one byte of a form value (`%XX`).
const ENCODED_BYTES_MAX: usize = 3;

/// The other parameters of a form.
const PARAMETERS_BYTES_MAX: usize = 64 * 1024;

/// Parameters of one request. An empty one takes two bytes in the form and fifty in memory.
const PARAMETERS_MAX: usize = 10_000;

/// Why a request's parameters cannot be read.
#[derive(Debug, thiserror::Error)]
pub enum FormError {
    #[error("mime: no media type")]
    NoMediaType,
    #[error("http: POST too large")]
    TooLarge,
    #[error("{0}")]
    Body(Box<dyn std::error::Error + Send + Sync>),
    #[error("more than {PARAMETERS_MAX} parameters")]
    TooManyParameters,
    #[error("invalid semicolon separator in query")]
    Semicolon,
    #[error(transparent)]
    Escape(#[from] InvalidEscape),
}

/// Names with their values; those of the body come first.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct Form(Vec<(String, String)>);

impl Form {
    /// Reads body and query of a request whose values may have `value_bytes_max`. Only PUT and POST have a body
    /// that counts, and only with the type of a form.
    ///
    /// # Errors
    /// The error text of Go's HTTP library.
    pub async fn of<B>(request: &mut Request<B>, value_bytes_max: usize) -> Result<Self, FormError>
    where
        B: Body<Data = Bytes, Error = Box<dyn std::error::Error + Send + Sync>> + Unpin,
    {
        let mut form = Self::default();
        if has_form(request.method(), request.headers())? {
            let bytes_max = value_bytes_max * ENCODED_BYTES_MAX + PARAMETERS_BYTES_MAX;
            let body = Limited::new(request.body_mut(), bytes_max).collect().await;
            form.add(&body.map_err(unreadable)?.to_bytes())?;
        } else {
            drain_body::arrive(request).await;
        }
        form.add(request.uri().query().unwrap_or_default().as_bytes())?;
        Ok(form)
    }

    /// Adds the pairs of `a=1&b=2`.
    ///
    /// # Errors
    /// As [`Self::of`].
    pub fn add(&mut self, text: &[u8]) -> Result<(), FormError> {
        for pair in text.split(|byte| *byte == b'&').filter(|pair| !pair.is_empty()) {
            if self.0.len() >= PARAMETERS_MAX {
                return Err(FormError::TooManyParameters);
            }
            if pair.contains(&b';') {
                return Err(FormError::Semicolon);
            }
            let end = pair.iter().position(|byte| *byte == b'=').unwrap_or(pair.len());
            let (name, value) = (&pair[..end], pair.get(end + 1..).unwrap_or_default());
            let name = percent::decode(name, Plus::Space)?;
            self.0.push((name, percent::decode(value, Plus::Space)?));
        }
        Ok(())
    }

    /// The length of all decoded names and values.
    pub fn decoded_bytes(&self) -> usize {
        self.0.iter().map(|(name, value)| name.len() + value.len()).sum()
    }

    /// The first value under a name; empty when there is only the name.
    pub fn get(&self, name: &str) -> Option<&str> {
        self.0.iter().find(|(found, _)| found == name).map(|(_, value)| value.as_str())
    }
}

/// A body without a type is passed over, as one of another type.
fn has_form(method: &Method, headers: &HeaderMap) -> Result<bool, FormError> {
    if ![Method::PUT, Method::POST].contains(method) {
        return Ok(false);
    }
    let Some(kind) = headers.get(CONTENT_TYPE) else { return Ok(false) };
    let kind = String::from_utf8_lossy(kind.as_bytes());
    let word = kind.split(';').next().unwrap_or_default().trim();
    if word.is_empty() && !kind.is_empty() {
        return Err(FormError::NoMediaType);
    }
    Ok(word.eq_ignore_ascii_case(FORM))
}

fn unreadable(error: Box<dyn std::error::Error + Send + Sync>) -> FormError {
    if error.is::<LengthLimitError>() { FormError::TooLarge } else { FormError::Body(error) }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn form(texts: &[&str]) -> Result<Form, String> {
        let mut form = Form::default();
        texts
            .iter()
            .try_for_each(|text| form.add(text.as_bytes()))
            .map(|()| form)
            .map_err(|error| error.to_string())
    }

    #[test]
    fn first_value_wins_and_body_precedes_query() {
        let form = form(&["value=a+b&ttl", "value=c&&dir=%74rue&=x"]).expect("a valid form");
        assert_eq!((form.get("value"), form.get("ttl")), (Some("a b"), Some("")));
        assert_eq!((form.get("dir"), form.get("none")), (Some("true"), None));
    }

    #[test]
    fn form_errors_match_go() {
        assert_eq!(form(&["a=1;b=2"]), Err("invalid semicolon separator in query".to_owned()));
        assert_eq!(form(&["a=%q1&b=%w"]), Err("invalid URL escape \"%q1\"".to_owned()));
    }

    #[test]
    fn only_form_bodies_of_write_requests_are_parsed() {
        let has = |method: Method, kind: Option<&'static str>| {
            let kind = kind.map(|kind| (CONTENT_TYPE, http::HeaderValue::from_static(kind)));
            has_form(&method, &kind.into_iter().collect()).map_err(|error| error.to_string())
        };
        assert_eq!(has(Method::PUT, Some("application/X-www-form-urlencoded; a=b")), Ok(true));
        assert_eq!(has(Method::POST, Some(FORM)), Ok(true));
        assert_eq!(has(Method::DELETE, Some(FORM)), Ok(false));
        for other in [None, Some(""), Some("text/plain"), Some("multipart/form-data; boundary=x")] {
            assert_eq!(has(Method::PUT, other), Ok(false), "{other:?}");
        }
        assert_eq!(has(Method::PUT, Some(";;")), Err("mime: no media type".to_owned()));
    }
}
