#!/usr/bin/env python3
"""Regenerates templates.bin and templates.json from the values that a kube-apiserver stores.

Needs etcd, kube-apiserver, kube-controller-manager and openssl in PATH. The servers listen on loopback only.
"""

import base64
import contextlib
import json
import re
import secrets
import socket
import ssl
import subprocess
import tempfile
import time
import urllib.request
from pathlib import Path

import manifests
from manifests import NAMESPACE, NODE

WAIT_MAX_S = 120

# Name, assumed share of all objects in percent, and key prefix below /registry/.
TEMPLATES = [
    ("pod", 25, f"pods/{NAMESPACE}/web-"),
    ("pod with two sidecars", 10, f"pods/{NAMESPACE}/checkout-"),
    ("event", 20, f"events/{NAMESPACE}/web-"),
    ("lease", 15, f"leases/kube-node-lease/{NODE}"),
    ("replica set", 8, f"replicasets/{NAMESPACE}/web-"),
    ("deployment", 5, f"deployments/{NAMESPACE}/web"),
    ("endpoint slice", 6, f"endpointslices/{NAMESPACE}/web-"),
    ("node", 5, f"minions/{NODE}"),
    ("config map", 5, f"configmaps/{NAMESPACE}/settings"),
    ("Helm release", 1, f"secrets/{NAMESPACE}/sh.helm"),
]

# Kubernetes' example of encryption at rest covers these resources.
ENCRYPTED = ("secrets/", "configmaps/")

# The bytes that the generator varies are in group 1. A time is a varint of seconds, of which the low 14 bits vary.
VARIABLES = [
    ("hex", rb"([0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12})"),
    ("hex", rb"(?:sha256:|containerd://|\x12@)([0-9a-f]{64})"),
    ("name", rb"(?:team|worker|web|checkout)-([b-df-hj-np-tv-z2-9]{5})"),
    ("name", rb"(?:web|checkout)-[bcdf4-9]{8,10}-([b-df-hj-np-tv-z2-9]{5})"),
    ("word", rb"(%s)" % "|".join(map(re.escape, manifests.CHOSEN_WORDS)).encode()),
    ("time", rb"\x08([\x80-\xff]{2})[\x80-\xff]{2}[\x06\x07]\x10"),
]


def main():
    with contextlib.ExitStack() as stack:
        plane = ControlPlane(stack)
        create_objects(plane)
        values = [wait(name, lambda: plane.stored(prefix)) for name, _, prefix in TEMPLATES]
    write_templates(values)


def write_templates(values):
    lines = []
    for (name, percent, prefix), value in zip(TEMPLATES, values):
        is_encrypted = prefix.startswith(ENCRYPTED)
        template = {"name": name, "percent": percent, "bytes": len(value), "is_encrypted": is_encrypted}
        lines.append(json.dumps({**template, "variables": [] if is_encrypted else variables(value)}))
        print(f"| {name} | {len(value):,} | {percent} % |")
    Path(__file__).with_name("templates.bin").write_bytes(b"".join(values))
    Path(__file__).with_name("templates.json").write_text("[\n" + ",\n".join(lines) + "\n]\n")


def create_objects(plane):
    core, apps = f"api/v1/namespaces/{NAMESPACE}", f"apis/apps/v1/namespaces/{NAMESPACE}"
    plane.call("api/v1/namespaces", {"metadata": {"name": NAMESPACE}})
    wait("the service account", lambda: plane.call(f"{core}/serviceaccounts/default"))
    node = plane.call("api/v1/nodes", manifests.node(), "kubelet")
    lease = manifests.lease(node["metadata"]["uid"])
    plane.call("apis/coordination.k8s.io/v1/namespaces/kube-node-lease/leases", lease, "kubelet")
    plane.call(f"{core}/configmaps", manifests.config_map())
    plane.call(f"{core}/secrets", manifests.helm_release())
    plane.call(f"{core}/services", manifests.service("web"))
    plane.call(f"{apps}/deployments", manifests.deployment("web", []))
    plane.call(f"{apps}/deployments", manifests.deployment("checkout", ["proxy", "logs"]))
    wait("the pods", lambda: len(plane.call(f"{core}/pods")["items"]) == 10)
    for number, pod in enumerate(plane.call(f"{core}/pods")["items"]):
        name = pod["metadata"]["name"]
        plane.call(f"{core}/pods/{name}/binding", {"metadata": {"name": name}, "target": {"name": NODE}})
        plane.call(f"{core}/pods/{name}/status", {"status": manifests.pod_status(pod, number)}, "kubelet", "PATCH")
    wait("the rollout", lambda: plane.call(f"{apps}/deployments/web")["status"].get("readyReplicas") == 5)
    wait("the endpoints", lambda: plane.stored(f"endpointslices/{NAMESPACE}/web-").count(NODE.encode()) == 5)


