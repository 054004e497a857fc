#![no_main]

quorate_libfuzzer::target!(raft_log);
