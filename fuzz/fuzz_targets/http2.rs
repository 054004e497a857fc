#![no_main]

quorate_libfuzzer::target!(http2);