def variables(value):
    """Equal texts form one variable, so that a generated object repeats what the stored one repeats."""
    offsets = {}
    for kind, pattern in VARIABLES:
        for match in re.finditer(pattern, value):
            offsets.setdefault((kind, match[1]), []).append(match.start(1))
    return [{"kind": kind, "bytes": len(text), "offsets": found} for (kind, text), found in offsets.items()]


class ControlPlane:
    """etcd, an API server and the workload controllers. Closing `stack` kills them and removes their files."""

    def __init__(self, stack):
        self.stack, self.token = stack, secrets.token_hex()
        self.directory = Path(stack.enter_context(tempfile.TemporaryDirectory()))
        client, peer, api = free_ports(3)
        self.etcd, self.api = f"http://127.0.0.1:{client}", f"https://127.0.0.1:{api}"
        self.start(
            "openssl req -x509 -newkey rsa:2048 -nodes -keyout key -out cert -subj /CN=capture "
            "-addext subjectAltName=IP:127.0.0.1"
        ).wait()
        self.tls = ssl.create_default_context(cafile=self.directory / "cert")
        (self.directory / "tokens").write_text(f"{self.token},admin,1,system:masters\n")
        config = {
            "current-context": "capture",
            "contexts": [{"name": "capture", "context": {"cluster": "capture", "user": "admin"}}],
            "clusters": [{"name": "capture", "cluster": {"server": self.api, "certificate-authority": "cert"}}],
            "users": [{"name": "admin", "user": {"token": self.token}}],
        }
        (self.directory / "config").write_text(json.dumps(config))
        peer_url = f"http://127.0.0.1:{peer}"
        self.start(
            f"etcd --listen-client-urls={self.etcd} --advertise-client-urls={self.etcd} --listen-peer-urls={peer_url} "
            f"--initial-advertise-peer-urls={peer_url} --initial-cluster=default={peer_url} --log-level=error"
        )
        self.start(
            f"kube-apiserver --etcd-servers={self.etcd} --bind-address=127.0.0.1 --secure-port={api} "
            "--advertise-address=127.0.0.1 --endpoint-reconciler-type=none --service-cluster-ip-range=203.0.113.0/24 "
            "--tls-cert-file=cert --tls-private-key-file=key --token-auth-file=tokens "
            f"--service-account-key-file=key --service-account-signing-key-file=key --service-account-issuer={self.api}"
        )
        wait("the API server", lambda: self.call("api/v1/namespaces/kube-node-lease"))
        self.start(
            "kube-controller-manager --kubeconfig=config --secure-port=0 --leader-elect=false "
            "--controllers=deployment,replicaset,endpointslice,serviceaccount"
        )

    def start(self, command):
        process = self.stack.enter_context(subprocess.Popen(command.split(), cwd=self.directory))
        self.stack.callback(process.kill)
        return process

    def call(self, path, body=None, manager="helm", method=None):
        content = "application/merge-patch+json" if method == "PATCH" else "application/json"
        headers = {"Authorization": f"Bearer {self.token}", "Content-Type": content, "User-Agent": manager}
        return self.request(f"{self.api}/{path}", body, headers, method)

    def stored(self, prefix):
        """The value of the first key with this prefix; empty if there is none."""
        key = f"/registry/{prefix}".encode()
        body = {"key": base64.b64encode(key).decode(), "range_end": base64.b64encode(key + b"\xff").decode()}
        found = self.request(f"{self.etcd}/v3/kv/range", body, {}, "POST").get("kvs")
        return base64.b64decode(found[0]["value"]) if found else b""

    def request(self, url, body, headers, method):
        opener = urllib.request.build_opener(urllib.request.ProxyHandler({}), urllib.request.HTTPSHandler(context=self.tls))
        request = urllib.request.Request(url, body and json.dumps(body).encode(), headers, method=method)
        with opener.open(request, timeout=WAIT_MAX_S) as response:
            return json.load(response)


def free_ports(count):
    with contextlib.ExitStack() as stack:
        return [stack.enter_context(socket.create_server(("127.0.0.1", 0))).getsockname()[1] for _ in range(count)]


def wait(subject, poll):
    deadline = time.monotonic() + WAIT_MAX_S
    while time.monotonic() < deadline:
        with contextlib.suppress(OSError):
            if result := poll():
                return result
        time.sleep(0.5)
    raise TimeoutError(f"waited {WAIT_MAX_S} s for {subject}")


if __name__ == "__main__":
    main()
