#!/bin/sh
# usage: assemble.sh PROGRAMS NOTICES ROOT
#
# Lays out the image's file system in the new directory ROOT: quorate and quoratectl from the directory
# PROGRAMS, with this machine's BusyBox and C library, and the file NOTICES (`cargo xtask notices`).
# The variable BUSYBOX names another BusyBox than the one on the PATH.
# Run by `cargo xtask image` and by the Dockerfile.
set -eu
umask 022
export LC_ALL=C
unset LD_LIBRARY_PATH LD_PRELOAD
programs=$1 notices=$2 root=$3 here=$(dirname "$0")

fail() { echo "$1" >&2; exit 1; }

# Copies the shared libraries of a program to where its loader looks for them.
libraries() {
    for library in $(ldd "$1" 2>/dev/null | grep -o '/[^ ]*'); do
        install -D -m 755 "$library" "$root$library"
    done
}

busybox=$(command -v "${BUSYBOX:-busybox}") || fail "no busybox on the PATH; install the package busybox"
command -v strip >/dev/null || fail "no strip on the PATH; install the package binutils"
# Older glibc versions resolve host names through NSS plug-ins, which ldd does not list.
case $(getconf GNU_LIBC_VERSION 2>/dev/null) in
*\ 2.[12]? | *\ 2.3[0-3]) fail "the image needs glibc 2.34 or later; build it with deploy/Dockerfile" ;;
esac

mkdir "$root"
# /backup-data is where the commonly pasted commands save a snapshot.
for directory in backup-data bin etc/ssl/certs usr/local/bin var/backups/quorate var/lib/quorate; do
    mkdir -p "$root/$directory"
done
mkdir -m 1777 "$root/tmp"
chmod 700 "$root/var/backups/quorate" "$root/var/lib/quorate"

bin=$root/usr/local/bin
for program in quorate quoratectl; do
    [ -f "$programs/$program" ] || fail "no program $programs/$program; build it first"
    install -s -m 755 "$programs/$program" "$bin/$program"
    libraries "$programs/$program"
done
for name in etcd boot discovery; do ln -s quorate "$bin/$name"; done
for name in etcdctl etcdutl; do ln -s quoratectl "$bin/$name"; done
install -m 755 "$here/healthcheck" "$bin/healthcheck"

# The paths that charts written for Bitnami's image call. /bitnami/etcd must not exist: that shows a mounted volume.
bitnami=$root/opt/bitnami
mkdir -p "$bitnami/etcd/bin" "$bitnami/scripts/etcd"
for name in etcd etcdctl etcdutl; do ln -s "/usr/local/bin/$name" "$bitnami/etcd/bin/$name"; done
ln -s /usr/local/bin/healthcheck "$bitnami/scripts/etcd/healthcheck.sh"

install -m 755 "$busybox" "$root/bin/busybox"
libraries "$busybox"
for name in awk cat chmod chown cp cut date df du echo env false find grep gzip head hostname id kill \
    ln ls mkdir mv ps rm sed sh sleep sort stat tail tar test touch tr true wc; do
    ln -s busybox "$root/bin/$name"
done
install -m 755 "$here/wget" "$root/bin/wget"
if PATH=/nonexistent "$busybox" sh -c 'command -v wget' >/dev/null; then
    echo "warning: this BusyBox's shell prefers its own wget, which may crash on -T; install the package busybox, not busybox-static" >&2
fi

printf '%s\n' root:x:0:0::/:/bin/sh quorate:x:65532:65532::/var/lib/quorate:/bin/false >"$root/etc/passwd"
printf '%s\n' root:x:0: quorate:x:65532: >"$root/etc/group"
echo 'hosts: files dns' >"$root/etc/nsswitch.conf"

# Public CAs only: the build machine's CA bundle may contain private CAs.
authorities=/usr/share/ca-certificates/mozilla
if [ -d $authorities ]; then
    cat $authorities/*.crt >"$root/etc/ssl/certs/ca-certificates.crt"
else
    echo "warning: no $authorities (package ca-certificates); the image trusts no public CA" >&2
fi

install -D -m 644 "$here/../../LICENSE" "$root/usr/share/doc/quorate/LICENSE"
install -m 644 "$notices" "$root/usr/share/doc/quorate/THIRD-PARTY-NOTICES"
for package in busybox busybox-static ca-certificates libc6 libgcc-s1; do
    notice=/usr/share/doc/$package/copyright
    if [ -f $notice ]; then install -D -m 644 $notice "$root$notice"; fi
done
