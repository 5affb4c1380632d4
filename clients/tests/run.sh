#!/usr/bin/env bash
# Builds one package, installs it into an empty directory, and tests that installation against the new server at $BASE, with the API key
# $KEY. `cargo xtask test --all -p stanchion -- tools::clients` provides the server and the tools.
#
#   run.sh typescript|python_types|python_samples|python_client|python_worker
#   run.sh web|workers [ARGUMENTS OF PYTEST]
#
# The last two test both packages inside the applications in `apps`. `web` also needs the server's program at $STANCHION_BINARY, and
# `workers` an empty PostgreSQL database at $DATABASE_URL.
set -euo pipefail
clients=$(cd "$(dirname "$0")/.." && pwd)
tests=$clients/tests
work=$(mktemp -d)
node "$tests/proxy.mjs" > "$work/proxy.txt" &
proxy=$!
trap 'kill "$proxy"; rm -rf "$work"' EXIT
until [ -s "$work/proxy.txt" ]; do
    kill -0 "$proxy"
    sleep 0.1
done
PROXY=$(cat "$work/proxy.txt")
# The scenarios start many Python processes. They share their bytecode here, which keeps it out of the repository.
export PYTHONPYCACHEPREFIX=$work/bytecode
export PROXY PYTEST_DISABLE_PLUGIN_AUTOLOAD=1 RUFF_NO_CACHE=true
pytest=(python -m pytest --quiet --tb=short -p no:cacheprovider)
cd "$work"

build_typescript() {
    mkdir source
    cp -R "$clients"/typescript/{src,package.json,tsconfig.json,README.md,LICENSE} source
    ln -s "$STANCHION_NODE_MODULES" source/node_modules
    (cd source && npm pack --loglevel=error --pack-destination "$work")
}

build_python() {
    (cd "$clients/python" && hatchling build --target wheel --directory "$work")
}

test_typescript() {
    build_typescript
    mkdir application
    cd application
    echo '{"type": "module"}' > package.json
    npm install --no-audit --no-fund --prefer-offline --loglevel=error "$work"/stanchion-client-*.tgz
    node --input-type=module --eval 'for (const path of ["", "/express", "/webhooks", "/worker"]) await import(`stanchion-client${path}`)'
    # Only now can the application see the libraries of the tests.
    ln -s "$STANCHION_NODE_MODULES" ../node_modules
    cp "$tests"/typescript/* "$tests/addresses.json" .
    export PYTHONPATH=$clients/python/src
    python "$tests/samples.py" extract ts
    tsc
    node --test-reporter=spec client.test.js
    node --test-reporter=spec enqueues.test.js
    WORKER="node worker.js" "${pytest[@]}" "$tests/test_worker.py"
    python "$tests/samples.py" run ts
}

install_python() {
    build_python
    pip install --quiet --disable-pip-version-check --no-compile --no-warn-conflicts --target site stanchion_client-*.whl
    export PYTHONPATH=$work/site
    cp "$tests"/python/{worker,job_kinds,event_types}.py .
}

test_python_types() {
    install_python
    # Without the libraries of the tests.
    python -S -c 'import stanchion.asgi, stanchion.webhooks, stanchion.worker'
    python "$tests/samples.py" extract python
    mypy --strict --package stanchion --module event_types
    mypy --strict --allow-untyped-defs --allow-untyped-calls --allow-incomplete-defs worker.py job_kinds.py sample_*.py
}

test_python_samples() {
    install_python
    python "$tests/samples.py" extract python
    python "$tests/samples.py" run python
}

test_python_client() {
    install_python
    "${pytest[@]}" --confcutdir "$tests" "$tests/python"
}

test_python_worker() {
    install_python
    WORKER="python worker.py" "${pytest[@]}" "$tests/test_worker.py"
}

# The tests run in a copy of `apps`, where Python and Node.js see only our packages and those that the applications list.
install_apps() {
    # No module comes from the repository here, so Python can use the bytecode that it already has.
    unset PYTHONPYCACHEPREFIX
    build_typescript
    build_python
    cp -R "$tests"/{apps,conftest.py,waiting.py} .
    python -m venv --without-pip venv
    pip --python venv install --quiet --disable-pip-version-check --no-compile stanchion_client-*.whl --requirement "apps/$1/requirements.txt"
    cd apps
    cp "$1/package.json" .
    npm install --no-audit --no-fund --prefer-offline --loglevel=error "$work"/stanchion-client-*.tgz
    PATH=$work/venv/bin:$PWD/node_modules/.bin:$PATH
}

test_web() {
    install_apps web
    "${pytest[@]}" --confcutdir "$work" test_package.py test_web.py "$@"
}

test_workers() {
    install_apps workers
    HANDBOOK=$clients/../docs "${pytest[@]}" --confcutdir "$work" test_workers.py "$@"
}

"test_$1" "${@:2}"
