#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# Runs the test suite of the library py-consul against three releases. usage: py_consul_suite.sh FAKE_CONSUL
set -euo pipefail
folder=$(mktemp -d)
trap 'rm -r "$folder"' EXIT

# A separate virtual environment, because python-consul has a module of the same name.
python3 -m venv "$folder"
"$folder/bin/pip" install --quiet "pytest==7.4.4" "pytest-rerunfailures==14.0" "requests==2.34.2"
"$folder/bin/pip" download --quiet --no-deps --no-binary py-consul --dest "$folder" "py-consul==1.8.0"
tar -xzf "$folder"/py_consul-*.tar.gz -C "$folder" --strip-components 1
cp "$(dirname "$0")/py_consul_suite.py" "$folder/conftest.py"
ln -s "$(realpath "$1")" "$folder/bin/fake-consul"

# Some tests sleep for 50 ms and then expect a check's result, which a busy machine can miss.
cd "$folder"
PATH=$folder/bin:$PATH fake-consul run -hcl 'enable_script_checks = true' -sim-consul-version 1.16,1.22,2.0 -- \
    python -m pytest -q -ra -c /dev/null --rootdir . --reruns 5 tests/api
