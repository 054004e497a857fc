//! Addresses as etcd's proxies take them: a host and a port, also with a scheme before it.

/// Why an endpoint or a list of endpoints is unusable.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
pub enum AddressError {
    #[error("expected host:port or a URL, not {endpoint:?}")]
    Malformed { endpoint: String },
    #[error("{address:?} is not a valid host:port")]
    InvalidAuthority { address: String },
    #[error("expected at least one member")]
    EmptyList,
}

/// Host and port of an endpoint.
///
/// # Errors
/// The problem, as a clause that can follow a colon.
pub fn host_and_port(endpoint: &str) -> Result<String, AddressError> {
    let address = endpoint.split_once("://").map_or(endpoint, |(_, address)| address);
    let address = address.split('/').next().unwrap_or_default();
    let expected = || AddressError::Malformed { endpoint: endpoint.to_owned() };
    let (host, port) = address.rsplit_once(':').ok_or_else(expected)?;
    let is_whole = !host.contains(':') || (host.starts_with('[') && host.ends_with(']'));
    match port.parse::<u16>() {
        Ok(1..) if !host.is_empty() && is_whole => Ok(address.to_owned()),
        _ => Err(expected()),
    }
}

/// Parses a list of endpoints, skipping empty ones.
///
/// # Errors
/// The error of the first invalid endpoint, or that the list is empty.
pub fn list(endpoints: &[String]) -> Result<Vec<String>, AddressError> {
    let named = endpoints.iter().map(|endpoint| endpoint.trim());
    let named: Vec<&str> = named.filter(|endpoint| !endpoint.is_empty()).collect();
    if named.is_empty() {
        return Err(AddressError::EmptyList);
    }
    named.into_iter().map(host_and_port).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn endpoints_are_normalized_to_host_and_port() {
        for (endpoint, address) in [
            ("127.0.0.1:2379", "127.0.0.1:2379"),
            ("http://localhost:2379", "localhost:2379"),
            ("https://a.example:1/", "a.example:1"),
            ("[::1]:2379", "[::1]:2379"),
        ] {
            assert_eq!(host_and_port(endpoint).as_deref(), Ok(address), "{endpoint}");
        }
        for wrong in ["a", ":1", "a:", "a:x", "a:0", "a:70000", "::1:2379", "http://a"] {
            assert!(host_and_port(wrong).unwrap_err().to_string().contains(wrong), "{wrong}");
        }
        assert!(list(&["".to_owned(), " ".to_owned()]).is_err());
        assert_eq!(list(&[" a:1 ".to_owned()]), Ok(vec!["a:1".to_owned()]));
    }
}
