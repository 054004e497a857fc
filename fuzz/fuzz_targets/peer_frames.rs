#![no_main]

quorate_libfuzzer::target!(peer_frames);
