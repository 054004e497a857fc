#![no_main]

quorate_libfuzzer::target!(etcd_wal);
