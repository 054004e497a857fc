#!/usr/bin/env python3
"""run.py [CASE...]: takes over a stand-in for Bitnami's release and goes back, under a writer. See README.md."""
import json, pathlib, random, shlex, signal, ssl, subprocess, sys, tempfile, time, traceback

sys.dont_write_bytecode = True
from client import Client

HERE = pathlib.Path(__file__).resolve().parent
OLD, NEW = (shlex.quote(str(path)) for path in (HERE / "old-chart", HERE.parents[1] / "deploy/helm/quorate"))
MATRIX = [f"{chart}-{members}-{access}" for chart in (8, 12) for members in (1, 3) for access in ("plain", "tls")]
PAUSE_MAX_S, WAIT_S, STEPS, PASSWORD = 15, 300, 8, "a: s3cret"


class Case:
    def __init__(self, name, directory):
        chart, members, *self.words = name.split("-")
        self.name, self.chart, self.members, self.directory = name, int(chart), int(members), directory
        self.namespace = f"takeover-{random.randrange(16**6):x}"
        self.kubectl, self.helm = f"kubectl -n {self.namespace}", f"helm -n {self.namespace}"
        self.upgrade, self.rollback = f"{self.helm} upgrade x {NEW} --reuse-values", f"{self.helm} rollback x 1"
        self.install = f"{self.helm} install x {OLD} -f values.json"
        if "sync" in self.words:
            self.install = self.rollback = self.sync(OLD)
            self.upgrade = self.sync(f"{NEW} --set auth.token.privateKey.existingSecret=x-etcd-jwt-token,shortSelector={str(chart == '8').lower()}")
        if "grow" in self.words:
            self.upgrade += " --set replicaCount=3"

    def sync(self, chart):
        apply = f"{self.kubectl} apply --prune -l app.kubernetes.io/instance=x -f -"
        return "sh -c " + shlex.quote(f"{self.helm} template x {chart} -f values.json --no-hooks | {apply}")

    def sh(self, command, refusal=None):
        done = subprocess.run(command, shell=True, cwd=self.directory, text=True, capture_output=True, timeout=2 * WAIT_S)
        assert bool(done.returncode) == bool(refusal) and (refusal or "") in done.stderr, f"{command}\n{done.stdout}{done.stderr}"
        return done.stdout

    def set_up(self):
        self.sh(f"kubectl create namespace {self.namespace}")
        tls, auth = None, {"rbac": {"create": False}}
        if "tls" in self.words:
            side = {"secureTransport": True, "enableAuthentication": True, "existingSecret": "certificates"}
            tls, auth = self.certificates(), {"rbac": {"rootPassword": PASSWORD}, "client": side, "peer": side}
        values = {"generation": self.chart, "replicaCount": self.members, "auth": auth, "tokenKey": self.sh("openssl genrsa -traditional 2048")}
        (self.directory / "values.json").write_text(json.dumps(values))
        self.sh(self.install)
        self.settle()
        self.client = Client(self.sh(f"{self.kubectl} get service x-etcd -o jsonpath={{.spec.clusterIP}}"), tls)
        self.until_served()
        self.client.fill(tls and PASSWORD)

    def certificates(self):
        request = "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes"
        self.sh(f"{request} -keyout ca.key -out ca.crt -subj /CN=ca")
        self.sh(f"{request} -keyout key.pem -out cert.pem -subj /O=store -CA ca.crt -CAkey ca.key -addext basicConstraints=CA:FALSE "
                f"-addext 'subjectAltName=DNS:*.x-etcd-headless.{self.namespace}.svc.cluster.local'")
        self.sh(f"{self.kubectl} create secret generic certificates --from-file=ca.crt --from-file=cert.pem --from-file=key.pem")
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        context.check_hostname = False
        context.load_verify_locations(self.directory / "ca.crt")
        context.load_cert_chain(self.directory / "cert.pem", self.directory / "key.pem")
        return context

    def settle(self):
        self.sh(f"{self.kubectl} rollout status statefulset/x-etcd --timeout={WAIT_S}s")

    def until_served(self):
        for _ in range(WAIT_S):
            try:
                return self.client.call("kv/range", 1, key="AA==")
            except OSError:
                time.sleep(1)
        raise AssertionError("the Service does not respond")

    def command(self, undo):
        return f"quoratectl takeover -n {self.namespace} x-etcd --wait={WAIT_S}s " + (f"--undo -- {self.rollback}" if undo else f"-- {self.upgrade}")

    def takeover(self, undo, kill_at=None):
        """`kill_at` is the step within which the command is killed. Helm is left to finish, or it would stay locked."""
        process = subprocess.Popen("exec " + self.command(undo), shell=True, cwd=self.directory, text=True, stdout=subprocess.DEVNULL, stderr=subprocess.PIPE)
        for line in process.stderr:
            print(time.strftime("%T"), self.name, line, end="", file=sys.stderr)
            assert PASSWORD not in line
            if line.startswith(f"[{kill_at}/"):
                time.sleep(random.uniform(0, 1 if kill_at in (1, 2, STEPS) else 3))
                process.kill()
        assert process.wait() in (0, kill_at and -signal.SIGKILL), "the takeover failed"

    def move(self, undo):
        for step in range(1, STEPS + 1) if "kill" in self.words else ():
            self.takeover(undo, kill_at=step)
        self.takeover(undo)

    def check(self, title, server, work, pause_max_s=PAUSE_MAX_S):
        started = time.monotonic()
        pauses = self.client.during(lambda: (work(), self.settle(), self.until_served()))
        members = 3 if "grow" in self.words and server == "quorate" else self.members
        self.client.verify(members)
        images = self.sh(f"{self.kubectl} get pods -o jsonpath={{.items[*].spec.containers[0].image}}").split()
        assert [f"{server}:" in image for image in images] == [True] * members, images
        assert "pod-name" not in self.sh(f"{self.kubectl} get service x-etcd -o jsonpath={{.spec}}")
        print(f"{self.name} {title}: {time.monotonic() - started:.0f} s, paused {sum(pauses):.1f} s {pauses}, kept all {len(self.client.revisions)} writes", flush=True)
        assert sum(pauses) <= pause_max_s, "clients paused for too long"

    def wrong_upgrades(self):
        self.sh(self.upgrade, refusal="quoratectl takeover")
        self.sh(self.command(False) + " --set auth.client.enableAuthentication=false", refusal="auth.client.enableAuthentication would change")
        self.takeover(undo=True)

    def wrong_rollback(self):
        self.sh(self.rollback, refusal="run-quoratectl-takeover-undo")
        self.sh(self.upgrade)

    def run(self):
        self.set_up()
        for step in (int(word[4:]) for word in self.words if word.startswith("turn")):
            self.check(f"turn back in step {step}", "etcd", lambda: (self.takeover(False, step), self.takeover(True)), WAIT_S)
        if "mistakes" in self.words:
            self.check("wrong upgrades", "etcd", self.wrong_upgrades)
        self.check("forward", "quorate", lambda: self.move(undo=False))
        self.sh("for file in x-etcd-*.db; do quoratectl snapshot status $file || exit; done")
        for ordinal in range(1, self.members):
            self.sh(f"{self.kubectl} exec x-etcd-{ordinal} -- sh -c 'ls /bitnami/etcd/data.archived-*/member/snap/db'")
        if "mistakes" in self.words:
            self.check("wrong rollback", "quorate", self.wrong_rollback)
        self.check("back", "etcd", lambda: self.move(undo=True))
        if "restart" in self.words:
            self.check("restart", "etcd", lambda: self.sh(f"{self.kubectl} rollout restart statefulset/x-etcd"), WAIT_S)


def passes(name):
    with tempfile.TemporaryDirectory() as directory:
        case = Case(name, pathlib.Path(directory))
        try:
            case.run()
        except Exception:
            print(f"{name} FAILED in the namespace {case.namespace}\n{traceback.format_exc(-2)}", flush=True)
            return False
        case.sh(f"kubectl delete namespace {case.namespace} --wait=false")
        return True


sys.exit(not all([passes(name) for name in sys.argv[1:] or MATRIX]))
