# SPDX-License-Identifier: MIT
"""Checks that one seed gives the examples with nginx and HAProxy identical samples.

usage: same_samples.py BINARY [RUNS [BUSY_LOOPS]]

As root, it performs every second run as the user nobody. Needs Debian's packages nginx and haproxy.
"""

import errno
import os
import pathlib
import shutil
import subprocess
import sys
import tempfile

sys.path.append(str(pathlib.Path(__file__).resolve().parents[1] / "support"))
import tracing

PASSED = 0
EXAMPLES = pathlib.Path(__file__).resolve().parents[3] / "Examples/chaos"
WARNING = "(limitation: shared processes)"
NOBODY, MOUNT = 65534, 165


def run(folder, name, **options):
    """Returns the samples and the report of one run."""
    samples = folder / "results/samples"
    samples.parent.mkdir(exist_ok=True)
    samples.write_text("")
    samples.chmod(0o666)
    result = subprocess.run(
        [folder / "fake-consul", "scenario", "run", f"published/{name}.hcl"],
        cwd=folder,
        env={"PATH": "/usr/sbin:/usr/bin:/bin", "PYTHONDONTWRITEBYTECODE": "1"},
        capture_output=True,
        text=True,
        check=False,
        **options,
    )
    assert result.returncode == PASSED, result.stdout + result.stderr
    return samples.read_text(), result.stdout


def check(folder, name, runs):
    with open(folder / f"published/{name}.hcl", "a") as file:
        file.write(
            'shared_folders = "../results"\nexpect { command = "grep latency > ../results/samples" }\n'
        )

    results = []
    for number in range(runs):
        options = {"user": NOBODY, "group": NOBODY} if number % 2 and os.geteuid() == 0 else {}
        samples, report = run(folder, name, **options)
        assert (WARNING not in report) == tracing.has_namespaces(**options), report
        if WARNING not in report:
            results.append(samples)
    assert len(set(results)) <= 1, f"{name}: {len(set(results))} different results in {runs} runs"
    print(f"{name}: {len(results)} runs with identical samples", flush=True)


def main(binary, runs="2", busy_loops="0"):
    if not tracing.is_permitted():
        print("SKIPPED: identical samples, because tracing is impossible here")
        return

    spin = [sys.executable, "-c", f"import os\nwhile os.getppid() == {os.getpid()}: pass"]
    for _ in range(int(busy_loops)):
        subprocess.Popen(spin)

    # Another user may not be able to read the originals.
    with tempfile.TemporaryDirectory() as path:
        folder = pathlib.Path(shutil.copytree(EXAMPLES, path, dirs_exist_ok=True))
        shutil.copy(binary, folder / "fake-consul")
        for name in ("nginx", "haproxy"):
            check(folder, name, int(runs))

        _, report = run(
            folder, "haproxy", preexec_fn=lambda: tracing.break_call(MOUNT, errno.EPERM)
        )
        assert WARNING in report, report


if __name__ == "__main__":
    if not 2 <= len(sys.argv) <= 4:
        sys.exit(__doc__)
    main(*sys.argv[1:])
