#![no_main]

quorate_libfuzzer::target!(bolt_file);
