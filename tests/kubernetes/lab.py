"""A case's namespace and working directory, and the guide's commands."""
import os, pathlib, random, re, subprocess, sys, tempfile, time, traceback

HERE = pathlib.Path(__file__).resolve().parent
CHECKOUT = HERE.parents[1]
WAIT_S = 300


class Recipes:
    """The sections that tests/guide.txt lists under a group."""

    def __init__(self, group):
        self.pending = (CHECKOUT / "tests/guide.txt").read_text().split(f"[{group}]\n")[1].split("\n\n")[0].splitlines()

    def take(self, words):
        """The shell blocks of the first remaining section whose line contains `words`."""
        name = next(name for name in self.pending if words in name)
        self.pending.remove(name)
        return blocks(*name.split(": ", 1), "sh")


def blocks(page, heading, language):
    text = (CHECKOUT / "docs/guide" / page).read_text().split(f"# {heading}\n")[1].split("\n##")[0]
    found = re.findall(f"```{language}\n(.*?)```", text, re.DOTALL)
    assert found, f"{page} has no {language} under {heading}"
    return found


class Namespace:
    """Commands run in a directory that has the checkout's `deploy`, with a new namespace as the current one."""

    def __init__(self, name, directory):
        self.name, self.directory, self.namespace = name, directory, f"quorate-test-{random.randrange(16**6):x}"
        self.options = {"shell": True, "executable": "bash", "cwd": directory, "text": True}
        (directory / "deploy").symlink_to(CHECKOUT / "deploy")
        self.sh("kubectl config view --minify --flatten >kubeconfig; chmod 600 kubeconfig")
        self.options["env"] = {**os.environ, "KUBECONFIG": str(directory / "kubeconfig"), "HELM_NAMESPACE": self.namespace}
        self.sh(f"kubectl create namespace {self.namespace}; kubectl config set-context --current --namespace={self.namespace}")

    def sh(self, *scripts, refusal=None):
        script = "\n".join(scripts)
        done = subprocess.run(f"set -eo pipefail\n{script}", capture_output=True, timeout=4 * WAIT_S, **self.options)
        assert bool(done.returncode) == bool(refusal) and (refusal or "") in done.stderr, f"{script}\n{done.stdout}{done.stderr}"
        return done.stdout

    def settle(self):
        self.sh(f"kubectl rollout status statefulset/x-etcd --timeout={WAIT_S}s")


def eventually(attempt):
    deadline = time.monotonic() + WAIT_S
    while True:
        try:
            return attempt()
        except (AssertionError, OSError):
            if time.monotonic() > deadline:
                raise
        time.sleep(1)


def main(kind, default_names):
    """Runs the cases that the command line names. A failed case keeps its namespace."""
    has_failed = False
    for name in sys.argv[1:] or default_names:
        with tempfile.TemporaryDirectory() as directory:
            case = kind(name, pathlib.Path(directory))
            try:
                case.run()
            except Exception:
                has_failed = True
                print(f"{name} FAILED in the namespace {case.namespace}\n{traceback.format_exc(-3)}", flush=True)
            else:
                case.sh(f"kubectl delete namespace {case.namespace} --wait=false")
                print(f"{name} passed", flush=True)
    sys.exit(has_failed)
