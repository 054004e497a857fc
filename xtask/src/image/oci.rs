//! An OCI image layout in a tar archive, with the `manifest.json` that Docker before 25 reads instead.

use std::io::{self, Write};

use anyhow::Result;
use flate2::Compression;
use serde_json::{Value, json};
use sha2::Sha256;
use tar::{Builder, EntryType};

use super::{UID, VERSION};
use crate::charm::architecture;
use crate::release::hex;
use crate::release::tree::{append, gzip};

const INDEX: &str = "application/vnd.oci.image.index.v1+json";
const MANIFEST: &str = "application/vnd.oci.image.manifest.v1+json";
const CONFIG: &str = "application/vnd.oci.image.config.v1+json";
const LAYER: &str = "application/vnd.oci.image.layer.v1.tar+gzip";
/// The time stamp that the files have.
const CREATED: &str = "1980-01-01T00:00:00Z";
const SECOND_NS: u64 = 1_000_000_000;

/// The image `quorate` with this layer.
pub(super) fn archive(layer: &[u8], tag: Option<&str>, effort: Compression) -> Result<Vec<u8>> {
    let mut tar = Builder::new(Vec::new());
    for directory in ["blobs/", "blobs/sha256/"] {
        append(&mut tar, EntryType::Directory, 0o755, directory, &[])?;
    }
    let config = blob(&mut tar, CONFIG, config(layer)?.to_string().as_bytes())?;
    let mut packed = gzip(effort);
    packed.write_all(layer)?;
    let layer = blob(&mut tar, LAYER, &packed.finish()?)?;
    let manifest =
        json!({"schemaVersion": 2, "mediaType": MANIFEST, "config": config, "layers": [layer]});
    let mut manifest = blob(&mut tar, MANIFEST, manifest.to_string().as_bytes())?;
    if let Some(tag) = tag {
        manifest["annotations"] = json!({
            // The full form of a name without a registry, by which containerd looks for it.
            "io.containerd.image.name": format!("docker.io/library/quorate:{tag}"),
            "org.opencontainers.image.ref.name": tag,
        });
    }
    let tags = Vec::from_iter(tag.map(|tag| format!("quorate:{tag}")));
    let for_docker = json!([{"Config": path(&config), "Layers": [path(&layer)], "RepoTags": tags}]);
    for (name, content) in [
        ("index.json", json!({"schemaVersion": 2, "mediaType": INDEX, "manifests": [manifest]})),
        ("manifest.json", for_docker),
        ("oci-layout", json!({"imageLayoutVersion": "1.0.0"})),
    ] {
        append(&mut tar, EntryType::Regular, 0o644, name, content.to_string().as_bytes())?;
    }
    Ok(tar.into_inner()?)
}

/// The image configuration. It must match deploy/Dockerfile; the `docker` suite compares them.
fn config(layer: &[u8]) -> Result<Value> {
    Ok(json!({
        "created": CREATED,
        "architecture": architecture()?,
        "os": "linux",
        "config": {
            "Cmd": ["/usr/local/bin/boot"],
            "Env": [
                "PATH=/usr/local/bin:/bin",
                // Writable for every user, also where the root file system is read-only.
                "ETCD_ADMIN_SOCKET=/dev/shm/quorate.sock",
                format!("QUORATE_UID={UID}"),
            ],
            "WorkingDir": "/",
            "ExposedPorts": {"2379/tcp": {}, "2380/tcp": {}, "2381/tcp": {}, "4100/tcp": {}},
            "Healthcheck": {
                "Test": ["CMD", "/usr/local/bin/healthcheck"],
                "Interval": 5 * SECOND_NS,
                "Timeout": 10 * SECOND_NS,
                "StartPeriod": 60 * SECOND_NS,
                "Retries": 3,
            },
            "Labels": {
                "org.opencontainers.image.title": "Quorate",
                "org.opencontainers.image.version": VERSION,
            },
        },
        "rootfs": {"type": "layers", "diff_ids": [digest(layer)]},
        "history": [{"created": CREATED, "created_by": "cargo xtask image"}],
    }))
}

/// Appends a blob under its digest and returns its descriptor.
fn blob(tar: &mut Builder<Vec<u8>>, media_type: &str, content: &[u8]) -> io::Result<Value> {
    let descriptor =
        json!({"mediaType": media_type, "digest": digest(content), "size": content.len()});
    append(tar, EntryType::Regular, 0o644, &path(&descriptor), content)?;
    Ok(descriptor)
}

fn digest(content: &[u8]) -> String {
    format!("sha256:{}", hex::<Sha256>(content))
}

fn path(descriptor: &Value) -> String {
    let digest = descriptor["digest"].as_str().expect("every descriptor has a digest");
    format!("blobs/{}", digest.replace(':', "/"))
}

#[cfg(test)]
mod tests {
    use std::fs;

    use flate2::read::GzDecoder;

    use super::*;

    #[test]
    fn the_index_references_the_layer_by_correct_digests() {
        let make = || archive(b"a layer", Some("1.2"), Compression::best()).unwrap();
        assert!(make() == make());
        let place = tempfile::tempdir().unwrap();
        tar::Archive::new(&*make()).unpack(place.path()).unwrap();
        let read = |name: &str| fs::read(place.path().join(name)).unwrap();
        let parse = |bytes: Vec<u8>| serde_json::from_slice::<Value>(&bytes).unwrap();
        let follow = |descriptor: &Value| {
            let content = read(&path(descriptor));
            assert_eq!(descriptor["digest"], digest(&content));
            assert_eq!(descriptor["size"], content.len());
            content
        };
        let manifest = parse(follow(&parse(read("index.json"))["manifests"][0]));
        let layer = io::read_to_string(GzDecoder::new(&*follow(&manifest["layers"][0]))).unwrap();
        assert_eq!(layer, "a layer");
        assert_eq!(parse(follow(&manifest["config"]))["rootfs"]["diff_ids"][0], digest(b"a layer"));
        assert_eq!(parse(read("manifest.json"))[0]["RepoTags"], json!(["quorate:1.2"]));
    }
}
