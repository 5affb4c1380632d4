# Installs our packages from the directory $1 into the working directory, with the npm packages in $2 and the Python packages in $3.
set -eu
mkdir source
cp -R "$1/typescript/src" "$1/typescript/package.json" "$1/typescript/tsconfig.json" source
(cd source && npm install --no-audit --no-fund --silent && npm pack --silent --pack-destination ..)
npm install --no-audit --no-fund --silent --prefix . ./stanchion-client-*.tgz $2
python3 -m venv venv
# The brackets and stars of a Python requirement are not patterns for file names.
set -f
venv/bin/pip install --quiet "$1/python" $3
