"""A client of the JSON gateway that keeps writing, and then checks what was acknowledged."""
import base64, http.client, json, threading, time

PUT_EVERY_S, PUT_TIMEOUT_S, CALL_TIMEOUT_S = 0.25, 1, 20
# The time between two acknowledged puts is a pause if a put failed in it, or it exceeds this.
GAP_MAX_S = 1


def b64(text):
    return base64.b64encode(text.encode()).decode()


class Client:
    def __init__(self, address, tls):
        self.address, self.tls, self.password, self.token, self.revisions = address, tls, None, None, {}

    def post(self, path, token, body, timeout=CALL_TIMEOUT_S):
        kind, more = (http.client.HTTPSConnection, {"context": self.tls}) if self.tls else (http.client.HTTPConnection, {})
        connection = kind(self.address, 2379, timeout=timeout, **more)
        connection.request("POST", f"/v3/{path}", json.dumps(body), {"Authorization": token} if token else {})
        response = connection.getresponse()
        if response.status != 200:
            raise OSError(response.read().decode())
        return json.load(response)

    def login(self, name, password):
        return self.post("auth/authenticate", None, {"name": name, "password": password})["token"]

    def call(self, path, timeout=CALL_TIMEOUT_S, **body):
        try:
            return self.post(path, self.token, body, timeout)
        except OSError as error:
            if not any(text in str(error) for text in ("auth token", "auth store")):
                raise
        self.token = self.login("root", self.password)
        return self.post(path, self.token, body, timeout)

    def fill(self, password, megabytes):
        """A compacted history, a leased key, values of 10 kB, and a user with a role."""
        self.call("lease/grant", ID=7, TTL=3600)
        for value in "abc":
            self.call("kv/put", key=b64("leased"), value=b64(value), lease=7)
        self.call("kv/compaction", revision=3)
        value = b64("v" * 10_000)
        for batch in range(megabytes):
            self.call("kv/txn", success=[{"request_put": {"key": b64(f"large/{batch}/{n}"), "value": value}} for n in range(100)])
        self.first_revision = 5 + megabytes
        for name, secret in ("app", "app-secret"), ("root", password or "unused"):
            self.call("auth/role/add", name=name)
            self.call("auth/user/add", name=name, password=secret)
            self.call("auth/user/grant", user=name, role=name)
        self.call("auth/role/grant", name="app", perm={"key": b64("leased")})
        if password:
            self.call("auth/enable")
            self.token = self.login("root", password)
        self.password = password
        self.filled = self.state()

    def state(self):
        lease = self.call("lease/timetolive", ID=7, keys=True)
        history = [self.call("kv/range", key=b64("leased"), revision=revision)["kvs"] for revision in (3, 0)]
        large = self.call("kv/range", key=b64("large/"), range_end=b64("large0"), count_only=True).get("count")
        return history, large, lease["grantedTTL"], lease["keys"], self.call("auth/user/get", name="app")["roles"], self.call("auth/role/get", role="app")["perm"]

    def during(self, work):
        """Runs `work` under puts, each over a new connection. Returns the pauses, in seconds."""
        stop, pauses = threading.Event(), []
        writer = threading.Thread(target=self.write, args=(stop, pauses))
        writer.start()
        try:
            work()
        finally:
            stop.set()
            writer.join()
        return pauses

    def write(self, stop, pauses):
        last, has_failed = time.monotonic(), False
        while not stop.wait(PUT_EVERY_S):
            key = b64(f"w/{time.time_ns()}")
            try:
                self.revisions[key] = int(self.call("kv/put", PUT_TIMEOUT_S, key=key)["header"]["revision"])
            except (OSError, http.client.HTTPException):
                has_failed = True
                continue
            if has_failed or time.monotonic() - last > GAP_MAX_S:
                pauses.append(round(time.monotonic() - last, 1))
            last, has_failed = time.monotonic(), False
        if has_failed:
            pauses.append(round(time.monotonic() - last, 1))

    def verify(self, members):
        found = {kv["key"]: int(kv["mod_revision"]) for kv in self.call("kv/range", key=b64("w/"), range_end=b64("w0"))["kvs"]}
        assert self.revisions.items() <= found.items(), "an acknowledged write is lost, or has another revision"
        assert list(self.revisions.values()) == sorted(self.revisions.values()), "the revision went back"
        assert sorted(found.values()) == list(range(self.first_revision, self.first_revision + len(found))), "a revision was skipped or used twice"
        assert self.state() == self.filled, "the history, the lease or the user has changed"
        assert [bool(it.get("isLearner")) for it in self.call("cluster/member/list")["members"]] == [False] * members
        if self.password:
            token = self.login("app", "app-secret")
            assert self.post("kv/range", token, {"key": b64("leased")})["kvs"]
            for token in token, None:
                try:
                    outcome = self.post("kv/range", token, {"key": b64("other")})
                except OSError as error:
                    outcome = error
                assert "permission denied" in str(outcome) or "user name is empty" in str(outcome), outcome
