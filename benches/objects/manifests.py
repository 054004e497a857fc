"""What capture.py sends to the API server. The content is invented, including the statuses that a kubelet would report."""

import base64
import gzip
import hashlib
import json
import time
import uuid
from pathlib import Path

NOW = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime())
NAMESPACE = "team-x7k2q"
NODE = "worker-m4z9d"
CHART = Path(__file__).resolve().parents[2] / "deploy/helm/quorate"
SETTINGS = dict(
    LOG_LEVEL="info", LOG_FORMAT="json", DATABASE_HOST="postgres.storage.svc.cluster.local", DATABASE_POOL_SIZE="20",
    CACHE_URL="redis://cache:6379/0", OTEL_EXPORTER_OTLP_ENDPOINT="http://collector.monitoring:4317",
    JAVA_TOOL_OPTIONS="-XX:MaxRAMPercentage=75 -XX:+ExitOnOutOfMemoryError", REQUEST_TIMEOUT="30s",
)
# Texts that an application's authors choose, and that other applications therefore do not share.
CHOSEN_WORDS = [
    *SETTINGS, *(value for value in SETTINGS.values() if len(value) > 4), "POD_NAME", "registry.example", "shop", "team-",
    "web", "checkout", "proxy", "logs", "settings", "/livez", "/readyz", "--listen", "--config", "config.yaml", "service-",
]


def digest(text):
    return hashlib.sha256(text.encode()).hexdigest()


def container(name, port):
    probe = lambda path: {"httpGet": {"path": path, "port": port}, "initialDelaySeconds": 5}
    pod_name = {"name": "POD_NAME", "valueFrom": {"fieldRef": {"fieldPath": "metadata.name"}}}
    return {
        "name": name,
        "image": f"registry.example/shop/{name}:2.14.3",
        "args": [f"--listen=:{port}", f"--config=/etc/{name}/config.yaml"],
        "ports": [{"name": name, "containerPort": port}],
        "env": [pod_name] + [{"name": key, "value": value} for key, value in SETTINGS.items()],
        "resources": {"requests": {"cpu": "250m", "memory": "256Mi"}, "limits": {"memory": "1Gi"}},
        "livenessProbe": probe("/livez"),
        "readinessProbe": probe("/readyz"),
        "securityContext": {"runAsNonRoot": True, "readOnlyRootFilesystem": True, "capabilities": {"drop": ["ALL"]}},
        "volumeMounts": [{"name": "config", "mountPath": f"/etc/{name}"}, {"name": "tmp", "mountPath": "/tmp"}],
    }


def deployment(name, sidecars):
    labels = {"name": name, "instance": "shop", "version": "2.14.3", "managed-by": "Helm"}
    labels = {f"app.kubernetes.io/{key}": value for key, value in labels.items()}
    annotations = {"checksum/config": digest(name), "prometheus.io/scrape": "true"}
    pod = {
        "containers": [container(each, 8080 + index) for index, each in enumerate([name, *sidecars])],
        "volumes": [{"name": "config", "configMap": {"name": "settings"}}, {"name": "tmp", "emptyDir": {}}],
    }
    template = {"metadata": {"labels": labels, "annotations": annotations}, "spec": pod}
    spec = {"replicas": 5, "selector": {"matchLabels": labels}, "template": template}
    return {"metadata": {"name": name, "labels": labels}, "spec": spec}


def service(name):
    spec = {"selector": {"app.kubernetes.io/name": name}, "ports": [{"port": 80, "targetPort": 8080}]}
    return {"metadata": {"name": name}, "spec": spec}


