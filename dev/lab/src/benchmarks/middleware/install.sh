# Installs the applications' libraries into the working directory, and our packages from the directory $1.
set -eu
mkdir source
cp -R "$1/typescript/src" "$1/typescript/package.json" "$1/typescript/tsconfig.json" source
(cd source && npm install --no-audit --no-fund --silent && npm pack --silent --pack-destination ..)
npm install --no-audit --no-fund --silent --prefix . ./stanchion-client-*.tgz express@5 ioredis@5 rate-limiter-flexible@8
python3 -m venv venv
venv/bin/pip install --quiet "$1/python" 'starlette==1.*' 'uvicorn[standard]==0.*' 'limits==5.*' 'redis[hiredis]==6.*'
