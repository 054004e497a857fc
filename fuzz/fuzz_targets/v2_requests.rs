#![no_main]

quorate_libfuzzer::target!(v2_requests);
