//! Removes needless dependencies on a recent glibc from a linked program.
//!
//! The linker binds each symbol to the newest version in the build machine's glibc, and the loader
//! refuses a program that names a version it lacks, even for an optional symbol. On Ubuntu 24.04 and
//! Debian 13 every Rust program that spawns a process names GLIBC_2.39 for two such symbols.
//!
//! A version is replaced by the architecture's first one only if all its symbols have a known
//! substitute there. Anything else stays as linked, for [`super::portable::check`] to refuse. Editing
//! the linked file needs no second toolchain or sysroot, and no build flags that would recompile
//! every crate.

use std::fs;
use std::path::Path;

use anyhow::{Context, Result};
use object::Endianness;
use object::elf::{self, SHT_DYNSYM};
use object::read::elf::{FileHeader, Sym};

use super::portable::is_too_new;

/// The oldest symbol version of glibc's libraries on this architecture.
const FIRST_VERSION: &str =
    if cfg!(target_arch = "aarch64") { "GLIBC_2.17" } else { "GLIBC_2.2.5" };

/// Since glibc 2.38 the headers redirect [`INTEGER_PARSERS`] to names with this prefix. The C23
/// variants differ only in accepting `0b` for binary numbers.
const C23_PREFIX: &str = "__isoc23_";
const INTEGER_PARSERS: [&str; 7] =
    ["sscanf", "strtol", "strtoul", "strtoll", "strtoull", "strtoimax", "strtoumax"];

/// Got a new version in glibc 2.38, which dropped SVID error handling; the results are the same.
const REVERSIONED: [&str; 2] = ["fmod", "fmodf"];

/// A 32-bit field of the file and its new value.
struct Patch {
    offset: usize,
    bytes: [u8; 4],
}

/// Rewrites the program in place.
pub(super) fn retarget(program: &Path) -> Result<()> {
    let rewrite = || -> Result<()> {
        let mut data = fs::read(program)?;
        let patches = patches(&data)?;
        for Patch { offset, bytes } in &patches {
            data[*offset..][..bytes.len()].copy_from_slice(bytes);
        }
        if !patches.is_empty() {
            fs::write(program, data)?;
        }
        Ok(())
    };
    rewrite().with_context(|| format!("cannot adapt {} to an older glibc", program.display()))
}

fn patches(data: &[u8]) -> Result<Vec<Patch>> {
    let header = elf::FileHeader64::<Endianness>::parse(data)?;
    let endian = header.endian()?;
    let sections = header.sections(endian, data)?;
    let (Some((libraries, link)), Some(versions)) =
        (sections.gnu_verneed(endian, data)?, sections.versions(endian, data)?)
    else {
        return Ok(Vec::new());
    };
    let strings = sections.strings(endian, data, link)?;
    let mut needed = Vec::new();
    for library in libraries {
        for version in library?.1 {
            let version = version?;
            needed.push((String::from_utf8_lossy(version.name(endian, strings)?), version));
        }
    }
    let Some((_, first)) = needed.iter().find(|(name, _)| name == FIRST_VERSION) else {
        return Ok(Vec::new());
    };
    // The parser returns references into `data`, so a field's address gives its offset.
    let set = |field: &object::U32<Endianness>, value: u32| Patch {
        offset: std::ptr::from_ref(field).addr() - data.as_ptr().addr(),
        bytes: object::Endian::write_u32(endian, value),
    };
    let symbols = sections.symbols(endian, data, SHT_DYNSYM)?;
    let mut patches = Vec::new();
    for (_, version) in needed.iter().filter(|(name, _)| is_too_new(name)) {
        let mut renamed = Vec::new();
        for (index, symbol) in symbols.enumerate() {
            if versions.version_index(endian, index).index() == version.vna_other.get(endian) {
                let name = String::from_utf8_lossy(symbols.symbol_name(endian, symbol)?);
                // The old name is a suffix of the new one, so it is in the string table already.
                renamed.push(substitute(&name, symbol.is_weak()).map(|old| {
                    set(&symbol.st_name, symbol.st_name(endian) + (name.len() - old.len()) as u32)
                }));
            }
        }
        // A version without symbols stands for a feature of the loader, which has no substitute.
        if !renamed.is_empty() && renamed.iter().all(Option::is_some) {
            patches.extend(renamed.into_iter().flatten());
            patches.push(set(&version.vna_name, first.vna_name.get(endian)));
            patches.push(set(&version.vna_hash, first.vna_hash.get(endian)));
        }
    }
    Ok(patches)
}

/// The symbol of [`FIRST_VERSION`] that can replace this one. A weak symbol needs none: the program
/// tests it for null before a call, as it does when linked against an older glibc.
fn substitute(name: &str, is_weak: bool) -> Option<&str> {
    let parser = name.strip_prefix(C23_PREFIX).filter(|old| INTEGER_PARSERS.contains(old));
    parser.or((is_weak || REVERSIONED.contains(&name)).then_some(name))
}

#[cfg(test)]
mod tests {
    use std::path::PathBuf;
    use std::process::Command;

    use super::*;
    use crate::charm::portable::check;
    use crate::step::quiet;

    /// Links `main` against a stand-in for a newer libm that has `symbols`. The program then runs
    /// with the machine's own libm, which lacks that version, as an older base would.
    fn linked(place: &Path, symbols: &[&str], main: &str) -> PathBuf {
        let write = |name: &str, text: String| fs::write(place.join(name), text).unwrap();
        write("new.c", symbols.iter().map(|name| format!("void {name}(void) {{}}\n")).collect());
        write("new.map", format!("GLIBC_2.99 {{ global: {}; }};", symbols.join("; ")));
        write("main.c", main.to_owned());
        for line in [
            "-fno-builtin -shared -Wl,-soname=libm.so.6,--version-script=new.map -o new.so new.c",
            "-fno-builtin -fPIE -pie -o main main.c -Wl,--no-as-needed ./new.so",
        ] {
            quiet(Command::new("cc").args(line.split(' ')).current_dir(place)).unwrap();
        }
        place.join("main")
    }

    #[test]
    fn a_program_from_a_newer_system_starts_and_gets_the_old_functions() {
        let place = tempfile::tempdir().unwrap();
        let main = r#"
            extern void optional(void) __attribute__((weak));
            long __isoc23_strtol(const char *, char **, int);
            int __isoc23_sscanf(const char *, const char *, ...);
            double fmod(double, double);
            int main(void) {
                int ten = 0;
                __isoc23_sscanf("10", "%d", &ten);
                return optional ? 1 : __isoc23_strtol("30", 0, 10) + ten + fmod(7, 5);
            }"#;
        let symbols = ["optional", "__isoc23_strtol", "__isoc23_sscanf", "fmod"];
        let program = linked(place.path(), &symbols, main);
        let refused = Command::new(&program).output().unwrap();
        assert!(String::from_utf8_lossy(&refused.stderr).contains("GLIBC_2.99"), "{refused:?}");
        check("main", &program).unwrap_err();
        retarget(&program).unwrap();
        check("main", &program).unwrap();
        assert_eq!(Command::new(&program).status().unwrap().code(), Some(42));
    }

    #[test]
    fn a_function_that_older_systems_lack_is_still_refused() {
        let place = tempfile::tempdir().unwrap();
        let main = "double fmod(double, double); int required(void);
                    int main(void) { return required() + fmod(7, 5); }";
        let program = linked(place.path(), &["required", "fmod"], main);
        retarget(&program).unwrap();
        let error = check("main", &program).unwrap_err().to_string();
        assert!(error.contains("GLIBC_2.99") && error.contains("required"), "{error}");
    }
}