def pod_status(pod, number):
    conditions = ["PodReadyToStartContainers", "Initialized", "Ready", "ContainersReady", "PodScheduled"]
    containers = [
        {
            **{key: each[key] for key in ["name", "image", "resources", "volumeMounts"]},
            "imageID": f"registry.example/shop/{each['name']}@sha256:{digest(each['image'])}",
            "containerID": "containerd://" + digest(f"{each['name']}{number}"),
            "allocatedResources": each["resources"]["requests"],
            "ready": True, "started": True, "restartCount": 0, "state": {"running": {"startedAt": NOW}},
        }
        for each in pod["spec"]["containers"]
    ]
    return {
        "phase": "Running", "startTime": NOW, "hostIP": "192.0.2.10", "podIP": f"198.51.100.{10 + number}",
        "conditions": [{"type": kind, "status": "True", "lastTransitionTime": NOW} for kind in conditions],
        "containerStatuses": containers,
    }


def node():
    labels = {
        "kubernetes.io/hostname": NODE, "kubernetes.io/arch": "amd64", "kubernetes.io/os": "linux",
        "node.kubernetes.io/instance-type": "standard-16", "topology.kubernetes.io/zone": "west-1a",
    }
    resources = {"cpu": "16", "memory": "65838124Ki", "ephemeral-storage": "203056560Ki", "pods": "110"}
    conditions = [
        ("MemoryPressure", "False", "KubeletHasSufficientMemory", "kubelet has sufficient memory available"),
        ("DiskPressure", "False", "KubeletHasNoDiskPressure", "kubelet has no disk pressure"),
        ("PIDPressure", "False", "KubeletHasSufficientPID", "kubelet has sufficient PID available"),
        ("Ready", "True", "KubeletReady", "kubelet is posting ready status"),
    ]
    fields = ["type", "status", "reason", "message", "lastHeartbeatTime", "lastTransitionTime"]
    images = [f"registry.example/shop/service-{number}" for number in range(50)]
    status = {
        "capacity": resources, "allocatable": resources,
        "addresses": [{"type": "InternalIP", "address": "192.0.2.10"}, {"type": "Hostname", "address": NODE}],
        "conditions": [dict(zip(fields, [*condition, NOW, NOW])) for condition in conditions],
        "images": [
            {"names": [f"{name}@sha256:{digest(name)}", f"{name}:2.14.3"], "sizeBytes": int(digest(name)[:7], 16)}
            for name in images
        ],
        "nodeInfo": {
            "bootID": str(uuid.uuid4()), "systemUUID": str(uuid.uuid4()), "kernelVersion": "6.8.0-51-generic",
            "osImage": "Ubuntu 24.04 LTS", "containerRuntimeVersion": "containerd://2.1.4", "kubeletVersion": "v1.34.3",
        },
    }
    return {"metadata": {"name": NODE, "labels": labels}, "status": status}


def lease(node_uid):
    owner = {"apiVersion": "v1", "kind": "Node", "name": NODE, "uid": node_uid}
    spec = {"holderIdentity": NODE, "leaseDurationSeconds": 40, "renewTime": NOW.replace("Z", ".482913Z")}
    return {"metadata": {"name": NODE, "ownerReferences": [owner]}, "spec": spec}


def config_map():
    return {"metadata": {"name": "settings"}, "data": {"config.yaml": (CHART / "values.yaml").read_text()}}


def helm_release():
    """Quorate's own chart in Helm's encoding: JSON, gzip, base64."""
    encode = lambda data: base64.b64encode(data).decode()
    files = sorted(path for path in CHART.rglob("*") if path.is_file())
    chart = [{"name": str(path.relative_to(CHART)), "data": encode(path.read_bytes())} for path in files]
    manifest = "---\n".join(path.read_text() for path in files if path.parent.name == "templates")
    release = encode(gzip.compress(json.dumps({"name": "shop", "chart": chart, "manifest": manifest}).encode()))
    labels = {"name": "shop", "owner": "helm", "status": "deployed", "version": "1"}
    metadata = {"name": "sh.helm.release.v1.shop.v1", "labels": labels}
    return {"metadata": metadata, "type": "helm.sh/release.v1", "stringData": {"release": release}}
