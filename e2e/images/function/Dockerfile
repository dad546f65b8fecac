# A function for the demo and the tests. `iono_e2e::functions` compiles `function` and builds this image.
FROM scratch
COPY function /
ENTRYPOINT ["/function"]
