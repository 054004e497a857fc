#!/usr/bin/env python3
"""takeover.py [CASE...]: takes over a stand-in for Bitnami's release and goes back, under a writer. See README.md."""
import json, os, random, shlex, shutil, signal, ssl, subprocess, sys, textwrap, time

sys.dont_write_bytecode = True
from client import Client
from holders import IMAGE, Holders
from lab import CHECKOUT, HERE, WAIT_S, Namespace, Recipes, blocks, eventually, main

OLD, NEW = shlex.quote(str(HERE / "old-chart")), "deploy/helm/quorate"
MATRIX = [f"{chart}-{members}-{access}" for chart in (8, 12) for members in (1, 3) for access in ("plain", "tls")]
PARENTS = {"milvus": "8-3-plain-milvus", "apisix": "12-3-plain-apisix", "mayastor": "12-3-plain-mayastor"}
FAULTS = ["12-3-tls-kill", "12-1-tls-mistakes-grow-twice", "8-3-plain-turn5-turn7", "8-3-plain-slow", "12-1-plain-sync-unaided", "12-3-plain-sync-unaided",
          "12-1-plain-large", "12-1-plain-obstacles"]
GUIDE = ["12-3-plain-guide", "8-1-plain-sync-guide"]
PAUSE_MAX_S, STEPS, PASSWORD, LARGE_MB = int(os.environ.get("PAUSE_MAX_S", 15)), 8, "a: s3cret", 500
KEPT, SWITCH_STEP = "-f x-etcd-takeover.yaml", 6


