//! Runtime descriptors of the protobuf messages: field names, numbers and types.
//!
//! Made from the .proto files; JSON is read and written by walking these tables.

/// The descriptor of a protobuf message.
#[derive(Debug)]
pub struct Message {
    /// The fully qualified message name.
    pub name: &'static str,
    /// The message's fields, in the order of the .proto file.
    pub fields: &'static [Field],
}

/// A field of a message.
#[derive(Debug)]
pub struct Field {
    /// The protobuf field number.
    pub number: u32,
    /// The name in the .proto file, which etcd's JSON output uses.
    pub name: &'static str,
    /// protobuf's own JSON name: lowerCamelCase.
    pub json_name: &'static str,
    /// The field's type.
    pub kind: Kind,
    /// Whether the field is repeated.
    pub repeated: bool,
    /// The index within the message of the `oneof` that contains the field, if any.
    pub oneof: Option<i32>,
}

/// The type of a field.
#[derive(Clone, Copy, Debug)]
pub enum Kind {
    /// `true` or `false`.
    Bool,
    /// A signed number of 32 bits.
    Int32,
    /// A signed number of 64 bits.
    Int64,
    /// An unsigned number of 32 bits.
    Uint32,
    /// An unsigned number of 64 bits.
    Uint64,
    /// Text.
    String,
    /// Bytes.
    Bytes,
    /// An enum value.
    Enum(&'static Enum),
    /// A message.
    Message(&'static Message),
}

/// The descriptor of a protobuf enum.
#[derive(Debug)]
pub struct Enum {
    /// The fully qualified enum name.
    pub name: &'static str,
    /// Number and name.
    pub values: &'static [(i32, &'static str)],
}

/// The request and response types of an RPC.
#[derive(Debug)]
pub struct Call {
    /// The fully qualified service name.
    pub service: &'static str,
    /// Name within the service.
    pub method: &'static str,
    /// The request message.
    pub request: &'static Message,
    /// The response message.
    pub response: &'static Message,
}

impl Message {
    /// The field with this number.
    pub fn by_number(&self, number: u32) -> Option<&'static Field> {
        self.fields.iter().find(|field| field.number == number)
    }

    /// Looks up a field by its .proto or JSON name. Returns its index in `fields` and its descriptor.
    pub fn by_name(&self, name: &str) -> Option<(usize, &'static Field)> {
        self.fields
            .iter()
            .enumerate()
            .find(|(_, field)| field.name == name || field.json_name == name)
    }
}

impl Enum {
    /// The name of a number.
    pub fn name_of(&self, number: i32) -> Option<&'static str> {
        self.values.iter().find(|(value, _)| *value == number).map(|(_, name)| *name)
    }

    /// The number of a name.
    pub fn number_of(&self, name: &str) -> Option<i32> {
        self.values.iter().find(|(_, known)| *known == name).map(|(number, _)| *number)
    }
}

/// The messages of a call.
pub fn call(service: &str, method: &str) -> Option<&'static Call> {
    CALLS.iter().find(|call| call.service == service && call.method == method)
}

include!("generated/schema.rs");

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn fields_are_found_by_proto_and_json_name() {
        for name in ["range_end", "rangeEnd"] {
            let (_, field) =
                ETCDSERVERPB_RANGEREQUEST.by_name(name).expect("the name is in etcd's schema");
            assert_eq!((field.number, field.name), (2, "range_end"));
            assert!(matches!(field.kind, Kind::Bytes) && !field.repeated && field.oneof.is_none());
        }
        // For a field such as `TTL`, the .proto name and the JSON name are equal.
        let (_, field) =
            ETCDSERVERPB_LEASEGRANTREQUEST.by_name("TTL").expect("the name is in etcd's schema");
        assert_eq!(field.json_name, "TTL");
    }

    #[test]
    fn messages_may_contain_themselves() {
        let (_, field) =
            ETCDSERVERPB_REQUESTOP.by_name("request_txn").expect("the name is in etcd's schema");
        let Kind::Message(txn) = field.kind else { panic!("a message") };
        assert!(std::ptr::eq(txn, &ETCDSERVERPB_TXNREQUEST));
        assert_eq!(field.oneof, Some(0));
    }

    #[test]
    fn methods_resolve_to_their_request_and_response_messages() {
        let call = call("etcdserverpb.Lease", "LeaseRevoke").expect("the name is in etcd's schema");
        assert_eq!(call.request.name, "etcdserverpb.LeaseRevokeRequest");
        assert_eq!(call.response.name, "etcdserverpb.LeaseRevokeResponse");
    }

    #[test]
    fn enum_names_and_numbers_map_both_ways() {
        assert_eq!(ETCDSERVERPB_RANGEREQUEST_SORTORDER.number_of("DESCEND"), Some(2));
        assert_eq!(ETCDSERVERPB_RANGEREQUEST_SORTORDER.name_of(2), Some("DESCEND"));
        assert_eq!(ETCDSERVERPB_RANGEREQUEST_SORTORDER.name_of(7), None);
    }
}
