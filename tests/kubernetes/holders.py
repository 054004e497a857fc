"""Lease holders in a pod: etcd's Go client, which gives up a lease when no renewal succeeds within its TTL."""
import json, shlex

from lab import eventually

IMAGE, TTL_S = "bitnamilegacy/etcd:3.5-stand-in", 15
# The pod may start before DNS has the members' addresses.
SCRIPT = f'for n in 1 2 3 4 5; do granted=$(etcdctl lease grant {TTL_S}) && break; done; set -- $granted; exec etcdctl lease keep-alive "$2"'


class Holders:
    """One holder uses the Service, and one the pods' DNS names, as Milvus does."""

    def __init__(self, case, members, password):
        self.sh = case.sh
        url = lambda host: f"{'https' if password else 'http'}://{host}.{case.namespace}.svc.cluster.local:2379"
        self.endpoints = {"service": url("x-etcd"), "names": ",".join(url(f"x-etcd-{n}.x-etcd-headless") for n in range(members))}
        self.settings = {"DIAL_TIMEOUT": "20s", "COMMAND_TIMEOUT": "20s"}
        if password:
            self.settings |= {"USER": f"root:{password}", "CACERT": "/tls/ca.crt", "CERT": "/tls/cert.pem", "KEY": "/tls/key.pem"}

    def container(self, name):
        settings = {**self.settings, "ENDPOINTS": self.endpoints[name]}
        return {"name": name, "image": IMAGE, "command": ["sh", "-c", SCRIPT], "volumeMounts": [{"name": "tls", "mountPath": "/tls"}],
                "env": [{"name": f"ETCDCTL_{key}", "value": value} for key, value in settings.items()]}

    def start(self):
        """Replaces any earlier holders."""
        spec = {"restartPolicy": "Never", "terminationGracePeriodSeconds": 1, "containers": list(map(self.container, self.endpoints)),
                "volumes": [{"name": "tls", "secret": {"secretName": "certificates", "optional": True}}]}
        pod = {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "holders"}, "spec": spec}
        self.sh("kubectl delete pod holders --ignore-not-found", f"kubectl create -f - <<<{shlex.quote(json.dumps(pod))}")
        eventually(self.verify)

    def verify(self):
        for name in self.endpoints:
            last = self.sh(f"kubectl logs holders -c {name} --since={TTL_S}s")
            assert f"TTL({TTL_S})" in last and "expired" not in last, f"the holder `{name}` has lost its lease: {last}"
