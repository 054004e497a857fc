#![no_main]

quorate_libfuzzer::target!(json_gateway);
