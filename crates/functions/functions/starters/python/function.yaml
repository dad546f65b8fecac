name: NAME
code: function.wasm
build: >-
  (test -x .venv/bin/componentize-py || (python3 -m venv .venv && .venv/bin/pip install -q componentize-py==0.25.1))
  && .venv/bin/componentize-py -d function.wit -w function componentize app -o function.wasm
