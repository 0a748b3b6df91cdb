#!/usr/bin/env bash
# Checks the types and the line lengths of the page's modules. The first run installs TypeScript into .muster/typescript.
set -euo pipefail
cd "$(dirname "$0")/../.."

version=7.1.2
tools=.muster/typescript
tsc=$tools/node_modules/.bin/tsc
page=functions/admit/page

command -v npm >/dev/null || { echo 'install Node.js 20 or later, with npm' >&2; exit 1; }
if [ "$("$tsc" --version 2>/dev/null)" != "Version $version" ]; then
  mkdir -p "$tools"
  npm install --prefix "$tools" --no-save --no-package-lock --loglevel=error --ignore-scripts --no-audit --no-fund "typescript@$version"
fi
"$tsc" --project "$page"

node - "$page"/*.js "$page"/*.ts <<'JS'
for (const file of process.argv.slice(2)) {
  require("node:fs").readFileSync(file, "utf8").split("\n").forEach((line, at) => {
    if ([...line].length <= 140) return;
    console.error(`${file}:${at + 1}: the line has more than 140 characters`);
    process.exitCode = 1;
  });
}
JS