class Case(Namespace):
    def __init__(self, name, directory):
        chart, members, *self.words = name.split("-")
        super().__init__(name, directory)
        self.chart, self.members = int(chart), int(members)
        self.parent = next((word for word in self.words if word in PARENTS), None)
        self.old, self.new = (self.embed(HERE / "old-chart", "etcd"), self.embed(CHECKOUT / NEW, "quorate")) if self.parent else (OLD, NEW)
        self.install, self.rollback = f"helm install x {self.old} -f values.json", f"helm rollback x {1 if self.chart == 8 else 2}"
        self.upgrade = f"helm upgrade x {self.new} --reset-then-reuse-values"
        if "sync" in self.words:
            self.install = self.rollback = self.sync(OLD)
            self.upgrade = self.sync(f"{NEW} {KEPT}")
        if "grow" in self.words:
            self.upgrade += " --set replicaCount=3"

    def embed(self, chart, name):
        """Returns a parent chart with `chart` as its dependency."""
        parent = self.directory / f"{self.parent}-{name}"
        shutil.copytree(chart, parent / "charts" / name)
        dependency = {"name": name, "alias": "etcd", "version": "*"}
        (parent / "Chart.yaml").write_text(json.dumps({"apiVersion": "v2", "name": self.parent, "version": "1.0.0", "dependencies": [dependency]}))
        values = (CHECKOUT / f"tests/tests/manifests/values/{self.parent}.yaml").read_text()
        (parent / "values.yaml").write_text("etcd:\n" + textwrap.indent(values, "  "))
        return parent.name

    def sync(self, chart):
        apply = "kubectl apply --prune -l app.kubernetes.io/instance=x -f -"
        return "sh -c " + shlex.quote(f"helm template x {chart} -f values.json --no-hooks | {apply}")

    def set_up(self):
        tls, auth = None, {"rbac": {"create": False}}
        if "tls" in self.words:
            side = {"secureTransport": True, "enableAuthentication": True, "existingSecret": "certificates"}
            tls, auth = self.certificates(), {"rbac": {"rootPassword": PASSWORD}, "client": side, "peer": side}
        values = {"generation": self.chart, "auth": auth, "tokenKey": self.sh("openssl genrsa -traditional 2048")}
        if self.parent:
            # The nodes have one image and one storage class, and the client checks the history.
            image = dict(zip(("repository", "tag"), IMAGE.split(":")))
            values = {"etcd": {**values, "image": image, "persistence": {"storageClass": ""}, "autoCompactionRetention": "0"}}
        elif self.members > 1 or "unaided" in self.words:
            values["replicaCount"] = self.members
        (self.directory / "values.json").write_text(json.dumps(values))
        # etcd keeps recent writes in memory, so it cannot be filled quickly under the default limit.
        unlimited = " --set-string resourcesPreset=none,extraEnvVars[0].name=ETCD_SNAPSHOT_COUNT,extraEnvVars[0].value=10"
        self.sh(self.install + (unlimited if "large" in self.words else ""))
        self.settle()
        self.client = Client(self.sh("kubectl get service x-etcd -o jsonpath={.spec.clusterIP}"), tls)
        self.until_served()
        self.client.fill(tls and PASSWORD, LARGE_MB if "large" in self.words else 0)
        if self.chart != 8 and "sync" not in self.words:
            self.sh(f"helm upgrade x {self.old} -f values.json")
            self.settle()
        self.holders = Holders(self, self.members, tls and PASSWORD)
        self.holders.start()

    def certificates(self):
        request = "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes"
        self.sh(f"{request} -keyout ca.key -out ca.crt -subj /CN=ca")
        self.sh(f"{request} -keyout key.pem -out cert.pem -subj /O=store -CA ca.crt -CAkey ca.key -addext basicConstraints=CA:FALSE "
                f"-addext 'subjectAltName=DNS:*.x-etcd-headless.{self.namespace}.svc.cluster.local,DNS:x-etcd.{self.namespace}.svc.cluster.local'")
        self.sh("kubectl create secret generic certificates --from-file=ca.crt --from-file=cert.pem --from-file=key.pem")
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        context.check_hostname = False
        context.load_verify_locations(self.directory / "ca.crt")
        context.load_cert_chain(self.directory / "cert.pem", self.directory / "key.pem")
        return context

    def delay_removals(self):
        """The response to a member's removal arrives long after that member has exited."""
        wrapper = self.directory / "kubectl"
        wrapper.write_text(f'#!/bin/sh\n{shlex.quote(shutil.which("kubectl"))} "$@" || exit\ncase $* in *"ctl member remove"*) sleep 4; esac\n')
        wrapper.chmod(0o755)
        self.options["env"]["PATH"] = f"{self.directory}:{self.options['env']['PATH']}"

    def until_served(self):
        eventually(lambda: self.client.call("kv/range", 1, key="AA=="))

    def command(self, undo):
        return f"quoratectl takeover -n {self.namespace} x-etcd --yes --wait={WAIT_S}s " + (f"--undo -- {self.rollback}" if undo else f"-- {self.upgrade}")

    def start(self, command):
        return subprocess.Popen(f"exec {command}", stdout=subprocess.DEVNULL, stderr=subprocess.PIPE, **self.options)

    def start_until_sync(self, command):
        process = self.start(command)
        assert any("sync the chart" in line for line in process.stderr), "the takeover did not ask for a sync"
        return process

    def takeover(self, undo, kill_at=None):
        """`kill_at` is the step within which the command is killed. Helm is left to finish, or it would stay locked."""
        process = self.start(self.command(undo))
        for line in process.stderr:
            print(time.strftime("%T"), self.name, line, end="", file=sys.stderr)
            assert PASSWORD not in line
            if ("clients pause now" if kill_at == SWITCH_STEP else f"[{kill_at}/") in line:
                time.sleep(random.uniform(0, 1 if kill_at in (1, 2, STEPS) else 3))
                process.kill()
        assert process.wait() in (0, kill_at and -signal.SIGKILL), "the takeover failed"

    def move(self, undo):
        for step in range(1, STEPS + 1) if "kill" in self.words else ():
            self.takeover(undo, kill_at=step)
        self.takeover(undo)

    def size(self, server):
        return 3 if "grow" in self.words and server == "quorate" else self.members

    def check(self, title, server, work, pause_max_s=PAUSE_MAX_S, is_outage=False):
        """With `is_outage`, `work` restarts the only member without a takeover, which no lease has to survive."""
        started = time.monotonic()
        pauses = self.client.during(lambda: (work(), self.settle(), self.until_served()))
        print(f"{self.name} {title}: {time.monotonic() - started:.0f} s, paused {sum(pauses):.1f} s, at most {max(pauses, default=0)} s at once, "
              f"{len(self.client.revisions)} writes so far", flush=True)
        self.client.verify(self.size(server))
        images = self.sh("kubectl get pods -l statefulset.kubernetes.io/pod-name -o jsonpath={.items[*].spec.containers[0].image}").split()
        assert [f"{server}:" in image for image in images] == [True] * self.size(server), images
        left = self.sh("kubectl get services,pods -o jsonpath='{.items[*].metadata.name} {.items[*].spec.selector}'")
        assert not any(word in left for word in ("pod-name", "bridge", "helper")), left
        if is_outage or "large" in self.words:
            return self.holders.start()
        self.holders.verify()
        assert sum(pauses) <= pause_max_s, "clients paused for too long"

    def next_day(self):
        """The guide's upgrade, and an eviction."""
        assert self.sh("kubectl get pod x-etcd-0 -o jsonpath={.spec.containers[0].resources.limits.cpu}") == ""
        # Saves the wait that the guide asks for: like a day-old client, a new one is connected to every member.
        if self.members > 1:
            self.holders.start()
        # The annotation stands for a new release: it replaces every pod. A sync cannot even keep the token.
        prefix = "etcd." if self.parent else ""
        changes = f" --set {prefix}podAnnotations.release=next,{prefix}initialClusterToken=changed"
        upgrade = blocks("upgrade.md", "On Kubernetes", "sh")[0].replace(NEW, self.new).replace("\n", changes + "\n", 1)
        if "sync" in self.words:
            upgrade = self.upgrade.replace(NEW, NEW + changes)

        def work():
            self.sh(upgrade)
            self.settle()
            self.evict(f"x-etcd-{self.size('quorate') - 1}")

        self.check("upgrade and eviction", "quorate", work, is_outage=self.members == 1)

    def evict(self, pod):
        uid = f"kubectl get pod {pod} -o jsonpath={{.metadata.uid}}"
        before, eviction = self.sh(uid), json.dumps({"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": pod}})
        eventually(lambda: self.sh(f"kubectl create --raw /api/v1/namespaces/{self.namespace}/pods/{pod}/eviction -f - <<<'{eviction}'"))
        eventually(lambda: self.sh(f"{uid} | grep -v {before}", f"kubectl wait --for=condition=Ready pod/{pod}"))

    def unconfirmed(self):
        self.client.call("lease/grant", TTL=5, ID=8)
        with subprocess.Popen("exec kubectl exec holders -c service -- etcdctl lease keep-alive 8", stdout=subprocess.DEVNULL, **self.options):
            try:
                self.sh(self.command(False).replace(" --yes", "") + " </dev/null", refusal="may outlast the shortest lease, 5 s")
            finally:
                self.client.call("lease/revoke", ID=8)
        assert "quorate/takeover" not in self.sh("kubectl get statefulset x-etcd -o json")

    def obstructed_undo(self):
        """etcd rejects a setting, which the trial finds. Then the export fails on the claim, which the trial cannot know."""
        undo = "quoratectl takeover x-etcd --undo -- "
        self.sh(undo + f"helm upgrade x {OLD} -f values.json --set extraEnvVars[0].name=ETCD_SNAPSHOT_COUNT,extraEnvVars[0].value=many", refusal="Quorate still serves")
        self.sh("kubectl exec x-etcd-0 -- mkdir /bitnami/etcd/takeover.db", undo + self.rollback, refusal="Quorate serves again")
        self.client.call("kv/range", key="AA==")
        self.upgrade += " --set initialClusterToken=another"
        self.takeover(undo=False)

    def wrong_upgrades(self):
        self.sh(self.upgrade, refusal="quoratectl takeover")
        retention = """kubectl patch statefulset x-etcd -p '{"spec": {"persistentVolumeClaimRetentionPolicy": {"whenScaled": "%s"}}}'"""
        self.sh(retention % "Delete", self.command(False), refusal="would lose claims")
        self.sh(retention % "Retain")
        self.sh(self.command(False) + " --set auth.client.enableAuthentication=false", refusal="auth.client.enableAuthentication would change")
        self.takeover(undo=True)

    def wrong_rollback(self):
        self.sh(self.rollback, refusal="run-quoratectl-takeover-undo")
        self.sh(self.upgrade)

    def second_run(self):
        """The first run has shrunk the cluster. The second one turns back, and applies no chart."""
        first = self.start_until_sync("quoratectl takeover x-etcd --undo")
        self.sh("quoratectl takeover x-etcd")
        assert first.wait(WAIT_S) == 1 and "another quoratectl takeover" in first.stderr.read()

    def until_last_pod_fails(self, server):
        template = "{.spec.containers[0].image} exit={.status.containerStatuses[0].lastState.terminated.exitCode}"
        eventually(lambda: self.sh(f"kubectl get pod x-etcd-{self.members - 1} -o jsonpath='{template}' | grep '{server}:.* exit=[1-9]'"))

    def unaided(self):
        """A sync without takeover, which is then reverted."""
        sync = lambda: self.sh(self.sync(NEW), refusal="field is immutable")
        if self.members > 1:
            return self.check("sync and revert", "etcd", lambda: (sync(), self.until_last_pod_fails("quorate"), self.sh(self.rollback)))
        self.check("sync", "quorate", sync, is_outage=True)
        self.check("revert and sync", "quorate", lambda: (self.sh(self.rollback), self.until_last_pod_fails("etcd"), sync()), is_outage=True)
        self.check("back", "etcd", lambda: self.takeover(undo=True))

    def guide(self):
        guide = Recipes("bitnami")
        self.check("forward", "quorate", lambda: self.sh(*guide.take("Migrate from")))
        assert "archived" not in self.sh(*guide.take("Delete the old data"), "kubectl exec x-etcd-2 -- ls /bitnami/etcd")
        self.next_day()
        self.check("back", "etcd", lambda: self.sh(*guide.take("Roll back")))
        assert not guide.pending, guide.pending

    def guide_without_a_release(self):
        guide = Recipes("bitnami without a release")
        without_command, with_command = guide.take("Argo CD")
        shutil.copy(self.directory / "values.json", self.directory / "values.yaml")
        forgetful = with_command.replace(KEPT, f"{KEPT} --set replicaCount=null")
        self.check("forward", "quorate", lambda: (self.sh(forgetful, refusal="replicaCount would change"), self.sh(with_command)))
        self.next_day()
        self.check("back", "etcd", lambda: self.takeover(undo=True))

        def sync_when_asked():
            process = self.start_until_sync(without_command)
            self.sh(self.upgrade)
            assert process.wait(WAIT_S) == 0, process.stderr.read()

        self.check("forward by a sync", "quorate", sync_when_asked)
        assert not guide.pending, guide.pending

    def run(self):
        self.set_up()
        if "slow" in self.words:
            self.delay_removals()
        if "guide" in self.words:
            return self.guide_without_a_release() if "sync" in self.words else self.guide()
        if "unaided" in self.words:
            self.unaided()
        for step in (int(word[4:]) for word in self.words if word.startswith("turn")):
            self.check(f"turn back in step {step}", "etcd", lambda: (self.takeover(False, step), self.takeover(True)), WAIT_S)
        if "mistakes" in self.words:
            self.check("wrong upgrades", "etcd", self.wrong_upgrades)
        if "obstacles" in self.words:
            self.check("unconfirmed", "etcd", self.unconfirmed)
        self.check("forward", "quorate", lambda: self.move(undo=False))
        self.sh("for file in x-etcd-*.db; do quoratectl snapshot status $file || exit; done")
        for ordinal in range(1, self.members):
            self.sh(f"kubectl exec x-etcd-{ordinal} -- sh -c 'ls /bitnami/etcd/data.archived-*/member/wal/*.wal'")
        if "mistakes" in self.words:
            self.check("wrong rollback", "quorate", self.wrong_rollback)
        if "twice" in self.words:
            self.check("second run", "quorate", self.second_run)
        if "obstacles" in self.words:
            self.check("obstructed undo", "quorate", self.obstructed_undo, WAIT_S)
        self.next_day()
        self.check("back", "etcd", lambda: self.move(undo=True))
        if "restart" in self.words:
            self.check("restart", "etcd", lambda: self.sh("kubectl rollout restart statefulset/x-etcd"), WAIT_S, is_outage=self.members == 1)


main(Case, MATRIX + list(PARENTS.values()) + FAULTS + GUIDE)
