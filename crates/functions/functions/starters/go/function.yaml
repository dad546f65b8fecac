name: NAME
code: function.wasm
build: GOOS=wasip1 GOARCH=wasm go build -trimpath -buildvcs=false -ldflags=-s -o function.wasm .
