name: NAME
code: function.wasm
build: (test -x node_modules/.bin/componentize-js || npm install --no-audit --no-fund) && npm run --silent build
