//! Commands that root runs in a service user's directory.

use std::fs;
use std::os::unix::fs::{MetadataExt, chown, lchown, symlink};
use std::path::{Path, PathBuf};

use quorate_tests::{Cluster, ClusterConfig, Server};

use super::snapshot::{put, refusal, said};

const USER: u32 = 65534;

/// The reason to skip these cases.
pub fn needs_root() -> Option<String> {
    (!rustix::process::geteuid().is_root()).then(|| "needs root".to_owned())
}

fn tree(path: &Path) -> Vec<PathBuf> {
    let entries = fs::read_dir(path).into_iter().flatten().filter(|_| !path.is_symlink());
    entries.flat_map(|entry| tree(&entry.unwrap().path())).chain([path.to_owned()]).collect()
}

fn assert_users(path: &Path) {
    let mut paths = tree(path);
    assert!(paths.len() > 1, "{paths:?}");
    paths.retain(|path| fs::symlink_metadata(path).unwrap().uid() != USER);
    assert!(paths.is_empty(), "not the user's: {paths:?}");
}

pub async fn root_writes_as_the_directory_owner(server: Server) {
    let mut cluster = Cluster::start_steady(&server, ClusterConfig::of(2)).await;
    put(&cluster.client(), "a", "1", 0).await;
    let (top, url) = (cluster.directory().to_owned(), cluster.members[0].client_url());
    let (home, tool) = (top.join("home"), server.path.with_file_name("quoratectl"));
    let words = |line: &str| {
        let line =
            line.replace("HOME", home.to_str().unwrap()).replace("TOP", top.to_str().unwrap());
        Vec::from_iter(format!("--endpoints={url} {line}").split(' ').map(str::to_owned))
    };
    let run = async |line: &str| {
        said(&tool, &Vec::from_iter(words(line).iter().map(String::as_str))).await
    };
    fs::create_dir(&home).unwrap();
    chown(&home, Some(USER), Some(USER)).unwrap();
    for line in [
        "snapshot save TOP/s.db",
        "snapshot save HOME/s.db",
        "snapshot restore TOP/s.db --data-dir HOME/a/b --wal-dir TOP/wal",
        "backup create --to HOME/store",
        "backup create --to HOME/store --incremental",
        "backup restore --from HOME/store --data-dir HOME/c",
        "backup export --from HOME/store HOME/e.db",
        "defrag --data-dir HOME/c",
    ] {
        run(line).await;
    }
    assert_users(&home);
    assert_users(&top.join("wal"));

    // The user's symlinks lead to a directory that only root may write.
    let roots = top.join("roots");
    fs::create_dir(&roots).unwrap();
    let timeline = fs::read_dir(home.join("store"))
        .unwrap()
        .map(|it| it.unwrap().path())
        .find(|it| it.is_dir())
        .unwrap();
    fs::remove_dir_all(&timeline).unwrap();
    for link in [home.join("link"), timeline] {
        symlink(&roots, &link).unwrap();
        lchown(&link, Some(USER), Some(USER)).unwrap();
    }
    for line in [
        "snapshot restore TOP/s.db --data-dir HOME/link/d",
        "snapshot restore TOP/s.db --data-dir HOME/link/",
        "snapshot restore TOP/s.db --data-dir HOME/d --wal-dir HOME/link",
        "backup create --to HOME/link",
        "backup create --to HOME/store",
    ] {
        refusal(&tool, &Vec::from_iter(words(line).iter().map(String::as_str))).await;
        assert_eq!(tree(&roots).len(), 1, "{line}");
    }

    cluster.members.iter_mut().for_each(|member| member.kill());
    let data = cluster.members[0].data_dir();
    tree(&data).iter().for_each(|path| lchown(path, Some(USER), Some(USER)).unwrap());
    said(&server.path, &["recover", "--yes", "--name=m1", "--data-dir", data.to_str().unwrap()])
        .await;
    assert_users(&data);
}
