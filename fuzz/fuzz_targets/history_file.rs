#![no_main]

quorate_libfuzzer::target!(history_file);
